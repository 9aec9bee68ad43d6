// Converts between the editor's hall and a layout file (docs/booking/layouts.md).

import { newItemId } from "./edits.js";
import {
  ROW_AND_PLACE,
  placement,
  readBlocks,
  readPlacement,
  rowObjects,
  some,
} from "./file-rows.js";
import { isBlock, seatCounts, seatsOf, sectionKey, standingAreas } from "./model.js";

/** @import { Area, Block, Hall, Item } from "./model.js" */

/** @typedef {ReturnType<typeof toFile>} LayoutFile */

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
  const zoneOf = (block) => (used.has(block.zone) ? block.zone : seatsOf(block).flat()[0]?.zone);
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
        rows: groups[index].flatMap((block) => rowObjects(block, zoneName(zoneOf(block)))),
      })),
    ),
    /** @type {Record<string, string[]> | undefined} */
    marks: some(marks) && Object.fromEntries(marks),
    units: some(tables.map((table) => names(seatsOf(table)[0]))),
  };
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
    readBlocks(rows).map(([read, zoneName]) => {
      const zone = zones.findIndex((it) => it.name === zoneName);
      const block = { ...read, section: label, zone };
      const seats = seatsOf(block).flat();
      const entries = seats.flatMap(({ name, position }) => {
        const attributes = marks.filter(({ seats }) => seats.has(name)).map((it) => it.name);
        const mark = { zone: zoneOf.get(name), attributes };
        return zoneOf.has(name) || attributes.length > 0 ? [[position, mark]] : [];
      });
      const whole = block.type === "table" && units.has(seats[0].name);
      return { ...block, whole, marks: { ...block.marks, ...Object.fromEntries(entries) } };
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
