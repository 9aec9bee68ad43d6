// The summary of a booking.

import { h } from "../ui/dom.js";
import { count, dateAndTime, joined, money } from "../ui/format.js";
import { seatList } from "../ui/seats.js";
import { disruptedSeatLines } from "./disruption.js";
import { PASSENGER_LABELS } from "./passengers.js";
import { NO_SEAT } from "./stretches.js";

/** @import { Booking, Payment } from "../api/types.js" */

const BADGES = {
  reserved: ["Awaiting payment", "warning"],
  paying: ["Awaiting payment", "warning"],
  confirming: ["Confirming", "info"],
  review: ["Being checked", "info"],
  confirmed: ["Confirmed", "success"],
  expired: ["Expired", "neutral"],
  cancelled: ["Cancelled", "neutral"],
  refunding: ["Refund in progress", "info"],
  refunded: ["Refunded", "neutral"],
};

/** @param {{status: string}} booking */
export function isUnpaid({ status }) {
  return status === "reserved" || status === "paying";
}

/** @param {Booking} booking */
export function wasExchanged({ end_reason }) {
  return end_reason === "the tickets were exchanged";
}

/** @param {Booking} booking */
export function statusBadge(booking) {
  const { status, payment_status, amount, exchange } = booking;
  if (wasExchanged(booking)) return h("span", "badge neutral", "Exchanged");
  if (exchange && status === "reserved") return h("span", "badge warning", "Exchange to confirm");
  // Tickets stay valid when staff refund their price as goodwill.
  const isOver = status !== "confirmed" && amount > 0;
  const refund = isOver && (payment_status === "refunding" || payment_status === "refunded");
  const [label, tone] = BADGES[refund ? payment_status : status];
  return h("span", `badge ${tone}`, label);
}

/** @param {Booking} booking */
export function placeOf({ event_id, venue, origin, destination }) {
  return event_id ? venue : `${origin} → ${destination}`;
}

/** Its seats in one line. Empty for general admission. @param {Booking} booking */
export function seatSummary(booking) {
  const seats = seatList(booking);
  if (!booking.disruption?.displaced) return seats;
  return seats ? `${seats}, a seat is missing` : NO_SEAT;
}

/** @param {Booking[]} bookings */
export function totalOf(bookings) {
  return bookings.reduce((sum, { amount }) => sum + amount, 0);
}

/**
 * A sentence, or an empty string if the status says it all.
 * @param {Booking} booking
 */
export function endReason({ status, end_reason }) {
  if (status !== "cancelled" || !end_reason || end_reason === "the booking was cancelled")
    return "";
  return `${end_reason[0].toUpperCase()}${end_reason.slice(1)}.`;
}

/** @param {Booking} booking */
function fareLines({ fares, quantity, zone, currency }) {
  if (fares.length <= 1 && (fares[0]?.passenger ?? "adult") === "adult") {
    return [joined(count(quantity, "ticket"), zone)];
  }
  return fares.map((fare) => {
    const label = joined(`${fare.quantity} × ${PASSENGER_LABELS[fare.passenger]}`, fare.zone);
    return h("span", {}, h("span", {}, label), money(fare.price * fare.quantity, currency));
  });
}

/** @param {Booking["seat_changes"][0]} change */
function changeLine(change) {
  return h("span", {}, `To ${seatList(change)} at ${change.stop_name}`);
}

/** A label has commas, and so gets a line of its own. @param {Booking} booking */
function seatLines({ seats, seat_labels, disruption }) {
  if (disruption?.displaced && seats.length === 0) return [NO_SEAT];
  return seat_labels?.map((label) => h("span", {}, label)) ?? [seats.join(", ")];
}

/** @param {Booking} booking */
function seasonText({ season_title, order_amount, currency }) {
  if (!season_title || !order_amount) return season_title;
  return joined(season_title, `${money(order_amount, currency)} for all dates`);
}

/** Names the price of one of an order's bookings. @param {Booking} booking */
function shareLabel({ season_title, event_id }) {
  if (season_title) return "This date";
  return event_id ? "This booking" : "This trip";
}

/**
 * @param {Booking} booking
 * @param {Payment | null} payment
 * @param {string | null} part Its place in a journey.
 * @param {...import("../ui/dom.js").Child} actions
 */
export function ticket(booking, payment, part, ...actions) {
  const { event_id, departs_at, arrives_at, time_zones, disruption } = booking;
  const stretches = disruptedSeatLines(booking);
  const hasStretches = stretches.length > 0;
  /** @type {[string, ...import("../ui/dom.js").Child[]][]} */
  const facts = [
    [event_id ? "Starts" : "Departs", dateAndTime(departs_at, time_zones[0])],
    ["Arrives", !event_id && dateAndTime(arrives_at, time_zones[1])],
    [
      "Begins later",
      disruption?.booked_from_stop && `At ${booking.origin}, not at ${disruption.booked_from_stop}`,
    ],
    [
      "Ends early",
      booking.booked_to_stop && `At ${booking.destination}, not at ${booking.booked_to_stop}`,
    ],
    ["Season ticket", seasonText(booking)],
    ["Tickets", ...fareLines(booking)],
    ["Booked zone", disruption?.booked_zones.join(", ")],
    ["Seats", ...(hasStretches ? stretches : seatLines(booking))],
    ["Change seats", ...(hasStretches ? [] : booking.seat_changes.map(changeLine))],
    ["Cancelled", part && endReason(booking)],
    [
      "Payment",
      !part &&
        payment?.method === "online" &&
        payment.provider === "sandbox" &&
        "Sandbox (no money is moved)",
    ],
    ["Order reference", booking.order_reference && h("code", {}, booking.order_reference)],
  ];
  const rows = facts.map(
    ([term, ...values]) => values[0] && h("div", {}, h("dt", {}, term), h("dd", {}, ...values)),
  );
  const price = h("strong", {}, money(booking.amount, booking.currency));
  return h(
    "section",
    { class: "card ticket", "aria-label": part ?? "Booking summary" },
    h(
      "header",
      {},
      h("div", "spread", statusBadge(booking), part),
      h("h2", {}, booking.title),
      h("p", {}, placeOf(booking)),
    ),
    h("dl", "stack", ...rows),
    h("p", "spread total", part ? shareLabel(booking) : "Total", price),
    actions.some(Boolean) && h("footer", "stack", ...actions),
  );
}
