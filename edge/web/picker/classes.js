// Predicts the fare class that the cluster gives each hold under `cheapest_class`.

/** @typedef {{name: string, zone?: string | null, places: number}} ClassStock */
/** A hold as the zone of each of its places. @typedef {string[]} Places */

/** A seating counts a class's places up to this, or to the most seats per hold. */
const MAX_COUNTED = 100;

/**
 * Each hold gets the first class that has room for all its places, and uses that room up.
 * @param {{classes: ClassStock[], rules: {max_seats_per_hold: number}}} seating
 * @param {Places[]} holds
 * @returns {(string | null)[]} Null if no class has room.
 */
export function cheapestClasses({ classes, rules }, holds) {
  const counted = Math.min(MAX_COUNTED, rules.max_seats_per_hold);
  const stock = classes.map((it) => ({
    ...it,
    places: it.places < counted ? it.places : Infinity,
  }));
  /** @param {string} name @param {string} zone */
  const entry = (name, zone) => stock.find((it) => it.name === name && (it.zone ?? zone) === zone);
  return holds.map((places) => {
    for (const { name } of stock) {
      const used = places.flatMap((zone) => entry(name, zone) ?? []);
      const hasRoom = used.every((one) => one.places >= used.filter((it) => it === one).length);
      if (used.length < places.length || !hasRoom) continue;
      for (const one of used) one.places--;
      return name;
    }
    return null;
  });
}
