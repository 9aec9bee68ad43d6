// What a picker token allows on one trip, and the places that its cart has there.

import { cheapestClasses } from "./classes.js";

/** @import { CartClient } from "./cart.js" */
/** @import { Seating } from "./feed.js" */
/** @import { Cart, Hold, Outdated } from "./index.js" */
/** @typedef {{from_stop: number, to_stop: number}} Legs */
/** Legs, and what their indexes refer to. @typedef {Legs & {names_id?: string}} Ride */
/** @typedef {{name: string, label: string | null}} TicketType */
/**
 * @typedef {object} Price
 * @property {string | null} zone
 * @property {string | null} class
 * @property {string} [ticket_type]
 * @property {number} amount
 * @property {number} per_leg
 */
/**
 * @typedef {object} Grant
 * @property {string} trip_id
 * @property {string} [names_id] What its stops and zones, and the cart's places, refer to.
 * @property {number | null} from_stop
 * @property {number | null} to_stop
 * @property {Price[]} prices
 */
/**
 * @typedef {object} State
 * @property {string} expires_at
 * @property {number} max_places
 * @property {string | null} currency
 * @property {string | null} fare_class
 * @property {boolean} cheapest_class
 * @property {TicketType[]} ticket_types
 * @property {Grant[]} trips
 * @property {Hold[]} holds
 * @property {Cart} cart
 */

export class Session {
  /** The edge has refused the token, so its cart is no longer known. */
  ended = false;
  /** What the terms no longer describe. @type {Outdated | undefined} */
  outdated;
  /** The prices of the seating that is shown. @type {Price[]} */
  #prices = [];

  /** @param {CartClient} client @param {string} trip */
  constructor(client, trip) {
    this.client = client;
    this.trip = trip;
    this.path = `trips/${encodeURIComponent(trip)}`;
  }

  get currency() {
    return this.client.state?.currency;
  }

  get cart() {
    return this.ended ? undefined : this.client.state?.cart;
  }

  get holds() {
    const holds = this.ended ? [] : (this.client.state?.holds ?? []);
    return holds.filter(({ trip_id }) => trip_id === this.trip);
  }

  get places() {
    return this.cart?.places.filter(({ trip_id }) => trip_id === this.trip) ?? [];
  }

  /** The token's places, without those on its other trips. */
  get limit() {
    const elsewhere = (this.cart?.places.length ?? 0) - this.places.length;
    return (this.client.state?.max_places ?? 0) - elsewhere;
  }

  /** The ride that the token or its holds prescribe. @returns {Ride | undefined} */
  get fixedRide() {
    const { from_stop = null, to_stop = null } = this.holds.at(0) ?? this.#grant ?? {};
    if (from_stop === null || to_stop === null) return undefined;
    return { from_stop, to_stop, names_id: this.#grant?.names_id };
  }

  /** Until the first hold ends. Undefined if nothing is held that can expire. */
  get millisecondsLeft() {
    const open = this.holds.filter(({ state }) => state === "held");
    const ends = open.map(({ expires_at }) => Date.parse(expires_at ?? ""));
    return ends.length > 0 ? Math.min(...ends) - this.client.now : undefined;
  }

  get #grant() {
    return this.client.state?.trips.find(({ trip_id }) => trip_id === this.trip);
  }

  /** Whether the terms and the cart have the same names as a seating. @param {Seating} seating */
  matches({ names_id }) {
    return this.ended || !this.#grant || (this.#grant.names_id ?? null) === (names_id ?? null);
  }

  /** Prices use the terms as last read from now on. Call it when they match the seating. */
  adoptTerms() {
    this.#prices = this.#grant?.prices ?? [];
    this.outdated = this.cart?.outdated?.find(({ trip_id }) => trip_id === this.trip);
  }

  /** The class that the token's holds get. @param {string | null | undefined} cheapest */
  fareClass(cheapest) {
    const { state } = this.client;
    return (state?.cheapest_class ? cheapest : state?.fare_class) ?? null;
  }

  /** The class of each new hold. @param {Seating} seating @param {string[][]} holds Zones. */
  fareClasses(seating, holds) {
    return cheapestClasses(seating, holds).map((name) => this.fareClass(name));
  }

  /** The types that a zone offers. The first is the default. @param {string} zone */
  ticketTypes(zone) {
    const all = this.client.state?.ticket_types ?? [];
    const classes = new Set(this.#prices.map((it) => it.class));
    const priced = all.filter(({ name }) =>
      [...classes].some((fareClass) => this.#find(zone, fareClass, 1, name) !== undefined),
    );
    return priced.length > 0 ? priced : all;
  }

  /**
   * Predicts the edge's price of a place.
   * @param {string} zone
   * @param {string | null} fareClass
   * @param {number} legs
   * @param {string | undefined} [type]
   */
  price(zone, fareClass, legs, type = this.ticketTypes(zone).at(0)?.name) {
    if (this.outdated?.zones.includes(zone)) return undefined;
    return this.#find(zone, fareClass, legs, type);
  }

  /**
   * The rules of the edge: a price without a zone never undercuts a zone that has its own.
   * @param {string} zone
   * @param {string | null} fareClass
   * @param {number} legs
   * @param {string | undefined} type
   */
  #find(zone, fareClass, legs, type) {
    const total = (/** @type {Price} */ it) => it.amount + it.per_leg * legs;
    const rank = (/** @type {Price} */ it) =>
      (it.ticket_type ? 4 : 0) + (it.zone === null ? 0 : 2) + (it.class === null ? 0 : 1);
    const fitting = this.#prices
      .filter((it) => (it.zone ?? zone) === zone && (it.class ?? fareClass) === fareClass)
      .filter((it) => (it.ticket_type ?? type) === type)
      .sort((a, b) => rank(b) - rank(a));
    if (fitting.length === 0) return undefined;
    const price = total(fitting[0]);
    const own = fitting.find((it) => it.zone === zone);
    if (own) return total(own) >= price ? total(own) : undefined;
    const undercuts = this.#prices.some((it) => it.zone === zone && price < total(it));
    return undercuts ? undefined : price;
  }
}
