// The fleet's objects, and requests that several of its pages make.

import { hasCode, newIdempotencyKey } from "../api/http.js";
import { staffRequest } from "../console/api.js";
import { openDialog } from "../console/ui.js";
import { h } from "../ui/dom.js";
import { describeError } from "../ui/errors.js";
import { submitButton } from "../ui/form.js";

/** @import { Show } from "../api/types.js" */

/** @typedef {{zone: string | null, amount: number, per_leg: number}} Price */
/** @typedef {{user_id: string, duty: string}} CrewMember */
/** @typedef {{user_id: string, full_name: string}} StaffMember */
/** @typedef {{id: string, plate: string, name: string, capacity: number, zones: string[]}} Bus */
/**
 * @typedef {object} RouteStop
 * @property {string} name
 * @property {number} minutes
 * @property {number} dwell_minutes
 * @property {string} time_zone
 * @property {boolean} [no_boarding]
 * @property {boolean} [no_alighting]
 */
/** @typedef {{id: string, name: string, stops: RouteStop[]}} Route */
/**
 * @typedef {object} TripDetails
 * @property {"on_sale" | "hidden" | "unpriced" | "departed" | "cancelled" | "removed"} state
 * @property {string | null} cancel_reason
 * @property {Price[]} prices
 * @property {string[]} zones
 * @property {number} capacity
 * @property {number} tickets
 * @property {string | null} bus_id
 * @property {string | null} plate
 * @property {string | null} schedule_id
 * @property {boolean} follows_schedule
 * @property {CrewMember[]} crew
 */
/** @typedef {Show & TripDetails} Trip */

/** @param {string} path */
export async function read(path) {
  return (await staffRequest("GET", path)).data;
}

/** Reads every page of a list. @param {string} path */
export async function readAll(path) {
  const rows = [];
  for (let page = 1; ; page++) {
    const { data, meta } = await staffRequest("GET", `${path}?per_page=100&page=${page}`);
    rows.push(...data);
    if (page * 100 >= meta.total) return rows;
  }
}

/** @param {string} method @param {string} path @param {object} [body] */
export async function write(method, path, body) {
  return (await staffRequest(method, path, { body, key: newIdempotencyKey() })).data;
}

/**
 * Runs a change. If it would end bookings, asks before running it again with `force`.
 * @param {(force: boolean) => Promise<unknown>} change
 */
export async function askingToForce(change) {
  try {
    await change(false);
  } catch (error) {
    if (!hasCode(error, "BOOKINGS_AFFECTED")) throw error;
    const text = `${describeError(error)} The passengers are notified and refunded in full.`;
    const confirm = submitButton("Yes, refund them", "destructive");
    openDialog("End bookings?", confirm, () => change(true), [h("p", "muted", text)]);
  }
}

/** @param {string} path Below #/console. */
export function go(path) {
  if (location.hash === `#/console${path}`) dispatchEvent(new HashChangeEvent("hashchange"));
  else location.assign(`#/console${path}`);
}
