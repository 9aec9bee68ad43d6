// A trip or performance: stops, seat map, prices and the buyer's selection.

import { policyNotes } from "../after-sale/policy.js";
import { request } from "../api/http.js";
import { queuePlace } from "../api/queue.js";
import { currentUser } from "../api/session.js";
import { bookedNotice, findOwnOrder } from "../checkout/own-order.js";
import { passengersOf } from "../checkout/passengers.js";
import { LiveMap } from "../show/live.js";
import { passengerList } from "../show/passenger-list.js";
import { ReservationSelection } from "../show/reservation-selection.js";
import { Reservations } from "../show/reservations.js";
import { seatPicker } from "../show/seat-picker.js";
import { Selection, forgetAttempt } from "../show/selection.js";
import {
  keepLegsInUrl,
  linkedLegs,
  outdatedStopsNotice,
  scheduleLine,
  stopPicker,
} from "../show/stops.js";
import { selectionSummary } from "../show/summary.js";
import { buyerSource, buyerWheelchairOption } from "../show/wheelchair.js";
import { zoneList } from "../show/zones.js";
import { neverRefresh } from "../shown-again.js";
import { countdown } from "../ui/countdown.js";
import { h } from "../ui/dom.js";
import { backLink } from "../ui/layout.js";
import { waitlistNotice } from "../waitlist/links.js";

/** @param {import("../router.js").PageContext} context */
export async function showPage({ id, query, signal }) {
  const [{ data: show }, reservations, order] = await Promise.all([
    request("GET", `/shows/${id}`),
    Reservations.load(id),
    findOwnOrder(query),
  ]);
  const { legs, edited, isOutdated } = startOf(show, query, reservations);
  if (edited) forgetAttempt(id);
  // The seats follow a stream, and the reservations are watched.
  neverRefresh(signal);
  const live = new LiveMap(signal);
  const [availability, place] = await Promise.all([
    live.load(show, legs, buyerSource(show)),
    show.waiting_room_active && currentUser() ? queuePlace(id) : null,
  ]);
  const selection = edited
    ? new ReservationSelection(availability, edited)
    : new Selection(availability, passengersOf(query));
  if (!edited) keepLegsInUrl(availability, { isOutdated, signal });
  // The buyer's own places must not be reported as sold out.
  const wantsPlaces = query.has("separate") || (reservations.bookings.length === 0 && !order);
  const fixed = () => reservations.fixedSeats(availability.legs, edited);
  reservations.watch(selection, signal);
  const pass = place?.queue_token ?? null;
  const seated = availability.map.seats.length > 0;
  const main = h(
    "div",
    "stack",
    !edited && !show.event_id && show.stops.length > 2 && stopPicker(availability),
    buyerWheelchairOption(availability),
    seated ? seatPicker(selection, live.badge, { fixed }) : zoneList(selection),
  );
  return h(
    "div",
    "container page stack",
    backLink("All trips and events", "#/"),
    h("div", {}, h("h1", {}, show.title), scheduleLine(availability)),
    show.description && h("p", "show-description", show.description),
    show.refund_policy && policyNotes([show]),
    ...reservations.notices(signal, edited),
    bookedNotice(order),
    !edited && isOutdated && outdatedStopsNotice(availability),
    !edited && wantsPlaces && waitlistNotice(selection),
    !edited && pass && place?.expires_at && countdown("Time to choose", place.expires_at, signal),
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
 * The stops to show, and the reservation that the page changes: the one in the link, or else the
 * newest between these stops.
 * @param {import("../api/types.js").Show} show
 * @param {URLSearchParams} query
 * @param {Reservations} reservations
 */
function startOf(show, query, { changeable }) {
  const linked = changeable.find(({ id }) => id === query.get("booking"));
  const { legs, isOutdated } = linked
    ? { legs: linked, isOutdated: false }
    : linkedLegs(show, query, { fallback: changeable[0] });
  const { from_stop, to_stop } = legs;
  const newest = changeable.find((it) => it.from_stop === from_stop && it.to_stop === to_stop);
  const edited = linked ?? (query.has("separate") ? undefined : newest);
  return { legs: { from_stop, to_stop }, edited, isOutdated };
}
