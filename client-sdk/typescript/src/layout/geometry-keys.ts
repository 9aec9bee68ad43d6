// Reads the keys of a JSON layout that hold positions, shapes, labels and colours.

import { ShapeKind } from "../generated/seatgrid/v1/types.js";
import { checkName, type Builder } from "./builder.js";
import type { Cursor } from "./cursor.js";
import { checkRange } from "./error.js";
import { ellipse, ORIGIN, rectangle, transform, type Point } from "./frame.js";
import type { PlacedShape } from "./geometry.js";
import { MAX_COORDINATE, MAX_DISPLAY_LABEL_BYTES, MAX_POLYGON_POINTS } from "./limits.js";
import type { Block, Spacing } from "./placement.js";

const SHAPE_KEYS = "kind label color zone at size round rotate points comment".split(" ");
const TABLES = { round: "round", rectangle: "rectangle" } as const;
const KINDS = {
  area: ShapeKind.UNSPECIFIED,
  stage: ShapeKind.STAGE,
  table: ShapeKind.TABLE,
  standing: ShapeKind.STANDING,
  text: ShapeKind.TEXT,
};

type Reader<T> = (value: Cursor) => T;

export function optional<T>(object: Cursor, key: string, read: Reader<T>): T | undefined {
  const value = object.get(key);
  return value && read(value);
}

function numberIn(what: string, min: number, max: number): Reader<number> {
  return (value) => {
    if (value.isNumber && value.number() >= min && value.number() <= max) return value.number();
    throw value.wrongType(`${what} from ${min} to ${max}`);
  };
}

function pairOf(read: Reader<number>, expected: string): Reader<Point> {
  return (value) => {
    const [x, y, extra] = value.isList ? value.items() : [];
    if (!x || !y || extra) throw value.wrongType(expected);
    return { x: read(x), y: read(y) };
  };
}

function wordOf<T>(meanings: Record<string, T>): Reader<T> {
  return (value) => {
    const [word, allowed] = [value.value, Object.keys(meanings)];
    if (typeof word === "string" && allowed.includes(word)) return meanings[word]!;
    throw value.wrongType(`"${allowed.join('" or "')}"`);
  };
}

const coordinate = numberIn("a number", -MAX_COORDINATE, MAX_COORDINATE);
const radius = numberIn("a radius", 0, MAX_COORDINATE);
export const length = numberIn("a length", 0.01, MAX_COORDINATE);
export const angle = numberIn("degrees", -360, 360);
export const point = pairOf(coordinate, "a list of two numbers, [x, y]");
const size = pairOf(length, "a list of two lengths, [width, height]");

export function polygon(value: Cursor): Point[] {
  const items = value.items();
  checkRange(value, "points", items.length, MAX_POLYGON_POINTS, 3);
  return items.map(point);
}

export function label(value: Cursor): string {
  checkName(value, "label", value.label(), MAX_DISPLAY_LABEL_BYTES);
  return value.label();
}

/** Converts `#rrggbb` or `#rgb` to the long form in lower case. */
export function asColor({ value }: Cursor): string | undefined {
  if (typeof value !== "string" || !/^#(?:[\da-f]{3}){1,2}$/i.test(value)) return undefined;
  return (value.length === 7 ? value : value.replace(/\w/g, "$&$&")).toLowerCase();
}

export function color(value: Cursor): string {
  const found = asColor(value);
  if (found === undefined) throw value.wrongType('a colour such as "#2563eb"');
  return found;
}

function flag(value: Cursor): boolean {
  if (typeof value.value !== "boolean") throw value.wrongType("true or false");
  return value.value;
}

/** Applies the spacing keys of a layout, deck or row object. */
export function spacing(object: Cursor, inherited: Spacing): Spacing {
  return {
    curve: optional(object, "curve", radius) ?? inherited.curve,
    seat: optional(object, "seat_spacing", length) ?? inherited.seat,
    row: optional(object, "row_spacing", length) ?? inherited.row,
  };
}

/** Reads the keys that place a row object. A plain list of seats has none. */
export function block(row: Cursor, inherited: Spacing): Block {
  return {
    spacing: inherited,
    hasOwnCurve: row.oneOf("curve", "table") === "curve",
    table: optional(row, "table", wordOf(TABLES)),
    at: optional(row, "at", point),
    rotate: optional(row, "rotate", angle),
  };
}

export function shape(object: Cursor, builder: Builder): PlacedShape {
  const kind = optional(object.only(SHAPE_KEYS), "kind", wordOf<ShapeKind>(KINDS)) ?? KINDS.area;
  const at = optional(object, "at", point) ?? ORIGIN;
  const frame = { at, degrees: optional(object, "rotate", angle) ?? 0 };
  const zone = object.get("zone");
  if (zone && kind !== KINDS.standing)
    throw zone.wrongType('no `zone` unless `kind` is "standing"');
  return {
    kind,
    points: transform(frame, shapePoints(object, kind)),
    label: optional(object, "label", label),
    color: optional(object, "color", color),
    zone: zone && builder.generalAdmissionZone(zone, zone.text()),
  };
}

/** The points of a shape in its own frame. */
function shapePoints(object: Cursor, kind: ShapeKind): Point[] {
  object.oneOf("points", "round");
  if (kind === KINDS.text) {
    const extent = object.get("size") ?? object.get("points");
    if (extent) throw extent.wrongType("no `size` or `points` for a text");
    object.need("at");
    object.need("label");
    return [ORIGIN];
  }
  const extent = object.need("size", "points");
  if (object.get("points")) return polygon(extent);
  const { x, y } = size(extent);
  return optional(object, "round", flag) ? ellipse(x, y) : rectangle(x, y);
}
