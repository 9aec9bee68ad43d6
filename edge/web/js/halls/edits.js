// Changes to a hall. Each returns a new value.

import { ZONE_COLORS } from "../../picker/plan.js";
import { isBlock, rowNames, seatsOf, standingAreas } from "./model.js";

/** @import { Area, Block, Box, Hall, Item, Mark, Point } from "./model.js" */

/** @type {Hall} */
export const EMPTY_HALL = {
  zones: [{ id: 0, name: "Standard", color: ZONE_COLORS[0] }],
  items: [],
};
const ORIGIN = { id: 0, x: 0, y: 0, rotate: 0 };
/** @type {Block} */
export const BLOCK = {
  ...ORIGIN,
  type: "rows",
  section: "Stalls",
  firstRow: "A",
  rows: 5,
  skipped: [],
  rowLabels: {},
  seats: 12,
  firstSeat: 1,
  step: 1,
  reversed: false,
  aisles: [],
  curve: 0,
  round: false,
  whole: false,
  zone: 0,
  attributes: [],
  marks: {},
};
const AREA = { ...ORIGIN, round: false, capacity: 0, color: "" };
const TABLE = { section: "Tables", firstRow: "1", rows: 1 };
/** What can be added, by the label of its button. @type {Record<string, Item>} */
export const TEMPLATES = {
  Rows: BLOCK,
  "Curved rows": { ...BLOCK, seats: 16, curve: 50 },
  "Round table": { ...BLOCK, ...TABLE, type: "table", seats: 8, round: true },
  "Long table": { ...BLOCK, ...TABLE, type: "table", seats: 6 },
  "Standing area": {
    ...AREA,
    type: "standing",
    label: "Standing",
    width: 300,
    height: 100,
    capacity: 100,
  },
  Stage: { ...AREA, type: "stage", label: "Stage", width: 300, height: 80 },
  "Other area": { ...AREA, type: "area", label: "Bar", width: 120, height: 50 },
};
/** Positions snap to this. */
export const GRID = 5;
export const MAX_POSITION = 50_000;

let itemIds = 0;

/** An id is never reused, so that a new block does not get the seat names of a deleted one. */
export function newItemId() {
  return itemIds++;
}

/** @param {{id: number}[]} list */
function nextId(list) {
  return Math.max(-1, ...list.map(({ id }) => id)) + 1;
}

/** @param {Hall} hall @param {string} name */
function freeZoneName(hall, name) {
  const taken = new Set(zoneNames(hall));
  const stem = name.replace(/ \d+$/, "");
  for (let number = 2; taken.has(name); number++) name = `${stem} ${number}`;
  return name;
}

/** @param {Hall} hall */
export function zoneNames(hall) {
  return [...hall.zones.map(({ name }) => name), ...standingAreas(hall).map(({ label }) => label)];
}

/** @param {Hall} hall */
function freeColor(hall) {
  const taken = [...hall.zones, ...standingAreas(hall)].map(({ color }) => color);
  const unused = ZONE_COLORS.find((color) => !taken.includes(color));
  return unused ?? ZONE_COLORS[taken.length % ZONE_COLORS.length];
}

/** The first row after those of the block's section. @param {Hall} hall @param {Block} block */
function freeRow(hall, { section, firstRow, rows }) {
  const others = hall.items.filter(isBlock).filter((it) => it.section === section);
  const taken = others.flatMap(rowNames);
  if (!/\d/.test(firstRow)) {
    const last = Math.max(64, ...taken.map((name) => name.charCodeAt(0)));
    if (last + rows <= "Z".charCodeAt(0)) return String.fromCharCode(last + 1);
  }
  return `${Math.max(0, ...taken.map((name) => Number(name) || 0)) + 1}`;
}

/**
 * Appends a copy of an item, with names that are not yet taken.
 * @param {Hall} hall
 * @param {Item} original
 * @param {Point} at
 * @returns {Hall}
 */
export function add(hall, original, at) {
  const item = { ...original, ...snap(at), id: newItemId() };
  if (isBlock(item)) {
    [item.rowLabels, item.rowKeys] = [{}, undefined];
    item.firstRow = freeRow(hall, item);
    if (!hall.zones.some(({ id }) => id === item.zone)) item.zone = hall.zones[0].id;
  } else if (item.type === "standing") {
    item.label = freeZoneName(hall, item.label);
    item.color = freeColor(hall);
  }
  return { ...hall, items: [...hall.items, item] };
}

/** A free place for a new item: a stage at the top, anything else at the bottom.
 * @param {Item} item @param {Box | undefined} content @returns {Point} */
export function freePlace(item, content) {
  if (!content) return { x: 0, y: 0 };
  if (isBlock(item))
    return { x: 0, y: content.y1 + (item.type === "table" || item.curve ? 75 : 45) };
  const distance = 30 + item.height / 2;
  return { x: 0, y: item.type === "stage" ? content.y0 - distance : content.y1 + distance };
}

