// Failed refunds, disputes and other money that needs a decision.

import { hasCode } from "../api/http.js";
import { badge, consolePage, openDialog, table, tabs } from "../console/ui.js";
import { balanceFigures } from "../orders/balance.js";
import { ruleScope } from "../pricing/scope.js";
import { reloadPage } from "../router.js";
import { h } from "../ui/dom.js";
import { FormError, describeError, reloadButton } from "../ui/errors.js";
import { button, field, moneyButton } from "../ui/form.js";
import { dateAndTime, joined, money } from "../ui/format.js";
import { pagedList } from "../ui/paged-list.js";

/** @import { Schema } from "#api" */
/** @import { Scope } from "../pricing/scope.js" */
/** @typedef {Schema<"PaymentIssueView">} Issue */
/** @typedef {Schema<"Membership">} Org */

/** @type {Record<Issue["kind"], [title: string, advice: string]>} */
const KINDS = {
  refund_failed: ["Refund failed", "The buyer is still owed this money. Ask how to return it."],
  refund_not_sent: ["Refund not sent", "The provider kept failing. The shop will try again."],
  refund_pending: ["Refund still pending", "Check the refund and your balance at the provider."],
  goodwill_failed: ["Goodwill refund failed", "The shop does not send it again."],
  dispute: ["Payment disputed", "Respond at the provider. If you lose, the tickets become void."],
  partial_chargeback: ["Partly charged back", "The tickets stay valid unless they are cancelled."],
  overpaid: ["Too much returned", "Ask the buyer for the difference, or write it off."],
  unreadable_payment: ["Payment cannot be read", "Check that it is in the provider's account."],
  unknown_payment: ["Payment without an order", "Look it up at the provider before refunding it."],
  unbalanced: [
    "Refund incomplete",
    "An earlier release refunded too little. Nothing is sent until you decide.",
  ],
  unknown_booking: ["Booking without an order", "Its places stay sold until you free them."],
  lost_action: [
    "Refund in doubt",
    "The database was restored. Nothing is sent or paid out until you decide.",
  ],
  refunded_booking: [
    "Refunded on a restored trip",
    "The trip runs after all, but this buyer has no tickets. Offer new ones. " +
      "If the cause names a check-in, act now: an occupied place is on sale.",
  ],
  shortened_ride: [
    "Trip ended early",
    "The buyer has booked a longer ride. The shop refunds nothing by itself. " +
      "Arrange the rest of the journey, or refund a part on the order's page. Then dismiss this.",
  ],
  undecided_refund: [
    "Refund or keep the money?",
    "The shop cannot know what happened, so it has refunded nothing. " +
      "To refund only a part, use the order's page, and then dismiss this.",
  ],
  unconfirmed_trip: [
    "Did it take place?",
    "If it did, dismiss this. If not, send the refund: every booking then ends and is refunded.",
  ],
};

/** These are about a booking, and staff can settle them on the order's page. */
const BOOKING_KINDS = ["shortened_ride", "undecided_refund"];

/** @type {Partial<Record<Issue["kind"], string>>} */
const SUBJECTS = { unknown_booking: "Trip and hold", unconfirmed_trip: "Trip" };

/** @type {Record<Schema<"Resolution">, {action: string, effect: string, outcome: string}>} */
const RESOLUTIONS = {
  refund: {
    action: "Send refund",
    effect: "The money goes back to the buyer's payment method, or is paid out at the counter.",
    outcome: "Refund sent",
  },
  paid: {
    action: "Mark as paid",
    effect: "Do this after you have paid the buyer in another way. The buyer gets a confirmation.",
    outcome: "Paid another way",
  },
  withhold: {
    action: "Keep the money",
    effect: "The buyer gets no refund for these tickets. This cannot be undone.",
    outcome: "Money kept",
  },
  dismiss: {
    action: "Dismiss",
    effect: "The issue leaves this list. No money moves.",
    outcome: "Dismissed",
  },
  release: {
    action: "Free the places",
    effect: "They go back on sale. No money moves, and the buyer is not told.",
    outcome: "Places freed",
  },
};

/** The price of an unknown booking was lost with it. @param {Issue} issue */
function amountOf({ kind, amount, currency }) {
  return kind === "unknown_booking" ? "amount unknown" : money(amount, currency);
}

