// The places of a block or channel: the selected seats, or a number of places in a zone.

import { fieldRow, select } from "../console/ui.js";
import { h } from "../ui/dom.js";
import { field } from "../ui/form.js";
import { count } from "../ui/format.js";

const MAX_NAMED_SEATS = 20;

/** @param {string[]} seats @param {import("../api/types.js").Zone[]} zones */
export function placeFields(seats, zones) {
  if (seats.length > 0) return h("p", {}, `${count(seats.length, "seat")}: ${seatNames(seats)}`);
  const options = zones.map(({ name }) => ({ value: name, label: name }));
  return fieldRow(
    select("Zone", { name: "zone" }, options),
    field("Places", { name: "quantity", type: "number", min: 1, required: true }),
  );
}

/** @param {{seats: string[], zone: string | null}} places @param {number} quantity */
export function describePlaces({ seats, zone }, quantity) {
  return seats.length > 0 ? seatNames(seats) : `${quantity} × ${zone}`;
}

/** @param {string[]} seats */
function seatNames(seats) {
  const more = seats.length - MAX_NAMED_SEATS;
  return seats.slice(0, MAX_NAMED_SEATS).join(", ") + (more > 0 ? ` and ${more} more` : "");
}
