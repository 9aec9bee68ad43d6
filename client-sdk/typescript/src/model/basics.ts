// Values that many requests and results share, and their wire forms.

import { invalid, malformed } from "../errors.js";
import * as inventory from "../generated/seatgrid/v1/inventory.js";
import * as types from "../generated/seatgrid/v1/types.js";

/** `UNSPECIFIED` also stands for a value that this version of the SDK does not know. */
export type ErrorCode = keyof typeof types.Code;
export type SeatState = keyof typeof types.SeatState;
export type HoldState = keyof typeof inventory.HoldState;
export type ChangeKind = keyof typeof inventory.ChangeKind;
export type SeatAttribute = Exclude<keyof typeof types.SeatAttribute, "UNSPECIFIED">;
/** How to handle a confirm that arrives after its hold has expired. */
export type LatePolicy = Exclude<keyof typeof types.LatePolicy, "UNSPECIFIED">;

/** A half-open range of legs: `{ from: 0, to: 2 }` is the journey from stop 0 to stop 2. */
export interface Legs {
  from: number;
  to: number;
}

/** A command's position in its shard's log. Sorting by `index` gives the execution order. */
export interface Position {
  shard: number;
  index: bigint;
}

export function enumNames<Name extends string>(
  values: Record<Name | "UNSPECIFIED", number>,
): (value: number) => Name | "UNSPECIFIED" {
  const names = new Map(Object.entries(values).map(([name, value]) => [value, name as Name]));
  return (value) => names.get(value) ?? "UNSPECIFIED";
}

export const errorCode = enumNames<ErrorCode>(types.Code);
export const seatState = enumNames<SeatState>(types.SeatState);
export const holdState = enumNames<HoldState>(inventory.HoldState);
export const changeKind = enumNames<ChangeKind>(inventory.ChangeKind);

export function wireEnum<Values extends object>(
  field: string,
  values: Values,
  name: keyof Values,
): Values[keyof Values] {
  if (name === "UNSPECIFIED" || !Object.hasOwn(values, name)) {
    const names = Object.keys(values).filter((each) => each !== "UNSPECIFIED");
    throw invalid(field, `must be one of ${names.join(", ")}`);
  }
  return values[name];
}

export function wireLate(late: LatePolicy | undefined): types.LatePolicy | undefined {
  return late === undefined ? undefined : wireEnum("late", types.LatePolicy, late);
}

export function attributeBits(field: string, attributes?: readonly SeatAttribute[]): number {
  let bits = 0;
  for (const name of attributes ?? []) {
    bits |= 1 << (wireEnum(field, types.SeatAttribute, name) - 1);
  }
  return bits;
}

/** In the order of their bits. */
const ATTRIBUTES = Object.entries(types.SeatAttribute)
  .filter(([, value]) => value > 0)
  .map(([name, value]) => ({ name: name as SeatAttribute, bit: 2 ** (value - 1) }))
  .sort((a, b) => a.bit - b.bit);

export function attributeNames(bits: number): SeatAttribute[] {
  const names: SeatAttribute[] = [];
  for (const { name, bit } of ATTRIBUTES) {
    if (bit > bits) break;
    if ((bits & bit) !== 0) names.push(name);
  }
  return names;
}

const MAX_UINT64 = 2n ** 64n - 1n;

/** Converts a time or duration in milliseconds. 0 stands for an absent one. */
export function wireMs(field: string, ms: number | undefined): bigint {
  if (ms === undefined) return 0n;
  if (!Number.isFinite(ms) || ms < 0) throw invalid(field, "must be a number of milliseconds");
  return ms < 2 ** 64 ? BigInt(Math.ceil(ms)) : MAX_UINT64;
}

/** Like `wireMs`, but an explicit 0 does not select the default. */
export function wirePositiveMs(field: string, ms: number | undefined): bigint {
  return wireMs(field, ms === 0 ? 1 : ms);
}

export function optionalMs(ms: bigint): number | undefined {
  return ms === 0n ? undefined : Number(ms);
}

export function wireCount(field: string, count: number | undefined): number {
  if (count === undefined) return 0;
  if (!Number.isInteger(count) || count < 0 || count >= 2 ** 32) {
    throw invalid(field, "must be a non-negative 32-bit integer");
  }
  return count;
}

/** Checks an optional string, which the encoder would otherwise coerce. */
export function wireText(field: string, text: string | undefined): string {
  if (text === undefined) return "";
  if (typeof text !== "string") throw invalid(field, "must be a string");
  return text;
}

export function wireNames(field: string, names: readonly string[] | undefined): string[] {
  if (names === undefined) return [];
  if (!Array.isArray(names) || !names.every((name) => typeof name === "string")) {
    throw invalid(field, "must be an array of strings");
  }
  return names.slice();
}

export function required<T>(name: string, value: T | undefined): T {
  if (value === undefined) throw malformed(`it has no ${name}`);
  return value;
}

export function position(wire: types.Position | undefined): Position {
  return wire ?? { shard: 0, index: 0n };
}

export function legs(wire: types.Legs | undefined): Legs {
  return wire ?? { from: 0, to: 0 };
}
