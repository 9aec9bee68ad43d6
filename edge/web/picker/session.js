// What a picker token allows on one trip, and the places that it holds there.

/** @import { Api } from "./api.js" */
/** @import { Choice, Hold } from "./index.js" */
/** @import { Zone } from "./plan.js" */
/** @typedef {{from_stop: number, to_stop: number}} Legs */
/** @typedef {{zone: string, quantity: number}} Quantity */
/** @typedef {{seats: string[], best?: Quantity, standing: Quantity[]}} Selection */
/** @typedef {{zone: string | null, class: string | null, amount: number, per_leg: number}} Price */
/**
 * @typedef {object} Grant
 * @property {string} trip_id
 * @property {number | null} from_stop
 * @property {number | null} to_stop
 * @property {Price[]} prices
 */
/**
 * @typedef {object} State
 * @property {number} max_places
 * @property {number} places
 * @property {string | null} currency
 * @property {string | null} fare_class
 * @property {boolean} cheapest_class
 * @property {Grant[]} trips
 * @property {Hold[]} holds
 */

export class Session {
  /** @type {State} */
  #state = {
    max_places: 0,
    places: 0,
    currency: null,
    fare_class: null,
    cheapest_class: false,
    trips: [],
    holds: [],
  };
  /** Counts the changes, so that a read that overlaps one is discarded. */
  #changes = 0;
  #api;
  #root;
  #trip;

  /** @param {Api} api @param {string} origin @param {string} trip */
  constructor(api, origin, trip) {
    this.#api = api;
    this.#root = new URL("/api/v1/picker/", new URL(origin, location.href));
    this.#trip = trip;
    this.seatingUrl = new URL(`trips/${encodeURIComponent(trip)}/seating`, this.#root);
  }

  get currency() {
    return this.#state.currency;
  }

  get holds() {
    return this.#state.holds.filter(({ trip_id }) => trip_id === this.#trip);
  }

  /** The holds that a new selection replaces. */
  get open() {
    return this.holds.filter(({ state }) => state === "held");
  }

  /** The token's places, without those on its other trips. */
  get limit() {
    const { max_places, places } = this.#state;
    return this.holds.reduce((sum, { quantity }) => sum + quantity, max_places - places);
  }

  /** The legs that the token or its holds prescribe. @returns {Legs | undefined} */
  get fixedLegs() {
    const { from_stop = null, to_stop = null } = this.holds.at(0) ?? this.#grant ?? {};
    return from_stop === null || to_stop === null ? undefined : { from_stop, to_stop };
  }

  /** Undefined if nothing is held that can expire. */
  get millisecondsLeft() {
    const ends = this.open.map(({ expires_at }) => Date.parse(expires_at ?? ""));
    return ends.length > 0 ? Math.min(...ends) - Date.now() - this.#api.clockOffsetMs : undefined;
  }

  get #grant() {
    return this.#state.trips.find(({ trip_id }) => trip_id === this.#trip);
  }

  /** The class that the token's holds get. @param {string | null | undefined} cheapest */
  fareClass(cheapest) {
    return this.#state.cheapest_class ? cheapest : this.#state.fare_class;
  }

  /** @param {string} zone @param {string | null | undefined} fareClass @param {number} legs */
  price(zone, fareClass, legs) {
    const prices = this.#grant?.prices ?? [];
    /** @param {string | null} zone @param {string | null} name */
    const entry = (zone, name) => prices.find((it) => it.zone === zone && it.class === name);
    const name = fareClass ?? null;
    const price = entry(zone, name) ?? entry(zone, null) ?? entry(null, name) ?? entry(null, null);
    return price && price.amount + price.per_leg * legs;
  }

  async read() {
    const changes = this.#changes;
    const state = await this.#api.request(new URL("session", this.#root));
    if (changes === this.#changes) this.#state = state;
  }

  /** After the token has ended, its open holds are no longer known. */
  forget() {
    this.#state = { ...this.#state, holds: [] };
  }

  /**
   * The chosen places in addition to the held ones, or with `replace` instead of its seats.
   * @param {Choice} choice It has a quantity for at most one zone with seats.
   * @param {Zone[]} zones
   * @param {boolean} replace
   * @returns {Selection}
   */
  selection({ seats, quantities }, zones, replace) {
    const wanted = new Map(Object.entries(quantities));
    const best = zones.find(({ name, capacity }) => capacity === null && wanted.has(name))?.name;
    for (const { zone, quantity } of this.open)
      if (zone !== null) wanted.set(zone, (wanted.get(zone) ?? 0) + quantity);
    const parts = [...wanted].map(([zone, quantity]) => ({ zone, quantity }));
    return {
      seats: [...new Set([...(replace ? [] : this.open.flatMap((hold) => hold.seats)), ...seats])],
      standing: parts.filter(({ zone }) => zone !== best),
      best: parts.find(({ zone }) => zone === best),
    };
  }

  /** Replaces the open holds. @param {Partial<Selection & Legs>} selection */
  async replace(selection) {
    const url = new URL("selection", this.seatingUrl);
    this.#changes++;
    this.#state = await this.#api.request(url, selection).finally(() => this.#changes++);
  }
}
