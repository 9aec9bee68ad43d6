// A plan document, decoded. Lengths are scaled so that every plan has seats of the same size.

import { boxOf, cheapest, distance } from "./geometry.js";

/** @import { Box, Point } from "./geometry.js" */
/** @import { PlanDocument } from "./index.js" */
/** @typedef {{name: string, color: string, capacity: number | null}} Zone */
/** @typedef {{label: string, section: Section, seats: Seat[]}} Row */
/**
 * @typedef {{kind: string, points: Point[], label: string, color?: string, zone?: Zone}} Shape
 */
/**
 * Its position is that of the seat in its middle.
 * @typedef {Point & {label: string, outline: Point[], box: Box, seats: Seat[]}} Section
 */
/**
 * @typedef {object} Seat
 * @property {number} index
 * @property {string} name
 * @property {string} label
 * @property {string} suffix The name without the part that its row shares.
 * @property {number} x
 * @property {number} y
 * @property {Zone} zone
 * @property {Row} row
 * @property {number} unit Shared by the seats of a table or compartment, and otherwise 0.
 * @property {string[]} attributes
 */

export const SEAT_SIZE = 20;
export const ZONE_COLORS = "#2563eb #0f8069 #8b46d9 #c2570c #cf2f74 #5c7c0f #0b7aa3 #8a5a3c".split(
  " ",
);

/** @type {WeakMap<PlanDocument, Plan>} */
const decoded = new WeakMap();

export class Plan {
  /** @type {Map<string, Seat> | undefined} */
  #byName;

  /** Decodes each document once. @param {PlanDocument} document */
  static of(document) {
    const plan = decoded.get(document) ?? new Plan(document);
    decoded.set(document, plan);
    return plan;
  }

  /** @param {PlanDocument} document @param {boolean} [sideways] Turns the top to the left. */
  constructor(document, sideways = false) {
    this.document = document;
    this.sideways = sideways;
    /** @type {Zone[]} */
    this.zones = document.zones.map(({ name, color, capacity = null }, index) => ({
      name,
      capacity,
      color: validColor(color) ?? ZONE_COLORS[index % ZONE_COLORS.length],
    }));
    /** @type {Shape[]} */
    this.shapes = document.shapes.map(({ kind, points, label, color, zone }) => ({
      kind,
      label,
      points: this.#polygon(points),
      color: validColor(color),
      zone: this.zones[zone ?? -1],
    }));
    /** @type {Section[]} */
    this.sections = document.sections.map(({ label, outline }) => {
      const points = this.#polygon(outline);
      return { label, outline: points, box: boxOf(points), seats: [], x: 0, y: 0 };
    });
    /** @type {Row[]} */
    this.rows = document.rows.label.map((label, index) => ({
      label,
      section: this.sections[document.rows.section[index]],
      seats: [],
    }));
    this.seats = this.#readSeats();
    this.sections = this.sections.filter(({ seats }) => seats.length > 0);
    for (const section of this.sections) Object.assign(section, middleOf(section.seats));
    this.bounds = boxOf(this.#polygon(document.bounds));
  }

  turned() {
    const plan = new Plan(this.document, true);
    // Turning puts the first deck at the bottom. Decks can change places unless shapes tie them.
    for (const section of plan.shapes.length === 0 ? plan.sections : []) {
      const shift = plan.bounds.y0 + plan.bounds.y1 - section.box.y0 - section.box.y1;
      for (const point of [section, ...section.outline, ...section.seats]) point.y += shift;
      section.box = boxOf(section.outline);
    }
    return plan;
  }

  /** @param {string} name */
  seat(name) {
    this.#byName ??= new Map(this.seats.map((seat) => [seat.name, seat]));
    return this.#byName.get(name);
  }

  #readSeats() {
    const { rows, seats: columns, attribute_names } = this.document;
    const attributeLists = new Map(
      [...new Set(columns.attributes)].map((bits) => [
        bits,
        attribute_names.filter((_, bit) => bits & (1 << bit)),
      ]),
    );
    /** @type {Seat[]} */
    const seats = [];
    // The columns are second differences.
    let [x, y, dx, dy] = [0, 0, 0, 0];
    for (const [rowIndex, row] of this.rows.entries()) {
      while (row.seats.length < rows.count[rowIndex]) {
        const index = seats.length;
        dx += columns.x[index];
        dy += columns.y[index];
        const point = this.#point((x += dx), (y += dy));
        const seat = {
          index,
          name: rows.prefix[rowIndex] + columns.name[index],
          label: columns.label[index],
          suffix: columns.name[index],
          x: point.x,
          y: point.y,
          zone: this.zones[columns.zone[index]],
          row,
          unit: columns.unit[index],
          attributes: attributeLists.get(columns.attributes[index]) ?? [],
        };
        seats.push(seat);
        row.seats.push(seat);
        row.section.seats.push(seat);
      }
    }
    return seats;
  }

  /** @param {number} x @param {number} y @returns {Point} */
  #point(x, y) {
    const tenths = (10 * SEAT_SIZE) / this.document.seat_size;
    const [across, down] = [Math.round(x * tenths) / 10, Math.round(y * tenths) / 10];
    return this.sideways ? { x: down, y: -across } : { x: across, y: down };
  }

  /** @param {number[]} flat */
  #polygon(flat) {
    return Array.from({ length: flat.length >> 1 }, (_, n) =>
      this.#point(flat[2 * n], flat[2 * n + 1]),
    );
  }
}

/** @param {string | null | undefined} color */
function validColor(color) {
  return color && /^#[0-9a-f]{6}$/i.test(color) ? color : undefined;
}

/** The mean position, or the closest seat if the seats bend around it. @param {Seat[]} seats */
function middleOf(seats) {
  const mean = {
    x: seats.reduce((sum, { x }) => sum + x, 0) / seats.length,
    y: seats.reduce((sum, { y }) => sum + y, 0) / seats.length,
  };
  const closest = cheapest(seats, ({ x, y }) => (x - mean.x) ** 2 + (y - mean.y) ** 2) ?? mean;
  return distance(closest, mean) > 2 * SEAT_SIZE ? { x: closest.x, y: closest.y } : mean;
}
