// Builds and validates a layout. Shared by all input formats.

import { Place, type Zone } from "../generated/seatgrid/v1/types.js";
import { layout, type Layout } from "../model/definition.js";
import { suggest } from "../suggest.js";
import { checkExclusive, positionBits } from "./attributes.js";
import { checkRange, firstFew, quoted, unexpected, type Source } from "./error.js";
import { rankByDistance } from "./focal-point.js";
import { GeometryBuilder } from "./geometry.js";
import * as limits from "./limits.js";
import { trim, unsigned } from "./strings.js";

export type Seat = Place;

export interface NamedRow {
  name: string;
  deck: string;
  places: (Seat | null)[];
}

type Effect = (seat: Seat) => unknown;

export class Builder {
  /** Readers add to it after each `addRow`. */
  readonly geometry: GeometryBuilder;
  readonly #zones: Zone[] = [];
  readonly #zoneIndexes = new Map<string, number>();
  readonly #rows: NamedRow[] = [];
  readonly #seats: Seat[] = [];
  /** Settings for seats that are named outside their rows, and may be defined later. */
  readonly #marks: { at: Source; names: string[]; effect: Effect }[] = [];
  readonly #focus: Seat[] = [];
  #places = 0;
  #references = 0;

  constructor(private readonly file: Source) {
    this.geometry = new GeometryBuilder(file);
  }

