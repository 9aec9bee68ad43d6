// What a change of the trip means for a booking, in words.

import { h } from "../ui/dom.js";
import { dateAndTime, money } from "../ui/format.js";
import { stretchTexts } from "./stretches.js";

/** @import { Booking } from "../api/types.js" */

/**
 * Nothing for a booking that is as it was sold, or has ended. A reservation has it before it is paid.
 * @param {Booking} booking
 */
export function disruptionNotice({ disruption, status, currency, booked_to_stop }) {
  if (!disruption || status === "expired") return null;
  const { served, displaced, booked_from_stop, booked_zones, full_refund, refund_due } = disruption;
  const zones = `${disruption.other_zones.join(", ")} instead of ${booked_zones.join(", ")}`;
  const sentences = [
    !served && "The trip no longer serves your ride.",
    served &&
      displaced &&
      "Your tickets stay valid, but a seat is missing. We tell you when we have found one.",
    served && (booked_from_stop || booked_to_stop) && "Your ride is shorter than you booked.",
    booked_zones.length > 0 && `You travel all or part of the way in ${zones}.`,
    full_refund && "You can return your tickets for a full refund until you board.",
    refund_due > 0 && `As things stand, we refund ${money(refund_due, currency)} afterwards.`,
    disruption.refund_unknown &&
      "The difference in price is not known yet. The seller settles a lower price afterwards.",
    served && displaced && "If you board without a seat, the seller decides on the refund for it.",
  ].filter(Boolean);
  return sentences.length > 0 && h("p", "notice warning", sentences.join(" "));
}

/** A warning for each pair of rides that do not connect. @param {Booking[]} bookings */
export function connectionNotices(bookings) {
  /** @type {Map<string, HTMLElement>} */
  const notices = new Map();
  for (const { id, title, missed_connection: other, exchange } of bookings) {
    if (!other) continue;
    const pair = [id, other.booking_id].sort().join();
    const isChoice = exchange?.completed === false;
    const warning = isChoice
      ? "This exchange breaks the connection. "
      : "You will miss your connection. ";
    const times = [
      other.departs_at && `leaves on ${dateAndTime(other.departs_at, other.time_zones[0])}`,
      other.arrives_at && `arrives on ${dateAndTime(other.arrives_at, other.time_zones[1])}`,
    ].filter(Boolean);
    const ride = `${other.title} from ${other.origin} to ${other.destination}`;
    const when = times.length > 0 ? `, which ${times.join(" and ")}` : "";
    const text = `${isChoice ? "The new trip" : title} does not fit with ${ride}${when}.`;
    if (notices.has(pair)) continue;
    notices.set(pair, h("p", "notice warning", h("strong", {}, warning), text));
  }
  return [...notices.values()];
}

/** The places of each ticket, if they have gaps or differ. @param {Booking} booking */
export function disruptedSeatLines({ disruption, quantity }) {
  return (disruption?.tickets ?? []).flatMap(({ numbers, places }) => {
    const isEverybody = numbers.length === quantity;
    const whose = `${numbers.length > 1 ? "Tickets" : "Ticket"} ${numbers.join(", ")}`;
    const texts = stretchTexts(places);
    if (isEverybody) return texts.map((text) => h("span", {}, text));
    if (texts.length === 1) return [h("span", {}, `${whose}: ${texts[0]}`)];
    return [h("span", {}, `${whose}:`), ...texts.map((text) => h("span", {}, text))];
  });
}
