// Keeps a seat map current. Events only announce versions: whether a seat is free between two
// stops depends on its other holds, so the map is fetched again.

import { sleep } from "../api/clock.js";
import { API_ROOT, ApiError } from "../api/http.js";
import { reloadPage } from "../router.js";
import { h, setText } from "../ui/dom.js";

const REFRESH_INTERVAL_MS = 500;
const RECONNECT_MS = 5000;

/**
 * @param {import("./availability.js").Availability} availability
 * @param {AbortSignal} signal
 * @returns {HTMLElement} A badge with the state of the connection.
 */
export function followChanges(availability, signal) {
  const badge = h("span", "badge neutral", "Connecting…");
  let latest = 0;
  let refreshing = false;
  let wasDisconnected = false;

  async function catchUp() {
    if (refreshing) return;
    refreshing = true;
    while (!signal.aborted && availability.map.version < latest) {
      const sameTrip = await availability.refresh(latest).catch(async (error) => {
        // The chosen stops or the whole show are gone.
        if (error instanceof ApiError && [400, 404].includes(error.status)) return false;
        await sleep(error instanceof ApiError ? error.retryAfterMs : RECONNECT_MS);
        return true;
      });
      await sleep(REFRESH_INTERVAL_MS);
      if (!sameTrip && !signal.aborted) reloadPage();
    }
    refreshing = false;
  }

  availability.subscribe(catchUp);
  listen(`${API_ROOT}/shows/${availability.show.id}/changes`, signal, (version) => {
    setText(badge, version === null ? "Reconnecting…" : "Live");
    badge.className = version === null ? "badge warning" : "badge success";
    // A restore of the cluster takes versions back.
    if (wasDisconnected && version !== null && version < latest) reloadPage();
    wasDisconnected = version === null;
    latest = version ?? latest;
    catchUp();
  });
  return badge;
}

/**
 * Streams only while the tab is visible, because browsers allow six HTTP/1.1 connections per host.
 * A new stream starts with a `reset` event that has the current version.
 * @param {string} url
 * @param {AbortSignal} signal
 * @param {(version: number | null) => void} report Gets null when the connection is lost.
 */
function listen(url, signal, report) {
  /** @type {EventSource | undefined} */
  let source;
  const reconnect = () => {
    source?.close();
    if (signal.aborted || document.hidden) return;
    source = new EventSource(url);
    for (const type of ["change", "reset"]) {
      source.addEventListener(type, (event) => report(JSON.parse(event.data).version));
    }
    // EventSource's own retry gives up after an error status.
    source.onerror = () => {
      source?.close();
      report(null);
      setTimeout(reconnect, RECONNECT_MS * (0.5 + Math.random()));
    };
  };
  document.addEventListener("visibilitychange", reconnect, { signal });
  signal.addEventListener("abort", reconnect);
  reconnect();
}
