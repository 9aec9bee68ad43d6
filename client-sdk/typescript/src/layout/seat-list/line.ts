// Interprets one line of a seat list, and reports the cells that it does not use.

import { checkName } from "../builder.js";
import type { Source } from "../error.js";
import * as limits from "../limits.js";
import { trim } from "../strings.js";
import { berthLevels, meaningOf, NO, wordsOf } from "./attributes.js";
import {
  checkSingle,
  isAmong,
  isFormulaError,
  isPlaceholder,
  isRange,
  keyword,
  mayBeRange,
  numberOf,
  seatsOf,
  valueOf,
} from "./cells.js";
import { usedColumns } from "./columns.js";
import type { Header } from "./header.js";
import { endsInTotal, isLabel, NOT_USED } from "./totals.js";
import { quoted, type Warnings } from "./warnings.js";

const STANDING = "standing ga generaladmission stehplatz stehplätze";

export interface Seats {
  kind: "seats";
  labels: string[];
  attributes: number;
  rank: number;
}

type Content = Seats | { kind: "gap" } | { kind: "standing"; capacity: number };

export interface Line {
  number: number;
  section: string;
  deck: string;
  row: string;
  /** Whether `row` is a compartment. */
  isCompartment: boolean;
  /** The cells that name its coach, deck and compartment. */
  parts: string[];
  zone: string;
  content: Content;
}

export class LineReader {
  readonly #used: Set<number>;
  /** The columns that have been reported as unused. */
  readonly #reported = new Set<number>();
  #cells: string[] = [];
  #line = 0;

  constructor(
    private readonly header: Header,
    private readonly warnings: Warnings,
  ) {
    this.#used = usedColumns(header);
  }