/** @param {Point} point */
export function snap({ x, y }) {
  /** @param {number} value */
  const round = (value) =>
    Math.max(-MAX_POSITION, Math.min(MAX_POSITION, Math.round(value / GRID) * GRID));
  return { x: round(x), y: round(y) };
}

/** @param {Hall} hall @param {number} id @param {Partial<Block> | Partial<Area>} fields */
export function update(hall, id, fields) {
  const items = hall.items.map((item) =>
    item.id === id ? /** @type {Item} */ ({ ...item, ...fields }) : item,
  );
  return { ...hall, items };
}

/** @param {Hall} hall @param {number} id */
export function remove(hall, id) {
  return { ...hall, items: hall.items.filter((item) => item.id !== id) };
}

/** A point of an item's own frame in the plan. @param {Item} item @param {Point} point */
export function toPlan(item, { x, y }) {
  const angle = (item.rotate * Math.PI) / 180;
  const [sin, cos] = [Math.sin(angle), Math.cos(angle)];
  return { x: item.x + x * cos - y * sin, y: item.y + x * sin + y * cos };
}

/**
 * The position and rotation of an item that is turned about the centre of `box`.
 * @param {Item} item
 * @param {Box} box In the item's own frame.
 * @param {number} degrees The new rotation.
 */
export function turned(item, box, degrees) {
  const rotate = 180 - ((540 - degrees) % 360);
  const centre = { x: (box.x0 + box.x1) / 2, y: (box.y0 + box.y1) / 2 };
  const [before, after] = [toPlan(item, centre), toPlan({ ...item, rotate }, centre)];
  const [x, y] = [item.x + before.x - after.x, item.y + before.y - after.y];
  return { rotate, x: Math.round(x), y: Math.round(y) };
}

/** Identifies a seat in the hall. @param {{id: number}} block @param {string} position */
export function seatId(block, position) {
  return `${block.id}:${position}`;
}

/** @param {Hall} hall @param {Set<string>} seats @param {(mark: Mark) => Mark} change */
export function markSeats(hall, seats, change) {
  const items = hall.items.map((item) => {
    const prefix = seatId(item, "");
    const own = [...seats].filter((id) => id.startsWith(prefix));
    if (!isBlock(item) || own.length === 0) return item;
    const marks = { ...item.marks };
    for (const position of own.map((id) => id.slice(prefix.length))) {
      marks[position] = change(marks[position] ?? {});
    }
    return { ...item, marks };
  });
  return { ...hall, items };
}

/** A block that loses its last seat is removed. @param {Hall} hall @param {Set<string>} seats */
export function removeSeats(hall, seats) {
  const { items } = markSeats(hall, seats, () => ({ deleted: true }));
  /** @param {Item} item */
  const remains = (item) =>
    hall.items.includes(item) || (isBlock(item) && seatsOf(item).flat().length > 0);
  return { ...hall, items: items.filter(remains) };
}

/** @param {Hall} hall @param {Block} block */
export function restoreSeats(hall, { id, marks }) {
  const kept = Object.entries(marks).filter(([, mark]) => !mark.deleted);
  return update(hall, id, { marks: Object.fromEntries(kept) });
}

/** @param {string[]} attributes @param {string} name @param {boolean} present */
export function withAttribute(attributes, name, present) {
  return [...attributes.filter((other) => other !== name), ...(present ? [name] : [])].sort();
}

/** @param {Hall} hall */
export function addZone(hall) {
  const name = freeZoneName(hall, `Zone ${hall.zones.length + 1}`);
  return {
    ...hall,
    zones: [
      ...hall.zones,
      { id: nextId(hall.zones), serial: newItemId(), name, color: freeColor(hall) },
    ],
  };
}

/** @param {Hall} hall @param {number} id @param {{name?: string, color?: string}} fields */
export function updateZone(hall, id, fields) {
  const zones = hall.zones.map((zone) => (zone.id === id ? { ...zone, ...fields } : zone));
  return { ...hall, zones };
}

/** @param {Hall} hall @param {Record<string, string>} renamed By old name. @returns {Hall} */
export function renameZones({ zones, items }, renamed) {
  const names = new Map(Object.entries(renamed));
  return {
    zones: zones.map((zone) => ({ ...zone, name: names.get(zone.name) ?? zone.name })),
    items: items.map((item) =>
      item.type === "standing" ? { ...item, label: names.get(item.label) ?? item.label } : item,
    ),
  };
}

/** Its blocks get the first zone that remains, and its single seats that of their block.
 * @param {Hall} hall @param {number} id @returns {Hall} */
export function removeZone(hall, id) {
  const zones = hall.zones.filter((zone) => zone.id !== id);
  const items = hall.items.map((item) => {
    if (!isBlock(item)) return item;
    const marks = Object.entries(item.marks).map(([position, mark]) => [
      position,
      mark.zone === id ? { ...mark, zone: undefined } : mark,
    ]);
    const zone = item.zone === id ? zones[0].id : item.zone;
    return { ...item, zone, marks: Object.fromEntries(marks) };
  });
  return { zones, items };
}
