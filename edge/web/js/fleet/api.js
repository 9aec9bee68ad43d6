// The fleet's objects, and requests that several of its pages make.

import { hasCode, newIdempotencyKey } from "../api/http.js";
import { staffRequest } from "../console/api.js";
import { openDialog } from "../console/ui.js";
import { h } from "../ui/dom.js";
import { describeError } from "../ui/errors.js";
import { submitButton } from "../ui/form.js";

/** @import { Body, Data, Method, PagedPath, Path, Schema } from "#api" */

/** @typedef {Schema<"Price">} Price */
/** @typedef {Schema<"CrewMember">} CrewMember */
/** @typedef {Schema<"StaffMember">} StaffMember */
/** @typedef {Schema<"Bus">} Bus */
/** @typedef {Schema<"RouteStop">} RouteStop */
/** @typedef {Schema<"Route">} Route */
/** @typedef {Schema<"CatalogTrip">} Trip */

/**
 * @template {string} P
 * @param {Path<"GET", P>} path
 */
export async function read(path) {
  return (await staffRequest("GET", path)).data;
}

/**
 * Reads every page of a list.
 * @template {PagedPath} P
 * @param {P} path
 */
export async function readAll(path) {
  /** @type {PagedPath} */
  const list = path;
  const rows = [];
  for (let page = 1; ; page++) {
    const { data, meta } = await staffRequest("GET", `${list}?per_page=100&page=${page}`);
    rows.push(...data);
    if (page * 100 >= meta.total) return /** @type {Data<"GET", P>} */ (rows);
  }
}

/**
 * @template {Method} M
 * @template {string} P
 * @param {M} method
 * @param {Path<M, P>} path
 * @param {Body<M, P>} [body]
 */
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
