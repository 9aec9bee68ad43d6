// Which tickets of a trip are off sale for want of a price, and which prices are not used.

import { badge, panel, table } from "../console/ui.js";
import { may, whomToAsk } from "../orgs/roles.js";
import { h } from "../ui/dom.js";
import { sentence } from "../ui/errors.js";

/** @import { Trip } from "./api.js" */
/** @typedef {import("#api").Schema<"PriceFinding">} Finding */

/** @param {Trip} trip */
export function offSaleBadge({ price_review }) {
  return price_review.off_sale.length > 0 && badge("Tickets without a price", "warning");
}

/** @param {Trip} trip */
export function offSalePanel({ price_review: { off_sale, complete } }) {
  if (off_sale.length === 0) return null;
  const step = !may("pricing") && whomToAsk("pricing");
  return panel(
    "Off sale",
    h("p", "notice warning", "These tickets have no price, so buyers cannot get them. ", step),
    findingTable("Off sale", off_sale),
    !complete && h("small", {}, "The price rules were not checked for every ride."),
  );
}

/** @param {Trip} trip */
export function unusedPrices({ price_review: { not_applied } }) {
  if (not_applied.length === 0) return null;
  return h(
    "div",
    "stack",
    h("p", "notice info", "A price for all zones does not apply to a zone that has its own."),
    findingTable("Prices that do not apply", not_applied),
  );
}

/** @param {string} label @param {Finding[]} findings */
function findingTable(label, findings) {
  return table(
    label,
    [
      { label: "Zone", cell: (finding) => finding.zone },
      { label: "Rides", cell: ridesOf },
      { label: "Why", cell: (finding) => sentence(finding.message) },
    ],
    findings,
  );
}

/** @param {Finding} finding */
function ridesOf({ rides, ride_count }) {
  if (rides.length === 0) return "All";
  const named = rides.map(({ from, to }) => h("div", {}, `${from} to ${to}`));
  const more = ride_count - rides.length;
  return h("div", {}, ...named, more > 0 && h("div", "muted", `and ${more} more`));
}
