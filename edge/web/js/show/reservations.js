// The buyer's unpaid reservations for some shows, on the page on which their places are chosen.

import { sleep } from "../api/clock.js";
import { currentUser, userRequest } from "../api/session.js";
import { RESERVED_KEY, orderIdOf } from "../checkout/own-order.js";
import { reloadPage } from "../router.js";
import { countdown } from "../ui/countdown.js";
import { h } from "../ui/dom.js";
import { count, joined, money } from "../ui/format.js";
import { wholeList } from "../ui/paged-list.js";
import { seatList } from "../ui/seats.js";

/** @import { Booking } from "../api/types.js" */
/** @import { Legs } from "./availability.js" */

const POLL_MS = 5000;
const OUTDATED = "Your reservation has changed in the meantime. This page now shows it as it is.";
const ENDED = "Your reservation is no longer awaiting payment. ";
const SEPARATE = "This seat is in another of your reservations. Change it with the link above.";

/** The shows whose page is being reloaded because its reservations have changed. */
let outdatedShows = "";

/** Why the buyer cannot change its places, or an empty string. @param {Booking} booking */
export function whyFixed({ status, season_title, exchange, journey_id, seat_changes }) {
  const cause = [
    status !== "reserved" && "once their payment has begun",
    season_title && "on a season ticket",
    exchange && "in an exchange",
    journey_id && "in a journey",
    seat_changes.length > 0 && "on a ride with seat changes",
  ].find(Boolean);
  if (!cause) return "";
  return `Reserved places cannot be changed ${cause}. You can cancel them at the checkout.`;
}

/** @param {Booking} booking */
export function changeLink({ id, show_id }) {
  return `#/shows/${show_id}?booking=${id}`;
}

export class Reservations {
  #shows;
  #wasOutdated;

  /** @param {...string} shows */
  static async load(...shows) {
    return new Reservations(shows, await read(shows));
  }

  /** @param {string[]} shows @param {Booking[]} bookings Newest first. */
  constructor(shows, bookings) {
    this.#shows = shows;
    this.bookings = bookings;
    this.changeable = bookings.filter((booking) => !whyFixed(booking));
    this.#wasOutdated = outdatedShows === shows.join();
    outdatedShows = "";
  }

  /** A booking of the newest order that has places on all the shows. */
  get onAllShows() {
    const bought = this.bookings.filter(({ exchange }) => !exchange);
    return bought.find((booking) => {
      const order = bought.filter((it) => orderIdOf(it) === orderIdOf(booking));
      return this.#shows.every((id) => order.some((it) => it.show_id === id));
    });
  }

  /**
   * The seats on these legs that the page cannot change, each with the reason.
   * @param {Legs} legs
   * @param {Booking} [edited]
   */
  fixedSeats(legs, edited) {
    const overlapping = this.bookings.filter(
      (it) => it !== edited && it.from_stop < legs.to_stop && it.to_stop > legs.from_stop,
    );
    /** @type {Map<string, string>} */
    const reasons = new Map();
    for (const booking of overlapping) {
      const segments = [{ stop: booking.from_stop, seats: booking.seats }, ...booking.seat_changes];
      segments.forEach(({ stop, seats }, index) => {
        const end = segments[index + 1]?.stop ?? booking.to_stop;
        if (stop >= legs.to_stop || end <= legs.from_stop) return;
        for (const seat of seats) reasons.set(seat, whyFixed(booking) || SEPARATE);
      });
    }
    return reasons;
  }

  /**
   * Reloads the page when another tab, staff or time has changed them.
   * @param {{isSubmitted: boolean, onRefusal: () => Promise<void>}} selection
   * @param {AbortSignal} signal
   */
  async watch(selection, signal) {
    const check = async () => {
      if (document.hidden || signal.aborted) return;
      // The next check repeats a read that fails, and the server refuses an outdated change.
      const present = await read(this.#shows).catch(() => this.bookings);
      if (signal.aborted || selection.isSubmitted || keyOf(present) === keyOf(this.bookings))
        return;
      if (this.bookings.length > 0) outdatedShows = this.#shows.join();
      reloadPage();
    };
    if (this.bookings.length > 0) selection.onRefusal = check;
    document.addEventListener("visibilitychange", check, { signal });
    addEventListener("focus", check, { signal });
    addEventListener("storage", ({ key }) => key === RESERVED_KEY && check(), { signal });
    // Visitors without a reservation cause no load.
    while (this.bookings.length > 0 && !signal.aborted) await sleep(POLL_MS).then(check);
  }

  /** @param {AbortSignal} signal @param {Booking} [edited] */
  notices(signal, edited) {
    const ended = [ENDED, h("a", { href: "#/bookings" }, "See your bookings")];
    const outdated = this.bookings.length > 0 ? [OUTDATED] : ended;
    return [
      this.#wasOutdated && h("p", { class: "notice warning", role: "alert" }, ...outdated),
      ...this.bookings.map((booking) => notice(booking, booking === edited)),
      edited?.expires_at && countdown("Reserved for you", edited.expires_at, signal),
    ];
  }
}

/** @param {string[]} shows */
async function read(shows) {
  if (!currentUser()) return [];
  const all = await wholeList((paging) => userRequest("GET", `/bookings/pending?${paging}`));
  return all.filter(({ show_id }) => shows.includes(show_id));
}

/** @param {Booking[]} bookings */
function keyOf(bookings) {
  return JSON.stringify(bookings.map(({ id, version, status }) => [id, version, status]));
}

/** What the checkout asks for. @param {Booking} booking */
function priceOf({ amount, order_amount, season_title, currency }) {
  if (!order_amount) return money(amount, currency);
  return `${money(order_amount, currency)} for the ${season_title ? "season ticket" : "journey"}`;
}

/** @param {Booking} booking @param {boolean} isEdited */
function notice(booking, isEdited) {
  const { id, show_id, quantity, zone } = booking;
  const places = joined(count(quantity, "ticket"), seatList(booking) || zone);
  const reason = whyFixed(booking);
  const other = isEdited
    ? h("a", { href: `#/shows/${show_id}?separate` }, "Make a separate reservation")
    : !reason && h("a", { href: changeLink(booking) }, "Change this reservation");
  return h(
    "div",
    "notice info own-reservation",
    h(
      "p",
      {},
      h("strong", {}, `Your reservation: ${joined(places, priceOf(booking))}. `),
      isEdited ? "You can change it below." : reason,
    ),
    h("a", { href: `#/bookings/${id}` }, "Go to checkout"),
    other,
  );
}
