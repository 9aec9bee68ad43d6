// The counter's totals by day and staff member.

import { consolePage, stats, table } from "../console/ui.js";
import { go, read } from "../fleet/api.js";
import { today } from "../fleet/fields.js";
import { may } from "../orgs/roles.js";
import { h } from "../ui/dom.js";
import { alertBox, describeError } from "../ui/errors.js";
import { button, field, form, submitButton } from "../ui/form.js";
import { dayText, money } from "../ui/format.js";

/** @typedef {import("#api").Schema<"CounterTotal">} Total */

/** @param {import("../console/frame.js").ConsoleContext} context */
export async function takingsPage({ org, query }) {
  const from = query.get("from") ?? today(org.time_zone);
  const to = query.get("to") ?? from;
  const filters = h(
    "div",
    "filters period",
    field("First day", { name: "from", type: "date", required: true, value: from }),
    field("Last day", { name: "to", type: "date", required: true, value: to }),
    submitButton("Show", "secondary"),
  );
  const content = await read(`/operator/counter/totals?${new URLSearchParams({ from, to })}`).then(
    (totals) => [sums(totals), cashTable(totals), cardTable(totals) || null],
    (error) => [alertBox(describeError(error))],
  );
  const intro = may("reports")
    ? "Cash, cards and complimentary tickets by day and staff member."
    : "Your sales at the counter by day.";
  return consolePage(
    "Takings",
    { intro, actions: [button("Print", () => print())] },
    form((values) => go(`/takings?${new URLSearchParams(values)}`), filters),
    ...content,
  );
}

/** @param {Total} total */
function netCash({ taken, paid_back }) {
  return taken - paid_back;
}

/** @param {Total} total */
function netCard({ terminal_taken, terminal_paid_back }) {
  return (terminal_taken ?? 0) - (terminal_paid_back ?? 0);
}

/** @param {Total[]} totals */
function hasCards(totals) {
  return totals.some((it) => it.terminal_tickets || it.terminal_taken || it.terminal_paid_back);
}

/** @param {Total[]} totals */
function sums(totals) {
  const figures = [...new Set(totals.map((total) => total.currency))].flatMap((currency) => {
    const own = totals.filter((total) => total.currency === currency);
    /** @param {string} name @param {(total: Total) => number} net */
    const figure = (name, net) => {
      const sum = own.reduce((sum, total) => sum + net(total), 0);
      return { label: `${name} in ${currency}`, value: money(sum, currency) };
    };
    const cash = figure("Net cash", netCash);
    return hasCards(own) ? [cash, figure("Net by card", netCard)] : [cash];
  });
  return figures.length > 0 && stats(figures);
}

/** @param {string} label @param {(total: Total) => number} amount */
function amountColumn(label, amount) {
  const cell = (/** @type {Total} */ total) => money(amount(total), total.currency);
  return { label, cell, numeric: true };
}

const DAY_AND_STAFF = [
  { label: "Day", cell: (/** @type {Total} */ it) => dayText(it.day) },
  { label: "Staff member", cell: (/** @type {Total} */ it) => it.staff_name || "Deleted account" },
];

/** @param {Total[]} totals */
function cashTable(totals) {
  return table(
    "Takings",
    [
      ...DAY_AND_STAFF,
      { label: "Tickets for cash", cell: (it) => `${it.tickets}`, numeric: true },
      { label: "Complimentary", cell: (it) => `${it.complimentary}`, numeric: true },
      amountColumn("Cash taken", (it) => it.taken),
      amountColumn("Cash paid back", (it) => it.paid_back),
      amountColumn("Net cash", netCash),
    ],
    totals,
    "No sales at the counter on these days.",
  );
}

/** @param {Total[]} totals */
function cardTable(totals) {
  const rows = totals.filter((total) => hasCards([total]));
  if (rows.length === 0) return false;
  return table(
    "Takings by card",
    [
      ...DAY_AND_STAFF,
      { label: "Tickets by card", cell: (it) => `${it.terminal_tickets ?? 0}`, numeric: true },
      amountColumn("Taken by card", (it) => it.terminal_taken ?? 0),
      amountColumn("Paid back to cards", (it) => it.terminal_paid_back ?? 0),
      amountColumn("Net by card", netCard),
    ],
    rows,
    "",
  );
}
