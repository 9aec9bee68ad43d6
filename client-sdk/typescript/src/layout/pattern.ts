// Row patterns and seat name templates.

import type { Cursor } from "./cursor.js";
import { MAX_PLACES_PER_ROW } from "./limits.js";
import { hasSpace, isGap, splitOnce, unsigned, words } from "./strings.js";

const PATTERN_HINT =
  'use one character per place ("AB_CD") or words ("1..14 _ 15..28"); `_` is a gap';

/** Expands a pattern into labels, from left to right, with null for gaps. */
export function readPattern(at: Cursor): (string | null)[] {
  const pattern = at.text();
  const error = (why: string): Error =>
    at.error(`pattern ${JSON.stringify(pattern)} ${why}`, PATTERN_HINT);
  const labels: (string | null)[] = [];
  const add = (count: number, label: (index: number) => string | null): void => {
    const places = labels.length + count;
    if (places > MAX_PLACES_PER_ROW)
      throw error(`expands to ${places} places; a row has at most ${MAX_PLACES_PER_ROW}`);
    for (let index = 0; index < count; index++) labels.push(label(index));
  };
  const hasWords = pattern.includes("..") || hasSpace(pattern);
  const stray = hasWords ? null : /[^_\p{Alphabetic}\p{N}]/u.exec(pattern);
  if (stray) throw error(`has '${stray[0]}'; a place is a letter or a digit, a gap is \`_\``);
  for (const word of hasWords ? words(pattern) : pattern) {
    const range = splitOnce(word, "..");
    if (isGap(word)) {
      add(word.length, () => null);
    } else if (range === undefined) {
      add(1, () => word);
    } else {
      const [from, to] = range.map(unsigned);
      if (from === undefined || to === undefined)
        throw error(`has ${JSON.stringify(word)}; a range is two numbers: 1..14`);
      add(Math.abs(to - from) + 1, (index) => String(from + index * Math.sign(to - from)));
    }
  }
  if (labels.length === 0) throw error("is empty");
  return labels;
}

type Field = "deck" | "row" | "place" | "number";

type Template = (values: Record<Field, string>) => string;

export interface SeatName {
  of: Template;
  /** The value that is the seat's label. */
  labelField: "place" | "number";
}

const FIELDS = new Map<string, Field>([
  ["deck", "deck"],
  ["coach", "deck"],
  ["section", "deck"],
  ["row", "row"],
  ["place", "place"],
  ["number", "number"],
]);

/** Reads a template, such as `{deck}-{row}{place:02}`. */
export function readSeatName(at: Cursor): SeatName {
  const template = at.label();
  const error = (why: string): Error => at.error(`seat_name ${JSON.stringify(template)} ${why}`);
  // Literal text and placeholders alternate.
  const pieces = template.split(/\{([^}]*)\}/);
  const used = new Set<Field>();
  const parts = pieces.map((piece, index): Template => {
    if (index % 2 === 0) return () => piece;
    const [name, digits] = splitOnce(piece, ":") ?? [piece, "0"];
    const [field, width] = [FIELDS.get(name), unsigned(digits)];
    if (field === undefined)
      throw error(`has {${name}}; expected one of {${[...FIELDS.keys()].join("}, {")}}`);
    if (width === undefined || width > 9)
      throw error(`has the width ${JSON.stringify(digits)}; expected 0 to 9 digits, as {row:02}`);
    used.add(field);
    return ({ [field]: value }) => "0".repeat(Math.max(width - [...value].length, 0)) + value;
  });
  if (pieces.at(-1)!.includes("{")) throw error("has a `{` without a `}`");
  if (pieces.at(-1)!.includes("}")) throw error("has a `}` without a `{`");
  if (!used.has("place") && !used.has("number"))
    throw error("gives all seats in a row the same name; it needs {place} or {number}");
  const labelField = used.has("place") ? "place" : "number";
  return { of: (values) => parts.map((part) => part(values)).join(""), labelField };
}
