// Groups the lines of a seat list into sections and rows, and names the seats.

import type { Layout } from "../../model/definition.js";
import { Builder, checkName } from "../builder.js";
import { checkRange, source, type Source } from "../error.js";
import { ORIGIN } from "../frame.js";
import { defaultLabel } from "../geometry.js";
import * as limits from "../limits.js";
import * as adjacency from "./adjacency.js";
import type { Columns } from "./columns.js";
import type { Line, Seats } from "./line.js";
import { arrange, arrangeRows, undoTextOrder, type Listed } from "./order.js";
import { quoted, type Warnings } from "./warnings.js";

interface Row {
  /** Empty for the seats that have no row. */
  label: string;
  isCompartment: boolean;
  line: number;
  seats: Listed[];
}

interface Section {
  name: string;
  label: string;
  number: number;
  line: number;
  rows: Map<string, Row>;
}

export class Sections {
  readonly #builder: Builder;
  /** All three are keyed by folded names, and keep the first spelling. */
  readonly #sections = new Map<string, Section>();
  readonly #zones = new Map<string, string>();
  readonly #standing = new Map<string, { name: string; capacity: number; at: Source }>();
  /** The line of each seat, by its name in Unicode NFC. */
  readonly #lines = new Map<string, number>();
  /** Whether the first seat of each coach has a deck, by folded name. */
  readonly #hasDeck = new Map<string, boolean>();

  constructor(
    private readonly file: string,
    private readonly columns: Columns,
    private readonly warnings: Warnings,
  ) {
    this.#builder = new Builder(source(file));
    this.#builder.geometry.source = "import";
  }

  add(at: Source, line: Line): void {
    const { content } = line;
    if (content.kind === "seats") {
      this.#checkDeck(line);
      for (const label of content.labels) this.#addSeat(at, line, label, content);
    } else if (content.kind === "standing") {
      this.#addStanding(at, line, content.capacity);
    } else {
      const row = this.#sections.get(folded(sectionName(line)))?.rows.get(line.row.normalize());
      if (row !== undefined) row.seats.at(-1)!.gapFollows = true;
    }
  }

  #checkDeck({ number, section, deck }: Line): void {
    const hasDeck = deck !== "";
    const firstHasDeck = entry(this.#hasDeck, folded(section), hasDeck);
    if (hasDeck === firstHasDeck) return;
    const message = `${quoted(section)} has seats with and without a deck`;
    this.warnings.add(number, `${message}; fill in merged cells`);
  }

