// Expands the row definitions of a deck into seats.

import type { Builder, Seat } from "./builder.js";
import type { Cursor } from "./cursor.js";
import { quoted } from "./error.js";
import { MAX_ROWS } from "./limits.js";
import { readPattern } from "./pattern.js";
import { narrow, SCOPE_KEYS, type Scope } from "./scope.js";

const ROW_KEYS = ["row", "from", "to", "step", "except", "pattern", "places", ...SCOPE_KEYS];
const SEAT_KEYS = ["name", "zone", "attributes", "rank"];

/** A row object, read once for all the decks that repeat it. */
interface Definition {
  at: Cursor;
  derive: number;
  /** Undefined for one row that is named by its number in the deck. */
  names: string[] | undefined;
  places: (((deck: string, row: string, number: number) => Seat) | null)[];
}

/** Adds a list of rows, or a single row object, to each of `decks`. */
export function readRows(rows: Cursor, decks: string[], scope: Scope, builder: Builder): void {
  const items = rows.isObject ? [rows] : rows.items();
  const definitions: Definition[] = [];
  for (const deck of decks) {
    let [count, number] = [0, scope.firstNumber];
    for (const [index, item] of items.entries()) {
      const row = (definitions[index] ??= readRow(item, scope, builder));
      for (const name of row.names ?? [String(count + 1)]) {
        const places = row.places.map((seat) => seat && seat(deck, name, number++));
        builder.addRow(row.at, { name, deck, places }, row.derive);
        count++;
      }
    }
  }
}

function readRow(at: Cursor, outer: Scope, builder: Builder): Definition {
  const scope = at.isList ? outer : narrow(outer, at.only(ROW_KEYS), builder);
  const content = at.isList ? at : at.need("pattern", "places");
  at.oneOf("from", "places");
  const places = at.get("pattern")
    ? patternPlaces(content, scope, zoneOf(at, scope, builder))
    : listedPlaces(content, scope, builder);
  return { at, derive: scope.derive, names: rowNames(at, builder), places };
}

function patternPlaces(pattern: Cursor, scope: Scope, zone: number): Definition["places"] {
  return readPattern(pattern).map((place) => {
    if (place === null) return null;
    const attributes = scope.attributes | scope.column(place);
    return (deck, row, number) => {
      const seat = scope.seatName({ deck, row, place, number: String(number) });
      return { seat, zone, attributes, rank: scope.rank, unit: 0 };
    };
  });
}

function listedPlaces(list: Cursor, outer: Scope, builder: Builder): Definition["places"] {
  return list.items().map((item) => {
    if (item.value === null) return null;
    const scope = item.isObject ? narrow(outer, item.only(SEAT_KEYS), builder) : outer;
    const seat = (item.isObject ? item.need("name") : item).label();
    const zone = zoneOf(item, scope, builder);
    return () => ({ seat, zone, attributes: scope.attributes, rank: scope.rank, unit: 0 });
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
