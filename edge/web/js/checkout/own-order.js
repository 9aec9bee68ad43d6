// What a page for choosing places shows when the buyer comes back to it after reserving.

import { cancelUnpaid } from "../after-sale/shown-refund.js";
import { ignoring } from "../api/http.js";
import { currentUser, userRequest } from "../api/session.js";
import { keepInUrl, linkWith, reloadPage } from "../router.js";
import { countdown } from "../ui/countdown.js";
import { h } from "../ui/dom.js";
import { confirmButton, linkButton } from "../ui/form.js";
import { count, dateAndTime, joined, money } from "../ui/format.js";
import { formPage } from "../ui/layout.js";
import { isUnpaid, placeOf, seatSummary, totalOf } from "./ticket.js";

/** @import { Booking } from "../api/types.js" */
/** @typedef {{id: string, bookings: Booking[]}} OwnOrder Its bookings have not ended. */

/** Other tabs get an event when it changes. */
export const RESERVED_KEY = "seatgrid.reserved";

/** @param {Booking} booking */
export function orderIdOf({ journey_id, id }) {
  return journey_id ?? id;
}

/**
 * Call it before leaving for the checkout. Back and other tabs then show this order, and do not
 * offer to reserve it again.
 * @param {string} id
 * @param {AbortSignal} signal
 */
export function noteOrder(id, signal) {
  localStorage.setItem(RESERVED_KEY, id);
  if (!signal.aborted) keepInUrl({ order: id, separate: "" });
}

/**
 * The order of a reservation, or else the one that was made on this page. Null if it has ended, or
 * if the buyer has asked for a separate one.
 * @param {URLSearchParams} query
 * @param {Booking} [reservation]
 * @returns {Promise<OwnOrder | null>}
 */
export async function findOwnOrder(query, reservation) {
  const id = reservation ? orderIdOf(reservation) : query.get("order");
  if (!id || query.has("separate") || !currentUser()) return null;
  // The link can be another buyer's.
  const path = /** @type {const} */ (`/orders/${encodeURIComponent(id)}`);
  const order = (await userRequest("GET", path).catch(ignoring("NOT_FOUND")))?.data;
  const bookings = (order?.bookings ?? []).filter(
    ({ status, exchange }) =>
      status !== "cancelled" && status !== "expired" && exchange?.completed !== false,
  );
  return order && bookings.length > 0 ? { id: order.id, bookings } : null;
}

/**
 * Stands in for the page of a journey or a season ticket, whose places cannot be changed.
 * @param {string} title
 * @param {OwnOrder} order
 * @param {AbortSignal} signal
 */
export function ownOrderPage(title, { id, bookings }, signal) {
  const [first] = bookings;
  const isOpen = isUnpaid(first);
  const release = async () => {
    // Another tab may have paid for it since this page was shown.
    const { data } = await userRequest("GET", `/bookings/${id}`);
    if (isUnpaid(data)) await cancelUnpaid(id);
    reloadPage();
  };
  const separate = linkWith({ separate: "1", order: "" });
  return formPage(
    title,
    isOpen ? "You have already reserved these places." : "You have already booked these places.",
    isOpen && first.expires_at && countdown("Reserved for you", first.expires_at, signal),
    h("ul", "stack", ...bookings.map(bookingLine)),
    h("p", "spread total", "Total", h("strong", {}, money(totalOf(bookings), first.currency))),
    linkButton(isOpen ? "Continue to checkout" : "View booking", `#/bookings/${id}`),
    linkButton("Make a separate reservation", separate, "secondary"),
    isOpen && confirmButton("Cancel and choose again", "Your tickets go back on sale.", release),
  );
}

/** For a seat map, which shows paid seats like anyone else's. @param {OwnOrder | null} order */
export function bookedNotice(order) {
  if (!order || isUnpaid(order.bookings[0])) return null;
  const text = `You have already booked ${placesOf(order.bookings[0])}. `;
  return h("p", "notice info", text, h("a", { href: `#/bookings/${order.id}` }, "View booking"));
}

/** @param {Booking} booking */
function bookingLine(booking) {
  const details = joined(dateAndTime(booking.departs_at, booking.time_zones[0]), placesOf(booking));
  const name = joined(booking.title, placeOf(booking));
  return h("li", {}, h("strong", {}, name), h("p", "muted", details));
}

/** @param {Booking} booking */
function placesOf(booking) {
  return joined(count(booking.quantity, "ticket"), seatSummary(booking) || booking.zone);
}
