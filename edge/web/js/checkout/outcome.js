// What became of an order that is no longer awaiting payment.

import { h } from "../ui/dom.js";
import { button, linkButton } from "../ui/form.js";
import { statusCard } from "../ui/layout.js";
import { chooseAgainLink } from "./choose-again.js";
import { refundText } from "./refunds.js";
import { endReason } from "./ticket.js";

/** @import { Booking, Journey } from "../api/types.js" */
/** @typedef {import("#api").Schema<"Order">} Order */

/** @param {Journey} purchase @param {Order} order */
export function outcomeCard({ bookings, status }, order) {
  const [first] = bookings;
  switch (status) {
    case "confirmed":
      return confirmedCard(order);
    case "review":
      return statusCard(
        "clock",
        "Your order is being checked",
        "We have received your payment and your seats are secured. We will e-mail you the tickets" +
          " once the order is approved, or refund you in full.",
      );
    case "cancelled": {
      // The reasons of a journey's bookings can differ; their summaries show them.
      const reason = bookings.length > 1 ? "" : endReason(first);
      const refund = refundText(order) || "The seats have been released.";
      return statusCard(
        "refund",
        "Booking cancelled",
        `${reason} ${refund}`.trim(),
        againLink(bookings),
        order.tickets.length > 0 && receiptLink(order),
      );
    }
    case "expired":
      return statusCard("clock", "Reservation expired", expiryText(order), againLink(bookings));
    default:
      return statusCard(
        "clock",
        "Confirming your seats",
        "We have received your payment. This page updates by itself.",
      );
  }
}

/** @param {Order} order */
function receiptLink({ id }) {
  return linkButton("Receipt", `#/receipts/${id}`, "secondary");
}

/** @param {Order} order */
function confirmedCard(order) {
  const refund = refundText(order);
  return statusCard(
    "check",
    "Booking confirmed",
    "Thank you! Your tickets are saved under My bookings.",
    refund && h("p", "notice info", refund),
    h(
      "div",
      "actions",
      linkButton("Find more tickets", "#/", "secondary"),
      receiptLink(order),
      button("Print confirmation", () => print()),
    ),
  );
}

/** @param {Order} order */
function expiryText(order) {
  const refund = refundText(order);
  if (refund) return `The reservation had ended when your payment arrived. ${refund}`;
  return order.bookings[0].payment_status === "pending"
    ? "If your payment still arrives, we confirm the seats if we can, and refund you otherwise."
    : "The time ran out and the seats were released. You have not been charged.";
}

/** @param {Booking[]} bookings */
function againLink(bookings) {
  const [{ fares, time_zones }] = bookings;
  const passengers = fares.flatMap(({ passenger, quantity }) => Array(quantity).fill(passenger));
  return chooseAgainLink("Choose seats again", bookings, passengers, time_zones[0]);
}
