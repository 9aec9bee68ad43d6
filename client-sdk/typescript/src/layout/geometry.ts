// Collects the positions, labels and shapes of a layout, and converts them to a `Geometry`.

import * as pb from "../generated/seatgrid/v1/types.js";
import type { Cursor } from "./cursor.js";
import { checkRange, LayoutError, type Source } from "./error.js";
import { bounds, corners, grid, ORIGIN, transform, type Frame, type Point } from "./frame.js";
import * as limits from "./limits.js";

export const DEFAULT_SEAT_SIZE = 20;

/** The distance between the seats of automatically arranged decks, in seat sizes. */
const DECK_GAP = 5;
/** A file with one of these keys has positions. */
const POSITION_KEYS = "at rotate curve seat_spacing row_spacing table outline shapes".split(" ");
const OTHER_KEYS = ["label", "color", "seat_size"];

export interface PlacedSeat {
  label: string;
  at: Point;
}

export interface PlacedShape {
  kind: pb.ShapeKind;
  points: Point[];
  label?: string;
  color?: string;
  zone?: number;
  /** The name of the deck that it belongs to. */
  deck?: string;
}

export interface DeckGeometry {
  name: string;
  label: string;
  at?: Point;
  rotate?: number;
  outline?: Point[];
}

interface PlacedDeck extends DeckGeometry {
  outline: Point[];
  seats: PlacedSeat[];
  tables: PlacedShape[];
}

/** The names in a layout, in order. */
interface Names {
  zones: string[];
  decks: string[];
  seats: string[];
}

/** All lengths are in plan units. */
export class GeometryBuilder {
  /**
   * Why the layout has a geometry: it may have named decks, it is a pretix plan or seat list, or it
   * has geometry keys. Only with keys is a geometry beyond the limits an error.
   */
  source: "decks" | "import" | "keys" = "decks";
  /** Whether positions are part of the result. */
  isPositioned = false;
  seatSize: number | undefined;
  /** By the index of the zone. */
  readonly zoneColors = new Map<number, string>();
  readonly #rowLabels: string[] = [];
  readonly #decks: PlacedDeck[] = [];
  /** The seats and shapes that no deck has taken. */
  readonly #seats: PlacedSeat[] = [];
  readonly #shapes: PlacedShape[] = [];
  #shapeCount = 0;

  constructor(private readonly file: Source) {}

  /** Records whether an object of a JSON layout has geometry keys. */
  noteKeys(object: Cursor): void {
    this.isPositioned ||= POSITION_KEYS.some((key) => object.get(key));
    if (this.isPositioned || OTHER_KEYS.some((key) => object.get(key))) this.source = "keys";
  }

  /** Adds the labels and positions of the row that was added last. */
  addRow(label: string, seats: readonly PlacedSeat[]): void {
    this.#rowLabels.push(label);
    this.#seats.push(...seats);
  }

