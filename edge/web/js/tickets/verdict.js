// The result of one scan.

import { now } from "../api/clock.js";
import { onTheWay, placeTitle } from "../checkout/stretches.js";
import { h } from "../ui/dom.js";
import { describeError } from "../ui/errors.js";
import { count, dateAndTime, joined } from "../ui/format.js";
import { icon } from "../ui/icons.js";
import { seatTitle } from "../ui/seats.js";
import { undoButton } from "./undo.js";

/** @import { Schema } from "#api" */
/** @import { ApiError } from "../api/http.js" */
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
  TICKET_CANCELLED: "Cancelled",
  TICKET_EXPIRED: "Expired",
  TICKET_USED: "Already used",
  WRONG_DAY: "Not for today",
  WRONG_TRIP: "Wrong trip",
};

/** The outcome of a scan is this, or the code of a refusal. */
export const ADMITTED = "admitted";
/** Staff can admit in spite of these. */
const OVERRIDABLE = ["WRONG_DAY", "RIDE_ENDED"];

/** Whether it judges the ticket. Any other error leaves it undecided. @param {string} outcome */
export function isVerdict(outcome) {
  return outcome === ADMITTED || Object.hasOwn(REFUSALS, outcome);
}

/** @param {Admission} admission @param {() => void} onUndone */
export function admitted({ ticket, holder, outdated, ...ride }, onUndone) {
  const early = ticket.departs_at && Date.parse(ticket.departs_at) - now() > EARLY_MS;
  const notes = [
    outdated && "The seat or the times have changed since this ticket was printed.",
    ride.displaced && "The ticket is valid, but a seat is missing on all or a part of the ride.",
    early && "The start is in more than 12 hours. Check the date.",
  ];
  return verdict(
    "success",
    joined("Admitted", ticketType(ticket)),
    holder,
    ...notes.map((note) => note && h("p", "notice warning", note)),
    facts(ticket, ride),
    undo(ticket, ride.checked_in_at, onUndone),
  );
}

/**
 * @param {ApiError} error Its code is a verdict.
 * @param {Child} override Offered for another day's ticket, and for a ride that is over.
 * @param {() => void} onUndone
 */
export function refused(error, override, onUndone) {
  const { ticket, checked_in_at, ...ride } = error.details;
  const reason = checked_in_at
    ? `Checked in on ${dateAndTime(checked_in_at, ride.time_zone)}.`
    : describeError(error);
  const mayOverride = OVERRIDABLE.includes(error.code);
  return verdict(
    mayOverride ? "warning" : "danger",
    REFUSALS[error.code],
    reason,
    ticket && facts(ticket, ride),
    mayOverride && override,
    ticket && checked_in_at && undo(ticket, checked_in_at, onUndone),
  );
}

/**
 * A scan that is shown again. It has no colour, so that it is not taken for the next passenger's.
 * @param {string} outcome
 * @param {Schema<"CheckInState"> | null} state Null if the code named no valid ticket.
 * @param {Child} override
 * @param {() => void} onUndone
 */
export function earlierScan(outcome, state, override, onUndone) {
  /** @param {string} result @param {string} text @param {...Child} children */
  const earlier = (result, text, ...children) =>
    verdict("neutral", `Last scan: ${result.toLowerCase()}`, text, ...children);
  const next = "Ready for the next ticket.";
  if (!state) return earlier(REFUSALS[outcome] ?? REFUSALS.INVALID_TICKET, next);
  const { ticket, holder, checked_in_at, ...ride } = state;
  const details = facts(ticket, ride);
  const isAboutCheckIn = outcome === ADMITTED || outcome === "TICKET_USED";
  if (!isAboutCheckIn) {
    return earlier(REFUSALS[outcome], next, details, OVERRIDABLE.includes(outcome) && override);
  }
  // The URL alone never makes a ticket read as admitted.
  if (!checked_in_at) return earlier("Not checked in", `Its check-in was undone. ${next}`, details);
  return earlier(
    outcome === ADMITTED ? "Checked in" : REFUSALS[outcome],
    joined(holder, `Checked in on ${dateAndTime(checked_in_at, ride.time_zone)}. ${next}`),
    details,
    undo(ticket, checked_in_at, onUndone),
  );
}

/** Such as "Child". A group's ticket has its size instead. @param {Ticket} ticket */
function ticketType({ passenger, admits }) {
  return passenger?.replace(/^./, (first) => first.toUpperCase()) ?? count(admits, "person");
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
  const rows = [
    [isShow ? "Show" : "Trip", title],
    isShow ? ["Venue", venue] : ["Journey", `${ticket.origin} → ${ticket.destination}`],
    [isShow ? "Starts" : "Departs", dateAndTime(ticket.departs_at, time_zone)],
    ["Place", placeTitle(placed)],
    ["On the way", onTheWay(placed).join(". ")],
    [isShow ? "Ticket" : "Fare", ticketType(ticket)],
  ];
  const shown = rows.filter(([, value]) => value);
  return h(
    "dl",
    "facts",
    ...shown.map(([term, value]) => h("div", {}, h("dt", {}, term), h("dd", {}, value))),
  );
}
