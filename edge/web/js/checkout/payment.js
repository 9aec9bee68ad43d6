// The checkout of an unpaid order: review, payment, and another attempt after a decline.

import { cancelUnpaid } from "../after-sale/shown-refund.js";
import { policyNotes } from "../after-sale/policy.js";
import { hasCode, ignoring } from "../api/http.js";
import { currentUser, userCommand } from "../api/session.js";
import { shop } from "../api/shop.js";
import { changeLink, whyFixed } from "../show/reservations.js";
import { countdown } from "../ui/countdown.js";
import { h } from "../ui/dom.js";
import { alertBox } from "../ui/errors.js";
import { confirmButton, form, linkButton, submitButton } from "../ui/form.js";
import { count, joined, money } from "../ui/format.js";
import { externalPaymentLink } from "./external.js";
import { priceChangeNotice } from "./quoted.js";
import { sandboxForm } from "./sandbox.js";
import { stripeForm } from "./stripe.js";

/** @import { Journey, Payment } from "../api/types.js" */
/** @import { ViewContext } from "../ui/polled-view.js" */

const STEPS = ["Seats", "Review", "Payment"];

/** @param {Journey} order @param {Payment | null} payment @param {ViewContext} context */
export function paymentCard(order, payment, context) {
  const release = () => cancelUnpaid(order.id).then(context.reload);
  const [first] = order.bookings;
  const change = first.seats.length > 0 ? "Change seats" : "Change tickets";
  return h(
    "div",
    "card stack",
    steps(payment ? "Payment" : "Review"),
    h("h1", {}, payment ? "Pay for your tickets" : "Review your order"),
    order.expires_at && countdown("Reserved for you", order.expires_at, context.signal),
    priceChangeNotice(order),
    paymentStep(order, payment, context),
    policyNotes(order.bookings),
    h("hr"),
    !whyFixed(first) && linkButton(change, changeLink(first), "secondary"),
    confirmButton("Cancel reservation", "Your tickets go back on sale.", release),
  );
}

/** @param {Journey} order @param {Payment | null} payment @param {ViewContext} context */
export function paymentStep({ id, bookings, amount, currency }, payment, { reload, signal }) {
  if (amount > 0 && !shop.payment_provider)
    return alertBox("This shop is not accepting payments at the moment.");
  if (payment?.delayed_since) {
    const text =
      "Your bank is processing the payment, which can take days. If the reservation has run out by" +
      " then, we confirm the seats if they are free and refund you otherwise.";
    return h("p", { class: "notice info", role: "status" }, text);
  }
  if (
    payment?.status === "pending" &&
    payment.transaction_id &&
    payment.provider === shop.payment_provider
  ) {
    if (payment.redirect_url) return externalPaymentLink(payment, payment.redirect_url);
    // These refusals are outcomes, which the reloaded booking shows.
    const outcomes = ignoring("PAYMENT_FAILED", "RESERVATION_EXPIRED", "BOOKING_CANCELLED");
    const confirm = () => userCommand(`/bookings/${id}/confirm`).catch(outcomes).then(reload);
    return payment.provider === "stripe"
      ? stripeForm(payment, confirm, signal)
      : sandboxForm(payment, confirm);
  }
  const if_version = bookings.find((booking) => booking.id === id)?.version;
  // A payment after a declined one is a new intent.
  const subject = joined(id, payment?.id);
  const start = () =>
    userCommand("/payments", { booking_id: id, if_version }, subject).then(
      reload,
      async (error) => {
        if (hasCode(error, "RESERVATION_CHANGED")) await reload();
        throw error;
      },
    );
  if (payment?.status === "failed") {
    const reason = payment.failed_reason ?? "The payment failed.";
    return form(start, alertBox(`${reason} You have not been charged.`), submitButton("Try again"));
  }
  const address =
    currentUser()?.email ??
    h("a", { href: "#/profile/email" }, "Add an e-mail address to get your tickets");
  const account = h("dl", {}, h("dt", {}, "Booking as"), h("dd", {}, address));
  const price = h("strong", {}, money(amount, currency));
  const tickets = bookings.reduce((sum, { quantity }) => sum + quantity, 0);
  const size = bookings[0].exchange
    ? "To pay"
    : joined(bookings.length > 1 && count(bookings.length, "trip"), count(tickets, "ticket"));
  const total = h("p", "spread total", size, price);
  return form(
    start,
    account,
    total,
    submitButton(amount > 0 ? "Continue to payment" : "Get free tickets"),
  );
}

/** @param {string} current */
function steps(current) {
  const items = STEPS.map((step) => h("li", { "aria-current": step === current && "step" }, step));
  return h("ol", { class: "steps", "aria-label": "Checkout steps" }, ...items);
}
