// How a layout is drawn and labelled.

import * as pb from "../generated/seatgrid/v1/types.js";
import { enumNames, wireEnum } from "./basics.js";

/**
 * Positions, labels and shapes. Every part is optional, and none affects sales. Lengths are whole
 * hundredths of a plan unit, and y grows downwards. Colours are `#rrggbb`.
 */
export interface Geometry {
  /** The centre of each seat, by `Seat.number`. */
  x?: readonly number[];
  y?: readonly number[];
  /** The diameter of a seat; 0 means 2,000. */
  seatSize?: number;
  /** By `Seat.number`. A seat with an empty label is shown by its name. */
  seatLabels?: readonly string[];
  /** By `Seat.row`. */
  rowLabels?: readonly string[];
  /** By `Seat.deck`. */
  sections?: readonly Section[];
  /** Drawn in this order, below the seats. */
  shapes?: readonly Shape[];
  /** In the order of the zones. An empty colour leaves the choice to the viewer. */
  zoneColors?: readonly string[];
}

/** A deck, coach or section of a hall. */
export interface Section {
  label?: string;
  /** A polygon as x, y, x, y and so on: none, or 3 to 1,000 points. */
  outline?: readonly number[];
}

/** `UNSPECIFIED` is any other area, such as a bar, staircase or pitch. */
export type ShapeKind = keyof typeof pb.ShapeKind;

/** A stage, table, standing area, text or other part of a plan that is not a seat. */
export interface Shape {
  kind?: ShapeKind;
  /** A polygon like `Section.outline`, or one point for a text. */
  points: readonly number[];
  label?: string;
  color?: string;
  /** For a standing area: the index of its general-admission zone in `Layout.zones`. */
  zone?: number;
  /** The deck that it belongs to. */
  section?: number;
}

const shapeKind = enumNames<ShapeKind>(pb.ShapeKind);

export function wireGeometry(given: Geometry): pb.Geometry {
  const shape = ({ kind, points, ...rest }: Shape): Partial<pb.Shape> => ({
    ...rest,
    kind: !kind || kind === "UNSPECIFIED" ? undefined : wireEnum("kind", pb.ShapeKind, kind),
    points: [...points],
  });
  return pb.Geometry.create({
    x: [...(given.x ?? [])],
    y: [...(given.y ?? [])],
    seatSize: given.seatSize,
    seatLabels: [...(given.seatLabels ?? [])],
    rowLabels: [...(given.rowLabels ?? [])],
    sections: [...(given.sections ?? [])].map(({ label, outline }) => ({
      label,
      outline: [...(outline ?? [])],
    })),
    shapes: [...(given.shapes ?? [])].map(shape),
    zoneColors: [...(given.zoneColors ?? [])],
  });
}

export function geometry(wire: pb.Geometry): Required<Geometry> {
  const shapes = wire.shapes.map((shape) => ({ ...shape, kind: shapeKind(shape.kind) }));
  return { ...wire, shapes };
}
