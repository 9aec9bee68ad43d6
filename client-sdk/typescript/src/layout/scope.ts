// The settings that pass from layout to deck to row to seat.

import { DERIVABLE } from "./attributes.js";
import type { Builder } from "./builder.js";
import type { Cursor } from "./cursor.js";
import { spacing } from "./geometry-keys.js";
import { MAX_RANK } from "./limits.js";
import { readSeatName, type SeatName } from "./pattern.js";
import { DEFAULT_SPACING, type Spacing } from "./placement.js";

/** The keys that a layout, a deck and a row have in common. */
export const SCOPE_KEYS = [
  ...["comment", "zone", "attributes", "columns", "derive", "seat_name", "rank"],
  ...["curve", "seat_spacing", "row_spacing"],
];

export interface Scope {
  zone: number | undefined;
  attributes: number;
  rank: number;
  /** The attributes of the place with this label in a pattern. */
  column: (label: string) => number;
  derive: number;
  seatName: SeatName;
  firstNumber: number;
  spacing: Spacing;
}

export function defaultScope(builder: Builder): Scope {
  return {
    zone: builder.onlyNumberedZone,
    attributes: 0,
    rank: 0,
    column: () => 0,
    derive: 0,
    seatName: { of: ({ row, place }) => row + place, labelField: "place" },
    firstNumber: 1,
    spacing: DEFAULT_SPACING,
  };
}

/** Applies the settings of `object`. Attributes are merged, and other settings are replaced. */
export function narrow(outer: Scope, object: Cursor, builder: Builder): Scope {
  const scope = { ...outer };
  const zone = object.get("zone");
  if (zone) scope.zone = builder.numberedZone(zone, zone.text());
  scope.attributes |= object.get("attributes")?.attributes() ?? 0;
  const columns = object.get("columns")?.members();
  if (columns) {
    const own = new Map(columns.map(([label, list]) => [label, list.attributes()]));
    scope.column = (label) => own.get(label) ?? outer.column(label);
  }
  scope.rank = object.get("rank")?.integer("rank", 1, MAX_RANK) ?? outer.rank;
  const derive = object.get("derive");
  scope.derive = derive?.attributes() ?? outer.derive;
  if (derive && scope.derive & ~DERIVABLE) {
    const found = derive.labels().join(", ");
    throw derive.error(`found [${found}], expected a list of "window" and "aisle"`);
  }
  const seatName = object.get("seat_name");
  if (seatName) scope.seatName = readSeatName(seatName);
  const firstNumber = object.get("first_number");
  if (firstNumber) scope.firstNumber = firstNumber.integer("first_number", 0, 1_000_000);
  scope.spacing = spacing(object, outer.spacing);
  builder.geometry.noteKeys(object);
  return scope;
}
