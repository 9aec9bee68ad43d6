// The user's bookings, newest first.

import { userRequest } from "../api/session.js";
import { earlierGuestNotices } from "../checkout/earlier-guests.js";
import { placeOf, seatSummary, statusBadge } from "../checkout/ticket.js";
import { h } from "../ui/dom.js";
import { count, joined, money, timeOfDay } from "../ui/format.js";
import { dateTile, emptyList } from "../ui/layout.js";
import { pagedList } from "../ui/paged-list.js";
import { waitlistsLink } from "../waitlist/links.js";
import { GUEST_TICKETS } from "./error.js";

/** @import { Booking } from "../api/types.js" */

/** @param {import("../router.js").PageContext} context */
export async function bookingsPage({ query }) {
  const { rows: bookings, pager } = await pagedList(query, (page) =>
    userRequest("GET", `/bookings?page=${page}`),
  );
  const asGuest = earlierGuestNotices(bookings);
  const list = bookings.length
    ? h("ul", "listings", ...bookings.map(listing))
    : asGuest.length === 0 && emptyList("ticket", "No bookings yet", "Find tickets");
  return h(
    "div",
    "container page stack",
    h("div", "spread", h("h1", {}, "My bookings"), waitlistsLink()),
    ...asGuest,
    list,
    bookings.length === 0 && h("p", "centered muted", GUEST_TICKETS),
    pager,
  );
}

/** @param {Booking} booking */
function listing(booking) {
  const link = h("a", { href: `#/bookings/${booking.id}` }, booking.title);
  const order = booking.event_id ? "a larger order" : "a journey";
  const details = joined(
    timeOfDay(booking.departs_at, booking.time_zones[0]),
    count(booking.quantity, "ticket"),
    seatSummary(booking) || booking.zone,
    booking.exchange
      ? "exchange"
      : (booking.season_title ?? (booking.journey_id && `part of ${order}`)),
  );
  const { amount, order_amount, currency } = booking;
  const isShare = order_amount && order_amount !== amount;
  const share = isShare ? h("small", {}, ` of ${money(order_amount, currency)}`) : null;
  return h(
    "li",
    "card listing",
    dateTile(booking.departs_at, booking.time_zones[0]),
    h("div", "listing-title", h("h2", {}, link), statusBadge(booking)),
    h("p", "listing-detail", h("strong", {}, placeOf(booking)), details),
    h("p", "listing-price", h("strong", {}, money(amount, currency)), share),
  );
}
