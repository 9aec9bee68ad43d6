// Keeps the names of saved seats, by which a show's bookings find them in a new plan.

import { isBlock, rowNames, seatNumbers, seatsOf, sectionKey } from "./model.js";

/** @import { Block, Hall } from "./model.js" */

/**
 * Gives each block the prefix with which it was saved, whatever its section is named now. A block
 * gets another prefix if its seats would take the names of other seats.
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
  for (const block of hall.items.filter(isBlock).sort((a, b) => priority(a) - priority(b))) {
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

/** @param {Block} block */
function numbering(block) {
  return JSON.stringify([rowNames(block), seatNumbers(block)]);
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
