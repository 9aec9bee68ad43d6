// A waitlist entry as text.

import { h } from "../ui/dom.js";
import { count, joined } from "../ui/format.js";

/** @import { Schema } from "#api" */

/** @typedef {Schema<"WaitlistOffer">} Offer */
/** @typedef {Schema<"WaitlistEntry">} Entry */

const BADGES = {
  waiting: ["Waiting", "info"],
  offered: ["Awaiting payment", "warning"],
  booked: ["Booked", "success"],
  expired: ["Offer expired", "neutral"],
  cancelled: ["Cancelled", "neutral"],
  left: ["Left", "neutral"],
  closed: ["Closed", "neutral"],
};

/**
 * The entry's status, or that of its offer.
 * @param {Entry} entry
 * @returns {keyof typeof BADGES}
 */
export function stageOf({ status, offer }) {
  // Only offers that were never paid are purged.
  if (!offer && status === "offered") return "expired";
  if (!offer) return status === "joining" ? "waiting" : status;
  if (offer.status === "reserved" || offer.status === "paying") return "offered";
  return offer.status === "expired" || offer.status === "cancelled" ? offer.status : "booked";
}

/** @param {Entry} entry */
export function stageBadge(entry) {
  const [label, tone] = BADGES[stageOf(entry)];
  return h("span", `badge ${tone}`, label);
}

/** @param {Entry} entry */
export function placeOf({ event_id, venue, origin, destination }) {
  return event_id ? venue : `${origin} → ${destination}`;
}

/** @param {Entry} entry */
export function partyOf({ passengers, zone, adjacent }) {
  const together = adjacent && passengers.length > 1 && "seats together";
  return joined(count(passengers.length, "ticket"), zone, together);
}
