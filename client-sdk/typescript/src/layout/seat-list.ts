// Reads seat lists: CSV or TSV with one line per seat, as spreadsheets save it.

import type { Layout } from "../model/definition.js";
import { Builder, checkName, type Seat } from "./builder.js";
import { records } from "./csv.js";
import { checkRange, source } from "./error.js";
import { ORIGIN } from "./frame.js";
import { defaultLabel } from "./geometry.js";
import * as limits from "./limits.js";
import { checkRow, isTotal, seatsOf } from "./seat-cells.js";
import { lines, oneLine, trim, truncate, unsigned } from "./strings.js";

/** The header must be within this many lines that are not blank. */
const HEADER_LINES = 20;
/** The headings of each column, in lower case and without punctuation, the preferred one first. */
const HEADINGS = [
  ["section", "sectionname", "block", "deck", "coach"],
  ["row", "rownumber", "rowno", "rowname", "rowlabel"],
  ["seat", "seatnumber", "seatno", "seatlabel"],
  ["zone", "zonename", "category", "pricezone", "pricecategory"],
];

interface Header {
  /** The text from the header line on. */
  table: string;
  line: number;
  delimiter: string;
  /** The indexes of the section, row, seat and zone, or -1. */
  columns: number[];
  title: string;
}

interface Listed {
  seat: Seat;
  label: string;
  line: number;
}

interface Section {
  name: string;
  number: number;
  rows: Map<string, { name: string; seats: Listed[] }>;
}

/** Returns undefined if the text has no line with the headings `row` and `seat`. */
export function readSeatList(file: string, text: string): Layout | undefined {
  const header = findHeader(text);
  if (header === undefined) return undefined;
  const list = new SeatList(file);
  let headings: string[] | undefined;
  for (const record of records(header.table, header.delimiter)) {
    const line = header.line + record.linesBefore;
    // A quote that is never closed would take the following seats into its cell.
    if (record.source.includes("\n") && record.source.split('"').length % 2 === 0)
      throw source(file, { line }).error("found an opening quote, expected a closing quote");
    const cells = header.columns.map((column) => valueOf(record.cells[column] ?? ""));
    // The header may be repeated on each page.
    const isHeader = (headings ??= cells).every((heading, index) => heading === cells[index]);
    if (isHeader || !cells.some(Boolean)) continue;
    const total = [...cells, trim(record.cells[0]!)].find(isTotal);
    if (total === undefined) list.addLine(cells, line);
    // A total is skipped only if its line cannot be a seat.
    else if (cells[1] && cells[2]) {
      const why = "marks a total, but the line has a row and a seat";
      const [cell, fix] = [
        JSON.stringify(total.slice(0, 80)),
        "delete the line or change the cell",
      ];
      throw source(file, { line }).error(`cell ${cell} ${why}; ${fix}`);
    }
  }
  return list.finish(header.title);
}

