// Arranges seats into decks and rows. The API has no names for either, so they are taken from
// what the seat names have in common.

/** @import { Seat } from "../api/types.js" */
/** @typedef {{name: string, label: string, place: number}} Cell */
/** @typedef {{label: string, cells: Cell[]}} Row */
/** @typedef {{name: string, zones: string[], seats: string[], rows: Row[], width: number}} Deck */

/** Seats without a row are drawn in rows of this length. */
const FALLBACK_ROW_LENGTH = 10;
const MAX_LABEL_LENGTH = 4;

/** @param {Seat[]} seats @param {boolean} isVenue @returns {Deck[]} */
export function arrangeDecks(seats, isVenue) {
  return groups(seats, (seat) => seat.deck).map((members, index) => {
    const names = members.map((seat) => seat.name);
    const prefix = sharedPrefix(names, /^[^-]+-|^[A-Z]+(?=\d)/i);
    const code = prefix.replace(/-$/, "");
    const kind = isVenue ? "Section" : /^\d+$/.test(code) ? "Coach" : "Deck";
    const placed = withRows(members);
    return {
      name: `${kind} ${code || index + 1}`,
      zones: [...new Set(members.map((seat) => seat.zone))],
      seats: names,
      rows: groups(placed, (seat) => seat.row).map((row) => arrangeRow(row, prefix)),
      width: placed.reduce((width, seat) => Math.max(width, seat.place + 1), 0),
    };
  });
}

/** @param {Seat[]} seats @param {string} deckPrefix @returns {Row} */
function arrangeRow(seats, deckPrefix) {
  const names = seats.map((seat) => seat.name.slice(deckPrefix.length));
  const prefix = sharedPrefix(names, /^\w{1,3}-|^[A-Z]{1,2}(?=\d+$)/i);
  const cells = seats.map(({ name, place }, index) => {
    const label = names[index].slice(prefix.length);
    return { name, place, label: label.length <= MAX_LABEL_LENGTH ? label : "" };
  });
  return { label: prefix.replace(/-$/, ""), cells };
}

/** @param {Seat[]} seats */
function withRows(seats) {
  const unplaced = seats
    .filter((seat) => seat.row === null)
    .map((seat, index) => ({
      ...seat,
      row: -1 - Math.floor(index / FALLBACK_ROW_LENGTH),
      place: index % FALLBACK_ROW_LENGTH,
    }));
  return [...seats.filter((seat) => seat.row !== null), ...unplaced];
}

/** @param {string[]} names @param {RegExp} pattern */
function sharedPrefix(names, pattern) {
  const [first, ...others] = names.map((name) => pattern.exec(name)?.[0] ?? "");
  return others.every((prefix) => prefix === first) ? first : "";
}

/** @param {Seat[]} seats @param {(seat: Seat) => unknown} key */
function groups(seats, key) {
  /** @type {Map<unknown, Seat[]>} */
  const byKey = new Map(seats.map((seat) => [key(seat), []]));
  for (const seat of seats) byKey.get(key(seat))?.push(seat);
  return [...byKey.values()];
}
