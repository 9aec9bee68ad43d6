// Sales, revenue and conversion, separately for each currency.

import { staffRequest } from "../console/api.js";
import { stats, table } from "../console/ui.js";
import { h } from "../ui/dom.js";
import { money } from "../ui/format.js";
import { barChart } from "./chart.js";
import { percent, periodLabel, rangeOf, reportPage, tablePanel } from "./page.js";
import { ticketFigures, ticketsSold } from "./tickets.js";

/** @import { Schema } from "#api" */
/** @import { Range } from "./page.js" */

/** @typedef {Schema<"SalesFigures">} Figures */
/** @typedef {Schema<"CurrencySales">} CurrencySales */

/** @param {import("./page.js").ReportContext} context */
export async function salesPage(context) {
  const range = rangeOf(context, -13, 0);
  const path = /** @type {const} */ (`/operator/reports/sales?${new URLSearchParams(range)}`);
  const { up_to_date, time_zone, currencies } = (await staffRequest("GET", path)).data;
  return reportPage(
    context,
    "/reports",
    range,
    !up_to_date && h("p", "notice info", "The newest orders are still being counted."),
    !currencies.length &&
      h("p", "table-empty muted", "Nothing was reserved or sold on these days."),
    ...currencies.flatMap((sales) => inCurrency(sales, range, time_zone, currencies.length > 1)),
  );
}

/**
 * @param {CurrencySales} sales
 * @param {Range} range
 * @param {string} timeZone
 * @param {boolean} hasOthers Whether the page also has sales in other currencies.
 */
function inCurrency({ currency, total, periods }, range, timeZone, hasOthers) {
  /** @param {number} amount */
  const price = (amount) => money(amount, currency);
  /** @type {{label: string, cell: (figures: Figures) => string}[]} */
  const figures = [
    { label: "Revenue", cell: ({ revenue }) => price(revenue) },
    { label: "Paid", cell: ({ paid }) => price(paid) },
    { label: "Refunded", cell: ({ refunded }) => price(refunded) },
    ...ticketFigures(periods),
    { label: "Conversion", cell: ({ conversion }) => percent(conversion) },
  ];
  if (periods.some((row) => row.other_returns)) {
    figures.splice(3, 0, { label: "Other returns", cell: (row) => price(row.other_returns ?? 0) });
  }
  const rows = periods.map((row) => ({ ...row, label: periodLabel(row, range, timeZone) }));
  /** @param {(figures: Figures) => number} value */
  const bars = (value) => rows.map((row) => ({ label: row.label, value: value(row) }));
  const revenue = bars((row) => row.revenue);
  const active = rows.filter(
    (row) =>
      row.reservations ||
      row.tickets ||
      row.cancelled_tickets ||
      row.paid ||
      row.refunded ||
      row.other_returns,
  );
  const title = `Sales in ${currency} by ${range.by}`;
  const ticketsTitle = hasOthers ? `Tickets sold (${currency} orders)` : "Tickets sold";
  const columns = figures.map((figure) => ({ ...figure, numeric: true }));
  return [
    stats(figures.map(({ label, cell }) => ({ label, value: cell(total) }))),
    h(
      "div",
      "charts",
      barChart(`Revenue in ${currency}`, revenue, price),
      barChart(ticketsTitle, bars(ticketsSold), String),
    ),
    tablePanel(
      title,
      "sales",
      range,
      table(title, [{ label: "Period", cell: (row) => row.label }, ...columns], active),
    ),
  ];
}
