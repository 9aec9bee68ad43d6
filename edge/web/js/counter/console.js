// The console's pages for selling at the counter and for its totals.

import { staffRequest } from "../console/api.js";
import { consolePage, table, tabs } from "../console/ui.js";
import { staffReceiptsPage } from "../pages/receipts.js";
import { h } from "../ui/dom.js";
import { dateAndTime } from "../ui/format.js";
import { pagedList } from "../ui/paged-list.js";
import { owedAtCounter } from "./payout.js";
import { salePage } from "./sale.js";
import { takingsPage } from "./takings.js";

/** @type {import("../console/frame.js").Section[]} */
export const sections = [
  {
    label: "Counter",
    path: "/counter",
    permission: "counter",
    routes: [
      { path: /^\/counter$/, page: counterPage },
      { path: /^\/counter\/([\w-]+)$/, page: salePage },
      { path: /^\/receipts\/([\w-]+)$/, page: staffReceiptsPage },
    ],
  },
  {
    label: "Takings",
    path: "/takings",
    permission: ["counter", "reports"],
    routes: [{ path: /^\/takings$/, page: takingsPage }],
  },
];

/** @param {import("../console/frame.js").ConsoleContext} context */
async function counterPage({ org, query }) {
  const started = query.has("started");
  const filter = `on_sale=true&started=${started}&per_page=20`;
  const [{ rows, pager }, owed] = await Promise.all([
    pagedList(query, (page) => staffRequest("GET", `/operator/boarding?${filter}&page=${page}`)),
    owedAtCounter(query),
  ]);
  const list = table(
    started ? "Trips and shows that have started" : "Next trips and shows",
    [
      {
        label: "Trip or show",
        cell: (it) => h("a", { href: `#/console/counter/${it.show_id}` }, it.title),
      },
      { label: "Starts", cell: (it) => dateAndTime(it.starts_at, org.time_zone) },
      { label: "Tickets sold", cell: (it) => `${it.booked}`, numeric: true },
    ],
    rows,
    started ? "Nothing is under way." : "Nothing that is on sale starts later.",
  );
  const choice = tabs("Trips and shows", [
    { label: "Upcoming", href: "#/console/counter", current: !started },
    { label: "Already started", href: "#/console/counter?started", current: started },
  ]);
  const intro = "Sell for cash or by card, also to latecomers.";
  return consolePage("Counter", { intro }, owed, choice, list, pager);
}
