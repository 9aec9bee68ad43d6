// Lets the pickers of a page use one feed per seating, and one cart per token.

import { Api } from "./api.js";
import { Feed } from "./feed.js";

/** @import { ApiError, Fetch } from "./api.js" */
/** @import { Listener, Seating } from "./feed.js" */
/** What requests are sent with. @typedef {{fetch: Fetch, token: string | null}} Access */

/**
 * Objects that run while they have listeners.
 * @template L
 * @template {{listeners: Set<L>, stop: () => void}} T
 */
export class Pool {
  /** @type {WeakMap<Fetch, Map<string, T>>} */
  #running = new WeakMap();
  #create;

  /** @param {(api: Api, url: URL) => T} create */
  constructor(create) {
    this.#create = create;
  }

  /** @param {Access} access @param {URL} url @param {L} listener @param {AbortSignal} signal */
  join({ fetch, token }, url, listener, signal) {
    /** @type {Map<string, T>} */
    const running = this.#running.get(fetch) ?? new Map();
    const key = `${url} ${token}`;
    const shared = running.get(key) ?? this.#create(new Api(fetch, token), url);
    this.#running.set(fetch, running.set(key, shared));
    shared.listeners.add(listener);
    signal.addEventListener("abort", () => {
      shared.listeners.delete(listener);
      if (shared.listeners.size > 0) return;
      running.delete(key);
      shared.stop();
    });
    return shared;
  }
}

class SharedFeed {
  /** @type {Set<Listener>} */
  listeners = new Set();
  /** @type {Seating | undefined} */
  seating;
  /** @type {ApiError | null | undefined} */
  error;
  #feed;

  /** @param {Api} api @param {URL} url */
  constructor(api, url) {
    this.#feed = new Feed(api, url, {
      onSeating: (seating) => {
        this.seating = seating;
        for (const listener of this.listeners) listener.onSeating(seating);
      },
      onConnection: (error) => {
        this.error = error;
        for (const listener of this.listeners) listener.onConnection(error);
      },
    });
  }

  stop() {
    this.#feed.stop();
  }
}

/** @type {Pool<Listener, SharedFeed>} */
const feeds = new Pool((api, url) => new SharedFeed(api, url));

/**
 * @param {Access} access
 * @param {URL} url
 * @param {Listener} listener
 * @param {AbortSignal} signal
 */
export function followSeating(access, url, listener, signal) {
  const { seating, error } = feeds.join(access, url, listener, signal);
  if (seating) listener.onSeating(seating);
  if (error !== undefined) listener.onConnection(error);
}
