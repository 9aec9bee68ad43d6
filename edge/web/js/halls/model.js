// A hall as the editor holds it, and the names of its seats. Values are never changed in place.

/** @typedef {{x: number, y: number}} Point */
/** @typedef {{x0: number, y0: number, x1: number, y1: number}} Box */
/** @typedef {Point & {id: number, rotate: number}} Placed */
/** `serial` tells an added zone from a deleted one with its id.
 * @typedef {{id: number, serial?: number, name: string, color: string}} Zone */
/** What a seat has apart from its block.
 * @typedef {{zone?: number, attributes?: string[], deleted?: boolean}} Mark */
/**
 * @typedef {object} BlockFields
 * @property {"rows" | "table"} type
 * @property {string} section
 * @property {string} [prefix] The first part of its seat names, if that is not its section's key.
 * @property {string} firstRow A letter or a number. A table has one row.
 * @property {number} rows
 * @property {string[]} skipped The letters or numbers that no row gets.
 * @property {Record<number, string>} rowLabels Names that replace a row's letter or number, by index.
 * @property {string[]} [rowKeys] The second part of each row's seat names, if the block was saved.
 * @property {number} seats In each row.
 * @property {number} firstSeat
 * @property {number} step 2 for only odd or only even numbers.
 * @property {boolean} reversed Numbered from the right.
 * @property {number[]} aisles How many seats are to the left of each.
 * @property {number} curve The arc of the first row in degrees.
 * @property {boolean} round The shape of a table.
 * @property {boolean} whole Whether a table is sold whole.
 * @property {number} zone
 * @property {string[]} attributes
 * @property {Record<string, Mark>} marks By `Seat.position`.
 */
/**
 * @typedef {object} AreaFields
 * @property {"stage" | "area" | "standing"} type
 * @property {string} label For a standing area, also the name of its zone.
 * @property {number} width
 * @property {number} height
 * @property {boolean} round
 * @property {number} capacity Of a standing area, as is the colour.
 * @property {string} color
 */
/** @typedef {Placed & BlockFields} Block */
/** @typedef {Placed & AreaFields} Area */
/** @typedef {Block | Area} Item */
/** @typedef {{zones: Zone[], items: Item[]}} Hall */
/**
 * @typedef {object} Seat
 * @property {string} position Its row and place in the block, which renumbering does not change.
 * @property {string} name
 * @property {string} row As buyers see it.
 * @property {number} number
 * @property {number} zone
 * @property {string[]} attributes Without those of its block.
 * @property {boolean} deleted
 */

/** Seat names have at most 32 bytes, and the row and the number need the rest. */
const MAX_SECTION_BYTES = 20;
const LETTERS = "ABCDEFGHIJKLMNOPQRSTUVWXYZ";

/** @type {WeakMap<Block, Seat[][]>} */
const knownSeats = new WeakMap();

/** @param {Item} item @returns {item is Block} */
export function isBlock(item) {
  return item.type === "rows" || item.type === "table";
}

/**
 * The letter or number of each row. Stops early if the letters run out.
 * @param {Pick<Block, "firstRow" | "rows" | "skipped">} block
 */
export function rowNames({ firstRow, rows, skipped }) {
  const letter = LETTERS.indexOf(firstRow);
  const names =
    letter >= 0
      ? [...LETTERS.slice(letter)]
      : Array.from({ length: rows + skipped.length }, (_, row) => `${Number(firstRow) + row}`);
  return names.filter((name) => !skipped.includes(name)).slice(0, rows);
}

/** What buyers see of each row. @param {Block} block */
export function shownRows(block) {
  return rowNames(block).map((name, index) => block.rowLabels[index] || name);
}

/** What each row contributes to its seat names. @param {Block} block */
export function rowKeys(block) {
  return rowNames(block).map((name, index) => block.rowKeys?.[index] ?? name);
}

/** From left to right. @param {Block} block */
export function seatNumbers({ seats, firstSeat, step, reversed }) {
  const numbers = Array.from({ length: seats }, (_, place) => firstSeat + place * step);
  return reversed ? numbers.reverse() : numbers;
}

