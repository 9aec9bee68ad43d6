// A selection that starts as an unpaid reservation, and changes that when it is submitted.

import { userRequest } from "../api/session.js";
import { Selection } from "./selection.js";

/** @import { Booking } from "../api/types.js" */
/** @import { Availability } from "./availability.js" */

const EMPTY = "To give up all places, cancel the reservation at the checkout.";
const UNSENT = "Your reservation stays as it is until you update it.";

export class ReservationSelection extends Selection {
  #booking;

  /** @param {Availability} availability @param {Booking} booking */
  constructor(availability, booking) {
    const { seats, zone, quantity, version } = booking;
    const own = seats.length
      ? { seats, zone: "", quantity: 0 }
      : { seats, zone: `${zone}`, quantity };
    const party = ticketsOf(booking).map(({ passenger }) => passenger);
    super(availability, party, `reservation.${version}`, own);
    this.#booking = booking;
  }

  /** @override */
  get action() {
    return this.#isChanged ? "Update reservation" : "Continue to checkout";
  }

  /** @override */
  get status() {
    if (this.size === 0) return EMPTY;
    const given = this.own.seats.filter((seat) => !this.choice.seats.includes(seat));
    const loss = given.length > 0 ? `You give up ${this.availability.seatList(given)}. ` : "";
    return this.#isChanged ? loss + UNSENT : "";
  }

  /**
   * Tickets keep their price, unless the party outgrows its fare class.
   * @override
   * @param {{zone: string, passenger: import("../api/types.js").Passenger}[]} tickets
   */
  pricesOf(tickets) {
    const { availability } = this;
    const [fare_class, quantity] = [this.#booking.fare_class ?? "regular", this.#booking.quantity];
    const classes = availability.fares.flatMap((fare) => fare.classes ?? []);
    const room = classes.find(({ name }) => name === fare_class)?.available ?? 0;
    if (fare_class !== "regular" && tickets.length > quantity + room)
      return super.pricesOf(tickets);
    const left = ticketsOf(this.#booking);
    return tickets.map(({ zone, passenger }) => {
      const at = left.findIndex((it) => it.zone === zone && it.passenger === passenger);
      if (at >= 0) return left.splice(at, 1)[0].price;
      const fare = availability.fares.find((it) => it.zone === zone);
      const inClass = fare?.classes?.find(({ name }) => name === fare_class);
      return (inClass?.prices ?? fare?.regular_prices ?? fare?.prices)?.[passenger] ?? 0;
    });
  }

  /** @override @param {string} zone */
  quantityIn(zone) {
    return super.quantityIn(zone) + this.seats.filter((seat) => seat.zone === zone).length;
  }

  /** @override @param {string} zone */
  most(zone) {
    const own = this.own.seats.filter((name) => this.availability.seats.get(name)?.zone === zone);
    return this.free(zone) + own.length;
  }

  /**
   * Among numbered seats, adds or removes one by name, so that the others stay.
   * @override
   * @param {string} zone
   * @param {number} change
   */
  changeQuantity(zone, change) {
    const all = this.availability.map.seats.filter((seat) => seat.zone === zone);
    if (all.length === 0) return super.changeQuantity(zone, change);
    const { seats } = this.choice;
    const last = this.seats.findLast((seat) => seat.zone === zone);
    if (change < 0) return last && this.chooseSeats(seats.filter((name) => name !== last.name));
    const from = all.findIndex((seat) => seat === last);
    const [nearest] = all
      .map(({ name }, index) => ({ name, distance: Math.abs(index - from) }))
      .filter(({ name }) => this.isFree(name) && !seats.includes(name))
      .sort((a, b) => a.distance - b.distance);
    if (nearest) this.chooseSeats([...seats, nearest.name]);
  }

  /** @override @param {string | null} pass */
  async reserve(pass) {
    const { id, version } = this.#booking;
    if (!this.#isChanged) return this.#booking;
    const headers = pass ? { "Queue-Token": pass } : undefined;
    return this.submit(({ if_names, seats, zone, quantity, passengers, wheelchair }) => {
      const places = { if_names, seats, zone, quantity, passengers, wheelchair };
      const body = { if_version: `${version}`, ...places };
      return userRequest("POST", `/bookings/${id}/changes`, {
        body,
        headers,
        subject: `${version}`,
      });
    });
  }

  get #isChanged() {
    const { seats } = this.#booking;
    const reserved = ticketsOf(this.#booking).map((it, index) => ({ ...it, seat: seats[index] }));
    const [before, after] = [reserved, this.tickets].map((tickets) =>
      tickets.map(({ seat, zone, passenger }) => JSON.stringify([seat ?? zone, passenger])).sort(),
    );
    return before.join() !== after.join();
  }
}

/** One fare per ticket, in the order of the seats. @param {Booking} booking */
function ticketsOf({ fares }) {
  return fares.flatMap((fare) => Array.from({ length: fare.quantity }, () => fare));
}
