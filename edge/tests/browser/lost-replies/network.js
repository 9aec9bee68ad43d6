// Loses the reply to a page's request. It runs in the page, where it leaves the browser's cache on.

/** An init script. It defines `window.network`. */
export function installNetwork() {
  const realFetch = window.fetch;
  const reads = new Set();
  let outage;
  const network = {
    /** The requests to the watched route since `watch`. */
    attempts: [],
    submits: 0,
    watch(pattern, losesReply) {
      outage?.resolve();
      Object.assign(network, { route: new RegExp(pattern), losesReply, attempts: [], submits: 0 });
    },
  };
  window.network = network;
  addEventListener("submit", () => network.submits++, { capture: true });

  async function read(url, init) {
    await outage?.promise;
    const response = realFetch(url, init);
    const settled = Promise.allSettled([response]).then(() => reads.delete(settled));
    reads.add(settled);
    return response;
  }

  async function attempt(url, init) {
    const isLost = network.losesReply && network.attempts.length === 0;
    if (isLost) {
      // A page that polls must not learn the outcome before the second attempt.
      outage = Promise.withResolvers();
      await Promise.all(reads);
    }
    const response = await realFetch(url, init);
    const { error } = await response.clone().json();
    network.attempts.push({ key: init.headers["Idempotency-Key"], refusal: error });
    if (!isLost) {
      outage?.resolve();
      return response;
    }
    // As from a proxy. The long wait makes the page ask the user instead of retrying by itself.
    const timeout = { status: 504, headers: { "Retry-After": "60" } };
    return Response.json({ error: { code: "DEADLINE_EXCEEDED" } }, timeout);
  }

  window.fetch = (url, init = {}) => {
    const method = init.method ?? "GET";
    if (method === "GET") return read(url, init);
    const isWatched = network.route?.test(`${method} ${new URL(url, location.href).pathname}`);
    return isWatched ? attempt(url, init) : realFetch(url, init);
  };
}