function findHeader(text: string): Header | undefined {
  const above: string[] = [];
  let [line, end] = [0, 0];
  for (const content of lines(text)) {
    const start = end;
    [line, end] = [line + 1, end + content.length + 1];
    if (!/[^\p{White_Space},;"]/u.test(content)) continue;
    if (above.length === HEADER_LINES || Buffer.byteLength(content) >= limits.MAX_STRING_BYTES)
      break;
    for (const delimiter of ",;\t") {
      const found = cellsOf(content, delimiter).map((cell) =>
        cell.replace(/[^\p{Alphabetic}\p{N}]/gu, "").toLowerCase(),
      );
      const columns = HEADINGS.map(
        (names) => names.map((name) => found.indexOf(name)).find((at) => at >= 0) ?? -1,
      );
      if (columns[1] === -1 || columns[2] === -1) continue;
      const title = above.map((each) => titleOf(each, delimiter)).find(Boolean) ?? "Seat list";
      return { table: text.slice(start), line, delimiter, columns, title };
    }
    above.push(content);
  }
  return undefined;
}

/** A cell without surrounding space. The whole number `12.0` is `12`. */
function valueOf(cell: string): string {
  const digits = trim(cell).replace(/\.0$/, "");
  return isNumber(digits) ? digits : trim(cell);
}

function cellsOf(line: string, delimiter: string): string[] {
  return records(line, delimiter).next().value?.cells ?? [];
}

/** The first cell of a line above the header. Excel reads `sep=;` as the delimiter. */
function titleOf(line: string, delimiter: string): string {
  const cell = cellsOf(line, delimiter).map(trim).find(Boolean) ?? "";
  const title = truncate(oneLine(cell), limits.MAX_LAYOUT_NAME_BYTES);
  return title.startsWith("sep=") ? "" : title;
}

class SeatList {
  readonly #builder: Builder;
  /** Both are keyed by folded names, and keep the first spelling. */
  readonly #sections = new Map<string, Section>();
  readonly #zones = new Map<string, string>();
  /** The line of each seat, by its name in Unicode NFC. */
  readonly #lines = new Map<string, number>();

  constructor(private readonly file: string) {
    this.#builder = new Builder(source(file));
    this.#builder.geometry.source = "import";
  }

  addLine([deck = "", row = "", seats = "", zone = ""]: string[], line: number): void {
    const at = source(this.file, { line });
    checkName(at, "row", row, limits.MAX_DISPLAY_LABEL_BYTES);
    checkName(at, "seat", seats, limits.MAX_SEAT_NAME_BYTES);
    checkRow(at, row);
    for (const label of seatsOf(at, seats)) this.#add([deck, row, label, zone], line);
  }

  #add([deck = "", row = "", label = "", zoneName]: string[], line: number): void {
    const at = source(this.file, { line });
    checkRange(at, "seats", this.#lines.size + 1, limits.MAX_SEATS);
    if (this.#sections.size > 0 && this.#sections.has("") !== (deck === "")) {
      const expected = "a section on every line or on none";
      throw at.error(`found seats with and without a section, expected ${expected}`);
    }
    if (deck !== "") checkName(at, "section", deck, limits.MAX_DISPLAY_LABEL_BYTES);
    zoneName ||= "Standard";
    const zone = this.#builder.numberedOrNewZone(
      at,
      entry(this.#zones, folded(zoneName), zoneName),
    );
    const added: Section = { name: deck, number: this.#sections.size + 1, rows: new Map() };
    const section = entry(this.#sections, folded(deck), added);
    let name = deck === "" ? `${row}-${label}` : `${section.name}-${row}-${label}`;
    if (deck !== "" && Buffer.byteLength(name) > limits.MAX_SEAT_NAME_BYTES)
      name = `S${section.number}-${row}-${label}`;
    checkName(at, "seat name", name, limits.MAX_SEAT_NAME_BYTES);
    const first = this.#lines.get(name.normalize());
    if (first !== undefined)
      throw at.error(`seat ${JSON.stringify(name)} is already listed on line ${first}`);
    this.#lines.set(name.normalize(), line);
    const seat = { seat: name, zone, attributes: 0, rank: 0, unit: 0 };
    entry(section.rows, row.normalize(), { name: row, seats: [] }).seats.push({
      seat,
      label,
      line,
    });
  }

  finish(title: string): Layout {
    const builder = this.#builder;
    for (const { name: deck, ...section } of this.#sections.values()) {
      const rows = [...section.rows.values()];
      if (rows.every(({ name }) => isNumber(name)))
        rows.sort((a, b) => Number(a.name) - Number(b.name));
      for (const { name, seats } of rows) {
        const at = source(this.file, { line: seats[0]!.line });
        builder.addRow(at, { name, deck, places: order(seats) });
        const labels = seats.map(({ label }) => ({ label, at: ORIGIN }));
        builder.geometry.addRow(name, labels);
      }
      builder.geometry.endDeck({ name: deck, label: defaultLabel("Section", deck) });
    }
    return builder.finish(source(this.file), title);
  }
}

/** Returns the value for a key, after inserting `added` if there is none. */
function entry<T>(map: Map<string, T>, key: string, added: T): T {
  if (!map.has(key)) map.set(key, added);
  return map.get(key)!;
}

/** Ignores case and compatibility forms such as full width. */
function folded(name: string): string {
  return name.normalize("NFKC").toLowerCase();
}

function isNumber(text: string): boolean {
  return !text.startsWith("+") && unsigned(text) !== undefined;
}

/**
 * Sorts numbered seats in place, unless they are in a walking order such as 5, 3, 1, 2, 4. Returns
 * the places of the row, in which missing numbers leave a gap.
 */
function order(seats: Listed[]): (Seat | null)[] {
  if (!seats.every(({ label }) => isNumber(label))) return seats.map(({ seat }) => seat);
  const difference = (a: Listed, b: Listed): number => Number(a.label) - Number(b.label);
  const measure = (): number[] =>
    seats.slice(1).map((seat, index) => Math.abs(difference(seat, seats[index]!)));
  if (measure().some((step) => step > 2)) seats.sort(difference);
  const steps = measure();
  const usual = 2 * steps.filter((step) => step === 2).length > steps.length ? 2 : 1;
  return seats.flatMap(({ seat }, index) => ((steps[index] ?? 0) > usual ? [seat, null] : [seat]));
}
