// What became of an order that is no longer awaiting payment.

import { hasPassed } from "../api/clock.js";
import { userCommand } from "../api/session.js";
import { h } from "../ui/dom.js";
import { button, confirmButton, linkButton } from "../ui/form.js";
import { money } from "../ui/format.js";
import { statusCard } from "../ui/layout.js";
import { endReason, totalOf } from "./ticket.js";

/** @import { Journey } from "../api/types.js" */
/** @import { ViewContext } from "../ui/polled-view.js" */

/** @param {Journey} order @param {ViewContext} context */
export function outcomeCard(order, context) {
  const [first] = order.bookings;
  const again = first.journey_id
    ? linkButton("Find other trips", "#/")
    : linkButton("Choose seats again", `#/shows/${first.show_id}`);
  switch (order.status) {
    case "confirmed":
      return confirmedCard(order, context);
    case "review":
      return statusCard(
        "clock",
        "Your order is being checked",
        "We have received your payment and your seats are secured. We will e-mail you the tickets" +
          " once the order is approved, or refund you in full.",
        cancelButton(order, context),
      );
    case "cancelled": {
      // The reasons of a journey's bookings can differ; their summaries show them.
      const reason = first.journey_id ? "" : endReason(first);
      const refund = refundText(order) ?? "The seats have been released.";
      return statusCard("refund", "Booking cancelled", `${reason} ${refund}`.trim(), again);
    }
    case "expired":
      return statusCard("clock", "Reservation expired", expiryText(order), again);
    default:
      return statusCard(
        "clock",
        "Confirming your seats",
        "We have received your payment. This page updates by itself.",
      );
  }
}

/** @param {Journey} order @param {ViewContext} context */
function confirmedCard(order, context) {
  const refund = refundText(order);
  return statusCard(
    "check",
    "Booking confirmed",
    "Thank you! Your tickets are saved under My bookings.",
    refund && h("p", "notice info", `Part of this journey was cancelled. ${refund}`),
    h(
      "div",
      "actions",
      linkButton("Find more tickets", "#/", "secondary"),
      button("Print confirmation", () => print()),
    ),
    cancelButton(order, context),
  );
}

/** @param {Journey} order @param {ViewContext} context */
function cancelButton({ id, bookings, currency, status }, { reload }) {
  const live = bookings.filter((booking) => booking.status === status);
  if (live.some(({ departs_at }) => hasPassed(departs_at))) return null;
  const cancel = () => userCommand(`/journeys/${id}/cancel`).then(reload);
  const consequence = `Your tickets go back on sale and we refund ${money(totalOf(live), currency)}.`;
  const label = live.length > 1 ? "Cancel all trips and refund" : "Cancel and refund";
  return confirmButton(label, consequence, cancel);
}

/** @param {Journey} order */
function expiryText(order) {
  const refund = refundText(order);
  if (refund) return `The seats were no longer available when your payment arrived. ${refund}`;
  return order.bookings[0].payment_status === "pending"
    ? "If your payment still arrives, we confirm the seats if they are free and refund you otherwise."
    : "The time ran out and the seats were released. You have not been charged.";
}

/** @param {Journey} order */
function refundText({ bookings, currency }) {
  const refunds = bookings.filter(({ payment_status }) => payment_status?.startsWith("refund"));
  if (!refunds.length) return null;
  const done = refunds.every(({ payment_status }) => payment_status === "refunded");
  return `We ${done ? "have refunded" : "are refunding"} ${money(totalOf(refunds), currency)}.`;
}