  addShape(at: Source, shape: PlacedShape): void {
    checkRange(at, "shapes and tables", ++this.#shapeCount, limits.MAX_SHAPES);
    this.#shapes.push(shape);
  }

  /** Gives the deck the seats and shapes that were added since the previous one. */
  endDeck(given: DeckGeometry, at = this.file): void {
    const [seats, tables] = [this.#seats.splice(0), this.#shapes.splice(0)];
    if (seats.length + tables.length === 0) return;
    const deck = { ...given, outline: given.outline ?? [], seats, tables };
    this.#decks.push(deck);
    if (this.source === "keys") checkRange(at, "decks", this.#decks.length, limits.MAX_SECTIONS);
    move(deck, { at: deck.at ?? ORIGIN, degrees: deck.rotate ?? 0 });
  }

  /**
   * If the geometry exceeds a limit and the file has no geometry keys, the positions are left out,
   * and then the labels too.
   */
  finish(names: Names): pb.Geometry | undefined {
    if (this.source === "decks" && names.decks.every((name) => name === "")) return undefined;
    if (this.isPositioned && this.#decks.length > 1) this.#arrangeDecks();
    try {
      return this.#encode(names);
    } catch (error) {
      if (this.source === "keys" || !(error instanceof LayoutError)) throw error;
    }
    if (!this.isPositioned) return undefined;
    this.isPositioned = false;
    return this.finish(names);
  }

  /** Moves the decks that have no `at` below everything else. */
  #arrangeDecks(): void {
    const box = ({ seats, outline, tables }: PlacedDeck): ReturnType<typeof bounds> =>
      bounds([...seats.map(({ at }) => at), ...outline, ...tables.flatMap((it) => it.points)]);
    const fixed = [
      ...this.#shapes.flatMap(({ points }) => points),
      ...this.#decks.flatMap((deck) => (deck.at ? corners(box(deck)) : [])),
    ];
    const gap = DECK_GAP * (this.seatSize ?? DEFAULT_SEAT_SIZE);
    let top = ORIGIN;
    if (fixed.length > 0) {
      const { min, max } = bounds(fixed);
      top = { x: (min.x + max.x) / 2, y: max.y + gap };
    }
    const loose = this.#decks.filter((deck) => !deck.at);
    for (const [index, at] of grid(loose.map(box), gap, top).entries()) {
      move(loose[index]!, { at, degrees: 0 });
    }
  }

  #encode(names: Names): pb.Geometry {
    checkRange(this.file, "decks", names.decks.length, limits.MAX_SECTIONS);
    const seats = [...this.#decks.flatMap((deck) => deck.seats), ...this.#seats];
    const colors = names.zones.map((_, zone) => this.zoneColors.get(zone) ?? "");
    const geometry = pb.Geometry.create({
      seatSize: hundredths(this.seatSize ?? 0),
      seatLabels: seats.some(({ label }) => label) ? seats.map(({ label }) => label) : [],
      rowLabels: this.#rowLabels,
      sections: names.decks.map((name) => {
        const { label = name, outline = [] } = this.#decks.find((it) => it.name === name) ?? {};
        return { label, outline: this.#encodePoints(outline, "deck", name) };
      }),
      zoneColors: this.zoneColors.size > 0 ? colors : [],
    });
    if (this.isPositioned) {
      for (const [index, { at }] of seats.entries()) {
        const [x, y] = this.#encodePoints([at], "seat", names.seats[index]!);
        geometry.x.push(x!);
        geometry.y.push(y!);
      }
      // Tables are drawn over the areas that they stand in.
      const shapes = [...this.#shapes, ...this.#decks.flatMap((deck) => deck.tables)];
      geometry.shapes = shapes.map((shape) => this.#encodeShape(shape, names.decks));
    }
    const bytes = pb.Geometry.encode(geometry).finish().length;
    checkRange(this.file, "bytes of encoded geometry", bytes, limits.MAX_GEOMETRY_BYTES);
    return geometry;
  }

  #encodeShape({ points, deck, ...shape }: PlacedShape, decks: string[]): pb.Shape {
    const section = decks.findIndex((name) => name === deck);
    return pb.Shape.create({
      ...shape,
      points: this.#encodePoints(points, "shape", shape.label ?? ""),
      section: section < 0 ? undefined : section,
    });
  }

  /** `what` and `name` identify the owner of the points in an error. */
  #encodePoints(points: readonly Point[], what: string, name: string): number[] {
    const max = limits.MAX_COORDINATE;
    return points.flatMap(({ x, y }) => {
      if (Math.abs(x) <= max && Math.abs(y) <= max) return [hundredths(x), hundredths(y)];
      const found = `${what} ${JSON.stringify(name)} at [${x.toFixed(0)}, ${y.toFixed(0)}]`;
      throw this.file.error(`found ${found}, expected coordinates from -${max} to ${max}`);
    });
  }
}

/** The label of a deck or table that has none: `Coach 5` for the name `5`, and `Deck U` for `U`. */
export function defaultLabel(noun: string, name: string): string {
  const label = `${noun} ${name}`;
  const isBare = /^(?:\p{ASCII}|\d+)$/u.test(name);
  return isBare && label.length <= limits.MAX_DISPLAY_LABEL_BYTES ? label : name;
}

function move(deck: PlacedDeck, frame: Frame): void {
  for (const seat of deck.seats) seat.at = transform(frame, [seat.at])[0]!;
  for (const table of deck.tables) table.points = transform(frame, table.points);
  deck.outline = transform(frame, deck.outline);
}

function hundredths(length: number): number {
  return Math.floor(length * 100 + 0.5);
}
