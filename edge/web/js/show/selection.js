// What the buyer has chosen: named seats, or a quantity in one zone. It is kept per tab, so it
// survives signing in, queueing and reloading.

import { ApiError, newIdempotencyKey } from "../api/http.js";
import { userRequest } from "../api/session.js";
import { count } from "../ui/format.js";
import { Observable } from "./observable.js";

/** @typedef {{seats: string[], zone: string, quantity: number}} Choice */

/** @type {Choice} */
const EMPTY = { seats: [], zone: "", quantity: 0 };
const REPLACED = "Your earlier selection was replaced. Book it separately to get both.";

export class Selection extends Observable {
  /** Explains a change that the buyer did not ask for. */
  notice = "";
  #storageKey;
  /**
   * A reservation that is in flight or unanswered.
   * @type {{body: string, key: string} | null}
   */
  #attempt = null;

  /** @param {import("./availability.js").Availability} availability */
  constructor(availability) {
    super();
    this.availability = availability;
    this.#storageKey = `seatgrid.selection.${availability.show.id}`;
    /** @type {Choice} */
    this.choice = JSON.parse(sessionStorage.getItem(this.#storageKey) ?? "null") ?? EMPTY;
    availability.subscribe(() => this.#dropUnavailable());
  }

  get size() {
    return this.choice.seats.length + this.choice.quantity;
  }

  get seats() {
    return this.choice.seats.flatMap((name) => this.availability.seats.get(name) ?? []);
  }

  get total() {
    const { availability, choice } = this;
    const unnamed = availability.price(choice.zone) * choice.quantity;
    return this.seats.reduce((sum, seat) => sum + availability.price(seat.zone), unnamed);
  }

  /** @param {string} zone */
  quantityIn(zone) {
    return this.choice.zone === zone ? this.choice.quantity : 0;
  }

  /** @param {string} name */
  toggleSeat(name) {
    const { seats, quantity } = this.choice;
    if (seats.includes(name)) {
      this.#choose({ ...EMPTY, seats: seats.filter((seat) => seat !== name) }, "");
    } else if (this.#isFree(name)) {
      this.#choose({ ...EMPTY, seats: [...seats, name] }, quantity ? REPLACED : "");
    }
  }

  /** @param {string} zone @param {number} change */
  changeQuantity(zone, change) {
    const quantity = this.quantityIn(zone) + change;
    if (quantity < 0 || (change > 0 && quantity > this.availability.free(zone))) return;
    this.#choose({ seats: [], zone, quantity }, this.size > this.quantityIn(zone) ? REPLACED : "");
  }

  /**
   * Repeating an unanswered request reuses its key, so it cannot reserve twice.
   * @param {string | null} pass The waiting room's token.
   * @returns {Promise<import("../api/types.js").Booking>}
   */
  async reserve(pass) {
    const body = this.#requestBody();
    const key = this.#pendingKey() ?? newIdempotencyKey();
    this.#attempt = { body: JSON.stringify(body), key };
    try {
      const headers = pass ? { "Queue-Token": pass } : undefined;
      const { data } = await userRequest("POST", "/bookings/reserve", { body, key, headers });
      sessionStorage.removeItem(this.#storageKey);
      return data;
    } catch (error) {
      if (error instanceof ApiError && !error.outcomeUnknown) this.#attempt = null;
      this.#dropUnavailable();
      throw error;
    }
  }

  #requestBody() {
    const { seats, zone, quantity } = this.choice;
    const { show, legs } = this.availability;
    return { show_id: show.id, ...legs, ...(quantity ? { zone, quantity } : { seats }) };
  }

  #pendingKey() {
    return this.#attempt?.body === JSON.stringify(this.#requestBody()) ? this.#attempt.key : null;
  }

  /** @param {string} name */
  #isFree(name) {
    return this.availability.seats.get(name)?.state === "free";
  }

  #dropUnavailable() {
    // During a reservation, the seats may be taken by the buyer's own hold.
    if (this.#pendingKey()) return this.notify();
    const { seats, zone, quantity } = this.choice;
    const lost = seats.filter((name) => !this.#isFree(name));
    const free = this.availability.free(zone);
    if (lost.length > 0) {
      const kept = seats.filter((name) => this.#isFree(name));
      this.#choose({ ...EMPTY, seats: kept }, `No longer available: ${lost.join(", ")}.`);
    } else if (quantity > free) {
      this.#choose({ seats, zone, quantity: free }, `${zone} has ${count(free, "ticket")} left.`);
    } else {
      this.notify();
    }
  }

  /** @param {Choice} choice @param {string} notice */
  #choose(choice, notice) {
    const { max_seats_per_buyer, max_seats_per_hold } = this.availability.map.rules;
    const limit = Math.min(max_seats_per_buyer || Infinity, max_seats_per_hold || Infinity);
    if (choice.seats.length + choice.quantity > limit) {
      this.notice = `You can book up to ${count(limit, "ticket")}.`;
    } else {
      this.choice = choice;
      this.notice = notice;
      sessionStorage.setItem(this.#storageKey, JSON.stringify(choice));
    }
    this.notify();
  }
}
