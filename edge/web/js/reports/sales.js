// Sales, revenue and conversion, separately for each currency.

import { staffRequest } from "../console/api.js";
import { stats, table } from "../console/ui.js";
import { h } from "../ui/dom.js";
import { money } from "../ui/format.js";
import { barChart } from "./chart.js";
import { percent, periodLabel, rangeOf, reportPage, tablePanel } from "./page.js";

/** @import { Schema } from "#api" */
/** @import { Range } from "./page.js" */

/** @typedef {Schema<"SalesFigures">} Figures */
/** @typedef {Schema<"CurrencySales">} CurrencySales */

/** @param {import("../console/frame.js").ConsoleContext} context */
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
    ...currencies.flatMap((sales) => inCurrency(sales, range, time_zone)),
  );
}

/** @param {CurrencySales} sales @param {Range} range @param {string} timeZone */
function inCurrency({ currency, total, periods }, range, timeZone) {
  /** @param {number} amount */
  const price = (amount) => money(amount, currency);
  /** @type {{label: string, text: (figures: Figures) => string}[]} */
  const figures = [
    { label: "Revenue", text: ({ revenue }) => price(revenue) },
    { label: "Paid", text: ({ paid }) => price(paid) },
    { label: "Refunded", text: ({ refunded }) => price(refunded) },
    { label: "Tickets sold", text: ({ tickets }) => `${tickets}` },
    { label: "Tickets cancelled", text: ({ cancelled_tickets }) => `${cancelled_tickets}` },
    { label: "Conversion", text: ({ conversion }) => percent(conversion) },
  ];
  if (periods.some((row) => row.other_returns)) {
    figures.splice(3, 0, { label: "Other returns", text: (row) => price(row.other_returns ?? 0) });
  }
  const rows = periods.map((row) => ({ ...row, label: periodLabel(row, range, timeZone) }));
  /** @param {"revenue" | "tickets"} name */
  const bars = (name) => rows.map((row) => ({ label: row.label, value: row[name] }));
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
  const columns = figures.map(({ label, text }) => ({ label, cell: text, numeric: true }));
  return [
    stats(figures.map(({ label, text }) => ({ label, value: text(total) }))),
    h(
      "div",
      "charts",
      barChart(`Revenue in ${currency}`, bars("revenue"), price),
      barChart(`Tickets sold in ${currency}`, bars("tickets"), String),
    ),
    tablePanel(
      title,
      "sales",
      range,
      table(title, [{ label: "Period", cell: (row) => row.label }, ...columns], active),
    ),
  ];
}
