// Checks the shape of arguments, which JavaScript callers and spread objects can get wrong.

import { invalid, InvalidRequestError } from "../errors.js";
import { wireText } from "../model/basics.js";
import { suggest } from "../suggest.js";

/** Throws an error that names the value. With `lenient`, unknown fields are ignored. */
export type Check = (name: string, value: unknown, lenient: boolean) => void;

export type Given = Record<string, unknown>;

/** One check for each field of `T`, so that the compiler finds a missing one. */
export type Fields<T> = Record<keyof T, Check>;

export interface Rules {
  required?: readonly string[];
  /** Whether to ignore a field that is not an option. */
  ignores?: (key: string, given: Given) => boolean;
}

/** For a value that its conversion to the wire form checks. */
export const converted: Check = () => undefined;

export const text: Check = (name, value) => void wireText(name, value as string);

/** The encoder also accepts a number in a string. */
export const count: Check = (name, value) => {
  const number = typeof value === "string" ? Number(value) : value;
  if (typeof number === "number" && number >>> 0 === number) return;
  const found = typeof value === "number" ? value : `this ${typeof value}`;
  throw invalid(name, `must be a non-negative 32-bit integer, not ${found}`);
};

export function rule(expected: string, accepts: (value: unknown) => boolean): Check {
  return (name, value) => {
    if (!accepts(value)) throw invalid(name, `must be ${expected}`);
  };
}

export const flag = rule("true or false", (value) => [true, false, 0, 1].includes(value as number));

export const uint64 = rule(
  "a bigint from 0 to 2^64 - 1; BigInt() converts a stored string",
  (value) => typeof value === "bigint" && BigInt.asUintN(64, value) === value,
);

export function list(item: Check): Check {
  return (name, value, lenient) => {
    if (typeof value !== "object" || value === null || !(Symbol.iterator in value)) {
      throw invalid(name, "must be an array");
    }
    if (Array.isArray(value)) for (const each of value) item(name, each, lenient);
  };
}

export function textOr(check: Check): Check {
  return (name, value, lenient) => {
    if (typeof value !== "string") check(name, value, lenient);
  };
}

export function object<T>(fields: Fields<T>, { required = [], ignores }: Rules = {}): Check {
  const checks = new Map<string, Check>(Object.entries(fields));
  return (name, value, lenient) => {
    if (typeof value !== "object" || value === null || Array.isArray(value)) {
      throw invalid(name, "must be an object");
    }
    const given = value as Given;
    for (const key in given) {
      const field = given[key];
      if (field === undefined) continue;
      const check = checks.get(key);
      if (check !== undefined) {
        if (field !== null) check(key, field, lenient);
      } else if (!lenient && !ignores?.(key, given) && isPlain(given)) {
        throw unknownOption(name, key, [...checks.keys()]);
      }
    }
    for (const key of required) {
      if (given[key] === undefined || given[key] === null) throw invalid(key, "is required");
    }
  };
}

/** An instance of a class, such as a database record, has fields that are not meant as options. */
function isPlain(value: object): boolean {
  const prototype = Object.getPrototypeOf(value) as object | null;
  return prototype === null || Object.getPrototypeOf(prototype) === null;
}

function unknownOption(owner: string, key: string, options: string[]): InvalidRequestError {
  const hint = suggest(key, options) ?? `expected ${options.join(", ")}`;
  const message = `unknown option ${JSON.stringify(key)} in ${owner}; ${hint}`;
  return new InvalidRequestError("INVALID_ARGUMENT", message, key);
}
