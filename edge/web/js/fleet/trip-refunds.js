// What has happened to the money of a trip that is cancelled or ends early, and who can act on it.

import { panel } from "../console/ui.js";
import { may, whomToAsk } from "../orgs/roles.js";
import { h } from "../ui/dom.js";
import { count, money } from "../ui/format.js";
import { lastServed } from "./trip-progress.js";

/** @import { Permission } from "../orgs/roles.js" */
/** @import { Trip } from "./api.js" */
/** @typedef {NonNullable<Trip["refunds"]>} Refunds */

/** Nothing if the trip runs in full. @param {Trip} trip */
export function refundsPanel(trip) {
  const { refunds, state } = trip;
  if (!refunds) return null;
  const isCancelled = state === "cancelled";
  const lines = [...amounts(trip, refunds), isCancelled && openBookings(trip, refunds)];
  const issues = count(refunds.open_issues, "payment issue");
  return panel(
    "Refunds",
    !isCancelled && earlyEnd(trip),
    h("ul", {}, ...lines.map((line) => line && h("li", {}, line))),
    refunds.open_issues > 0 &&
      h(
        "p",
        "notice warning",
        `Staff must decide on ${issues} of these orders. `,
        nextStep("fraud", "Open Payments", "payments"),
      ),
    h("small", {}, "This covers the shop’s bookings. Other sellers refund their own."),
  );
}

/** @param {Trip} trip */
function earlyEnd(trip) {
  return h(
    "p",
    {},
    `The trip ends at ${trip.stops.at(lastServed(trip))?.name}. ` +
      "The shop refunds the part of a ride that is not served, after its booked arrival. " +
      "Anything more is arranged on the passenger’s order. ",
    nextStep("orders", "Find an order", `orders?show=${trip.id}`),
  );
}

/** @param {Trip} trip @param {Refunds} refunds */
function amounts({ currency }, { refunded, due, due_at_counter, withheld }) {
  /** @param {number} amount */
  const sum = (amount) => money(amount, currency);
  return [
    refunded > 0 ? `${sum(refunded)} has been refunded.` : "Nothing has been refunded.",
    due > 0 && `${sum(due)} is owed for online payments, and has not been sent yet.`,
    due_at_counter > 0 &&
      h(
        "span",
        {},
        `${sum(due_at_counter)} is owed for counter sales, and has not been paid out yet. `,
        nextStep("counter", "Open the counter", "counter"),
      ),
    withheld > 0 && `Staff have decided to keep ${sum(withheld)}.`,
  ];
}

/** Those whose ride was over have a panel of their own. @param {Trip} trip @param {Refunds} refunds */
function openBookings({ unrefunded, displaced }, { confirmed_bookings }) {
  const open = confirmed_bookings - (unrefunded?.count ?? 0);
  if (open <= 0) return null;
  const bookings = count(open, "booking");
  return displaced ? `Kept for rebooking: ${bookings}.` : `Still being processed: ${bookings}.`;
}

/**
 * A link for the roles that can open it. The others are told whom to ask.
 * @param {Permission} permission
 * @param {string} label
 * @param {string} path Below #/console.
 */
function nextStep(permission, label, path) {
  return may(permission) ? h("a", { href: `#/console/${path}` }, label) : whomToAsk(permission);
}
