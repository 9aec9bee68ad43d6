// The result of one scan.

import { ApiError } from "../api/http.js";
import { onTheWay, placeTitle } from "../checkout/stretches.js";
import { h } from "../ui/dom.js";
import { describeError } from "../ui/errors.js";
import { count, dateAndTime, joined } from "../ui/format.js";
import { icon } from "../ui/icons.js";
import { seatTitle } from "../ui/seats.js";
import { undoButton } from "./undo.js";

/** @import { Schema } from "#api" */
/** @import { Child } from "../ui/dom.js" */

/** @typedef {Schema<"Ticket">} Ticket */
/** @typedef {Schema<"Admission">} Admission */

/** A ticket that departs later than this is probably for another day's trip. */
const EARLY_MS = 12 * 3_600_000;

/** @type {Record<string, string>} */
const REFUSALS = {
  CODE_REPLACED: "Replaced by a newer code",
  FOREIGN_TICKET: "Another operator's ticket",
  INVALID_TICKET: "Not a valid ticket",
  RIDE_ENDED: "Already over",
  TICKET_CANCELLED: "Cancelled and refunded",
  TICKET_EXPIRED: "Expired",
  TICKET_USED: "Already used",
  WRONG_DAY: "Not for today",
  WRONG_TRIP: "Wrong trip",
};

/** @param {Admission} admission @param {() => void} onUndone */
export function admitted({ ticket, holder, outdated, ...ride }, onUndone) {
  const early = ticket.departs_at && Date.parse(ticket.departs_at) - Date.now() > EARLY_MS;
  const notes = [
    outdated && "The seat or the times have changed since this ticket was printed.",
    ride.displaced && "The ticket is valid, but a seat is missing on all or a part of the ride.",
    early && "The start is in more than 12 hours. Check the date.",
  ];
  return verdict(
    "success",
    "Admitted",
    holder,
    ...notes.map((note) => note && h("p", "notice warning", note)),
    facts(ticket, ride),
    undo(ticket, ride.checked_in_at, onUndone),
  );
}

/**
 * @param {unknown} error
 * @param {Child} override Offered for another day's ticket, and for a ride that is over.
 * @param {() => void} onUndone
 */
export function refused(error, override, onUndone) {
  if (!(error instanceof ApiError) || !(error.code in REFUSALS)) {
    return verdict("warning", "Not checked", describeError(error));
  }
  const { ticket, checked_in_at, ...ride } = error.details;
  const reason = checked_in_at
    ? `Checked in on ${dateAndTime(checked_in_at, ride.time_zone)}.`
    : describeError(error);
  const mayOverride = ["WRONG_DAY", "RIDE_ENDED"].includes(error.code);
  return verdict(
    mayOverride ? "warning" : "danger",
    REFUSALS[error.code],
    reason,
    ticket && facts(ticket, ride),
    mayOverride && override,
    ticket && checked_in_at && undo(ticket, checked_in_at, onUndone),
  );
}

/** @param {Ticket} ticket @param {string} checked_in_at @param {() => void} onUndone */
function undo(ticket, checked_in_at, onUndone) {
  const whose =
    ticket.admits > 1 ? `Group of ${ticket.admits}` : joined(seatTitle(ticket), ticket.zone);
  return undoButton({ id: ticket.id, checked_in_at }, whose, onUndone);
}

/**
 * @param {"success" | "danger" | "warning" | "neutral"} tone
 * @param {string} title
 * @param {string} text
 * @param {...Child} children
 */
export function verdict(tone, title, text, ...children) {
  const symbol = icon(tone === "success" ? "check" : tone === "neutral" ? "ticket" : "alert");
  const heading = h("div", {}, h("h2", {}, title), h("p", {}, h("bdi", {}, text)));
  return h("div", "card verdict stack", h("div", `banner ${tone}`, symbol, heading), ...children);
}

/** @param {Ticket} ticket @param {Partial<Admission>} ride */
function facts(ticket, { title, venue, time_zone, seat_changes, places, displaced }) {
  const placed = { ...ticket, seat_changes, places, displaced };
  const isShow = typeof venue === "string";
  const fare = ticket.passenger?.replace(/^./, (first) => first.toUpperCase());
  const rows = [
    [isShow ? "Show" : "Trip", title],
    isShow ? ["Venue", venue] : ["Journey", `${ticket.origin} → ${ticket.destination}`],
    [isShow ? "Starts" : "Departs", dateAndTime(ticket.departs_at, time_zone)],
    ["Place", placeTitle(placed)],
    ["On the way", onTheWay(placed).join(". ")],
    [isShow ? "Ticket" : "Fare", fare ?? count(ticket.admits, "person")],
  ];
  const shown = rows.filter(([, value]) => value);
  return h(
    "dl",
    "facts",
    ...shown.map(([term, value]) => h("div", {}, h("dt", {}, term), h("dd", {}, value))),
  );
}
