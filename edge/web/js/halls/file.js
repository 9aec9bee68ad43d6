// Converts between the editor's hall and a layout file (docs/layout-format.md).

import { BLOCK, newItemId } from "./edits.js";
import {
  isBlock,
  rowNames,
  seatCounts,
  seatNumbers,
  seatsOf,
  sectionKey,
  standingAreas,
} from "./model.js";

/** @import { Area, Block, Hall, Item, Placed } from "./model.js" */

/** @typedef {ReturnType<typeof toFile>} LayoutFile */
/** @typedef {ReturnType<typeof rowObject>} RowObject */

/** The format's default. */
const SEAT_SPACING = 25;
/** What follows the prefix in the template of a seat name. */
const ROW_AND_PLACE = "-{row}-{place}";

/** Keys that are undefined are not written. @param {Hall} hall @param {string} name */
export function toFile(hall, name) {
  const labels = [...new Set(hall.items.filter(isBlock).map((block) => block.section))];
  const groups = labels.map((label) =>
    hall.items.filter(isBlock).filter((block) => block.section === label),
  );
  const blocks = groups.flat();
  const seats = blocks.flatMap((block) =>
    seatsOf(block).flatMap((row) => row.map((seat) => ({ ...seat, block }))),
  );
  /** @param {{name: string}[]} some */
  const names = (some) => some.map((seat) => seat.name);
  /** @param {number} id */
  const zoneName = (id) => hall.zones.find((zone) => zone.id === id)?.name;
  // The format refuses a zone without seats, so a block cannot name one either.
  const used = seatCounts(hall);
  /** @param {Block} block */
  const zoneOf = (block) => (used.has(block.zone) ? block.zone : seatsOf(block)[0][0].zone);
  const zones = hall.zones.filter((zone) => used.has(zone.id));
  const exceptions = blocks.flatMap((block) => {
    const common = zoneOf(block);
    return seatsOf(block).flatMap((row) => row.filter((seat) => seat.zone !== common));
  });
  const marked = [...new Set(seats.flatMap((seat) => seat.attributes))].sort();
  const marks = marked.map((attribute) => [
    attribute,
    names(seats.filter((seat) => seat.attributes.includes(attribute))),
  ]);
  const tables = blocks.filter((block) => block.whole);
  return {
    name,
    seat_name: `{section}${ROW_AND_PLACE}`,
    /** @type {{name: string, color: string, seats?: string[], capacity?: number}[]} */
    zones: [
      ...zones.map(({ id, name, color }) => {
        return { name, color, seats: some(names(exceptions.filter((seat) => seat.zone === id))) };
      }),
      ...standingAreas(hall).map(({ label, color, capacity }) => ({
        name: label,
        color,
        capacity,
      })),
    ],
    shapes: some(hall.items.flatMap((item) => (isBlock(item) ? [] : [shapeObject(item)]))),
    sections: some(
      labels.map((label, index) => ({
        name: sectionKey(label),
        label: sectionKey(label) === label ? undefined : label,
        at: [0, 0],
        rows: groups[index].map((block) => rowObject(block, zoneName(zoneOf(block)))),
      })),
    ),
    /** @type {Record<string, string[]> | undefined} */
    marks: some(marks) && Object.fromEntries(marks),
    units: some(tables.map((table) => names(seatsOf(table)[0]))),
  };
}

/** @template T @param {T[]} list */
function some(list) {
  return list.length > 0 ? list : undefined;
}

/** @param {Placed} item */
function placement({ x, y, rotate }) {
  return { at: [x, y], rotate: rotate || undefined };
}

/** @param {Area} area */
function shapeObject(area) {
  return {
    kind: area.type,
    label: area.label,
    zone: area.type === "standing" ? area.label : undefined,
    ...placement(area),
    size: [area.width, area.height],
    round: area.round || undefined,
  };
}

