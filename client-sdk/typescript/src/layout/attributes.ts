// The names of seat attributes in layout files, and their bits on the wire.

import { attributeBits, type SeatAttribute } from "../model/basics.js";
import type { Source } from "./error.js";

const BY_NAME: Record<string, SeatAttribute> = {
  window: "WINDOW",
  aisle: "AISLE",
  table: "TABLE",
  accessible: "ACCESSIBLE",
  companion: "COMPANION",
  women_only: "WOMEN_ONLY",
  berth_lower: "BERTH_LOWER",
  berth_middle: "BERTH_MIDDLE",
  berth_upper: "BERTH_UPPER",
  quiet: "QUIET",
  power: "POWER",
  extra_legroom: "LEGROOM",
  family: "FAMILY",
  limited_view: "RESTRICTED_VIEW",
  forward: "FORWARD",
  backward: "BACKWARD",
};

export const ATTRIBUTE_NAMES = Object.keys(BY_NAME);

const BITS = new Map(
  Object.entries(BY_NAME).map(([name, value]) => [name, attributeBits(name, [value])]),
);

/** Returns 0 for an unknown name. */
export function attributeBit(name: string): number {
  return BITS.get(name) ?? 0;
}

export const WINDOW = attributeBit("window");
export const AISLE = attributeBit("aisle");

/** The attributes that can follow from a seat's position. */
export const DERIVABLE = WINDOW | AISLE;

const EXCLUSIVE = [
  ["berth_lower", "berth_middle", "berth_upper"],
  ["forward", "backward"],
];

/** The ends of a row are at the window, and the seats beside a gap are at the aisle. */
export function positionBits(places: readonly unknown[], index: number): number {
  const isAtEnd = index === 0 || index === places.length - 1;
  const isAtGap = places[index - 1] === null || places[index + 1] === null;
  return (isAtEnd ? WINDOW : 0) | (isAtGap ? AISLE : 0);
}

export function checkExclusive(at: Source, seat: string, bits: number): void {
  for (const group of EXCLUSIVE) {
    const [first, second] = group.filter((name) => bits & attributeBit(name));
    if (second !== undefined) throw at.error(`seat ${seat} cannot be both ${first} and ${second}`);
  }
}
