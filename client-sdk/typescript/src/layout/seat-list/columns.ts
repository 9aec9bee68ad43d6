// Decides from its heading what each column of a seat list means.
//
// The basic headings are a row and a seat, with at most one section column. The extended headings
// add coaches with decks, compartments, and lists without rows. A list that is valid with the basic
// headings is read with them, because earlier releases did so and bookings refer to its seat names.
//
// Example: `Coach,Deck,Row,Seat` gives `Lower-1-4` if that is unique, and otherwise `2-Lower-1-4`.

import { AISLE } from "../attributes.js";
import { AISLES, attributeOf, isAmong, keyword } from "./cells.js";

// The headings of each column as keywords, the preferred one first.
const SECTION = "section sectionname block deck coach";
export const OTHER_SECTION = "sec sect sector area level car carriage bereich wagen secteur rang";
export const ROW = "row rownumber rowno rowname rowlabel";
const OTHER_ROW = "rownum rownr rowletter reihe rangée rang fila rij";
export const TABLE = "table tablenumber tisch";
export const SEAT = "seat seatnumber seatno seatlabel";
const OTHER_SEAT =
  "seatnum seatnr firstseat fromseat seatfrom startseat seatnumbers platz platznummer platznr " +
  "sitz sitzplatz siège place asiento posto stoel from von seats";
const LAST_SEAT = "lastseat toseat seatto endseat to bis";
// Headings that name the first and the last seat only if both are present.
const RANGE_ENDS =
  "start-end first-last begin-end seatstart-seatend startnumber-endnumber anfang-ende début-fin " +
  "de-à desde-hasta da-a van-tot";
const ZONE =
  "zone zonename category pricezone pricecategory pricelevel priceband pricetier pricecode " +
  "seatcategory seatclass class kategorie preiskategorie preisgruppe klasse catégorie categoría " +
  "categoria zona";
const CAPACITY = "capacity standingplaces places quantity qty kapazität anzahl capacité";
const ATTRIBUTES = "attributes features seattype type";
const POSITION = "position seatposition windowaisle lage platzlage platzart emplacement posición";
const BERTH_LEVEL = "berthtype berthposition berthlevel berth bunk liege bett couchette";
const COACH =
  "coach coachnumber coachno coachletter car carnumber carno carriage carriagenumber carriageno " +
  "wagen wagennummer wagennr wagon voiture nvoiture numérodevoiture coche carrozza rijtuig vagn";
// A hall uses these words for other things, so they are a deck only beside a coach.
const OTHER_DECK = "level floor ebene etage stock étage niveau salle piso piano";
const COMPARTMENT =
  "compartment compartmentnumber compartmentno cabin cabinnumber cabinno bay abteil " +
  "abteilnummer abteilnr kabine compartiment cabine compartimento coupé";
// Only the extended headings have the following.
const BERTH = "berthnumber berthno berth bed bunk liegeplatz liege bett couchette";
const TRAIN_SEAT = "sitzplatznummer sitzplatznr nplace numérodeplace plaza plaats zitplaats plats";
export const NUMBER = "number nummer numéro número numero no nr";
const TRAIN_ZONE = "travelclass wagenklasse classe clase";

export type Vocabulary = "basic" | "extended";

/** The index of each column, or -1. */
export interface Columns {
  vocabulary: Vocabulary;
  section: number;
  /** The word before a section's number in its label. */
  sectionNoun: string;
  /** Divides each section, and is part of the seat names. */
  deck: number;
  row: number;
  /** Stands in for the row. */
  compartment: number;
  seat: number;
  lastSeat: number;
  zone: number;
  capacity: number;
  rank: number;
  /** The columns with attributes, each with the bit that a `yes` stands for, or 0. */
  attributes: Map<number, number>;
  /** These three are among `attributes`. Their headings can also mean something else. */
  aisle: number;
  position: number;
  berth: number;
  /** The coach, deck and compartment. Seats that differ in one of them are not adjacent. */
  dividers: number[];
  hasCoaches: boolean;
  /** Whether the seat's heading is one of `RANGE_ENDS`. */
  hasRangeEnds: boolean;
}

