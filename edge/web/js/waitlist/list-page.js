// The user's waitlist entries, open ones first.

import { userRequest } from "../api/session.js";
import { h } from "../ui/dom.js";
import { joined, timeOfDay } from "../ui/format.js";
import { backLink, dateTile, emptyList } from "../ui/layout.js";
import { pagedList } from "../ui/paged-list.js";
import { partyOf, placeOf, stageBadge } from "./entry.js";

/** @import { Entry } from "./entry.js" */

/** @param {import("../router.js").PageContext} context */
export async function listPage({ query }) {
  const { rows: entries, pager } = await pagedList(query, (page) =>
    userRequest("GET", `/waitlist?page=${page}`),
  );
  const list = entries.length
    ? h("ul", "listings", ...entries.map(listing))
    : emptyList("clock", "You are not on any waitlist", "Find tickets");
  return h(
    "div",
    "container page stack",
    backLink("My bookings", "#/bookings"),
    h("h1", {}, "My waitlists"),
    list,
    pager,
  );
}

/** @param {Entry} entry */
function listing(entry) {
  const link = h("a", { href: `#/waitlist/${entry.id}` }, entry.title);
  const details = joined(timeOfDay(entry.departs_at, entry.time_zone), partyOf(entry));
  const position = entry.position
    ? [h("small", "muted", "Position"), h("strong", {}, `${entry.position}`)]
    : [];
  return h(
    "li",
    "card listing",
    dateTile(entry.departs_at, entry.time_zone),
    h("div", "listing-title", h("h2", {}, link), stageBadge(entry)),
    h("p", "listing-detail", h("strong", {}, placeOf(entry)), details),
    h("p", "listing-price", ...position),
  );
}
