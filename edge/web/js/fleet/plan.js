// A drawing of a vehicle's seats, with the front on the left.

import { h, svg } from "../ui/dom.js";
import { count } from "../ui/format.js";

/** @import { Schema } from "#api" */
/** @typedef {Schema<"PlanSeat">} PlanSeat */
/** @typedef {Schema<"SeatingPlan">} Plan */

const PITCH = 44;
const COLORS = 4;

/** @param {Plan} plan */
export function seatingPlan({ name, capacity, zones, rows }) {
  const legend = zones.map((zone, index) =>
    h(
      "li",
      `plan-zone-${index % COLORS}`,
      `${zone.name}: ${count(zone.capacity, zone.general_admission ? "unnumbered place" : "seat")}`,
    ),
  );
  const decks = [...new Set(rows.map((row) => row.deck))].flatMap((deck) => [
    deck && h("small", {}, deck),
    drawing(rows.filter((row) => row.deck === deck)),
  ]);
  return h(
    "div",
    "stack seating-plan",
    h("p", {}, h("strong", {}, name), ` · ${count(capacity, "place")}`),
    h("ul", "plan-legend", ...legend),
    ...decks,
    decks.length > 0 && h("small", {}, "The front is on the left. A dot marks an accessible seat."),
  );
}

/** @param {Plan["rows"]} rows */
function drawing(rows) {
  const across = Math.max(...rows.map((row) => row.places.length));
  const seats = rows.flatMap(({ places }, row) =>
    places.map((seat, place) => seat && drawSeat(seat, row * PITCH, (across - 1 - place) * PITCH)),
  );
  const [width, height] = [rows.length * PITCH, across * PITCH];
  const label = `Seating plan with ${count(rows.length, "row")}`;
  const image = svg("svg", { width, height, "aria-hidden": true }, ...seats);
  return h("div", { class: "plan-deck", role: "img", "aria-label": label, tabindex: 0 }, image);
}

/** @param {PlanSeat} seat @param {number} x @param {number} y */
function drawSeat({ name, zone, attributes }, x, y) {
  return svg(
    "g",
    {
      class: `plan-zone-${zone % COLORS}`,
      transform: `translate(${x + PITCH / 2} ${y + PITCH / 2})`,
    },
    svg("title", {}, [name, ...attributes].join(", ").replaceAll("_", " ")),
    svg("rect", { x: -19, y: -19, width: 38, height: 38, rx: 8 }),
    svg("text", {}, name.slice(-5)),
    attributes.includes("accessible") && svg("circle", { cx: 15, cy: -15, r: 5 }),
  );
}
