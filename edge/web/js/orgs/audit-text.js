// Audit entries in words.

import { dateAndTime, dayText, joined, money } from "../ui/format.js";
import { capitalised } from "./roles.js";

/**
 * @typedef {object} Context
 * @property {Record<string, import("#api").Schema<"AuditLabel">>} labels The names for ids.
 * @property {string} timeZone
 * @property {string} [currency]
 */

/** @type {Record<string, string>} */
const NOUNS = {
  api_key: "API key",
  bus: "vehicle",
  org: "organisation",
  check_in: "check-in",
  queue: "waiting room",
};
const OPAQUE_ID = /^([\da-f]{8}(-[\da-f]{4}){3}-[\da-f]{12}(\.\S+)?|[\da-f]{32,})$/;
const DAY = /^\d{4}-(0[1-9]|1[0-2])-(0[1-9]|[12]\d|3[01])$/;
const INSTANT = /^\d{4}-\d\d-\d\dT[\d:.]+Z$/;
const AMOUNTS = ["amount", "fee", "exchange_fee", "per_leg", "price"];
const MAX_ITEMS = 12;

/** @param {string} name */
export function words(name) {
  return name.replaceAll("_", " ");
}

/** @param {string} action */
export function actionText(action) {
  const [noun, verb = ""] = action.split(".");
  return `${capitalised(NOUNS[noun] ?? words(noun))}: ${words(verb)}`;
}

/** The reverse of `actionText`. @param {string} text */
export function actionOf(text) {
  const [noun, verb] = text.toLowerCase().split(": ");
  const stored = Object.keys(NOUNS).find((key) => NOUNS[key].toLowerCase() === noun);
  return `${stored ?? noun}.${verb}`.replaceAll(" ", "_");
}

/**
 * Empty for an id whose object no longer exists.
 * @param {string} id
 * @param {Context} context
 */
export function labelOf(id, { labels, timeZone }) {
  if (!Object.hasOwn(labels, id)) return OPAQUE_ID.test(id) ? "" : id;
  return joined(labels[id].text, dateAndTime(labels[id].starts_at ?? null, timeZone));
}

/**
 * One `name: value` for each detail that has a value.
 * @param {unknown} details
 * @param {Context} context
 * @returns {string[]}
 */
export function detailLines(details, context) {
  if (typeof details !== "object") return [`${details}`];
  const fields = /** @type {Record<string, unknown>} */ (details ?? {});
  const currency = typeof fields.currency === "string" ? fields.currency : context.currency;
  return Object.entries(fields).flatMap(([name, value]) => {
    if (name === "currency" && "amount" in fields) return [];
    if (name === "seats" && "seat_labels" in fields) return [];
    const text = valueText(name, value, { ...context, currency });
    const term = name === "seat_labels" ? "seats" : name.replace(/(?<!tax)_(id|ms|s|minutes)$/, "");
    return text ? [`${term === "bus" ? NOUNS.bus : words(term)}: ${text}`] : [];
  });
}

/** @param {string} name @param {unknown} value @param {Context} context @returns {string} */
function valueText(name, value, context) {
  if (typeof value === "boolean") return value ? "yes" : "no";
  if (typeof value === "number") return numberText(name, value, context);
  if (typeof value === "string") {
    if (DAY.test(value)) return dayText(value);
    return INSTANT.test(value) ? dateAndTime(value, context.timeZone) : labelOf(value, context);
  }
  if (Array.isArray(value)) {
    const items = value.map((item) => valueText(name, item, context)).filter(Boolean);
    const rest = items.splice(MAX_ITEMS).length;
    return items.join(name === "seat_labels" ? "; " : ", ") + (rest ? ` and ${rest} more` : "");
  }
  const text = detailLines(value, context).join(", ");
  return text && `(${text})`;
}

/** @param {string} name @param {number} value @param {Context} context */
function numberText(name, value, { currency = "" }) {
  if (AMOUNTS.includes(name)) {
    return /^[A-Z]{3}$/.test(currency) ? money(value, currency) : `${value} minor units`;
  }
  if (name.endsWith("_stop")) return `no. ${value + 1}`;
  if (name.endsWith("_minutes")) return value % 60 ? `${value} min` : `${value / 60} h`;
  if (!/_m?s$/.test(name)) return `${value}`;
  const seconds = name.endsWith("_ms") ? value / 1000 : value;
  return seconds % 60 ? `${seconds} s` : `${seconds / 60} min`;
}
