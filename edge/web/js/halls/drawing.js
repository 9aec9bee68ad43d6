// The SVG elements of one item, in its own frame.

import { svg } from "../ui/dom.js";
import { count } from "../ui/format.js";
import { seatId } from "./edits.js";
import { gridOf } from "./model.js";

/** @import { Outline } from "./geometry.js" */
/** @import { Area, Block, Point, Zone } from "./model.js" */

const SEAT_RADIUS = 10;
const ROW_LABEL_DISTANCE = 20;
const HALF_LETTER_WIDTH = 3;

/** @param {Area} area */
export function drawArea({ type, label, width, height, round, capacity, color }) {
  const paint = { class: `hall-${type}`, fill: color || null, stroke: color || null };
  const isStanding = type === "standing";
  return [
    round
      ? svg("ellipse", { ...paint, rx: width / 2, ry: height / 2 })
      : svg("rect", { ...paint, x: -width / 2, y: -height / 2, width, height, rx: 6 }),
    svg("text", { class: "hall-title", y: isStanding ? -8 : 0 }, label),
    isStanding && svg("text", { class: "hall-label", y: 12 }, count(capacity, "place")),
  ];
}

/** @param {Block} block @param {Outline} outline @param {Zone[]} zones */
export function drawBlock(block, { rows, table }, zones) {
  const colors = new Map(zones.map(({ id, color }) => [id, color]));
  const seats = gridOf(block).slice(0, rows.length);
  const floor = rows.map((row) => path([row[0], ...row]));
  const labels = table
    ? [svg("text", "hall-title", block.firstRow)]
    : seats.flatMap(([{ row }], index) =>
        [rows[index], rows[index].toReversed()].map((points, end) => rowLabel(row, points, end)),
      );
  const circles = seats.flatMap((row, index) =>
    row.slice(0, rows[index].length).map((seat, place) => {
      const { x, y } = rows[index][place];
      const [id, transform] = [seatId(block, seat.position), `translate(${x} ${y})`];
      if (seat.deleted) {
        const gap = svg("circle", { class: "hall-gap", r: SEAT_RADIUS });
        return svg("g", { "data-gap": id, transform }, gap);
      }
      const color = colors.get(seat.zone);
      return svg(
        "g",
        { "data-seat": id, transform },
        svg("circle", { class: "hall-seat", r: SEAT_RADIUS, fill: color, stroke: color }),
        svg("text", {}, `${seat.number}`),
        block.attributes.length + seat.attributes.length > 0 &&
          svg("circle", { class: "hall-mark", cx: 8, cy: -8, r: 3 }),
      );
    }),
  );
  return [
    svg("path", { class: "hall-floor", d: floor.join("") + (table ? "Z" : "") }),
    table && svg("path", { class: "hall-table", d: `${path(table)}Z` }),
    ...labels,
    svg("g", {}, ...circles),
  ];
}

/** @param {Point[]} points */
function path(points) {
  return `M${points.map(({ x, y }) => `${x} ${y}`).join("L")}`;
}

/** Beyond the first of the points. @param {string} name @param {Point[]} points @param {number} end */
function rowLabel(name, [first, second], end) {
  const angle = second ? Math.atan2(first.y - second.y, first.x - second.x) : end * Math.PI;
  const distance = ROW_LABEL_DISTANCE + HALF_LETTER_WIDTH * name.length;
  const x = first.x + distance * Math.cos(angle);
  const y = first.y + distance * Math.sin(angle);
  return svg("text", { class: "hall-label", x, y }, name);
}
