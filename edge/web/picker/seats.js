// Seats as focusable elements, and the labels at the ends of their rows.

import { assign, fill, svg, tint } from "./dom.js";
import { distance } from "./geometry.js";
import { SEAT_SIZE } from "./plan.js";
import { CHARACTER_WIDTH } from "./shapes.js";

/** @import { Point } from "./geometry.js" */
/** @import { Look, Model } from "./model.js" */
/** @import { Plan, Row, Seat } from "./plan.js" */

const WHEELCHAIR = "M-1.2-5.6v.1M-1.2-3v4h4l1.7 4M-1.2-1.4h3.2M-3.4-1.4a3.7 3.7 0 1 0 5.2 4.8";
const CHECK = "M-4.5.3-1.4 3.4 4.5-3.2";
/** Each state has a mark or a size of its own, so that none depends on colour. */
const MARKS = new Map([
  ["selected", CHECK],
  ["own", CHECK],
  ["blocked", "M-3.5-3.5 3.5 3.5M3.5-3.5-3.5 3.5"],
  ["allocated", "M0-4.5 4.5 0 0 4.5-4.5 0Z"],
]);

export class SeatLayer {
  #labels = svg("g", { class: "row-labels", "aria-hidden": true });
  #seats = svg("g");
  element = svg("g", {}, this.#labels, this.#seats);
  /** @type {Map<Seat, {element: SVGGElement, look?: Look}>} */
  #drawn = new Map();
  /** @type {Map<Row, Point[]> | undefined} */
  #rowEnds;
  #plan;
  #model;

  /** @param {Plan} plan @param {Model} model */
  constructor(plan, model) {
    this.#plan = plan;
    this.#model = model;
  }

  /** @param {Seat} seat */
  elementOf(seat) {
    return this.#drawn.get(seat)?.element;
  }

  /** @param {Element} target */
  seatAt(target) {
    const name = target.closest("[data-seat]")?.getAttribute("data-seat");
    return typeof name === "string" ? this.#plan.seat(name) : undefined;
  }

  /** Seats that stay keep their elements, and so the focus. @param {Seat[]} seats In plan order. */
  show(seats) {
    const wanted = new Set(seats);
    for (const [seat, { element }] of this.#drawn) {
      if (wanted.has(seat)) continue;
      this.#drawn.delete(seat);
      element.remove();
    }
    /** @type {Element | null} */
    let next = null;
    for (const seat of seats.toReversed()) {
      if (!this.#drawn.has(seat)) this.#seats.insertBefore(this.#draw(seat), next);
      next = this.elementOf(seat) ?? null;
    }
    fill(this.#labels);
    for (const row of new Set(seats.map((seat) => seat.row))) {
      this.#rowEnds ??= rowEnds(this.#plan, this.#model.vehicle);
      for (const { x, y } of this.#rowEnds.get(row) ?? [])
        this.#labels.append(svg("text", { x, y }, drawnLabel(row)));
    }
  }

  update() {
    for (const [seat, drawn] of this.#drawn) this.#paint(seat, drawn);
  }

  /** @param {Seat} seat */
  #draw(seat) {
    const transform = `translate(${seat.x} ${seat.y})`;
    const element = svg("g", { class: "seat", transform, "data-seat": seat.name });
    if (!this.#model.readonly) assign(element, { role: "checkbox", tabindex: -1 });
    const drawn = { element: tint(element, seat.zone.color) };
    this.#drawn.set(seat, drawn);
    this.#paint(seat, drawn);
    return element;
  }

  /** @param {Seat} seat @param {{element: SVGGElement, look?: Look}} drawn */
  #paint(seat, drawn) {
    const model = this.#model;
    const look = model.figure(seat);
    drawn.element.classList.toggle("dimmed", look === "free" && model.isDimmed(seat.zone));
    if (!model.readonly) {
      assign(drawn.element, {
        "aria-checked": `${look === "selected" || look === "own"}`,
        "aria-disabled": !model.isEnabled(seat) && !model.isInspectable(seat),
        "aria-label": model.describe(seat).join(", "),
      });
    }
    if (look === drawn.look) return;
    drawn.look = look;
    assign(drawn.element, { "data-look": look, part: `seat ${look}` });
    const backward = seat.attributes.includes("backward");
    const hasBack = model.vehicle && !seat.attributes.some((it) => it.startsWith("berth_"));
    const angle = (this.#plan.sideways ? -90 : 0) + (backward ? 180 : 0);
    fill(
      drawn.element,
      svg("rect", { class: "target", x: -12.5, y: -12.5, width: 25, height: 25, rx: 7 }),
      hasBack && svg("path", { class: "back", d: "M-7 12h14", transform: `rotate(${angle})` }),
      ...seatFigure(look, model.vehicle, seat.attributes.includes("accessible")),
      look === "free" && !seat.attributes.includes("accessible") && seatLabel(seat),
    );
  }
}

/**
 * Also drawn in the legend.
 * @param {Look} look
 * @param {boolean} square
 * @param {boolean} accessible
 */
export function seatFigure(look, square, accessible) {
  const small = !square && (look === "taken" || look === "sold");
  const radius = small ? 4.5 : SEAT_SIZE / 2;
  const box = { x: -radius, y: -radius, width: 2 * radius, height: 2 * radius };
  const mark = MARKS.get(look) ?? (look === "free" && accessible && WHEELCHAIR);
  const slash = square && (look === "taken" || look === "sold") && "M-3.5 3.5 3.5-3.5";
  return [
    svg("rect", { class: square ? "body square" : "body", ...box, rx: square ? 5 : radius }),
    (mark || slash) && svg("path", { class: "mark", d: mark || slash }),
  ];
}

/** @param {Seat} seat */
function seatLabel({ label, name, suffix }) {
  const text = label || (name.length <= 3 ? name : suffix);
  const size = Math.min(10, 17 / (text.length * CHARACTER_WIDTH));
  return text.length <= 4 && svg("text", { "font-size": size.toFixed(1) }, text);
}

/**
 * Where each row's label fits without covering a seat or another label.
 * @param {Plan} plan
 * @param {boolean} startOnly
 */
function rowEnds(plan, startOnly) {
  /** @type {Map<number, Point[]>} */
  const cells = new Map();
  /** @param {number} x @param {number} y */
  const key = (x, y) => Math.floor(x / SEAT_SIZE) * 2 ** 24 + Math.floor(y / SEAT_SIZE);
  /** @param {Point} point */
  const occupy = (point) =>
    cells.set(key(point.x, point.y), [...(cells.get(key(point.x, point.y)) ?? []), point]);
  const around = [-SEAT_SIZE, 0, SEAT_SIZE];
  /** @param {Point} point */
  const isFree = (point) =>
    around
      .flatMap((dx) => around.flatMap((dy) => cells.get(key(point.x + dx, point.y + dy)) ?? []))
      .every((other) => distance(other, point) > SEAT_SIZE * 0.75);
  plan.seats.forEach(occupy);
  /** @param {Row} row */
  const ends = (row) => {
    const [label, { seats }] = [drawnLabel(row), row];
    if (!label || label.length > 3 || seats.length < 2 || isRing(seats)) return [];
    const last = beyond(seats[seats.length - 1], seats[seats.length - 2]);
    const points = [beyond(seats[0], seats[1]), ...(startOnly ? [] : [last])].filter(isFree);
    points.forEach(occupy);
    return points;
  };
  return new Map(plan.rows.map((row) => [row, ends(row)]));
}

/** Without the "(2)" that tells rows of the same name apart in texts. @param {Row} row */
function drawnLabel({ label }) {
  return label.replace(/ \(\d+\)$/, "");
}

/** Seats around a table have their label on the table. @param {Seat[]} seats */
function isRing(seats) {
  const length = seats.slice(1).reduce((sum, seat, at) => sum + distance(seat, seats[at]), 0);
  return distance(seats[0], seats[seats.length - 1]) < length * 0.6;
}

/** @param {Point} end @param {Point} inner */
function beyond(end, inner) {
  const reach = (SEAT_SIZE * 0.95) / (distance(end, inner) || 1);
  return { x: end.x + (end.x - inner.x) * reach, y: end.y + (end.y - inner.y) * reach };
}
