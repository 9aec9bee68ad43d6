// The subscription's limits and the metered usage.

import { staffRequest } from "../console/api.js";
import { consolePage, panel, table } from "../console/ui.js";
import { h } from "../ui/dom.js";
import { capitalised } from "./roles.js";

/** @import { Schema } from "#api" */
/** @typedef {Schema<"PlanLimits">} Limits */
/** @typedef {Schema<"MonthlyUsage">} Month */

const RESOURCES = /** @type {const} */ ([
  ["trips", "Open trips and shows"],
  ["vehicles", "Vehicles"],
  ["halls", "Halls"],
  ["schedules", "Schedules"],
  ["price_rules", "Price rules"],
  ["staff", "Staff and invitations"],
]);

/** @param {number | null} value */
const amount = (value) => value?.toLocaleString("en") ?? "Unlimited";

export async function planPage() {
  const [{ data }, plans] = await Promise.all([
    staffRequest("GET", "/orgs/usage"),
    staffRequest("GET", "/orgs/plans"),
  ]);
  const tiles = RESOURCES.map(([key, label]) => limitTile(label, data.used[key], data.limits[key]));
  return consolePage(
    "Plan and usage",
    { intro: `You are on the ${capitalised(data.plan)} plan. The shop's admin can change it.` },
    h("dl", "stats", ...tiles),
    panel("Usage by month", monthTable(data.months)),
    panel("Plans", planTable(plans.data)),
  );
}

/** @param {string} label @param {number} used @param {number | null} limit */
function limitTile(label, used, limit) {
  const meter =
    limit !== null &&
    h("meter", { value: used, max: limit, high: 0.9 * limit, "aria-label": `${label} used` });
  const total = h("small", {}, limit === null ? " no limit" : ` of ${amount(limit)}`);
  return h("div", "card", h("dt", {}, label), h("dd", {}, amount(used), total, meter));
}

/** @param {Month[]} months */
function monthTable(months) {
  /** @param {Month} row */
  const name = ({ month }) =>
    new Date(month).toLocaleString("en", { month: "long", year: "numeric", timeZone: "UTC" });
  return table(
    "Usage by month",
    [
      { label: "Month", cell: name },
      {
        label: "Trips and shows published",
        cell: (row) => amount(row.trips_published),
        numeric: true,
      },
      { label: "Tickets sold", cell: (row) => amount(row.tickets_sold), numeric: true },
      { label: "Check-ins", cell: (row) => amount(row.check_ins), numeric: true },
    ],
    months,
    "Usage appears here once you have published a trip or a show.",
  );
}

/** @param {{name: string, limits: Limits}[]} plans */
function planTable(plans) {
  const limits = [...RESOURCES, /** @type {const} */ (["places", "Places per trip or show"])].map(
    ([key, label]) => ({
      label,
      cell: (/** @type {{limits: Limits}} */ plan) => amount(plan.limits[key]),
      numeric: true,
    }),
  );
  return table(
    "Plans",
    [{ label: "Plan", cell: ({ name }) => h("strong", {}, capitalised(name)) }, ...limits],
    plans,
  );
}
