// What the buyer has chosen: named seats, or a quantity in one zone. It is kept per tab, so it
// survives signing in, queueing and reloading, but not a change of the seats, zones or stops.

import { ApiError, hasCode } from "../api/http.js";
import { forgetChange, userRequest } from "../api/session.js";
import { reloadPage } from "../router.js";
import { count } from "../ui/format.js";
import { NAMES_CHANGED } from "./names.js";
import { Observable } from "./observable.js";

/** @import { Passenger } from "../api/types.js" */
/** @typedef {import("#api").Input<"ReserveRequest">} ReserveRequest */
/** @typedef {{seats: string[], zone: string, quantity: number, split?: boolean}} Choice */

/** @type {Choice} */
const EMPTY = { seats: [], zone: "", quantity: 0 };
const BUYER_SCOPE = "selection";
const REPLACED = "Your earlier selection was replaced. Book it separately to get both.";
const OUTDATED = "The seats or stops have changed, so your selection was removed. Choose again.";

export class Selection extends Observable {
  /** Explains a change that the buyer did not ask for. */
  notice = "";
  /** True from the moment it is sent, unless that fails. */
  isSubmitted = false;
  /** Runs before a failure is reported. */
  onRefusal = async () => {};
  #storageKey;

  /**
   * @param {import("./availability.js").Availability} availability
   * @param {Passenger[]} party The passengers that the link names.
   * @param {string} scope Separates the selections of different pages for one show.
   * @param {Choice} own The places that the buyer holds already. They are chosen at first.
   */
  constructor(availability, party, scope = BUYER_SCOPE, own = EMPTY) {
    super();
    this.availability = availability;
    this.own = own;
    this.#storageKey = storageKey(scope, availability.show.id);
    /** @type {Choice & {meaning?: string} | null} */
    const saved = JSON.parse(sessionStorage.getItem(this.#storageKey) ?? "null");
    const isValid = saved?.meaning === availability.meaning;
    /** @type {Choice} */
    this.choice = saved && isValid ? saved : own;
    // It stays in the storage until the next choice, so that another reload shows the notice too.
    if (saved && !isValid) this.notice = outdatedNotice(saved, availability);
    const stored = JSON.parse(sessionStorage.getItem(`${this.#storageKey}.passengers`) ?? "null");
    /**
     * By ticket. Tickets beyond its end are for adults.
     * @type {Passenger[]}
     */
    this.passengers = (this.size > 0 && (isValid || !saved) && stored) || party;
    availability.subscribe(() => {
      this.#dropUnavailable();
      // The buyer may have chosen other stops.
      if (this.choice !== own && !this.isSubmitted) this.#save();
    });
  }

  get size() {
    return this.choice.seats.length + this.choice.quantity;
  }

  get seats() {
    return this.choice.seats.flatMap((name) => this.availability.seats.get(name) ?? []);
  }

  /** @returns {{seat: string | null, zone: string, passenger: Passenger, price: number}[]} */
  get tickets() {
    const { availability, choice } = this;
    const tickets = Array.from({ length: this.size }, (_, index) => {
      const seat = choice.seats[index] ?? null;
      const zone = availability.seats.get(seat)?.zone ?? choice.zone;
      const passenger = this.passengers[index] ?? "adult";
      return { seat, zone, passenger };
    });
    const prices = this.pricesOf(tickets);
    return tickets.map((ticket, index) => ({ ...ticket, price: prices[index] }));
  }

  /** @param {{zone: string, passenger: Passenger}[]} tickets */
  pricesOf(tickets) {
    return this.availability.partyPrices(tickets);
  }

  /** The label of the button that submits it. */
  get action() {
    return "Reserve";
  }

  /** What the buyer should know before submitting it, or an empty string. */
  get status() {
    if (this.lacksPrice) return "A selected ticket is not for sale. Choose another.";
    return this.availability.saleNotice;
  }

  /** A ticket that the buyer holds already keeps its price. */
  get lacksPrice() {
    return this.tickets.some((it) => it.price === 0 && !this.availability.hasPrice(it));
  }

  get total() {
    return this.tickets.reduce((sum, { price }) => sum + price, 0);
  }

  /** @param {number} index @param {Passenger} type */
  setPassenger(index, type) {
    this.#setPassengers(this.tickets.map(({ passenger }, at) => (at === index ? type : passenger)));
    this.notify();
  }

  /** @param {string} zone */
  quantityIn(zone) {
    return this.choice.zone === zone ? this.choice.quantity : 0;
  }

  /** Includes the buyer's own standing places. @param {string} zone */
  free(zone) {
    return this.availability.free(zone) + (this.own.zone === zone ? this.own.quantity : 0);
  }

  /** The most tickets that can be chosen in a zone. @param {string} zone */
  most(zone) {
    return this.availability.freeWithChanges(zone);
  }

  /** Whether the buyer can choose the seat. @param {string} name */
  isFree(name) {
    return this.availability.seats.get(name)?.state === "free" || this.own.seats.includes(name);
  }

  /** @param {string[]} seats */
  chooseSeats(seats) {
    this.#choose({ ...EMPTY, seats }, this.choice.quantity ? REPLACED : "");
  }

  /** @param {string} zone @param {number} change */
  changeQuantity(zone, change) {
    const quantity = this.quantityIn(zone) + change;
    if (quantity < 0 || (change > 0 && quantity > this.most(zone))) return;
    const choice = { seats: [], zone, quantity, split: quantity > this.free(zone) };
    this.#choose(choice, this.size > this.quantityIn(zone) ? REPLACED : "");
  }

  /** @param {string} notice */
  explain(notice) {
    this.notice = notice;
    this.notify();
  }

  clear() {
    this.#setUnanswered(false);
    this.#choose(EMPTY, "");
  }

  /**
   * @param {string | null} pass The waiting room's token.
   * @returns {Promise<import("../api/types.js").Booking>}
   */
  reserve(pass) {
    const headers = pass ? { "Queue-Token": pass } : undefined;
    return this.submit((body, subject) =>
      userRequest("POST", "/bookings/reserve", { body, subject, headers }),
    );
  }

  /**
   * @template T
   * @param {(body: ReserveRequest, subject: string) => Promise<{data: T}>} send
   */
  async submit(send) {
    this.#setUnanswered(true);
    this.isSubmitted = true;
    try {
      const { data } = await send(this.#requestBody(), this.availability.show.id);
      clearStorage(this.#storageKey);
      return data;
    } catch (error) {
      const isRefusal = error instanceof ApiError && !error.isUnansweredChange;
      if (isRefusal) this.#setUnanswered(false);
      this.isSubmitted = false;
      this.#dropUnavailable();
      if (hasCode(error, NAMES_CHANGED)) reloadPage();
      else if (isRefusal) await this.onRefusal();
      throw error;
    }
  }

  #requestBody() {
    const { seats, zone, quantity, split } = this.choice;
    const { show, legs, source, namesId } = this.availability;
    const passengers = this.tickets.map(({ passenger }) => passenger);
    return {
      show_id: show.id,
      if_names: namesId,
      ...legs,
      ...(quantity ? { zone, quantity } : { seats }),
      ...(split && { split_seats: true }),
      passengers,
      ...(source.wheelchair && { wheelchair: true }),
    };
  }

  /** @param {Passenger[]} passengers */
  #setPassengers(passengers) {
    this.passengers = passengers;
    sessionStorage.setItem(`${this.#storageKey}.passengers`, JSON.stringify(passengers));
  }

  /** It outlasts a reload, so that the same request can be sent again. @param {boolean} isOpen */
  #setUnanswered(isOpen) {
    const key = `${this.#storageKey}.unanswered`;
    if (isOpen) sessionStorage.setItem(key, this.#sentText());
    else sessionStorage.removeItem(key);
  }

  #sentText() {
    return JSON.stringify([this.availability.meaning, this.choice.seats, this.choice.quantity]);
  }

  #dropUnavailable() {
    // Once they are sent, the places may be taken by the buyer's own hold.
    const isUnanswered =
      sessionStorage.getItem(`${this.#storageKey}.unanswered`) === this.#sentText();
    if (this.isSubmitted || isUnanswered) return this.notify();
    const { seats, zone, quantity, split } = this.choice;
    const lost = seats.filter((name) => !this.isFree(name));
    const free = split ? this.most(zone) : this.free(zone);
    if (lost.length > 0) {
      const kept = seats.filter((name) => this.isFree(name));
      this.#choose(
        { ...EMPTY, seats: kept },
        `No longer available: ${this.availability.seatList(lost)}.`,
      );
    } else if (quantity > free) {
      this.#choose(
        { ...this.choice, quantity: free },
        `${zone} has ${count(free, "ticket")} left.`,
      );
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
      // A passenger leaves with their seat; the others keep theirs.
      const kept = this.choice.seats.map((seat) => choice.seats.includes(seat));
      if (kept.includes(true))
        this.#setPassengers(this.passengers.filter((_, at) => kept[at] ?? true));
      this.choice = choice;
      this.notice = notice;
      this.#save();
    }
    this.notify();
  }

  #save() {
    const { meaning } = this.availability;
    sessionStorage.setItem(this.#storageKey, JSON.stringify({ ...this.choice, meaning }));
  }
}

