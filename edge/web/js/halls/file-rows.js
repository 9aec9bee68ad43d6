// Converts between a block and the row objects of a layout file.

import { BLOCK } from "./edits.js";
import { gridOf, rowKeys, rowNames, seatNumbers } from "./model.js";

/** @import { Block, Placed } from "./model.js" */

/**
 * @typedef {object} RowObject
 * @property {string} [comment]
 * @property {string | number} [row]
 * @property {string | number} [from]
 * @property {string | number} [to]
 * @property {string} [label]
 * @property {string} pattern
 * @property {string} [seat_name]
 * @property {string} [table]
 * @property {number[]} [at]
 * @property {number} [rotate]
 * @property {number} [curve]
 * @property {string} [zone]
 * @property {string[]} [attributes]
 */

/** The format's defaults. */
const [SEAT_SPACING, ROW_SPACING] = [25, 30];
/** What follows the prefix in the template of a seat name. */
export const ROW_AND_PLACE = "-{row}-{place}";
/** The comment on the first row of a block that is written row by row. */
const BLOCK_COMMENT = /^Block: (\d+) from row (\w+)(?: without ([\w ]+))?, seats ([\d._ ]+)$/;

/** @template T @param {T[]} list */
export function some(list) {
  return list.length > 0 ? list : undefined;
}

/** @param {Placed} item */
export function placement({ x, y, rotate }) {
  return { at: [x, y], rotate: rotate || undefined };
}

/** @param {Block} block @param {string} [zone] @returns {RowObject} */
export function rowObject(block, zone) {
  const names = rowNames(block).map(rowValue);
  const isTable = block.type === "table";
  const radius = block.curve && arcFactor(block) / block.curve;
  return {
    row: isTable ? names[0] : undefined,
    from: isTable ? undefined : names[0],
    to: isTable ? undefined : names.at(-1),
    pattern: pattern(block),
    seat_name: block.prefix && block.prefix + ROW_AND_PLACE,
    table: isTable ? (block.round ? "round" : "rectangle") : undefined,
    ...placement(block),
    curve: Math.round(radius * 100) / 100 || undefined,
    zone,
    attributes: some(block.attributes),
  };
}

/**
 * A range of rows cannot express a deleted seat or a row with a name of its own. Such a block is
 * written row by row, with a comment from which the editor restores it.
 * @param {Block} block
 * @param {string} [zone]
 * @returns {RowObject[]}
 */
export function rowObjects(block, zone) {
  const [whole, grid] = [rowObject(block, zone), gridOf(block)];
  const [names, keys] = [rowNames(block), rowKeys(block)];
  const isPlain = grid.every(
    (row, index) =>
      keys[index] === names[index] && row.every((it) => !it.deleted && it.row === names[index]),
  );
  if (isPlain && block.skipped.length === 0) return [whole];
  const without = block.skipped.length > 0 ? ` without ${block.skipped.join(" ")}` : "";
  const comment = `Block: ${block.rows} from row ${block.firstRow}${without}, seats ${whole.pattern}`;
  return grid.map((seats, index) => ({
    ...whole,
    row: rowValue(keys[index]),
    from: undefined,
    to: undefined,
    label: seats[0].row === keys[index] ? undefined : seats[0].row,
    pattern: pattern(block, new Set(seats.filter((it) => it.deleted).map((it) => it.number))),
    curve: whole.curve && Math.round((whole.curve + index * ROW_SPACING) * 100) / 100,
    // A row without a position is behind the previous one.
    ...(index === 0 ? { comment } : { at: undefined, rotate: undefined }),
  }));
}

/** @param {string} name */
function rowValue(name) {
  return /^\d+$/.test(name) ? Number(name) : name;
}

/** The first row's arc in degrees times its radius. @param {Block} block */
function arcFactor(block) {
  return ((block.seats + aislesOf(block).length - 1) * SEAT_SPACING * 180) / Math.PI;
}

/** @param {Block} block */
function aislesOf({ aisles, seats }) {
  return aisles.filter((left) => left < seats);
}