/** @param {Block} block @param {string} [zone] */
export function rowObject(block, zone) {
  const names = rowNames(block).map((name) => (/\d/.test(name) ? Number(name) : name));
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

/** The first row's arc in degrees times its radius. @param {Block} block */
function arcFactor(block) {
  return ((block.seats + aislesOf(block).length - 1) * SEAT_SPACING * 180) / Math.PI;
}

/** @param {Block} block */
function aislesOf({ aisles, seats }) {
  return aisles.filter((left) => left < seats);
}

/** @param {Block} block */
function pattern(block) {
  const [numbers, ends] = [seatNumbers(block), [...aislesOf(block), block.seats]];
  const runs = ends.map((end, index) => numbers.slice(ends[index - 1] ?? 0, end));
  // A lone number would be read digit by digit.
  const asRange = block.step === 1 || block.seats === 1;
  return runs.map((run) => (asRange ? `${run[0]}..${run.at(-1)}` : run.join(" "))).join(" _ ");
}

/** The text of a file, with one line for each zone, shape and block. @param {LayoutFile} file */
export function fileText(file) {
  /** @param {unknown} value @param {string} indent @returns {string} */
  const format = (value, indent) => {
    const inner = `${indent}  `;
    if (Array.isArray(value) && typeof value[0] === "object") {
      return `[\n${value.map((entry) => inner + format(entry, inner)).join(",\n")}\n${indent}]`;
    }
    if (value !== file && !(value instanceof Object && "rows" in value)) {
      return JSON.stringify(value);
    }
    const lines = Object.entries(value)
      .filter(([, entry]) => entry !== undefined)
      .map(([key, entry]) => `${inner}"${key}": ${format(entry, inner)}`);
    return `{\n${lines.join(",\n")}\n${indent}}`;
  };
  return `${format(file, "")}\n`;
}

/**
 * The editor opens a file only if saving it again would lose nothing.
 * @param {string} text A valid layout file in any format.
 * @returns {{hall: Hall, name: string} | {reason: string}}
 */
export function openFile(text) {
  if (!/^\s*(\{|\/[/*])/.test(text)) {
    return { reason: "it is a seat list or a text drawing, which has no blocks" };
  }
  if (/"seat_guid"\s*:/.test(text)) {
    return { reason: "it is a pretix plan, which has single seats instead of blocks" };
  }
  try {
    const file = JSON.parse(text);
    const hall = fromFile(file);
    if (canonical(toFile(hall, file.name)) === canonical(file)) return { hall, name: file.name };
  } catch {
    // The file has comments, or another structure than the one below.
  }
  return { reason: "its file uses parts of the layout format that the editor would lose" };
}

/** @param {unknown} value */
function canonical(value) {
  return JSON.stringify(value, (_, entry) =>
    entry instanceof Object && !Array.isArray(entry)
      ? Object.fromEntries(Object.entries(entry).sort(([a], [b]) => (a < b ? -1 : 1)))
      : entry,
  );
}

/** @param {LayoutFile} file @returns {Hall} */
function fromFile(file) {
  const numbered = file.zones.filter((zone) => !zone.capacity);
  const zones = numbered.map(({ name, color = "" }, id) => ({ id, name, color }));
  const units = new Set(file.units?.flat());
  const zoneOf = new Map(numbered.flatMap(({ seats = [] }, id) => seats.map((it) => [it, id])));
  const marks = Object.entries(file.marks ?? {}).map(([name, seats]) => ({
    name,
    seats: new Set(seats),
  }));
  const blocks = (file.sections ?? []).flatMap(({ name, label = name, rows }) =>
    rows.map((row) => {
      const zone = zones.findIndex((it) => it.name === row.zone);
      const block = { ...readBlock(row), section: label, zone };
      const seats = seatsOf(block).flat();
      const entries = seats.flatMap(({ name, position }) => {
        const attributes = marks.filter(({ seats }) => seats.has(name)).map((it) => it.name);
        const mark = { zone: zoneOf.get(name), attributes };
        return zoneOf.has(name) || attributes.length > 0 ? [[position, mark]] : [];
      });
      const whole = block.type === "table" && units.has(seats[0].name);
      return { ...block, whole, marks: Object.fromEntries(entries) };
    }),
  );
  const areas = (file.shapes ?? []).map(({ kind, label, size, round = false, ...rest }) => {
    const { capacity = 0, color = "" } = file.zones.find((zone) => zone.name === rest.zone) ?? {};
    const [width, height] = size;
    return { ...readPlacement(rest), type: kind, label, width, height, round, capacity, color };
  });
  /** @type {Item[]} */
  const items = [...areas, ...blocks];
  return { zones, items: items.map((item) => ({ ...item, id: newItemId() })) };
}

/** @param {{at: number[], rotate?: number}} object */
function readPlacement({ at: [x, y], rotate = 0 }) {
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
