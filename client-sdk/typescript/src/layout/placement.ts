// Computes the positions of the places in straight rows, in curved rows and around tables.

import { ellipse, ORIGIN, rectangle, TAU, transform, type Frame, type Point } from "./frame.js";

/** The least distance from the centre of a table to its seats, in seat spacings. */
const MIN_TABLE_RADIUS = 1.2;
/** The distance from the centre of a seat to the edge of its table, in seat sizes. */
const TABLE_CLEARANCE = 0.65;

/** The inherited settings that place rows. */
export interface Spacing {
  /** The radius of the first row, or 0 for straight rows. */
  curve: number;
  seat: number;
  row: number;
}

export const DEFAULT_SPACING: Spacing = { curve: 0, seat: 25, row: 30 };

/** The settings of a row object, which stands for one or more rows. */
export interface Block {
  spacing: Spacing;
  table: "round" | "rectangle" | undefined;
  /** These apply only to the first row. Later rows continue it. */
  at?: Point;
  rotate?: number;
  hasOwnCurve?: boolean;
}

/** One row of seats and gaps, placed in the frame of its deck. */
export class Line {
  /** 0 unless the row is curved. */
  readonly radius: number;
  /** The distance from the centre of a table to its seats. */
  readonly #reach: number;
  /** Has its origin at the centre of the row or table. */
  readonly #frame: Frame;

  /** `previous` is the last row of the same deck. */
  constructor(
    private readonly block: Block,
    private readonly places: number,
    previous: Line | undefined,
  ) {
    const { spacing, table, at, rotate } = block;
    const fitting = table === "round" ? (places * spacing.seat) / TAU : 0;
    this.#reach = table ? Math.max(fitting, MIN_TABLE_RADIUS * spacing.seat) : 0;
    this.radius = table ? 0 : spacing.curve;
    this.#frame = { at: at ?? ORIGIN, degrees: rotate ?? 0 };
    if (previous === undefined || at !== undefined) return;
    const step = { x: 0, y: previous.#reach + spacing.row + this.#reach };
    const degrees = rotate ?? previous.#frame.degrees;
    this.#frame = { at: transform(previous.#frame, [step])[0]!, degrees };
    if (this.radius > 0 && previous.radius > 0 && !block.hasOwnCurve)
      this.radius = previous.radius + spacing.row;
  }

  /** Whether a curved row is longer than its circle by more than half a place. */
  get overlapsItself(): boolean {
    return this.radius > 0 && (this.places - 0.5) * this.block.spacing.seat > TAU * this.radius;
  }

  /** The centre of each place. */
  positions(): Point[] {
    const points = Array.from({ length: this.places }, (_, index) => this.#position(index));
    return transform(this.#frame, points);
  }

  /** The outline of the row's table. */
  tableTop(seatSize: number): Point[] {
    const depth = 2 * Math.max(this.#reach - TABLE_CLEARANCE * seatSize, this.#reach / 4);
    const width = Math.ceil(this.places / 2) * this.block.spacing.seat;
    const top = this.block.table === "round" ? ellipse(depth, depth) : rectangle(width, depth);
    return transform(this.#frame, top);
  }

  #position(index: number): Point {
    const { block, places, radius } = this;
    const reach = this.#reach;
    const along = (at: number, of: number): number => (at - (of - 1) / 2) * block.spacing.seat;
    if (block.table === "round") {
      const angle = (TAU * index) / places;
      return { x: reach * Math.sin(angle), y: -reach * Math.cos(angle) };
    }
    if (block.table === "rectangle") {
      const side = Math.ceil(places / 2);
      if (index < side) return { x: along(index, side), y: -reach };
      return { x: -along(index - side, side), y: reach };
    }
    if (radius === 0) return { x: along(index, places), y: 0 };
    const angle = along(index, places) / radius;
    return { x: radius * Math.sin(angle), y: radius * Math.cos(angle) - radius };
  }
}
