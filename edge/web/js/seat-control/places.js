// The places of a block or channel: the selected seats, or a number of places in a zone.

import { fieldRow, select } from "../console/ui.js";
import { h } from "../ui/dom.js";
import { field } from "../ui/form.js";
import { count } from "../ui/format.js";

/** @import { Availability } from "../show/availability.js" */

const MAX_NAMED_SEATS = 20;

/**
 * @param {Availability} availability
 * @param {string[]} seats
 * @param {import("../api/types.js").Zone[]} zones
 */
export function placeFields(availability, seats, zones) {
  if (seats.length > 0)
    return h("p", {}, `${count(seats.length, "seat")}: ${seatNames(availability, seats)}`);
  const options = zones.map(({ name }) => ({ value: name, label: name }));
  return fieldRow(
    select("Zone", { name: "zone" }, options),
    field("Places", { name: "quantity", type: "number", min: 1, required: true }),
  );
}

/**
 * @param {Availability} availability
 * @param {{seats: string[], zone: string | null}} places
 * @param {number} quantity
 */
export function describePlaces(availability, { seats, zone }, quantity) {
  return seats.length > 0 ? seatNames(availability, seats) : `${quantity} × ${zone}`;
}

/** @param {Availability} availability @param {string[]} seats */
function seatNames(availability, seats) {
  const more = seats.length - MAX_NAMED_SEATS;
  return (
    availability.seatList(seats.slice(0, MAX_NAMED_SEATS)) + (more > 0 ? ` and ${more} more` : "")
  );
}