/** @param {Block} block @param {Set<number>} [deleted] Each leaves a gap. */
function pattern(block, deleted = new Set()) {
  const aisles = aislesOf(block);
  /** @type {number[][]} */
  const runs = [[]];
  for (const [place, number] of seatNumbers(block).entries()) {
    if (aisles.includes(place)) runs.push([]);
    if (deleted.has(number)) runs.push([]);
    else runs[runs.length - 1].push(number);
  }
  // A lone number would be read digit by digit.
  const asRange = block.step === 1 || block.seats === 1;
  /** @param {number[]} run */
  const words = (run) => (asRange && run.length > 0 ? [`${run[0]}..${run.at(-1)}`] : run);
  return runs
    .flatMap((run) => ["_", ...words(run)])
    .slice(1)
    .join(" ");
}

/** Each with the name of its zone. @param {RowObject[]} rows @returns {[Block, string | undefined][]} */
export function readBlocks(rows) {
  return rows.flatMap((row, index) => {
    if (!row.at) return [];
    const block = row.comment ? readRowByRow(rows.slice(index)) : readBlock(row);
    return [[block, row.zone]];
  });
}

/** @param {RowObject[]} rows The block's own come first. @returns {Block} */
function readRowByRow(rows) {
  const [, count, firstRow, skipped, pattern] = BLOCK_COMMENT.exec(rows[0].comment ?? "") ?? [];
  const own = rows.slice(0, Number(count));
  const block = {
    ...readBlock({ ...rows[0], pattern }),
    firstRow,
    rows: own.length,
    skipped: skipped?.split(" ") ?? [],
    rowKeys: own.map(({ row }) => `${row}`),
  };
  const [names, numbers] = [rowNames(block), seatNumbers(block)];
  const labels = own.flatMap(({ row, label = `${row}` }, index) =>
    label === names[index] ? [] : [[index, label]],
  );
  const deleted = own.flatMap((row, index) => {
    const present = new Set(row.pattern.split(" ").flatMap(expand));
    return numbers.flatMap((number, place) => (present.has(number) ? [] : [`${index},${place}`]));
  });
  const marks = Object.fromEntries(deleted.map((position) => [position, { deleted: true }]));
  return { ...block, rowLabels: Object.fromEntries(labels), marks };
}

/** @param {{at?: number[], rotate?: number}} object */
export function readPlacement({ at: [x, y] = [], rotate = 0 }) {
  return { id: 0, x: Number(x), y: Number(y), rotate: Number(rotate) };
}

/** @param {RowObject} row @returns {Block} */
function readBlock(row) {
  const runs = row.pattern.split(" _ ").map((run) => run.split(" ").flatMap(expand));
  const numbers = runs.flat();
  /** @param {string | number} name */
  const ordinal = (name) => (typeof name === "number" ? name : name.charCodeAt(0));
  const first = row.row ?? row.from ?? "";
  /** @type {Block} */
  const block = {
    ...BLOCK,
    ...readPlacement(row),
    type: row.table ? "table" : "rows",
    round: row.table === "round",
    prefix: row.seat_name?.split(/-?\{/)[0],
    firstRow: `${first}`,
    rows: ordinal(row.to ?? first) - ordinal(first) + 1,
    seats: numbers.length,
    firstSeat: Math.min(...numbers),
    step: Math.abs(numbers[1] - numbers[0]) === 2 ? 2 : 1,
    reversed: numbers[1] < numbers[0],
    aisles: runs.slice(1).map((_, index) => runs.slice(0, index + 1).flat().length),
    attributes: row.attributes ?? [],
  };
  return { ...block, curve: row.curve ? Math.round(arcFactor(block) / row.curve) : 0 };
}

/** The numbers of a pattern's word, such as `7` or `14..1`. @param {string} word */
function expand(word) {
  const [from, to = from] = word.split("..").map(Number);
  const length = Math.abs(to - from) + 1;
  return Array.from({ length }, (_, index) => from + index * Math.sign(to - from));
}