  #addStanding(at: Source, { number, section, zone }: Line, capacity: number): void {
    const name = zone || section || "Standing";
    if (section !== "" && folded(section) !== folded(name))
      this.warnings.add(number, `the standing area ${quoted(section)} is sold as ${quoted(name)}`);
    const area = entry(this.#standing, folded(name), { name, capacity: 0, at });
    checkRange(at, "zones", this.#standing.size, limits.MAX_ZONES);
    area.capacity = checkRange(at, "capacity", area.capacity + capacity, limits.MAX_CAPACITY);
    area.at = at;
  }

  #addSeat(at: Source, listed: Line, label: string, { attributes, rank }: Seats): void {
    const { number: line, row, isCompartment } = listed;
    const deck = sectionName(listed);
    checkRange(at, "seats", this.#lines.size + 1, limits.MAX_SEATS);
    if (this.#sections.size > 0 && this.#sections.has("") !== (deck === "")) {
      const expected = "a section on every line or on none";
      throw at.error(`found seats with and without a section, expected ${expected}`);
    }
    if (deck !== "") checkName(at, "section", deck, limits.MAX_DISPLAY_LABEL_BYTES);
    const given = listed.zone || "Standard";
    const zone = this.#builder.numberedOrNewZone(at, entry(this.#zones, folded(given), given));
    const added: Section = {
      name: deck,
      label: sectionLabel(this.columns.sectionNoun, listed),
      number: this.#sections.size + 1,
      line,
      rows: new Map(),
    };
    const section = entry(this.#sections, folded(deck), added);
    let name = joined(section.name, row, label);
    if (deck !== "" && Buffer.byteLength(name) > limits.MAX_SEAT_NAME_BYTES)
      name = joined(`S${section.number}`, row, label);
    checkName(at, "seat name", name, limits.MAX_SEAT_NAME_BYTES);
    const first = entry(this.#lines, name.normalize(), line);
    if (first !== line)
      throw at.error(`seat ${JSON.stringify(name)} is already listed on line ${first}`);
    const seat = { seat: name, zone, attributes, rank, unit: 0 };
    const group = entry(section.rows, row.normalize(), {
      label: row,
      isCompartment,
      line,
      seats: [],
    });
    group.seats.push({ seat, label, line, parts: partsInRow(listed, group), gapFollows: false });
  }

  finish(title: string): Layout {
    for (const [key, { name, capacity, at }] of this.#standing) {
      // The line may be the total of those seats.
      if (this.#zones.has(key) || this.#sections.has(key)) {
        const why = "also has numbered seats; give it a zone with another name";
        throw at.error(`standing area ${JSON.stringify(name)} ${why}`);
      }
      this.#builder.declareZone(at, name, capacity);
    }
    const labels = [...this.#sections.values()].map(({ name, line }) => ({ label: name, line }));
    this.#warnOfSpellings("section", labels);
    for (const section of this.#sections.values()) this.#addSection(section);
    return this.#builder.finish(source(this.file), title);
  }

  #addSection({ name, label, ...section }: Section): void {
    const rows = [...section.rows.values()].filter((row) => row.label !== "");
    this.#warnOfSpellings("row", rows);
    this.#warn(section.line, arrangeRows(rows));
    // The back row of a coach has no aisle, so any row of the section may show it.
    const showsAisle = rows.some(({ seats }) => seats.some(adjacency.showsAisle));
    const withoutRow = section.rows.get("");
    if (withoutRow !== undefined) rows.push(withoutRow);
    for (const row of rows) this.#arrangeRow(name, row, showsAisle);
    this.#builder.geometry.endDeck({ name, label });
  }

  #arrangeRow(deck: string, row: Row, showsAisle: boolean): void {
    const { label: name, isCompartment, line, seats } = row;
    this.#warnOfSpellings("seat", seats);
    if (name !== "" && !isCompartment) {
      this.#warn(line, arrange(seats));
      this.#warn(line, adjacency.separateRow(seats));
      if (!showsAisle && adjacency.mayHideAisle(seats, this.columns.hasCoaches))
        this.#warn(line, adjacency.NO_AISLE);
      this.#addRow(deck, name, row);
      return;
    }
    const label = defaultLabel("Compartment", name);
    undoTextOrder(seats);
    if (isCompartment && adjacency.isClosed(seats)) {
      adjacency.separateCompartment(seats);
      this.#addRow(deck, name, { ...row, label });
      return;
    }
    const { lines, warning } = adjacency.separateBenches(seats);
    this.#warn(line, warning);
    for (const drawn of lines) this.#addRow(deck, drawn[0]!.label, { ...row, label, seats: drawn });
  }

  #addRow(deck: string, name: string, { label, line, seats }: Row): void {
    const places = seats.flatMap(({ seat, gapFollows }) => (gapFollows ? [seat, null] : [seat]));
    this.#builder.addRow(source(this.file, { line }), { name, deck, places });
    const labels = seats.map((seat) => ({ label: seat.label, at: ORIGIN }));
    this.#builder.geometry.addRow(label, labels);
  }

  #warn(line: number, message: string | undefined): void {
    if (message !== undefined) this.warnings.add(line, message);
  }

  /** Reports labels that differ only in case, leading zeros or a final dot. */
  #warnOfSpellings(noun: string, items: { label: string; line: number }[]): void {
    const spellings = new Map<string, string>();
    for (const { label, line } of items) {
      const first = entry(spellings, folded(label).replace(/^0+|\.+$/g, ""), label);
      if (first === label) continue;
      const both = `${quoted(label)} and ${quoted(first)}`;
      this.warnings.add(line, `${both} are sold as two different ${noun}s`);
    }
  }
}

/** The folded coach, deck and compartment of the next seat of a row. */
function partsInRow(line: Line, row: Row): string[] {
  const parts = line.parts.map(folded);
  const previous = row.seats.at(-1);
  // A merged cell is empty below its first line. A row that only shares its name with a
  // compartment is not in it.
  if (previous === undefined || row.isCompartment) return parts;
  return parts.map((part, index) => part || previous.parts[index]!);
}

/** Each deck of a coach is a section. */
function sectionName({ section, deck }: Line): string {
  return section === "" ? "" : joined(section, deck);
}

/** As in `Coach 5, Upper`. */
function sectionLabel(noun: string, line: Line): string {
  let label = defaultLabel(noun, line.section);
  if (line.section !== "" && line.deck !== "") label += `, ${defaultLabel("Deck", line.deck)}`;
  return Buffer.byteLength(label) <= limits.MAX_DISPLAY_LABEL_BYTES ? label : sectionName(line);
}

function joined(...parts: string[]): string {
  return parts.filter(Boolean).join("-");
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
