// Reads seat lists: CSV or TSV with one line per seat, as spreadsheets save it.

import type { Layout } from "../../model/definition.js";
import { LayoutError, source } from "../error.js";
import { findHeader, optionalSection, type Header } from "./header.js";
import { LineReader } from "./line.js";
import { checkRecord, records } from "./records.js";
import { Sections } from "./sections.js";
import { quoted, Warnings } from "./warnings.js";

/** Returns undefined if the text has no line with the headings of a row and a seat. */
export function readSeatList(file: string, text: string): Layout | undefined {
  const header = findHeader(text);
  if (header === undefined) return undefined;
  const heading = optionalSection(header);
  if (heading === undefined) return readTable(file, header);
  try {
    const { warnings = [], ...layout } = readTable(file, { ...header, section: -1 });
    const hint = `line ${header.line}: if ${quoted(heading)} is the section, name it "Section"`;
    return { ...layout, warnings: [...warnings, hint] };
  } catch (error) {
    if (error instanceof LayoutError) return readTable(file, header);
    throw error;
  }
}

function readTable(file: string, header: Header): Layout {
  const warnings = new Warnings();
  for (const line of header.unusedLines) warnings.add(line, "text above the headings is not used");
  const [reader, sections] = [new LineReader(header, warnings), new Sections(file, warnings)];
  for (const record of records(header.table, header.delimiter)) {
    const number = header.line + record.linesBefore;
    const at = source(file, { line: number });
    checkRecord(at, record);
    const line = reader.read(at, record.cells, number);
    if (line !== undefined) sections.add(at, line);
  }
  const [layout, texts] = [sections.finish(header.title ?? "Seat list"), warnings.finish()];
  return texts.length > 0 ? { ...layout, warnings: texts } : layout;
}
