// The summary of a booking.

import { h } from "../ui/dom.js";
import { count, dateAndTime, joined, money } from "../ui/format.js";

/** @import { Booking, Payment } from "../api/types.js" */

const BADGES = {
  reserved: ["Awaiting payment", "warning"],
  paying: ["Awaiting payment", "warning"],
  confirming: ["Confirming", "info"],
  confirmed: ["Confirmed", "success"],
  expired: ["Expired", "neutral"],
  cancelled: ["Cancelled", "neutral"],
  refunding: ["Refund in progress", "info"],
  refunded: ["Refunded", "neutral"],
};

/** @param {Booking} booking */
export function statusBadge({ status, payment_status }) {
  const refund = payment_status === "refunding" || payment_status === "refunded";
  const [label, tone] = BADGES[refund ? payment_status : status];
  return h("span", `badge ${tone}`, label);
}

/** @param {Booking} booking */
export function placeOf({ event_id, venue, origin, destination }) {
  return event_id ? venue : `${origin} → ${destination}`;
}

/** @param {Booking} booking @param {Payment | null} payment */
export function ticket(booking, payment) {
  const facts = [
    [booking.event_id ? "Starts" : "Departs", dateAndTime(booking.departs_at)],
    ["Tickets", joined(count(booking.quantity, "ticket"), booking.zone)],
    ["Seats", booking.seats.join(", ")],
    ["Payment", payment?.provider === "sandbox" && "Sandbox (no money is moved)"],
    ["Booking reference", h("code", {}, booking.id)],
  ];
  const rows = facts.map(
    ([term, value]) => value && h("div", {}, h("dt", {}, term), h("dd", {}, value)),
  );
  return h(
    "section",
    { class: "card ticket", "aria-label": "Booking summary" },
    h("header", {}, statusBadge(booking), h("h2", {}, booking.title), h("p", {}, placeOf(booking))),
    h("dl", "stack", ...rows),
    h("p", "spread total", "Total", h("strong", {}, money(booking.amount, booking.currency))),
  );
}
