// Reads the positions, labels and areas of a pretix plan. They are optional, so values that
// cannot be used are skipped.

import { ShapeKind } from "../generated/seatgrid/v1/types.js";
import type { Cursor } from "./cursor.js";
import { corners, ellipse, ORIGIN, transform, type Point } from "./frame.js";
import { asColor, optional } from "./geometry-keys.js";
import type { PlacedShape } from "./geometry.js";
import { MAX_DISPLAY_LABEL_BYTES, MAX_POLYGON_POINTS, MAX_STRING_BYTES } from "./limits.js";
import { oneLine, trim, truncate } from "./strings.js";

function number(value: Cursor | undefined): number | undefined {
  return value?.isNumber ? value.number() : undefined;
}

function point(object: Cursor | undefined, xKey = "x", yKey = "y"): Point | undefined {
  const [x, y] = [number(object?.get(xKey)), number(object?.get(yKey))];
  return x === undefined || y === undefined ? undefined : { x, y };
}

/** The items of a value, if it is a list. */
export function itemsOf(value: Cursor | undefined): Cursor[] {
  return value?.isList ? value.items() : [];
}

/** The `position` of a zone, row, area or text, added to that of its parent. */
export function position(object: Cursor, parent = ORIGIN): Point {
  const { x, y } = point(object.get("position")) ?? ORIGIN;
  return { x: parent.x + x, y: parent.y + y };
}

export function displayLabel(member: Cursor | undefined): string {
  const value = member?.value;
  const text = typeof value === "string" || typeof value === "bigint" ? String(value) : "";
  if (Buffer.byteLength(text) > MAX_STRING_BYTES) return "";
  return truncate(trim(oneLine(text)), MAX_DISPLAY_LABEL_BYTES);
}

export function areas(zone: Cursor, deck: string): PlacedShape[] {
  const origin = position(zone);
  return itemsOf(zone.get("areas")).flatMap((area) => {
    const text = area.get("text");
    const label = displayLabel(text?.get("text"));
    const isText = text !== undefined && area.get("shape")?.value === "text" && label !== "";
    const points = isText ? [position(text)] : outline(area);
    if (points === undefined) return [];
    const frame = { at: position(area, origin), degrees: number(area.get("rotation")) ?? 0 };
    const kind = isText ? ShapeKind.TEXT : ShapeKind.UNSPECIFIED;
    const color = optional(isText ? text : area, "color", asColor);
    return { kind, points: transform(frame, points), label, color, deck };
  });
}

/** The position of an area is the top left corner of a rectangle, or the centre of an ellipse. */
function outline(area: Cursor): Point[] | undefined {
  const shape = area.get("shape")?.value;
  if (shape === "rectangle") {
    const max = point(area.get(shape), "width", "height");
    return max && corners({ min: ORIGIN, max });
  }
  if (shape === "circle" || shape === "ellipse") {
    const given = area.get(shape);
    const radii =
      shape === "circle" ? point(given, "radius", "radius") : point(given?.get("radius"));
    return radii && ellipse(2 * radii.x, 2 * radii.y);
  }
  if (shape !== "polygon") return undefined;
  const points = itemsOf(area.get(shape)?.get("points")).map((item) => point(item));
  const fits = points.length >= 3 && points.length <= MAX_POLYGON_POINTS;
  return fits && points.every((each) => each !== undefined) ? points : undefined;
}