/**
 * Ends an unanswered attempt to reserve, once a page shows the reservation.
 * @param {string} show
 * @param {string} path Of the request.
 * @param {string} scope Of the selection.
 */
export function forgetAttempt(show, path = "/bookings/reserve", scope = BUYER_SCOPE) {
  forgetChange(path, show);
  const isUnanswered = sessionStorage.getItem(`${storageKey(scope, show)}.unanswered`);
  if (isUnanswered) forgetSelection(show, scope);
}

/** @param {string} show @param {string} scope */
export function forgetSelection(show, scope) {
  clearStorage(storageKey(scope, show));
}

/** @param {string} scope @param {string} show */
function storageKey(scope, show) {
  return `seatgrid.${scope}.${show}`;
}

/** @param {string} key */
function clearStorage(key) {
  for (const part of ["", ".passengers", ".unanswered"]) sessionStorage.removeItem(key + part);
}

/** @param {Choice} choice @param {import("./availability.js").Availability} availability */
function outdatedNotice({ seats, quantity }, availability) {
  if (seats.length + quantity === 0) return "";
  // A name that still exists may now belong to another seat, so it is not listed.
  const gone = seats.filter((name) => !availability.seats.has(name));
  return gone.length > 0 ? `${OUTDATED} No longer available: ${gone.join(", ")}.` : OUTDATED;
}
