// Collects what a seat list's reader did not use or had to assume.

import { oneLine } from "../strings.js";

const MAX_MESSAGES = 100;
const MAX_RANGES = 10;
const QUOTED_START = /^.{0,64}/su;

export class Warnings {
  /** The ranges of lines of each message. */
  readonly #messages = new Map<string, [number, number][]>();
  #omitted = 0;

  add(line: number, message: string): void {
    const ranges = this.#messages.get(message);
    if (ranges !== undefined) {
      const last = ranges.at(-1)!;
      if (line === last[1] || line === last[1] + 1) last[1] = line;
      else if (ranges.length <= MAX_RANGES) ranges.push([line, line]);
    } else if (this.#messages.size < MAX_MESSAGES) this.#messages.set(message, [[line, line]]);
    else this.#omitted++;
  }

  finish(): string[] {
    const texts = [...this.#messages].map(([message, ranges]) => {
      const shown = ranges.slice(0, MAX_RANGES).map(([a, b]) => (a === b ? a : `${a}-${b}`));
      const lines = shown.join(", ") + (ranges.length > MAX_RANGES ? " and more" : "");
      return `${/\D/.test(lines) ? "lines" : "line"} ${lines}: ${message}`;
    });
    return this.#omitted > 0 ? [...texts, `and ${this.#omitted} more`] : texts;
  }
}

/** The start of a cell, on one line and in quotes. */
export function quoted(cell: string): string {
  return `"${oneLine(QUOTED_START.exec(cell)![0])}"`;
}
