// A trip or performance: stops, seat map, prices and the buyer's selection.

import { policyNotes } from "../after-sale/policy.js";
import { request } from "../api/http.js";
import { queuePlace } from "../api/queue.js";
import { currentUser, userRequest } from "../api/session.js";
import { passengersOf } from "../checkout/passengers.js";
import { LiveMap } from "../show/live.js";
import { passengerList } from "../show/passenger-list.js";
import { seatPicker } from "../show/seat-picker.js";
import { Selection } from "../show/selection.js";
import { initialLegs, scheduleLine, stopPicker } from "../show/stops.js";
import { selectionSummary } from "../show/summary.js";
import { buyerSource, buyerWheelchairOption } from "../show/wheelchair.js";
import { zoneList } from "../show/zones.js";
import { countdown } from "../ui/countdown.js";
import { h } from "../ui/dom.js";
import { backLink } from "../ui/layout.js";
import { waitlistNotice } from "../waitlist/links.js";

/** @param {import("../router.js").PageContext} context */
export async function showPage({ id, query, signal }) {
  const show = (await request("GET", `/shows/${id}`)).data;
  const live = new LiveMap(signal);
  const [availability, place, pending] = await Promise.all([
    live.load(show, initialLegs(show, query), buyerSource(show)),
    show.waiting_room_active && currentUser() ? queuePlace(id) : null,
    currentUser() && pendingNotice(id),
  ]);
  const selection = new Selection(availability, passengersOf(query));
  const pass = place?.queue_token ?? null;
  const seated = availability.map.seats.length > 0;
  const main = h(
    "div",
    "stack",
    !show.event_id && show.stops.length > 2 && stopPicker(availability),
    buyerWheelchairOption(availability),
    seated ? seatPicker(selection, live.badge) : zoneList(selection),
  );
  return h(
    "div",
    "container page stack",
    backLink("All trips and events", "#/"),
    h("div", {}, h("h1", {}, show.title), scheduleLine(availability)),
    show.description && h("p", "show-description", show.description),
    show.refund_policy && policyNotes([show]),
    pending,
    waitlistNotice(selection),
    pass && place?.expires_at && countdown("Time to choose", place.expires_at, signal),
    h(
      "div",
      "show",
      main,
      h(
        "div",
        "stack sidebar",
        seated && zoneList(selection),
        passengerList(selection),
        selectionSummary(selection, pass, signal),
      ),
    ),
  );
}

/**
 * Leads back to the checkout, since the user's own seats appear as taken.
 * @param {string} id
 */
async function pendingNotice(id) {
  const bookings = (await userRequest("GET", "/bookings/pending")).data;
  const booking = bookings.find(({ show_id }) => show_id === id);
  return (
    booking &&
    h(
      "p",
      "notice info",
      "You have a reservation awaiting payment. ",
      h("a", { href: `#/bookings/${booking.id}` }, "Go to checkout"),
    )
  );
}
