// Reads CSV. A quote has a meaning only at the start of a cell, and records may differ in length.

import type { Source } from "../error.js";
import { MAX_STRING_BYTES } from "../limits.js";
import { trim } from "../strings.js";

export interface CsvRecord {
  /** The number of line feeds before the record. */
  linesBefore: number;
  cells: string[];
  source: string;
}

/**
 * Skips empty lines. `delimiter` is a comma, semicolon or tab. Each cell takes memory, so a record
 * ends once it is too long for `checkRecord`.
 */
export function* records(text: string, delimiter: string): Generator<CsvRecord, void> {
  const unquoted = new RegExp(`[^${delimiter}\r\n]*`, "y");
  let [at, counted, linesBefore] = [0, 0, 0];
  const readQuoted = (): string => {
    const start = at + 1;
    let end = text.indexOf('"', start);
    while (end >= 0 && text[end + 1] === '"') end = text.indexOf('"', end + 2);
    if (end < 0) end = text.length;
    at = Math.min(end + 1, text.length);
    return text.slice(start, Math.min(end, start + MAX_STRING_BYTES)).replaceAll('""', '"');
  };
  const readCell = (): string => {
    const quoted = text[at] === '"' ? readQuoted() : "";
    unquoted.lastIndex = at;
    const [rest] = unquoted.exec(text)!;
    at += rest.length;
    return quoted + rest;
  };
  for (; at < text.length; at++) {
    if (text[at] === "\r" || text[at] === "\n") continue;
    for (; counted < at; counted++) if (text[counted] === "\n") linesBefore++;
    const cells = [readCell()];
    while (text[at] === delimiter && at - counted <= MAX_STRING_BYTES) {
      at++;
      cells.push(readCell());
    }
    yield { linesBefore, cells, source: text.slice(counted, at) };
  }
}

export function checkRecord(at: Source, { source }: CsvRecord): void {
  const start = source.slice(0, MAX_STRING_BYTES + 2);
  // A quote that is never closed would take the following seats into its cell.
  if (start.includes("\n") && start.split('"').length % 2 === 0)
    throw at.error("found an opening quote, expected a closing quote");
  if (Buffer.byteLength(start) > MAX_STRING_BYTES)
    throw at.error(`found a line of more than ${MAX_STRING_BYTES} bytes, expected a shorter one`);
}

/** The trimmed cells of one line. */
export function cellsOf(line: string, delimiter: string): string[] {
  return records(line, delimiter).next().value?.cells.map(trim) ?? [];
}
