// Passenger types, which an organisation's price rules can price differently.

/** @import { Passenger, ZoneFares } from "../api/types.js" */

export const MAX_PASSENGERS = 10;

/** @type {Record<Passenger, string>} */
export const PASSENGER_LABELS = {
  adult: "Adult",
  child: "Child",
  student: "Student",
  senior: "Senior",
};

export const PASSENGER_TYPES = /** @type {Passenger[]} */ (Object.keys(PASSENGER_LABELS));

/**
 * Reads `passengers=adult,child`, or a number of adults.
 * @param {URLSearchParams} query
 * @returns {Passenger[]}
 */
export function passengersOf(query) {
  const text = query.get("passengers") ?? "";
  if (/^\d+$/.test(text)) return Array(Math.min(Number(text), MAX_PASSENGERS)).fill("adult");
  const types = text.split(",").flatMap((word) => PASSENGER_TYPES.filter((type) => type === word));
  return types.slice(0, MAX_PASSENGERS);
}

/**
 * Adults, the types that have a price of their own, and those already chosen.
 * @param {ZoneFares[]} fares
 * @param {Passenger[]} chosen
 */
export function offeredTypes(fares, chosen) {
  return PASSENGER_TYPES.filter(
    (type) =>
      type === "adult" ||
      chosen.includes(type) ||
      fares.some(({ prices }) => type in prices && prices[type] !== prices.adult),
  );
}