  get zoneNames(): string[] {
    return [...this.#zoneIndexes.keys()];
  }

  /** The index of the numbered zone, if there is exactly one. */
  get onlyNumberedZone(): number | undefined {
    const numbered = [...this.#zones.keys()].filter((index) => this.#isNumbered(index));
    return numbered.length === 1 ? numbered[0] : undefined;
  }

  declareZone(at: Source, name: string, capacity?: number): number {
    const index = this.#zones.length;
    checkName(at, "zone name", name, limits.MAX_ZONE_NAME_BYTES);
    checkRange(at, "zones", index + 1, limits.MAX_ZONES);
    if (this.#zoneIndexes.has(name)) throw at.error(`zone \`${name}\` is declared twice`);
    this.#zones.push({ name, generalAdmissionCapacity: capacity });
    this.#zoneIndexes.set(name, index);
    return index;
  }

  numberedZone(at: Source, name: string): number {
    const index = this.#declaredZone(at, name);
    if (this.#isNumbered(index)) return index;
    throw at.error(
      `zone \`${name}\` is general admission (it has a capacity) and cannot hold numbered seats`,
    );
  }

  generalAdmissionZone(at: Source, name: string): number {
    const index = this.#declaredZone(at, name);
    if (!this.#isNumbered(index)) return index;
    throw at.error(`found the numbered zone \`${name}\`, expected a zone with a \`capacity\``);
  }

  numberedOrNewZone(at: Source, name: string): number {
    return this.#zoneIndexes.has(name) ? this.numberedZone(at, name) : this.declareZone(at, name);
  }

  mark(at: Source, names: string[], effect: Effect): void {
    checkRange(at, "seats in the list", names.length, limits.MAX_SEATS);
    checkRange(at, "lists of seats", this.#marks.push({ at, names, effect }), limits.MAX_PLACES);
    this.countReferences(at, names.length);
  }

  markRank(at: Source, names: string[], text: string): void {
    const rank = unsigned(trim(text));
    if (!rank || rank > limits.MAX_RANK)
      throw unexpected(at, text, `a rank from 1 to ${limits.MAX_RANK}`);
    this.mark(at, names, (seat) => (seat.rank = rank));
  }

  markFocalPoint(at: Source, names: string[]): void {
    if (names.length === 0) throw at.error("found no seat, expected a seat name");
    this.mark(at, names, (seat) => this.#focus.push(seat));
  }

  /** Must follow all marks that set zones. */
  markUnit(at: Source, names: string[], unit: number): void {
    checkRange(at, "seats in the unit", names.length, limits.MAX_UNIT_SEATS, 1);
    let zone: number | undefined;
    this.mark(at, names, (seat) => {
      const error = (why: string): Error => at.error(`seat ${JSON.stringify(seat.seat)} ${why}`);
      if (seat.unit !== 0) throw error("is already in a unit");
      if (seat.zone !== (zone ??= seat.zone))
        throw error("is not in the zone of the unit's first seat");
      seat.unit = unit;
    });
  }

  /** Limits the work spent on names that refer to seats or rows without adding any. */
  countReferences(at: Source, count: number): void {
    checkRange(at, "references to seats and rows", (this.#references += count), limits.MAX_VALUES);
  }

  /** `derive` has the attributes to infer from the positions of the seats. */
  addRow(at: Source, row: NamedRow, derive = 0): void {
    const { name, deck, places } = row;
    checkName(at, "row name", name, limits.MAX_ROW_NAME_BYTES);
    if (deck !== "") checkName(at, "deck name", deck, limits.MAX_ROW_NAME_BYTES);
    checkRange(at, "places in the row", places.length, limits.MAX_PLACES_PER_ROW);
    checkRange(at, "rows", this.#rows.push(row), limits.MAX_ROWS);
    for (const [index, seat] of places.entries()) {
      if (seat === null) continue;
      checkName(at, "seat name", seat.seat, limits.MAX_SEAT_NAME_BYTES);
      seat.attributes |= derive & positionBits(places, index);
      this.#seats.push(seat);
    }
    checkRange(at, "seats", this.#seats.length, limits.MAX_SEATS);
    checkRange(at, "seats and gaps", (this.#places += places.length), limits.MAX_PLACES);
  }

  /** Applies the marks and runs the checks of the whole layout. */
  finish(at: Source, name: string): Layout {
    checkName(at, "layout name", name, limits.MAX_LAYOUT_NAME_BYTES);
    const byName = new Map(this.#seats.map((seat) => [seat.seat.normalize(), seat]));
    if (byName.size < this.#seats.length) throw this.#duplicatesError();
    for (const { at, names, effect } of this.#marks) {
      const unknown = names.filter((each) => !byName.has(each.normalize()));
      if (unknown.length > 0)
        throw at.error(`unknown seat${unknown.length > 1 ? "s" : ""} ${firstFew(unknown)}`);
      for (const each of names) effect(byName.get(each.normalize())!);
    }
    if (this.#focus.length > 0) rankByDistance(this.#rows, this.#focus);
    for (const { seat, attributes } of this.#seats) checkExclusive(this.file, seat, attributes);
    this.#checkZones();
    const decks = new Map<string, number>();
    const gap = Place.create();
    const rows = this.#rows.map(({ deck, places }) => {
      if (!decks.has(deck)) decks.set(deck, decks.size);
      return { deck: decks.get(deck)!, places: places.map((seat) => seat ?? gap) };
    });
    const seats = this.#seats.map(({ seat }) => seat);
    const names = { zones: this.zoneNames, decks: [...decks.keys()], seats };
    return layout({ name, zones: this.#zones, rows, geometry: this.geometry.finish(names) });
  }

  #declaredZone(at: Source, name: string): number {
    const index = this.#zoneIndexes.get(name);
    if (index !== undefined) return index;
    const problem = `zone \`${name}\` is not declared; declared zones: ${quoted(this.zoneNames)}`;
    throw at.error(problem, suggest(name, this.zoneNames));
  }

  #isNumbered(zone: number): boolean {
    return this.#zones[zone]!.generalAdmissionCapacity === undefined;
  }

  #checkZones(): void {
    const used = new Set(this.#seats.map(({ zone }) => zone));
    const unused = this.zoneNames.filter((_, zone) => this.#isNumbered(zone) && !used.has(zone));
    if (unused.length === this.#zones.length)
      throw this.file.error("has neither a numbered seat nor a general-admission zone");
    if (unused.length > 0) {
      const hint = "set `capacity` for general admission, or assign rows to the zone";
      throw this.file.error(`zone \`${unused[0]}\` has no seats and no capacity`, hint);
    }
  }

  #duplicatesError(): Error {
    const rowsBySeat = new Map<string, string[]>();
    for (const { deck, name, places } of this.#rows) {
      for (const { seat } of places.filter((place) => place !== null)) {
        const rows = rowsBySeat.get(seat.normalize()) ?? [];
        rows.push(`${deck} row ${name}`.trimStart());
        rowsBySeat.set(seat.normalize(), rows);
      }
    }
    const listed = [...rowsBySeat]
      .filter(([, rows]) => rows.length > 1)
      .map(([seat, rows]) => `${seat} (in ${firstFew(rows, "; ")})`);
    return this.file.error(
      `${listed.length} seat name(s) used more than once: ${firstFew(listed.sort())}`,
      'a `seat_name` such as "{deck}-{row}{place}" makes names unique across decks',
    );
  }
}

export function checkName(at: Source, what: string, name: string, maxBytes: number): void {
  const error = (why: string): Error =>
    at.error(`${what} ${JSON.stringify(name.slice(0, 80))} ${why}`);
  const bytes = Buffer.byteLength(name);
  if (bytes === 0) throw error(`is empty; expected 1 to ${maxBytes} bytes`);
  if (bytes > maxBytes) throw error(`has ${bytes} bytes; expected 1 to ${maxBytes}`);
  if (/\p{Cc}/u.test(name)) throw error("has a control character");
  if (trim(name) !== name) throw error("begins or ends with a space");
}
