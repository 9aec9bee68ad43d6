// The console's pages for selling at the counter and for its totals.

import { consolePage, table } from "../console/ui.js";
import { read } from "../fleet/api.js";
import { staffReceiptsPage } from "../pages/receipts.js";
import { h } from "../ui/dom.js";
import { dateAndTime } from "../ui/format.js";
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
  const [trips, owed] = await Promise.all([read("/operator/boarding"), owedAtCounter(query)]);
  const list = table(
    "Next trips and shows",
    [
      {
        label: "Trip or show",
        cell: (it) => h("a", { href: `#/console/counter/${it.show_id}` }, it.title),
      },
      { label: "Starts", cell: (it) => dateAndTime(it.starts_at, org.time_zone) },
      { label: "Tickets sold", cell: (it) => `${it.booked}`, numeric: true },
    ],
    trips.filter((trip) => trip.on_sale),
    "Nothing is on sale.",
  );
  const intro =
    "Sell for cash or by card, also to latecomers. For a later date, start from the trip's page.";
  return consolePage("Counter", { intro }, owed, list);
}
