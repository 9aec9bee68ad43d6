// What a change of the trip means for a booking, in words.

import { h } from "../ui/dom.js";
import { money } from "../ui/format.js";
import { stretchTexts } from "./stretches.js";

/** @import { Booking } from "../api/types.js" */

/** Nothing for a booking that is as it was sold, or has ended. @param {Booking} booking */
export function disruptionNotice({ disruption, status, currency, booked_to_stop }) {
  if (!disruption || status !== "confirmed") return null;
  const { served, displaced, booked_from_stop, booked_zones, full_refund, refund_due } = disruption;
  const sentences = [
    !served && "The trip no longer serves your ride.",
    served &&
      displaced &&
      "Your tickets stay valid, but a seat is missing. We tell you when we have found one.",
    served && (booked_from_stop || booked_to_stop) && "Your ride is shorter than you booked.",
    booked_zones.length > 0 && "A seat is in another zone than you booked.",
    full_refund && "You can return your tickets for a full refund until you board.",
    refund_due > 0 && `As things stand, we refund ${money(refund_due, currency)} afterwards.`,
    served && displaced && "If you board without a seat, the seller decides on the refund for it.",
  ].filter(Boolean);
  return sentences.length > 0 && h("p", "notice warning", sentences.join(" "));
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
