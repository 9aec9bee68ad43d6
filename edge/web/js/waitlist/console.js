// The console's view of the organisation's waitlists.

import { staffCommand, staffRequest } from "../console/api.js";
import { confirmAction, consolePage, table } from "../console/ui.js";
import { reloadPage } from "../router.js";
import { h } from "../ui/dom.js";
import { dateAndTime, joined } from "../ui/format.js";
import { pagedList } from "../ui/paged-list.js";
import { partyOf, placeOf, stageBadge, stageOf } from "./entry.js";

/** @import { Schema } from "#api" */
/** @import { ConsoleContext } from "../console/frame.js" */
/** @typedef {Schema<"WaitingParty">} Party */

/** @type {import("../console/frame.js").Section[]} */
export const sections = [
  {
    label: "Waitlists",
    path: "/waitlist",
    permission: "orders",
    routes: [
      { path: /^\/waitlist$/, page: overviewPage },
      { path: /^\/waitlist\/([\w-]+)$/, page: partiesPage },
    ],
  },
];

/** @param {ConsoleContext} context */
async function overviewPage({ query, org }) {
  const { rows, pager } = await pagedList(query, (page) =>
    staffRequest("GET", `/operator/waitlists?page=${page}`),
  );
  const intro = "Seats that you free or add are offered to waiting buyers first.";
  const list = table(
    "Waitlists",
    [
      {
        label: "Trip or show",
        cell: (row) => h("a", { href: `#/console/waitlist/${row.show_id}` }, row.title),
      },
      { label: "Starts", cell: (row) => dateAndTime(row.starts_at, org.time_zone) },
      { label: "Parties waiting", numeric: true, cell: (row) => `${row.waiting_parties}` },
      { label: "People waiting", numeric: true, cell: (row) => `${row.waiting_passengers}` },
      { label: "Offers made", numeric: true, cell: (row) => `${row.offers}` },
      { label: "Booked", numeric: true, cell: (row) => `${row.booked}` },
    ],
    rows,
    "No buyer has joined a waitlist yet.",
  );
  return consolePage("Waitlists", { intro }, list, pager);
}

/** @param {ConsoleContext} context */
async function partiesPage({ id, query, org }) {
  const { rows, pager } = await pagedList(query, (page) =>
    staffRequest("GET", `/operator/waitlists/${id}?page=${page}`),
  );
  const list = table(
    "Parties",
    [
      { label: "Position", cell: (party) => `${party.position ?? "–"}` },
      { label: "Buyer", cell: (party) => party.full_name },
      { label: "Waits for", cell: (party) => joined(placeOf(party), partyOf(party)) },
      { label: "Joined", cell: (party) => dateAndTime(party.created_at, org.time_zone) },
      { label: "Status", cell: stageBadge },
      { label: "Action", cell: (party) => stageOf(party) === "waiting" && removeButton(party) },
    ],
    rows,
    "No buyer has joined this waitlist.",
  );
  const header = {
    intro: "Free seats go to the first party that they fit. Positions count all sales channels.",
    back: { label: "All waitlists", href: "#/console/waitlist" },
  };
  const title = rows[0] ? `Waitlist: ${rows[0].title}` : "Waitlist";
  return consolePage(title, header, list, pager);
}

/** @param {Party} party */
function removeButton({ id, full_name }) {
  return confirmAction("Remove", `${full_name} loses their position and gets an e-mail.`, () =>
    staffCommand(`/operator/waitlist-entries/${id}/remove`).then(reloadPage),
  );
}
