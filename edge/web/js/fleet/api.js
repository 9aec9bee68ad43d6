// The fleet's objects, and requests that several of its pages make.

import { ApiError } from "../api/http.js";
import { staffRequest } from "../console/api.js";
import { openDialog } from "../console/ui.js";
import { h } from "../ui/dom.js";
import { submitButton } from "../ui/form.js";
import { count } from "../ui/format.js";
import { wholeList } from "../ui/paged-list.js";

/** @import { Body, Data, Method, PagedPath, Path, Schema } from "#api" */

/** @typedef {Schema<"Price">} Price */
/** @typedef {Schema<"CrewMember">} CrewMember */
/** @typedef {Schema<"StaffMember">} StaffMember */
/** @typedef {Schema<"Bus">} Bus */
/** @typedef {Schema<"RouteStop">} RouteStop */
/** @typedef {Schema<"Route">} Route */
/** @typedef {Schema<"CatalogTrip">} Trip */

/** What the consent to a new timetable means for the bookings that do not fit. */
export const CONSEQUENCES =
  "Paid bookings stay, and their buyers are told and can take a full refund. " +
  "Unpaid reservations end.";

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
  /** @type {(paging: string) => Promise<{data: unknown[], meta: Schema<"Meta">}>} */
  const readPage = (paging) => staffRequest("GET", `${list}?${paging}`);
  return /** @type {Data<"GET", P>} */ (await wholeList(readPage));
}

/**
 * @template {Method} M
 * @template {string} P
 * @param {M} method
 * @param {Path<M, P>} path
 * @param {Body<M, P>} [body]
 */
export async function write(method, path, body) {
  return (await staffRequest(method, path, { body })).data;
}

/**
 * Runs a change. If its preview or its refusal says that bookings would lose places, asks first.
 * @param {(consent: {force: boolean, plan_id?: string}) => Promise<unknown>} change
 * @param {Schema<"TimetablePlan">} [preview]
 */
export async function askingToForce(change, preview) {
  /** @param {string} [plan_id] */
  const attempt = (plan_id) =>
    change({ force: Boolean(plan_id), plan_id }).then(() => null, refusedPlan);
  let plan = preview && preview.bookings + preview.shrunk > 0 ? preview : await attempt();
  if (!plan) return;
  const text = h("p", "muted", describePlan(plan));
  const submit = async () => {
    plan = await attempt(plan?.plan_id);
    if (!plan) return;
    text.textContent = describePlan(plan);
    throw new Error("The bookings have changed. Check the new number, then confirm again.");
  };
  openDialog("Change bookings?", submitButton("Yes, change them", "destructive"), submit, [text]);
}

/** @param {unknown} error */
function refusedPlan(error) {
  if (!(error instanceof ApiError) || error.code !== "BOOKINGS_AFFECTED") throw error;
  return /** @type {Schema<"TimetablePlan">} */ (error.details);
}

/** @param {Schema<"TimetablePlan">} plan */
function describePlan({ bookings, shrunk }) {
  const allocations = shrunk > 0 ? ` and shrinks ${count(shrunk, "allocation")}` : "";
  return `This takes seats or stops from ${count(bookings, "booking")}${allocations}. ${CONSEQUENCES} If a whole day is withdrawn, its bookings end and are refunded.`;
}

/** @param {string} path Below #/console. */
export function go(path) {
  if (location.hash === `#/console${path}`) dispatchEvent(new HashChangeEvent("hashchange"));
  else location.assign(`#/console${path}`);
}
