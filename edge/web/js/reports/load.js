// How full the trips are: by the period of departure, and on each leg.

import { staffRequest } from "../console/api.js";
import { stats, table } from "../console/ui.js";
import { h } from "../ui/dom.js";
import { dateAndTime, timeOfDay } from "../ui/format.js";
import { pagedList } from "../ui/paged-list.js";
import { barChart } from "./chart.js";
import { percent, periodLabel, rangeOf, reportPage, tablePanel } from "./page.js";

/** @import { Schema } from "#api" */
/** @typedef {Schema<"Load">} Load */
/** @typedef {Schema<"LegLoad">} Leg */
/** @typedef {Schema<"TripLoad">} Trip */

/** @type {{label: string, cell: (load: Load) => string | HTMLElement, numeric: boolean}[]} */
const LOAD_COLUMNS = [
  { label: "Sold", cell: ({ sold, capacity }) => `${sold} of ${capacity}`, numeric: true },
  { label: "Load factor", cell: ({ load_factor }) => gauge(load_factor), numeric: true },
];

/** @param {import("../console/frame.js").ConsoleContext} context */
export async function loadPage(context) {
  const range = rangeOf(context, 0, 13);
  const zone = context.org.time_zone;
  const query = new URLSearchParams(range);
  const [report, legs] = await Promise.all([
    staffRequest("GET", `/operator/reports/load?${query}`),
    pagedList(context.query, (page) =>
      staffRequest("GET", `/operator/reports/legs?${query}&page=${page}`),
    ),
  ]);
  const { total, periods } = report.data;
  const trips = legs.rows;
  if (!legs.meta.total) {
    const empty = h("p", "table-empty muted", "No trip departs on these days.");
    return reportPage(context, "/reports/load", range, empty);
  }
  const rows = periods.map((row) => ({ ...row, label: periodLabel(row, range, zone) }));
  const bars = rows.map(({ label, load_factor }) => ({ label, value: load_factor }));
  const served = rows.filter(({ capacity }) => capacity);
  const title = `Departures by ${range.by}`;
  return reportPage(
    context,
    "/reports/load",
    range,
    stats([
      { label: "Load factor", value: percent(total.load_factor) },
      { label: "Seats sold, all legs", value: `${total.sold}` },
      { label: "Capacity, all legs", value: `${total.capacity}` },
      { label: "Trips", value: `${legs.meta.total}${legs.meta.total_capped ? "+" : ""}` },
    ]),
    barChart(`Load factor by ${range.by}`, bars, percent, 1),
    tablePanel(
      "Trips and their legs",
      "legs",
      range,
      h("div", {}, ...trips.map((trip) => tripLegs(trip, zone))),
      legs.pager,
    ),
    tablePanel(
      title,
      "load",
      range,
      table(title, [{ label: "Period", cell: (row) => row.label }, ...LOAD_COLUMNS], served),
    ),
  );
}

/** @param {Trip} trip @param {string} zone */
function tripLegs({ title, total, legs }, zone) {
  const departs = dateAndTime(legs[0].departs_at, zone);
  const name = h("span", "trip-name", h("strong", {}, title), h("small", {}, departs));
  /** @type {{label: string, cell: (leg: Leg) => string}[]} */
  const columns = [
    { label: "Leg", cell: ({ origin, destination }) => `${origin} → ${destination}` },
    { label: "Departs", cell: ({ departs_at }) => timeOfDay(departs_at, zone) },
  ];
  return h(
    "details",
    "trip-legs",
    h("summary", {}, name, gauge(total.load_factor)),
    table(`Legs of ${title}, ${departs}`, [...columns, ...LOAD_COLUMNS], legs),
  );
}

/** @param {number | null} fraction */
function gauge(fraction) {
  const level = h("span");
  level.style.width = `${Math.min(fraction ?? 0, 1) * 100}%`;
  return h("span", "gauge", h("span", "gauge-track", level), h("span", {}, percent(fraction)));
}