  /** Returns undefined for a line that adds nothing to the layout. */
  read(at: Source, cells: string[], line: number): Line | undefined {
    const { row, seat, headings } = this.header;
    [this.#cells, this.#line] = [cells.map(trim), line];
    // The header may be repeated on each page.
    const isHeader = [row, seat].every((column) => this.#get(column) === (headings[column] ?? ""));
    if (line === this.header.line || isHeader) return undefined;
    let hasContent = false;
    for (const [column, cell] of this.#cells.entries()) {
      if (cell === "") continue;
      if (this.#used.has(column)) hasContent = true;
      else if (!this.#reported.has(column)) this.#reportColumn(column, cell);
    }
    return hasContent ? this.#interpret(at) : undefined;
  }

  #reportColumn(column: number, cell: string): void {
    this.#reported.add(column);
    const { headings, seat, dividers, line } = this.header;
    const heading = headings[column] ?? "";
    let hint = "";
    if (heading === headings[seat]) hint = "; move a second table below the first";
    else if (dividers.includes(column)) hint = " in seat names";
    const message = `column ${column + 1} (${quoted(heading || cell)}) is not used${hint}`;
    this.warnings.add(heading ? line : this.#line, message);
  }

  #get(column: number): string {
    return valueOf(this.#cells[column] ?? "");
  }

  /** Empty if the cell says that there is none, as `-` and `no` do. */
  #getPart(column: number): string {
    const cell = this.#get(column);
    return isPlaceholder(cell) || isAmong(NO, cell) ? "" : cell;
  }

  #warn(message: string): void {
    this.warnings.add(this.#line, message);
  }

  #warnUnused(column: number, text = this.#get(column)): void {
    if (text === "") return;
    this.#warn(`${quoted(text)} in column ${quoted(this.header.headings[column]!)} is not used`);
  }

  #interpret(at: Source): Line | undefined {
    const { header } = this;
    const [section, zone] = [this.#get(header.section), this.#get(header.zone)];
    const compartment = this.#getPart(header.compartment);
    const isCompartment = this.#get(header.row) === "" && compartment !== "";
    const row = isCompartment ? compartment : this.#get(header.row);
    const seat = this.#get(header.seat);
    const capacity = this.#get(header.capacity);
    const isStanding = capacity !== "" && isUnnumbered(row) && isUnnumbered(seat);
    const total = [section, row, seat, zone, this.#get(0)].find(
      (cell) => endsInTotal(cell) || (!isStanding && !(row && seat) && isLabel(cell)),
    );
    if (total && row && seat) {
      const why = "marks a total, but the line has a row and a seat";
      const fix = "delete the line or change the cell";
      throw at.error(`cell ${JSON.stringify(total.slice(0, 80))} ${why}; ${fix}`);
    }
    if (total !== undefined || !(section || row || seat || (zone && capacity))) {
      this.#warn(total ? NOT_USED : "a line without a row and a seat is not used");
      return undefined;
    }
    for (const cell of [section, row, zone].filter(isFormulaError))
      this.#warn(`the formula error ${quoted(cell)} is read as a name`);
    if (!isStanding) this.#checkNames(at, row, isCompartment, seat);
    const content = isStanding ? this.#standing(at, capacity) : this.#seats(at, row, seat);
    // A deck may be named `0`.
    const deck = isPlaceholder(this.#get(header.deck)) ? "" : this.#get(header.deck);
    const parts = header.dividers.map((column) => this.#getPart(column));
    return { number: this.#line, section, deck, row, isCompartment, parts, zone, content };
  }

  #standing(at: Source, text: string): Content {
    const { lastSeat, rank, attributes } = this.header;
    for (const column of [lastSeat, rank, ...attributes.keys()]) {
      const cell = this.#get(column);
      if (!isAmong(NO, cell) && !isAmong(STANDING, keyword(cell))) this.#warnUnused(column);
    }
    const capacity = numberOf(text);
    if (capacity && capacity <= limits.MAX_CAPACITY) return { kind: "standing", capacity };
    const why = `is not a number from 1 to ${limits.MAX_CAPACITY} without separators`;
    throw at.error(`capacity ${JSON.stringify(text.slice(0, 80))} ${why}`);
  }

  #checkNames(at: Source, row: string, isCompartment: boolean, seat: string): void {
    const { header } = this;
    if (header.row >= 0 && row === "" && seat === "") {
      const expected = "both, or the `capacity` of a standing area";
      throw at.error(`found no row and no seat, expected ${expected}`);
    }
    const noun = isCompartment ? "compartment" : "row";
    if (header.row >= 0 || row !== "") checkName(at, noun, row, limits.MAX_DISPLAY_LABEL_BYTES);
    checkName(at, "seat", seat, limits.MAX_SEAT_NAME_BYTES);
    checkSingle(at, noun, `${noun}s`, row);
    if (header.vocabulary === "extended" && header.hasCoaches) {
      const coach = this.#get(header.section);
      const expected = "one on every line; fill in merged cells";
      if (coach === "") throw at.error(`found a seat without a coach, expected ${expected}`);
      checkSingle(at, "coach", "coaches", coach);
    }
  }

  #seats(at: Source, row: string, seat: string): Content {
    if (mayBeRange(row))
      this.#warn("a row with two numbers is read as one row; list one row per line");
    if (isPlaceholder(seat)) {
      this.#warn(`${quoted(seat)} is read as a gap, not as a seat`);
      return { kind: "gap" };
    }
    const [header, labels] = [this.header, this.#labels(at, seat)];
    if (header.zone >= 0 && this.#get(header.zone) === "")
      this.#warn('the zone is empty and is read as "Standard"; fill in merged cells');
    if (numberOf(this.#get(header.capacity)) !== labels.length) this.#warnUnused(header.capacity);
    const hasOne = [...header.attributes].some(([column, own]) => own && this.#get(column) === "1");
    if (labels.length > 1 && hasOne)
      this.#warn("a 1 marks every seat of the range; it is not read as a count");
    const [attributes, given] = [this.#attributes(), numberOf(this.#get(header.rank)) ?? 0];
    const rank = given <= limits.MAX_RANK ? given : 0;
    if (rank === 0) this.#warnUnused(header.rank);
    return { kind: "seats", labels, attributes, rank };
  }

  #labels(at: Source, seat: string): string[] {
    const [header, last] = [this.header, this.#get(this.header.lastSeat)];
    if (last !== "" && last !== seat) {
      if (isRange(`${seat}-${last}`)) return seatsOf(at, `${seat}-${last}`);
      this.#warnUnused(header.lastSeat);
    }
    const labels = seatsOf(at, seat);
    if (labels[0] === seat && mayBeRange(seat))
      this.#warn("a seat with two numbers is read as one seat; write a range as 1-12");
    const isWord = /^(?:\D{4,}|\.\D*)$/u.test(seat);
    const mayBeCount = isAmong("seats", header.headings[header.seat]!);
    if (labels.length === 1 && (isWord || mayBeCount || isAmong(STANDING, seat)))
      this.#warn(`${quoted(seat)} is read as the name of one seat`);
    return labels;
  }

  #attributes(): number {
    let bits = 0;
    for (const column of this.header.attributes.keys()) {
      for (const word of wordsOf(this.#get(column))) {
        const found = meaningOf(this.header, column, word);
        // A berth has one level.
        if (found === undefined || berthLevels(bits | found) > 1) this.#warnUnused(column, word);
        else bits |= found;
      }
    }
    return bits;
  }
}

function isUnnumbered(cell: string): boolean {
  return isPlaceholder(cell) || isAmong(STANDING, keyword(cell));
}
