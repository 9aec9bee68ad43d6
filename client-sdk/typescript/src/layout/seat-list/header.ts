// Finds the headings of a seat list, and the title above them.

import { MAX_LAYOUT_NAME_BYTES, MAX_STRING_BYTES } from "../limits.js";
import { lines, oneLine, truncate } from "../strings.js";
import { isAmong, keyword } from "./cells.js";
import {
  findColumns,
  namingColumns,
  OTHER_SECTION,
  ROW,
  SEAT,
  type Columns,
  type Vocabulary,
} from "./columns.js";
import { cellsOf } from "./records.js";

/** The header must be within this many lines that are not blank. */
const HEADER_LINES = 20;

export interface Header extends Columns {
  /** The text from the header line on. */
  table: string;
  line: number;
  title?: string;
  /** The lines above it that have other text than the title. */
  unusedLines: number[];
  delimiter: string;
  headings: string[];
}

/** Looks for a line with the headings of a seat list. */
export function findHeader(text: string, vocabulary: Vocabulary): Header | undefined {
  const above = new Map<number, string>();
  let [line, end] = [0, 0];
  for (const content of lines(text)) {
    const start = end;
    [line, end] = [line + 1, end + content.length + 1];
    if (!/[^\p{White_Space},;"]/u.test(content)) continue;
    if (above.size === HEADER_LINES || Buffer.byteLength(content) >= MAX_STRING_BYTES) break;
    for (const delimiter of ",;\t") {
      const headings = cellsOf(content, delimiter);
      const columns = findColumns(headings, vocabulary);
      if (columns === undefined) continue;
      const table = text.slice(start);
      return { table, line, delimiter, headings, ...columns, ...readTitle(above, delimiter) };
    }
    above.set(line, content);
  }
  return undefined;
}

/** The title is the first cell above the header. Excel reads `sep=;` as the delimiter. */
function readTitle(
  above: Map<number, string>,
  delimiter: string,
): Pick<Header, "title" | "unusedLines"> {
  const [first, ...others] = [...above].flatMap(([line, content]) =>
    cellsOf(content, delimiter)
      .filter(Boolean)
      .map((cell) => ({ line, text: truncate(oneLine(cell), MAX_LAYOUT_NAME_BYTES) }))
      .filter(({ text }) => text !== "" && !text.startsWith("sep="))
      .slice(0, 2),
  );
  return { title: first?.text, unusedLines: others.map(({ line }) => line) };
}

/**
 * The heading of a section column that is used only if the list is invalid without it. Earlier
 * releases read such lists without the column, and their seats must keep their names.
 */
export function optionalSection(header: Header): string | undefined {
  const isOptional =
    header.vocabulary === "basic" &&
    isHeaded(header, header.section, OTHER_SECTION) &&
    isHeaded(header, header.row, ROW) &&
    isHeaded(header, header.seat, SEAT);
  return isOptional ? header.headings[header.section] : undefined;
}

/**
 * The heading of a zone column that is also the section if the list is invalid otherwise. Halls
 * that publish `zone,row,start,end` call their sections zones, and start each with the same row.
 */
export function zoneAsSection(header: Header): string | undefined {
  const heading = header.headings[header.zone] ?? "";
  const mayBeSection = header.hasRangeEnds && header.section < 0;
  return mayBeSection && isAmong("zone zona", keyword(heading)) ? heading : undefined;
}

export function nameSeatsAlike(a: Header, b: Header): boolean {
  return a.line === b.line && namingColumns(a).join() === namingColumns(b).join();
}

export function isHeaded({ headings }: Header, column: number, names: string): boolean {
  return isAmong(names, keyword(headings[column] ?? ""));
}
