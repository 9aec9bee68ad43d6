// The places of a ticket that a change of the trip has left with gaps, or with none.

import { joined } from "../ui/format.js";
import { seatTitle } from "../ui/seats.js";
import { changeTexts } from "./seat-changes.js";

/** @import { Schema } from "#api" */
/** @typedef {Schema<"Stretch">} Stretch */
/**
 * @typedef {object} Placed
 * @property {string | null} [seat]
 * @property {string | null} [seat_label]
 * @property {string | null} [zone]
 * @property {Schema<"TicketSeatChange">[]} [seat_changes]
 * @property {Stretch[] | null} [places]
 * @property {boolean | null} [displaced]
 */

export const NO_SEAT = "No seat yet";

/** One line for each stretch. A single one needs no stops. @param {Stretch[]} places */
export function stretchTexts(places) {
  return places.map((it) => {
    const place = seatTitle(it) || (it.zone ?? NO_SEAT);
    return places.length > 1 ? `${it.origin} → ${it.destination}: ${place}` : place;
  });
}

/** Where the ticket's holder boards, with the zone. @param {Placed} ticket */
export function placeTitle(ticket) {
  const lacksPlace = ticket.places?.length ? !ticket.places[0].zone : ticket.displaced;
  return joined(lacksPlace ? NO_SEAT : seatTitle(ticket), ticket.zone);
}

/** What changes on the way. Empty if nothing does. @param {Placed} ticket */
export function onTheWay({ places, seat_changes = [] }) {
  if (!places?.length) return changeTexts(seat_changes);
  return places.length > 1 ? stretchTexts(places) : [];
}