/** Returns undefined if the cells are not the headings of a seat list. */
export function findColumns(cells: string[], vocabulary: Vocabulary): Columns | undefined {
  const isExtended = vocabulary === "extended";
  const headings = new Headings(cells.map(keyword));
  const find = (...lists: string[]): number => headings.find(lists);
  const seats = headings.findSeats(isExtended);
  if (seats === undefined) return undefined;
  const berth = headings.findBerthLevel(seats.seat);
  const coach = find(COACH);
  const deck = coach < 0 ? find("deck") : headings.find(["deck", OTHER_DECK], berth);
  const compartment = find(COMPARTMENT);
  const dividers = [coach, deck, compartment].filter((column) => column >= 0);

  const isTrain = isExtended && coach >= 0;
  // In a train, `Table` says whether a seat has one.
  const row = isTrain ? find(ROW, OTHER_ROW) : find(ROW, OTHER_ROW, TABLE);
  const mayLackRows = isExtended && dividers.length > 0;
  if (row < 0 && !mayLackRows) return undefined;
  const section = isTrain ? coach : find(SECTION, OTHER_SECTION);
  const isDeck = isExtended && deck >= 0 && section === deck;
  const otherNoun = isDeck ? "Deck" : "Section";

  const aisle = find(AISLES);
  const position = headings.find([POSITION], berth);
  const listed = [find(ATTRIBUTES), position, berth].map((column) => [column, 0] as const);
  const attributes = new Map([...listed, ...headings.findFlags(), [aisle, AISLE]]);
  attributes.delete(-1);
  return {
    ...seats,
    vocabulary,
    section: section === row ? -1 : section,
    sectionNoun: isTrain ? "Coach" : otherNoun,
    deck: isExtended && !isDeck ? deck : -1,
    row,
    compartment: isExtended ? compartment : -1,
    zone: isExtended ? find(ZONE, TRAIN_ZONE) : find(ZONE),
    capacity: find(CAPACITY),
    rank: find("rank"),
    attributes,
    aisle,
    position,
    berth,
    dividers,
    hasCoaches: coach >= 0,
  };
}

export function usedColumns(columns: Columns): Set<number> {
  const { seat, lastSeat, zone, capacity, rank, attributes } = columns;
  const others = [seat, lastSeat, zone, capacity, rank];
  return new Set([...namingColumns(columns), ...others, ...attributes.keys()]);
}

/** The columns that precede the seat in its name. */
export function namingColumns({ section, deck, row, compartment }: Columns): number[] {
  return [section, deck, row, compartment];
}

class Headings {
  constructor(private readonly keywords: string[]) {}

  find(lists: string[], besides = -1): number {
    const names = lists.flatMap((list) => list.split(" "));
    const found = names.map((name) => this.keywords.indexOf(name));
    return found.find((column) => column >= 0 && column !== besides) ?? -1;
  }

  findSeats(isExtended: boolean): Pick<Columns, "seat" | "lastSeat" | "hasRangeEnds"> | undefined {
    const seat = this.find([SEAT, OTHER_SEAT, ...(isExtended ? [TRAIN_SEAT, BERTH] : [])]);
    if (seat >= 0) {
      const lastSeat = this.find([LAST_SEAT]) === seat + 1 ? seat + 1 : -1;
      return { seat, lastSeat, hasRangeEnds: false };
    }
    for (const pair of RANGE_ENDS.split(" ")) {
      const [first = -1, last = -1] = pair.split("-").map((name) => this.find([name]));
      if (first >= 0 && last >= 0) return { seat: first, lastSeat: last, hasRangeEnds: true };
    }
    const number = isExtended ? this.find([NUMBER]) : -1;
    return number < 0 ? undefined : { seat: number, lastSeat: -1, hasRangeEnds: false };
  }

  findBerthLevel(seat: number): number {
    const listsBerths = isAmong(BERTH, this.keywords[seat]!);
    return this.find([BERTH_LEVEL, ...(listsBerths ? [POSITION, ATTRIBUTES, "level"] : [])], seat);
  }

  /** The first column of each attribute whose heading has no other meaning. */
  findFlags(): Map<number, number> {
    const flags = new Map<number, number>();
    for (const [column, word] of this.keywords.entries()) {
      const bit = isAmong(AISLES, word) ? 0 : attributeOf(word);
      if (bit !== 0 && ![...flags.values()].includes(bit)) flags.set(column, bit);
    }
    return flags;
  }
}
