// What has happened to an order.

import { panel, table, withNote } from "../console/ui.js";
import { actionText, detailLines, words } from "../orgs/audit-text.js";
import { capitalised } from "../orgs/roles.js";
import { count, dateAndTime, joined, money } from "../ui/format.js";

/** @import { Schema } from "#api" */
/** @typedef {Schema<"OrderHistoryEntry">} Entry */

/** The other kinds read well as they are. @type {Record<string, string>} */
const EVENTS = {
  paying: "Payment started",
  review: "Held for review",
  confirmed: "Tickets issued",
  expired: "Seats lost before the payment",
  exchanged: "Credit moved by an exchange",
  repriced: "Price moved between the dates of a season ticket",
  compensated: "Price lowered for a ride that was not as sold",
  other_return: "Goodwill or chargeback",
};

/** @type {Record<string, string>} */
const CHANNELS = { email: "E-mail", sms: "SMS", push: "Push message" };

/** @type {Record<string, string>} */
const MESSAGES = {
  tickets_returned: "tickets returned or exchanged",
  trip_changed: "seats or trip changed",
};

/** @param {Schema<"SoldOrder">} order @param {Entry[]} entries @param {string} timeZone */
export function historyPanel({ bookings }, entries, timeZone) {
  /** @param {Entry} entry */
  const event = (entry) => {
    const booking = bookings.length > 1 && bookings.find(({ id }) => id === entry.booking_id);
    const trip =
      booking && joined(booking.title, dateAndTime(booking.departs_at, booking.time_zones[0]));
    return withNote(...describe(entry, bookings[0].currency, timeZone), trip);
  };
  return panel(
    "History",
    table(
      "History",
      [
        { label: "Time", cell: ({ at }) => dateAndTime(at, timeZone) },
        { label: "Event", cell: event },
        { label: "By", cell: ({ by }) => by },
      ],
      entries,
    ),
  );
}

/**
 * @param {Entry} entry
 * @param {string} currency
 * @param {string} timeZone
 * @returns {[title: string, note?: string]}
 */
function describe({ source, kind, details }, currency, timeZone) {
  const { status, quantity, amount } =
    /** @type {{status?: string, quantity?: number, amount?: number}} */ (details);
  const own = /** @type {{currency?: string}} */ (details).currency;
  if (source in CHANNELS) {
    return [`${CHANNELS[source]} ${status}: ${MESSAGES[kind] ?? words(kind)}`];
  }
  if (source === "event") {
    const title = kind === "refunded" ? refundTitle(Number(amount)) : EVENTS[kind];
    // For an exchange, this event has the new price, not the difference that is being paid.
    const sum = amount !== undefined && kind !== "paying" && money(amount, own ?? currency);
    return [
      joined(title ?? capitalised(words(kind)), !!quantity && count(quantity, "ticket"), sum),
    ];
  }
  const title = source === "staff" ? actionText(kind) : "Checked in";
  return [title, joined(...detailLines(details, { currency, timeZone, labels: {} }))];
}

/** @param {number} amount A failure takes the refund back. */
function refundTitle(amount) {
  if (amount === 0) return "No refund";
  return amount < 0 ? "Refund failed" : "Refunded";
}