/** The first part of a section's seat names. A long name is cut and gets a checksum.
 * @param {string} section */
export function sectionKey(section) {
  if (shorten(section, MAX_SECTION_BYTES) === section) return section;
  const sum = new TextEncoder()
    .encode(section)
    .reduce((all, byte) => (all * 257 + byte) % 65521, 0);
  return `${shorten(section, MAX_SECTION_BYTES - 5)}~${sum.toString(16).padStart(4, "0")}`;
}

/** @param {string} text @param {number} bytes */
export function shorten(text, bytes) {
  return text.slice(0, new TextEncoder().encodeInto(text, new Uint8Array(bytes)).read).trimEnd();
}

/**
 * Row by row, with the deleted seats. A name depends only on the seat's prefix, row and number.
 * @param {Block} block
 * @returns {Seat[][]}
 */
export function gridOf(block) {
  const seats = knownSeats.get(block) ?? listSeats(block);
  knownSeats.set(block, seats);
  return seats;
}

/** Row by row. @param {Block} block */
export function seatsOf(block) {
  return gridOf(block).map((row) => row.filter((seat) => !seat.deleted));
}

/** @param {Block} block */
function listSeats(block) {
  const [prefix, numbers] = [block.prefix ?? sectionKey(block.section), seatNumbers(block)];
  const keys = rowKeys(block);
  return shownRows(block).map((row, index) =>
    numbers.map((number, place) => {
      const [position, name] = [`${index},${place}`, `${prefix}-${keys[index]}-${number}`];
      const { zone = block.zone, attributes = [], deleted = false } = block.marks[position] ?? {};
      return { position, name, row, number, zone, attributes, deleted };
    }),
  );
}

/** @param {Item} item */
export function describe(item) {
  if (!isBlock(item)) return item.label;
  if (item.type === "table") return `${item.section}, table ${item.firstRow}`;
  const [first = item.firstRow, ...others] = shownRows(item);
  const rows = others.length > 0 ? `rows ${first} to ${others.at(-1)}` : `row ${first}`;
  return `${item.section}, ${rows}`;
}

/** The number of seats in each zone that has any. @param {Hall} hall */
export function seatCounts({ items }) {
  /** @type {Map<number, number>} */
  const counts = new Map();
  for (const { zone } of items.filter(isBlock).flatMap(seatsOf).flat()) {
    counts.set(zone, (counts.get(zone) ?? 0) + 1);
  }
  return counts;
}

/** @param {Hall} hall */
export function standingAreas({ items }) {
  return items.flatMap((item) => (item.type === "standing" ? [item] : []));
}

/**
 * What keeps the hall from being saved, by the id of the item at fault.
 * @param {Hall} hall
 */
export function problems(hall) {
  /** @type {Map<number, string>} */
  const found = new Map();
  /** @type {Set<string>} */
  const labels = new Set();
  for (const block of hall.items.filter(isBlock)) {
    const seats = seatsOf(block).flat();
    /** @param {Seat} seat */
    const label = ({ row, number }) => `${block.section}-${row}-${number}`;
    const [repeated] = seats.filter((seat) => labels.size === labels.add(label(seat)).size);
    if (repeated) {
      const seat = `${block.type === "table" ? "table" : "row"} ${repeated.row}, seat ${repeated.number}`;
      found.set(block.id, `${block.section} has ${seat} twice. Change a section or a number.`);
    } else if (rowNames(block).length < block.rows) {
      found.set(block.id, `${describe(block)}: the letters end at Z. Number the rows instead.`);
    } else if (seats.length === 0) {
      found.set(block.id, `${describe(block)} has no seats. Restore them, or delete the block.`);
    } else if (block.whole && seats.some((seat) => seat.zone !== seats[0].zone)) {
      found.set(block.id, `${describe(block)} is sold whole, so its seats need the same zone.`);
    }
  }
  const names = new Set(hall.zones.map((zone) => zone.name));
  for (const { id, label } of standingAreas(hall)) {
    if (names.has(label)) found.set(id, `Another zone or standing area is named ${label}.`);
    names.add(label);
  }
  return found;
}
