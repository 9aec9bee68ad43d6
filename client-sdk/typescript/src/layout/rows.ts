// Expands the row definitions of a deck into seats.

import { ShapeKind } from "../generated/seatgrid/v1/types.js";
import type { Builder, Seat } from "./builder.js";
import type { Cursor } from "./cursor.js";
import { quoted } from "./error.js";
import type { Point } from "./frame.js";
import * as keys from "./geometry-keys.js";
import { DEFAULT_SEAT_SIZE, defaultLabel, type DeckGeometry } from "./geometry.js";
import { MAX_ROWS } from "./limits.js";
import { readPattern } from "./pattern.js";
import { Line, type Block } from "./placement.js";
import { narrow, SCOPE_KEYS, type Scope } from "./scope.js";

const ROW_KEYS = [
  ...["row", "from", "to", "step", "except", "pattern", "places", "label", "at", "rotate", "table"],
  ...SCOPE_KEYS,
];
const SEAT_KEYS = ["name", "zone", "attributes", "rank", "label", "at"];

interface LabelledSeat {
  seat: Seat;
  label: string;
  /** Replaces the position that the row gives it. */
  at?: Point;
}

/** A row object, read once for all the decks that repeat it. */
interface Definition {
  at: Cursor;
  derive: number;
  /** Undefined for one row that is named by its number in the deck. */
  names: string[] | undefined;
  label: string | undefined;
  block: Block;
  places: (((deck: string, row: string, number: number) => LabelledSeat) | null)[];
}

/** Adds a list of rows, or a single row object, to each of `decks`. */
export function readRows(
  rows: Cursor,
  decks: DeckGeometry[],
  scope: Scope,
  builder: Builder,
): void {
  const items = rows.isObject ? [rows] : rows.items();
  const definitions: Definition[] = [];
  for (const placed of decks) {
    const deck = placed.name;
    let [count, number] = [0, scope.firstNumber];
    let line: Line | undefined;
    for (const [index, item] of items.entries()) {
      const row = (definitions[index] ??= readRow(item, scope, builder));
      let { block } = row;
      for (const name of row.names ?? [String(count + 1)]) {
        const seats = row.places.map((seat) => seat && seat(deck, name, number++));
        const places = seats.map((each) => each && each.seat);
        builder.addRow(row.at, { name, deck, places }, row.derive);
        line = new Line(block, seats.length, line);
        placeRow(row, { name, deck, seats, line }, builder);
        block = { spacing: block.spacing, table: block.table };
        count++;
      }
    }
    builder.geometry.endDeck(placed, rows);
  }
}

function placeRow(
  { at, block, label }: Definition,
  {
    name,
    deck,
    seats,
    line,
  }: { name: string; deck: string; seats: (LabelledSeat | null)[]; line: Line },
  { geometry }: Builder,
): void {
  if (line.overlapsItself) {
    const found = `${seats.length} places on a circle of radius ${line.radius}`;
    throw at.error(`found ${found}, expected a circle at least as long as the row`);
  }
  if (block.table) {
    const points = line.tableTop(geometry.seatSize ?? DEFAULT_SEAT_SIZE);
    geometry.addShape(at, { kind: ShapeKind.TABLE, points, label: label ?? name, deck });
  }
  const positions = line.positions();
  geometry.addRow(
    label ?? (block.table ? defaultLabel("Table", name) : name),
    seats.flatMap((seat, index) =>
      seat ? { label: seat.label, at: seat.at ?? positions[index]! } : [],
    ),
  );
}

function readRow(at: Cursor, outer: Scope, builder: Builder): Definition {
  const scope = at.isList ? outer : narrow(outer, at.only(ROW_KEYS), builder);
  const content = at.isList ? at : at.need("pattern", "places");
  at.oneOf("from", "places");
  at.oneOf("label", "from");
  const places = at.get("pattern")
    ? patternPlaces(content, scope, zoneOf(at, scope, builder))
    : listedPlaces(content, scope, builder);
  const [label, block] = [keys.optional(at, "label", keys.label), keys.block(at, scope.spacing)];
  return { at, derive: scope.derive, names: rowNames(at, builder), label, block, places };
}

function patternPlaces(pattern: Cursor, scope: Scope, zone: number): Definition["places"] {
  return readPattern(pattern).map((place) => {
    if (place === null) return null;
    const attributes = scope.attributes | scope.column(place);
    return (deck, row, number) => {
      const values = { deck, row, place, number: String(number) };
      const seat = { seat: scope.seatName.of(values), zone, attributes, rank: scope.rank, unit: 0 };
      return { seat, label: values[scope.seatName.labelField] };
    };
  });
}

function listedPlaces(list: Cursor, outer: Scope, builder: Builder): Definition["places"] {
  return list.items().map((item) => {
    if (item.value === null) return null;
    const scope = item.isObject ? narrow(outer, item.only(SEAT_KEYS), builder) : outer;
    const seat = (item.isObject ? item.need("name") : item).label();
    const zone = zoneOf(item, scope, builder);
    const { attributes, rank } = scope;
    const label = keys.optional(item, "label", keys.label) ?? "";
    const at = keys.optional(item, "at", keys.point);
    return () => ({ seat: { seat, zone, attributes, rank, unit: 0 }, label, at });
  });
}

function zoneOf(at: Cursor, { zone }: Scope, builder: Builder): number {
  if (zone !== undefined) return zone;
  throw at.error(
    `the row has no zone, and the layout has several: ${quoted(builder.zoneNames)}`,
    "set `zone` on the row, on its deck, or at the top level",
  );
}

function rowNames(row: Cursor, builder: Builder): string[] | undefined {
  if (row.oneOf("row", "from") !== "from" && !row.get("to")) {
    const name = row.get("row");
    return name && [name.label()];
  }
  const [from, to] = [row.need("from"), row.need("to")];
  const step = row.get("step")?.integer("step", 1, 1_000) ?? 1;
  const except = new Set(row.get("except")?.labels());
  builder.countReferences(row, except.size);
  const hasLetters = [from, to].every(({ value }) => typeof value === "string") && !from.isNumber;
  const [first, last] = hasLetters ? letterRange(from, to) : numberRange(from, to);
  const names: string[] = [];
  for (let at = first; at <= last; at += step) {
    const name = hasLetters ? String.fromCharCode(at) : String(at);
    if (!except.has(name)) names.push(name);
  }
  if (names.length > 0) return names;
  throw row.error("found no row, expected at least one row not listed in `except`");
}

function letterRange(from: Cursor, to: Cursor): [number, number] {
  const [first, last] = [from.text(), to.text()];
  if ([first, last].every((letter) => /^[A-Z]$/.test(letter)) && first <= last) {
    return [first.charCodeAt(0), last.charCodeAt(0)];
  }
  const found = `${JSON.stringify(first)} to ${JSON.stringify(last)}`;
  throw from.error(`found ${found}, expected two letters from A to Z in order, or two numbers`);
}

function numberRange(from: Cursor, to: Cursor): [number, number] {
  const first = from.integer("from", 0, 1_000_000);
  return [first, to.integer("to", first, first + MAX_ROWS - 1)];
}