/** @param {import("../console/frame.js").ConsoleContext} context */
export async function issuesPage(context) {
  const { query, org } = context;
  const closed = Boolean(context.id);
  const path = closed ? "/payments/history" : "/payments";
  const scope = ruleScope(context, path);
  const { rows: issues, pager } = await pagedList(query, (page) =>
    scope.request("GET", `/operator/payment-issues?page=${page}&closed=${closed}`),
  );
  const content = closed
    ? [history(issues, org.time_zone)]
    : issues.map((issue) => issueCard(issue, scope, org));
  const intro = "Failed refunds, disputes and other money that needs a decision.";
  return consolePage(
    scope.title("Payment issues"),
    { intro, actions: [scope.switcher] },
    tabs("Payment issues", [
      { label: "Open", href: scope.link("/payments"), current: !closed },
      { label: "History", href: scope.link("/payments/history"), current: closed },
    ]),
    !content.length && h("p", "table-empty muted", "No payment needs attention."),
    ...content,
    pager,
  );
}

/** The order's page shows only the organisation's own. @param {Issue} issue @param {Org} org */
function orderLink({ organisation_id, bookings }, org) {
  const reference = bookings[0]?.order_reference;
  if (organisation_id !== org.id || !reference) return reference;
  return h("a", { href: `#/console/orders/${reference}` }, reference);
}

/** An issue's own amount leaves out what staff have refunded since. @param {Issue} issue */
function balanceOf({ balance, currency }) {
  return balance && balance.paid > 0 && balanceFigures(balance, currency);
}

/** @param {Issue} issue @param {Scope} scope @param {Org} org */
function issueCard(issue, scope, org) {
  const [title, advice] = KINDS[issue.kind];
  const buyer = joined(issue.buyer_name, issue.buyer_email);
  const facts = Object.entries({
    Order: orderLink(issue, org),
    Bookings: issue.bookings.map((booking) => `${booking.title} (${booking.status})`).join(", "),
    Noticed: dateAndTime(issue.created_at, org.time_zone),
    [SUBJECTS[issue.kind] ?? "At the provider"]: issue.transaction_id,
  }).map(([term, value]) => value && h("div", {}, h("dt", {}, term), h("dd", {}, value)));
  return h(
    "article",
    { class: "card stack review", "aria-label": joined(title, issue.buyer_name) },
    h(
      "div",
      "spread total",
      h("div", {}, h("h2", {}, title), h("p", "muted", buyer)),
      h("strong", {}, issue.kind === "shortened_ride" && "Price ", amountOf(issue)),
    ),
    h("p", "notice warning", advice),
    h("p", {}, h("strong", {}, "Cause: "), issue.detail),
    balanceOf(issue),
    h("dl", "review-facts", ...facts),
    h("div", "toolbar", ...issue.resolutions.map((it) => resolveButton(issue, it, scope))),
  );
}

/** @param {Issue} issue @param {Schema<"Resolution">} resolution @param {Scope} scope */
function resolveButton(issue, resolution, scope) {
  const { id, amount } = issue;
  const { action, effect } = RESOLUTIONS[resolution];
  /** @param {Record<string, string>} values */
  const resolve = ({ note }) => {
    const decision = { resolution, note: note || null, if_amount: amount };
    return scope
      .request("POST", `/operator/payment-issues/${id}/resolve`, decision)
      .then(reloadPage, (cause) => {
        // The issue has changed, or somebody else has resolved it.
        if (!hasCode(cause, "CONFLICT")) throw cause;
        throw new FormError(describeError(cause), { actions: [reloadButton()], cause });
      });
  };
  return button(action, () =>
    openDialog(`${action}: ${amountOf(issue)}`, moneyButton("Confirm"), resolve, [
      h("p", "muted", effect),
      balanceOf(issue),
      field("Note", { name: "note", maxlength: 500 }, "Optional. Leave personal data out."),
    ]),
  );
}

/** @param {Issue[]} issues @param {string} timeZone */
function history(issues, timeZone) {
  /** @param {Issue} issue */
  const outcome = ({ resolution, kind }) => {
    if (resolution) return badge(RESOLUTIONS[resolution].outcome, "info");
    const isAboutBooking = BOOKING_KINDS.includes(kind);
    return badge(isAboutBooking ? "The booking has changed" : "Ended at the provider");
  };
  return table(
    "Closed payment issues",
    [
      { label: "Closed", cell: (issue) => dateAndTime(issue.closed_at, timeZone) },
      { label: "Issue", cell: (issue) => KINDS[issue.kind][0] },
      { label: "Order", cell: (it) => it.bookings[0]?.order_reference ?? it.transaction_id },
      { label: "Outcome", cell: outcome },
      { label: "Note", cell: (issue) => issue.note },
      { label: "Amount", cell: (issue) => amountOf(issue), numeric: true },
    ],
    issues,
    "No payment issue has been closed.",
  );
}
