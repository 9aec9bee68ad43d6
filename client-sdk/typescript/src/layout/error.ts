// Layout errors, with source locations and hints.

import { InvalidRequestError } from "../errors.js";
import { suggest } from "../suggest.js";

/** Items of a list in a message. */
const MAX_LISTED = 5;
/** Characters kept at each end of a message that quotes a long value. */
const ABRIDGED_END = 600;

export interface Location {
  /** From 1. */
  line?: number;
  /** In characters, from 1. */
  column?: number;
  /** The JSON path, such as `coaches[1].rows[0].pattern`. */
  path?: string;
}

/** A layout file cannot be read or is invalid. */
export class LayoutError extends InvalidRequestError {
  /** @internal */
  constructor(file: string, location: Location, problem: string, hint?: string) {
    const at = [file, location.line, location.column].filter(Boolean).join(":");
    const message = printable([at, location.path, problem].filter(Boolean).join(": "));
    super("INVALID_LAYOUT", hint ? `${message}\nhint: ${printable(hint)}` : message, "layout");
    this.file = file;
    this.location = location;
  }

  readonly file: string;
  readonly location: Location;
}

/** A file, line or value that errors can refer to. */
export interface Source {
  error(problem: string, hint?: string): LayoutError;
}

export function source(file: string, location: Location = {}): Source {
  return { error: (problem, hint) => new LayoutError(file, location, problem, hint) };
}

/** Shortens a message, and escapes the control characters that it quotes from the file. */
function printable(text: string): string {
  const isLong = text.length > 2 * ABRIDGED_END;
  const short = isLong ? `${text.slice(0, ABRIDGED_END)} … ${text.slice(-ABRIDGED_END)}` : text;
  return short.replace(/\p{Cc}/gu, (char) => `\\u{${char.charCodeAt(0).toString(16)}}`);
}

export function quoted(words: readonly string[]): string {
  return words.map((word) => `\`${word}\``).join(", ") || "none";
}

export function firstFew(items: readonly string[], separator = ", "): string {
  const listed = items.slice(0, MAX_LISTED).join(separator);
  return items.length > MAX_LISTED ? `${listed} and ${items.length - MAX_LISTED} more` : listed;
}

export function unknownKey(at: Source, key: string, allowed: readonly string[]): LayoutError {
  const problem = `unknown key \`${key}\`; expected one of ${quoted(allowed)}`;
  return at.error(problem, suggest(key, allowed));
}

export function unexpected(at: Source, found: string, expected: string): LayoutError {
  return at.error(`found ${JSON.stringify(found)}, expected ${expected}`);
}

export function checkRange(at: Source, what: string, found: number, max: number, min = 0): number {
  if (found < min || found > max)
    throw at.error(`${what}: found ${found}, expected ${min} to ${max}`);
  return found;
}
