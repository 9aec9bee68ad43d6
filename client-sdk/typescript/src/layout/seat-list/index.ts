// Reads seat lists: CSV or TSV with one line per seat, as spreadsheets save it.

import type { Layout } from "../../model/definition.js";
import { LayoutError, source } from "../error.js";
import { withoutMisreadColumns } from "./attributes.js";
import { NUMBER, TABLE } from "./columns.js";
import {
  findHeader,
  isHeaded,
  nameSeatsAlike,
  optionalSection,
  zoneAsSection,
  type Header,
} from "./header.js";
import { LineReader } from "./line.js";
import { checkRecord, records } from "./records.js";
import { Sections } from "./sections.js";
import { Totals } from "./totals.js";
import { quoted, Warnings } from "./warnings.js";

/** Returns undefined if the text has no line with the headings of a seat list. */
export function readSeatList(file: string, text: string): Layout | undefined {
  const basic = findHeader(text, "basic");
  const extended = findHeader(text, "extended");
  if (basic === undefined) return extended && readList(file, extended);
  if (extended === undefined || nameSeatsAlike(basic, extended)) return readList(file, basic);
  return firstValid(
    () => readList(file, basic),
    () => readList(file, extended),
  );
}

/** Decides which column is the section, if the headings leave that open. */
function readList(file: string, header: Header): Layout {
  const read = (): Layout => readTable(file, header);
  const readWith = (section: number, hint: string): Layout => {
    const { warnings = [], ...layout } = readTable(file, { ...header, section });
    return { ...layout, warnings: [...warnings, `line ${header.line}: ${hint}`] };
  };
  const [section, zone] = [optionalSection(header), zoneAsSection(header)];
  if (section !== undefined) {
    const hint = `if ${quoted(section)} is the section, name it "Section"`;
    return firstValid(() => readWith(-1, hint), read);
  }
  if (zone !== undefined) {
    const hint = `seats repeat, so ${quoted(zone)} is also read as the section`;
    return firstValid(read, () => readWith(header.zone, hint));
  }
  return read();
}

function firstValid(first: () => Layout, second: () => Layout): Layout {
  try {
    return first();
  } catch (error) {
    if (error instanceof LayoutError) return second();
    throw error;
  }
}

function readTable(file: string, found: Header): Layout {
  const warnings = new Warnings();
  for (const line of found.unusedLines) warnings.add(line, "text above the headings is not used");
  const header = withoutMisreadColumns(file, found, warnings);
  const reader = new LineReader(header, warnings);
  const sections = new Sections(file, header, warnings);
  const totals = new Totals(warnings);
  for (const record of records(header.table, header.delimiter)) {
    const number = header.line + record.linesBefore;
    const at = source(file, { line: number });
    checkRecord(at, record);
    const line = reader.read(at, record.cells, number);
    if (line !== undefined && totals.keeps(line)) sections.add(at, line);
  }
  const layout = sections.finish(header.title ?? "Seat list");
  warnOfHeadings(header, layout, warnings);
  const texts = warnings.finish();
  return texts.length > 0 ? { ...layout, warnings: texts } : layout;
}

/** Reports the headings that may mean something else in this list. */
function warnOfHeadings(header: Header, { rows = [] }: Layout, warnings: Warnings): void {
  if (header.hasCoaches && isHeaded(header, header.row, TABLE)) {
    const heading = quoted(header.headings[header.row]!);
    const fix = "delete the column if it only marks the seats at a table";
    warnings.add(header.line, `${heading} is read as the row; ${fix}`);
  }
  const hasSingleSeats = rows.length > 1 && rows.every(({ places }) => places.length === 1);
  if (hasSingleSeats && isHeaded(header, header.seat, NUMBER)) {
    const heading = quoted(header.headings[header.seat]!);
    warnings.add(header.line, `${heading} is read as the number of one seat, not as a count`);
  }
}
