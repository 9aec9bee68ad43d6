// An exchange that is not complete: what it costs, its payment, or why it failed.

import { ignoring } from "../api/http.js";
import { userCommand } from "../api/session.js";
import { connectionNotices } from "../checkout/disruption.js";
import { paymentStep } from "../checkout/payment.js";
import { refundText } from "../checkout/refunds.js";
import { isUnpaid } from "../checkout/ticket.js";
import { countdown } from "../ui/countdown.js";
import { h } from "../ui/dom.js";
import { sentence } from "../ui/errors.js";
import { form, linkButton, moneyButton } from "../ui/form.js";
import { money } from "../ui/format.js";
import { iconNote } from "../ui/icons.js";
import { statusCard } from "../ui/layout.js";
import { policyText } from "./policy.js";

/** @import { Booking, Journey } from "../api/types.js" */
/** @typedef {import("#api").Schema<"Exchange">} Exchange */

/** Undefined unless the booking is an exchange without tickets. @param {Booking} booking */
export function openExchangeOf({ exchange }) {
  return exchange?.completed === false ? exchange : undefined;
}

/** @param {Booking} booking @param {Exchange} exchange */
export function settlementLines({ amount, currency }, exchange) {
  const { fee, credit, refund, amount_due } = exchange;
  const surcharge = exchange.season_surcharge ?? 0;
  /** @param {string} label @param {number} value */
  const line = (label, value) => h("li", "spread", h("span", {}, label), money(value, currency));
  const result = money(refund || amount_due, currency);
  return h(
    "ul",
    {},
    line("New tickets", amount),
    line("Old tickets", 0 - (credit + fee + surcharge + refund)),
    fee > 0 && line("Fee", fee),
    surcharge > 0 && line("Higher price of the season's other dates", surcharge),
    h(
      "li",
      "spread",
      h("strong", {}, refund > 0 ? "Refund" : "Difference"),
      h("strong", {}, result),
    ),
  );
}

/** @param {Booking} booking @param {Exchange} exchange */
export function addedTerms({ currency }, { amount_due, added_refund_policy: refund_policy }) {
  if (!refund_policy) return null;
  const intro = `The added ${money(amount_due, currency)} have these terms:`;
  const old = "Stricter terms of the old tickets still apply.";
  return iconNote("refund", `${intro} ${policyText({ refund_policy, currency })} ${old}`);
}

/**
 * @param {Journey} purchase
 * @param {Exchange} exchange
 * @param {import("#api").Schema<"Order">} order
 * @param {import("../ui/polled-view.js").ViewContext} context
 */
export function exchangeCard(purchase, exchange, order, context) {
  const [booking] = purchase.bookings;
  const payment = order.payments.find(({ id }) => id === booking.payment_id) ?? null;
  const old = `#/bookings/${exchange.from_booking_id}`;
  const cancel = () =>
    userCommand(`/exchanges/${booking.id}/cancel`).then(() => location.assign(old));
  const keep = form(cancel, h("button", "button quiet", "Keep the old tickets"));
  if (booking.status === "review") {
    const text =
      "We have received your payment. Your old tickets stay valid until the exchange is approved." +
      " Otherwise you keep them, and we refund the payment.";
    return statusCard("clock", "Your exchange is being checked", text, keep);
  }
  if (booking.status === "confirming") {
    return statusCard("clock", "Confirming your exchange", "This page updates by itself.");
  }
  if (!isUnpaid(booking)) {
    const reason = sentence(booking.end_reason ?? "the time ran out");
    const pending =
      payment?.status === "pending" ? "If your payment still arrives, we refund it." : "";
    const refund = refundText(order, booking.id) || pending;
    return statusCard(
      "clock",
      "Tickets not exchanged",
      `${reason} ${refund}`.trim(),
      linkButton("Back to your booking", old),
    );
  }
  // These refusals are outcomes, which the reloaded booking shows.
  const outcomes = ignoring("RESERVATION_EXPIRED", "BOOKING_CANCELLED");
  const confirm = () =>
    userCommand(`/bookings/${booking.id}/confirm`).catch(outcomes).then(context.reload);
  return h(
    "div",
    "card stack",
    h("h1", {}, "Review your exchange"),
    h("p", "muted", "Your old tickets stay valid until the new ones are issued."),
    booking.expires_at && countdown("Reserved for you", booking.expires_at, context.signal),
    ...connectionNotices([booking]),
    settlementLines(booking, exchange),
    addedTerms(booking, exchange),
    exchange.amount_due > 0
      ? paymentStep(purchase, payment, context)
      : form(confirm, moneyButton("Confirm exchange")),
    h("hr"),
    keep,
  );
}
