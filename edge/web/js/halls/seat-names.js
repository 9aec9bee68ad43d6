// Follows saved seats and zones through edits, so that a show finds them in a new plan.

import {
  isBlock,
  rowKeys,
  rowNames,
  seatNumbers,
  seatsOf,
  sectionKey,
  standingAreas,
} from "./model.js";

/** @import { Block, Hall } from "./model.js" */

/**
 * Gives each block the prefix and row keys with which it was saved, whatever its section and rows
 * are named now. A block gets another prefix if its seats would take the names of other seats.
 * @param {Hall} hall
 * @param {Hall} saved
 * @returns {Hall}
 */
export function keepSeatNames(hall, saved) {
  const before = new Map(saved.items.filter(isBlock).map((block) => [block.id, block]));
  /** Unchanged blocks come first, and new ones last. @param {Block} block */
  const priority = (block) => {
    const old = before.get(block.id);
    return old ? Number(numbering(old) !== numbering(block)) : 2;
  };
  /** @type {Map<number, Block>} */
  const named = new Map();
  /** @type {Set<string>} */
  const taken = new Set();
  const blocks = hall.items
    .filter(isBlock)
    .map((block) => ({ ...block, rowKeys: keptRowKeys(block, before.get(block.id)) }));
  for (const block of blocks.sort((a, b) => priority(a) - priority(b))) {
    for (const prefix of prefixes(block, before.get(block.id))) {
      const candidate = prefix === block.prefix ? block : { ...block, prefix };
      const seats = seatsOf(candidate).flat();
      if (seats.some(({ name }) => taken.has(name))) continue;
      for (const { name } of seats) taken.add(name);
      named.set(block.id, candidate);
      break;
    }
  }
  return { ...hall, items: hall.items.map((item) => named.get(item.id) ?? item) };
}

/**
 * A row is the saved row at its position. If rows were added or removed at the front, it is the one
 * with its letter or number.
 * @param {Block} block
 * @param {Block} [old]
 */
function keptRowKeys(block, old) {
  if (!old || block.type === "table") return undefined;
  const [names, oldNames, oldKeys] = [rowNames(block), rowNames(old), rowKeys(old)];
  const byPosition = block.firstRow === old.firstRow || block.rows === old.rows;
  const taken = new Set(oldKeys);
  return names.map((name, index) => {
    const kept = oldKeys[byPosition ? index : oldNames.indexOf(name)];
    if (kept) return kept;
    let key = name;
    for (let number = 2; taken.has(key); number++) key = `${name}~${number}`;
    return key;
  });
}

/** @param {Block} block */
function numbering(block) {
  return JSON.stringify([rowKeys(block), seatNumbers(block)]);
}

/** The present names of the saved zones, by their saved name. @param {Hall} hall @param {Hall} saved */
export function zoneRenames(hall, saved) {
  /** @param {Hall} of @returns {[string, string][]} */
  const names = (of) => [
    ...of.zones.map(
      ({ id, serial, name }) => /** @type {[string, string]} */ ([`${id}.${serial}`, name]),
    ),
    ...standingAreas(of).map(({ id, label }) => /** @type {[string, string]} */ ([`${id}`, label])),
  ];
  const now = new Map(names(hall));
  return names(saved).flatMap(([key, from]) => {
    const to = now.get(key);
    return to === undefined ? [] : [{ from, to }];
  });
}

/** The values for `Block.prefix`, the preferred one first. @param {Block} block @param {Block} [old] */
function* prefixes({ section }, old) {
  const kept = old && (old.prefix ?? sectionKey(old.section));
  // The template of a seat name cannot contain literal braces.
  if (kept && kept !== sectionKey(section) && !/[{}]/.test(kept)) yield kept;
  yield undefined;
  const stem = section.replace(/[{}]/g, "").trim();
  for (let number = 2; ; number++) yield sectionKey(`${stem}~${number}`);
}
