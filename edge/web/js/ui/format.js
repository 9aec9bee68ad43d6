// Prices and times as text. Times are in the shop's time zone unless another is given.

import { moneyFormat } from "../../picker/money.js";
import { shop } from "../api/shop.js";

export { currencyDigits } from "../../picker/money.js";

export const LOCALE = navigator.languages.find((tag) => /^en-[A-Z]{2}$/.test(tag)) ?? "en-GB";
const DAY_MS = 86_400_000;

/** @param {number} amount In minor units. @param {string} currency */
export function money(amount, currency) {
  return moneyFormat(LOCALE, currency)(amount);
}

/** @param {number} number @param {string} noun */
export function count(number, noun) {
  return `${number.toLocaleString(LOCALE)} ${noun}${number === 1 ? "" : "s"}`;
}

/**
 * Joins the parts that are present.
 * @param {...(string | false | null | undefined)} parts
 */
export function joined(...parts) {
  return parts.filter(Boolean).join(" · ");
}

/** @param {string | null} time @param {Intl.DateTimeFormatOptions} fields */
export function datePart(time, fields, timeZone = shop.time_zone) {
  return time ? new Date(time).toLocaleString(LOCALE, { ...fields, timeZone }) : "";
}

/** @param {string | null} time */
export function timeOfDay(time, timeZone = shop.time_zone) {
  return datePart(time, { timeStyle: "short" }, timeZone);
}

/** @param {string | null} time */
export function dateAndTime(time, timeZone = shop.time_zone) {
  const date = datePart(
    time,
    {
      weekday: "short",
      day: "numeric",
      month: "short",
      year: "numeric",
    },
    timeZone,
  );
  return joined(date, timeOfDay(time, timeZone));
}

/** @param {string} day YYYY-MM-DD */
export function dayText(day) {
  return datePart(day, { dateStyle: "medium" }, "UTC");
}

/** @param {string | null} start @param {string | null} end */
export function duration(start, end) {
  if (!start || !end) return "";
  const minutes = Math.round((Date.parse(end) - Date.parse(start)) / 60_000);
  return minutes < 60 ? `${minutes} min` : `${Math.floor(minutes / 60)} h ${minutes % 60} min`;
}

/**
 * The instants at which a day starts and ends.
 * @param {string} date YYYY-MM-DD
 */
export function dayBounds(date, timeZone = shop.time_zone) {
  return [Date.parse(date), Date.parse(date) + DAY_MS].map((midnight) => {
    // The offset can change around midnight, so the offsets before and after are both tried.
    const starts = [-DAY_MS, DAY_MS].map(
      (shift) => midnight - utcOffsetMs(midnight + shift, timeZone),
    );
    const valid = starts.filter((start) => start + utcOffsetMs(start, timeZone) >= midnight);
    return new Date(Math.min(...valid)).toISOString();
  });
}

/** @param {number} instant @param {string} timeZone */
function utcOffsetMs(instant, timeZone) {
  const text = new Date(instant).toLocaleString("en", {
    timeZone,
    timeZoneName: "longOffset",
  });
  return -Date.parse(`1970-01-01T00:00${/[+-]\d\d:\d\d/.exec(text)?.[0] ?? "Z"}`);
}
