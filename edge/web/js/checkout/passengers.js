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

/** @type {Record<Passenger, string>} */
export const PASSENGER_PLURALS = {
  adult: "Adults",
  child: "Children",
  student: "Students",
  senior: "Seniors",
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
 * Reads a form that has a number field for some types. The fields' limits report other values.
 * @param {Record<string, string>} values
 * @returns {Passenger[]}
 */
export function passengersIn(values) {
  return PASSENGER_TYPES.flatMap((type) => {
    const length = Math.min(Number(values[type]) || 0, MAX_PASSENGERS);
    return Array.from({ length }, () => type);
  });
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
