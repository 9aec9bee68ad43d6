// The orders that wait for a decision, and those that had one.

import { placeOf } from "../checkout/ticket.js";
import { badge, confirmAction, table } from "../console/ui.js";
import { ruleScope } from "../pricing/scope.js";
import { reloadPage } from "../router.js";
import { h } from "../ui/dom.js";
import { form, submitButton } from "../ui/form.js";
import { count, dateAndTime, joined, money } from "../ui/format.js";
import { pagedList } from "../ui/paged-list.js";
import { fraudPage } from "./page.js";

/** @import { Schema } from "#api" */
/** @import { Scope } from "../pricing/scope.js" */
/** @typedef {Schema<"Review">} Review */

/** @type {Record<string, Parameters<typeof badge>>} */
const BADGES = {
  pending: ["To review", "warning"],
  approved: ["Approved", "success"],
  rejected: ["Rejected", "danger"],
  denied: ["Denied automatically", "danger"],
  timed_out: ["Timed out", "neutral"],
  withdrawn: ["Cancelled meanwhile", "neutral"],
};

/** @param {import("../console/frame.js").ConsoleContext} context */
export async function reviewsPage(context) {
  const { id: isHistory, query, org } = context;
  const path = isHistory ? "/fraud/history" : "/fraud";
  const scope = ruleScope(context, path);
  const { rows: reviews, pager } = await pagedList(query, (page) =>
    scope.request("GET", `/operator/reviews?page=${page}${isHistory ? "" : "&status=pending"}`),
  );
  const content = isHistory
    ? [history(reviews, org.time_zone)]
    : reviews.map((review) => reviewCard(review, scope, org.time_zone));
  const empty =
    !content.length && h("p", "table-empty muted", "No orders are waiting for a review.");
  return fraudPage(scope, path, empty, ...content, pager);
}

/** @param {Review} review */
function amountOf({ facts }) {
  return money(facts.amount, facts.currency);
}

/** @param {Review} review @param {Scope} scope @param {string} timeZone */
function reviewCard(review, scope, timeZone) {
  const { id, buyer_name, buyer_email, reasons, bookings, due_at } = review;
  /** @param {"approve" | "reject"} verb */
  const decide = (verb) =>
    scope.request("POST", `/operator/reviews/${id}/${verb}`).then(reloadPage);
  const trips = bookings.map((booking) =>
    h(
      "li",
      {},
      h("strong", {}, placeOf(booking) || booking.title),
      " · ",
      joined(
        dateAndTime(booking.departs_at, booking.time_zones[0]),
        count(booking.quantity, "ticket"),
      ),
    ),
  );
  const consequence = `The seats go back on sale and ${buyer_name} is refunded.`;
  const actions = h(
    "div",
    "toolbar",
    submitButton("Approve"),
    confirmAction("Reject and refund", consequence, () => decide("reject")),
    h("small", {}, `Without a decision, it is refunded on ${dateAndTime(due_at, timeZone)}.`),
  );
  return h(
    "article",
    { class: "card stack review", "aria-label": `Order of ${buyer_name}` },
    h(
      "div",
      "spread total",
      h("div", {}, h("h2", {}, buyer_name), h("p", "muted", buyer_email)),
      h("strong", {}, amountOf(review)),
    ),
    h("p", "notice warning", h("strong", {}, "Reason: "), reasons.join("; ")),
    h("ul", {}, ...trips),
    buyerFacts(review),
    form(() => decide("approve"), actions),
  );
}

/** @param {Review} review */
function buyerFacts({ facts }) {
  const minutes = facts.account_age_minutes;
  const [unit, length] =
    minutes >= 1440 ? ["day", 1440] : minutes >= 60 ? ["hour", 60] : ["minute", 1];
  const figures = Object.entries({
    "Account age": count(Math.floor(minutes / length), unit),
    "Earlier bookings": facts.confirmed_bookings,
    "Refunded bookings": facts.refunded_bookings,
    "Orders in an hour": facts.orders_last_hour,
    "Tickets in a day": facts.tickets_last_day,
    "Declines in a day": facts.failed_payments_last_day,
  });
  const items = figures.map(([term, value]) =>
    h("div", {}, h("dt", {}, term), h("dd", {}, `${value}`)),
  );
  return h("dl", "review-facts", ...items);
}

/** @param {Review[]} reviews @param {string} timeZone */
function history(reviews, timeZone) {
  return table(
    "Orders that were held or denied",
    [
      { label: "Paid", cell: (review) => dateAndTime(review.created_at, timeZone) },
      { label: "Buyer", cell: (review) => review.buyer_email ?? review.buyer_name },
      { label: "Reason", cell: (review) => review.reasons.join("; ") },
      { label: "Outcome", cell: (review) => badge(...BADGES[review.status]) },
      { label: "Amount", cell: amountOf, numeric: true },
    ],
    reviews,
    "No order has been held or denied.",
  );
}
