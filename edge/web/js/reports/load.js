// How full the trips are: by the period of departure, and on each leg.

import { staffRequest } from "../console/api.js";
import { stats, table } from "../console/ui.js";
import { h } from "../ui/dom.js";
import { dateAndTime, timeOfDay } from "../ui/format.js";
import { pagedList } from "../ui/paged-list.js";
import { barChart } from "./chart.js";
import { percent, periodLabel, rangeOf, reportPage, tablePanel } from "./page.js";

/** @import { Schema } from "#api" */
/** @import { Words } from "./words.js" */
/** @typedef {Schema<"Load">} Load */
/** @typedef {Schema<"LegLoad">} Leg */
/** @typedef {Schema<"TripLoad">} Trip */

/**
 * @param {Words} words
 * @returns {{label: string, cell: (load: Load) => string | HTMLElement, numeric: boolean}[]}
 */
function loadColumns(words) {
  return [
    { label: "Sold", cell: ({ sold, capacity }) => `${sold} of ${capacity}`, numeric: true },
    { label: words.load, cell: ({ load_factor }) => gauge(load_factor), numeric: true },
  ];
}

/** @param {import("./page.js").ReportContext} context */
export async function loadPage(context) {
  const { words } = context;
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
    const empty = h("p", "table-empty muted", words.none);
    return reportPage(context, "/reports/load", range, empty);
  }
  const rows = periods.map((row) => ({ ...row, label: periodLabel(row, range, zone) }));
  const bars = rows.map(({ label, load_factor }) => ({ label, value: load_factor }));
  const served = rows.filter(({ capacity }) => capacity);
  const title = `${words.starts} by ${range.by}`;
  return reportPage(
    context,
    "/reports/load",
    range,
    stats([
      { label: words.load, value: percent(total.load_factor) },
      { label: words.sold, value: `${total.sold}` },
      { label: words.capacity, value: `${total.capacity}` },
      { label: words.many, value: `${legs.meta.total}${legs.meta.total_capped ? "+" : ""}` },
    ]),
    barChart(`${words.load} by ${range.by}`, bars, percent, 1),
    tablePanel(
      words.list,
      "legs",
      range,
      h("div", {}, ...trips.map((trip) => tripLegs(trip, zone, words))),
      legs.pager,
    ),
    tablePanel(
      title,
      "load",
      range,
      table(title, [{ label: "Period", cell: (row) => row.label }, ...loadColumns(words)], served),
    ),
  );
}

/** @param {Trip} trip @param {string} zone @param {Words} words */
function tripLegs({ title, total, legs }, zone, words) {
  const departs = dateAndTime(legs[0].departs_at, zone);
  const name = h("span", "trip-name", h("strong", {}, title), h("small", {}, departs));
  // A show has one leg between two stops with these names, which mean nothing to its seller.
  const isShow = legs.length === 1 && legs[0].origin === "start" && legs[0].destination === "end";
  if (isShow) {
    const sold = h("span", "muted", `${total.sold} of ${total.capacity}`);
    return h("div", "trip-legs show-load", name, sold, gauge(total.load_factor));
  }
  /** @type {{label: string, cell: (leg: Leg) => string}[]} */
  const columns = [
    { label: "Leg", cell: ({ origin, destination }) => `${origin} → ${destination}` },
    { label: "Departs", cell: ({ departs_at }) => timeOfDay(departs_at, zone) },
  ];
  return h(
    "details",
    "trip-legs",
    h("summary", {}, name, gauge(total.load_factor)),
    table(`Legs of ${title}, ${departs}`, [...columns, ...loadColumns(words)], legs),
  );
}

/** @param {number | null} fraction */
function gauge(fraction) {
  const level = h("span");
  level.style.width = `${Math.min(fraction ?? 0, 1) * 100}%`;
  return h("span", "gauge", h("span", "gauge-track", level), h("span", {}, percent(fraction)));
}
