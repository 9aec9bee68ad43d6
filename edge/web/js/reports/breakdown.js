// The sales of some days, by show or by route.

import { staffRequest } from "../console/api.js";
import { stats, table } from "../console/ui.js";
import { h } from "../ui/dom.js";
import { dateAndTime, money } from "../ui/format.js";
import { pagedList } from "../ui/paged-list.js";
import { rangeOf, reportPage, tablePanel } from "./page.js";
import { ticketFigures } from "./tickets.js";

/** @typedef {import("#api").Schema<"GroupSales">} Row */

/** @type {{label: string, cell: (row: Row) => string}[]} */
const AMOUNTS = [
  { label: "Paid", cell: (row) => money(row.paid, row.currency) },
  { label: "Refunded", cell: (row) => money(row.refunded, row.currency) },
  { label: "Other returns", cell: (row) => money(row.other_returns ?? 0, row.currency) },
  { label: "Revenue", cell: (row) => money(row.revenue, row.currency) },
];

/** @param {import("./page.js").ReportContext} context */
export async function breakdownPage(context) {
  const report = context.id === "shows" ? "shows" : "routes";
  const { from, to } = rangeOf(context, -13, 0);
  const query = new URLSearchParams({ from, to });
  // Read first, so that the rows are complete if it is up to date.
  const sales = (await staffRequest("GET", `/operator/reports/sales?${query}`)).data;
  const { rows, pager } = await pagedList(context.query, (page) =>
    staffRequest("GET", `/operator/reports/${report}?${query}&page=${page}`),
  );
  const label = report === "shows" ? context.words.one : context.words.group;
  /** @param {Row} row */
  const cell = ({ name, starts_at }) =>
    h("div", {}, name, h("div", "muted", dateAndTime(starts_at, sales.time_zone)));
  const figures = [...ticketFigures(rows), ...AMOUNTS];
  const columns = [{ label, cell }, ...figures.map((column) => ({ ...column, numeric: true }))];
  const totals = sales.currencies.map(({ currency, total }) => ({
    label: `Revenue in ${currency}`,
    value: money(total.revenue, currency),
  }));
  const title = `Sales by ${label.toLowerCase()}`;
  return reportPage(
    context,
    `/reports/${report}`,
    { from, to },
    !sales.up_to_date && h("p", "notice info", "The newest orders are still being counted."),
    totals.length > 0 && stats(totals),
    tablePanel(
      title,
      report,
      { from, to },
      h(
        "p",
        "muted",
        "Sales and refunds count on the day on which they were made. An exchange moves its money to the new date.",
      ),
      table(title, columns, rows, "Nothing was reserved or sold on these days."),
      pager,
    ),
  );
}
