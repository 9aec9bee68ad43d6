// A copy of the cart that the edge keeps for a token. It follows the edge, and sends changes.

import { ApiError } from "./api.js";
import { Pool } from "./shared.js";

/** @import { Api } from "./api.js" */
/** @import { State } from "./session.js" */
/** @typedef {{onCart: () => void, onError: (error: ApiError) => void}} Listener */
/** @typedef {{remove?: string[]} & Record<string, unknown>} Body */
/** @typedef {{method: string, path: string, body: Body}} Request */
/** @typedef {{releasing?: string[], kept?: string[], changed?: boolean}} Message */

const POLL_MS = 3000;

export class CartClient {
  /** @type {Set<Listener>} */
  listeners = new Set();
  /** @type {State | undefined} */
  state;
  /** Places that the buyer gave back in any tab, and that therefore did not expire. */
  released = new Set();
  #api;
  #root;
  #stopped = new AbortController();
  #tabs = new BroadcastChannel("seatgrid-carts");
  /** @type {ReturnType<typeof setTimeout> | undefined} */
  #timer;
  /** @type {Promise<unknown>} */
  #reads = Promise.resolve();
  /** A read that has not been sent yet. @type {Promise<ApiError | null> | undefined} */
  #nextRead;
  /** @type {Promise<unknown>} */
  #changes = Promise.resolve();
  /** Counts the replies to changes. A read that overlaps one may be older. */
  #replies = 0;

  /** @param {Api} api @param {URL} root */
  constructor(api, root) {
    this.#api = api;
    this.#root = root;
    const { signal } = this.#stopped;
    this.#tabs.addEventListener("message", ({ data }) => this.#onMessage(data));
    document.addEventListener("visibilitychange", () => this.#poll(), { signal });
  }

  /** The edge's time. */
  get now() {
    return Date.now() + this.#api.clockOffsetMs;
  }

  stop() {
    this.#stopped.abort();
    clearTimeout(this.#timer);
    // Other tabs still have to hear of a running change.
    this.#changes.then(() => this.#tabs.close());
  }

  /** Resolves with the error, if any, of a read that is sent after this call. */
  read() {
    this.#nextRead ??= this.#reads.then(() => {
      this.#nextRead = undefined;
      return this.#read();
    });
    return (this.#reads = this.#nextRead);
  }

  /** Runs one change at a time. @template T @param {() => Promise<T>} change */
  enqueue(change) {
    const done = this.#changes.then(change);
    this.#changes = done.catch(() => {});
    return done;
  }

  /**
   * Binds a request to the present version. However often it is sent, it acts at most once.
   * @param {Request} request
   */
  prepare({ method, path, body }) {
    const version = this.state?.cart.version ?? 0;
    const key = crypto.getRandomValues(new Uint32Array(4)).join("-");
    const headers = { "Content-Type": "application/json", "Idempotency-Key": key };
    const init = { method, headers, body: JSON.stringify({ ...body, version }) };
    const send = async () => {
      this.#tell({ releasing: body.remove });
      try {
        this.#onReply(await this.#api.request(new URL(path, this.#root), init));
        return null;
      } catch (cause) {
        const error = ApiError.from(cause);
        if (!error.temporary) this.#tell({ kept: body.remove });
        if (error.details.session) this.#onReply(/** @type {State} */ (error.details.session));
        return error;
      } finally {
        this.#tabs.postMessage({ changed: true });
      }
    };
    return { version, send };
  }

  /** @param {Message} message */
  #tell(message) {
    this.#onMessage(message);
    this.#tabs.postMessage(message);
  }

  /** @param {Message} message */
  #onMessage({ releasing = [], kept = [], changed }) {
    for (const id of releasing) this.released.add(id);
    for (const id of kept) this.released.delete(id);
    if (changed) this.read();
  }

  #poll() {
    if (!document.hidden) this.read();
  }

  async #read() {
    const replies = this.#replies;
    const read = this.#api.request(new URL("session", this.#root));
    const error = await read.then((state) => {
      this.#accept(state, replies === this.#replies);
      return null;
    }, ApiError.from);
    clearTimeout(this.#timer);
    if (this.#stopped.signal.aborted) return error;
    if (error?.status !== 401)
      this.#timer = setTimeout(() => this.#poll(), Math.max(POLL_MS, error?.retryAfterMs ?? 0));
    // A site that ends the token at checkout does not expect an error while its buyer pays.
    const expired = !this.state || Date.parse(this.state.expires_at) <= this.now + POLL_MS;
    if (error && expired) for (const listener of this.listeners) listener.onError(error);
    return error;
  }

  /** @param {State} state */
  #onReply(state) {
    this.#replies++;
    this.#accept(state, true);
  }

  /** @param {State} state @param {boolean} isLatest Decides between equal versions. */
  #accept(state, isLatest) {
    const known = this.state?.cart.version ?? -1;
    if (state.cart.version < known || (state.cart.version === known && !isLatest)) return;
    this.state = state;
    for (const listener of this.listeners) listener.onCart();
  }
}

/** @type {Pool<Listener, CartClient>} */
export const carts = new Pool((api, root) => new CartClient(api, root));
