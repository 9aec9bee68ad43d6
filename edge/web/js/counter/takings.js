// The counter's totals by day and staff member.

import { consolePage, stats, table } from "../console/ui.js";
import { go, read } from "../fleet/api.js";
import { today } from "../fleet/fields.js";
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
    (totals) => [sums(totals), totalTable(totals)],
    (error) => [alertBox(describeError(error))],
  );
  const intro = org.permissions.includes("reports")
    ? "Cash and complimentary tickets by day and staff member."
    : "Your sales at the counter by day.";
  return consolePage(
    "Takings",
    { intro, actions: [button("Print", () => print())] },
    form((values) => go(`/takings?${new URLSearchParams(values)}`), filters),
    ...content,
  );
}

/** @param {Total[]} totals */
function sums(totals) {
  const figures = [...new Set(totals.map((total) => total.currency))].map((currency) => {
    const own = totals.filter((total) => total.currency === currency);
    const sum = own.reduce((sum, { taken, paid_back }) => sum + taken - paid_back, 0);
    return { label: `Net cash in ${currency}`, value: money(sum, currency) };
  });
  return figures.length > 0 && stats(figures);
}

/** @param {Total[]} totals */
function totalTable(totals) {
  return table(
    "Takings",
    [
      { label: "Day", cell: (it) => dayText(it.day) },
      { label: "Staff member", cell: (it) => it.staff_name || "Deleted account" },
      { label: "Tickets sold", cell: (it) => `${it.tickets}`, numeric: true },
      { label: "Complimentary", cell: (it) => `${it.complimentary}`, numeric: true },
      { label: "Taken", cell: (it) => money(it.taken, it.currency), numeric: true },
      { label: "Paid back", cell: (it) => money(it.paid_back, it.currency), numeric: true },
      {
        label: "Net cash",
        cell: (it) => money(it.taken - it.paid_back, it.currency),
        numeric: true,
      },
    ],
    totals,
    "No sales at the counter on these days.",
  );
}
