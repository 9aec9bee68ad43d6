// What became of a booking that is no longer awaiting payment.

import { hasPassed } from "../api/clock.js";
import { userCommand } from "../api/session.js";
import { h } from "../ui/dom.js";
import { button, confirmButton, linkButton } from "../ui/form.js";
import { money } from "../ui/format.js";
import { statusCard } from "../ui/layout.js";

/** @import { Booking } from "../api/types.js" */
/** @import { ViewContext } from "../ui/polled-view.js" */

/** @param {Booking} booking @param {ViewContext} context */
export function outcomeCard(booking, context) {
  const again = linkButton("Choose seats again", `#/shows/${booking.show_id}`);
  switch (booking.status) {
    case "confirmed":
      return confirmedCard(booking, context);
    case "cancelled":
      return statusCard(
        "refund",
        "Booking cancelled",
        refundText(booking) ?? "The seats have been released.",
        again,
      );
    case "expired":
      return statusCard("clock", "Reservation expired", expiryText(booking), again);
    default:
      return statusCard(
        "clock",
        "Confirming your seats",
        "We have received your payment. This page updates by itself.",
      );
  }
}

/** @param {Booking} booking @param {ViewContext} context */
function confirmedCard({ id, amount, currency, departs_at }, { reload }) {
  const cancel = () => userCommand(`/bookings/${id}/cancel`).then(reload);
  const consequence = `Your tickets go back on sale and we refund ${money(amount, currency)}.`;
  return statusCard(
    "check",
    "Booking confirmed",
    "Thank you! Your tickets are saved under My bookings.",
    h(
      "div",
      "actions",
      linkButton("Find more tickets", "#/"),
      button("Print confirmation", () => print()),
    ),
    !hasPassed(departs_at) && confirmButton("Cancel and refund", consequence, cancel),
  );
}

/** @param {Booking} booking */
function expiryText(booking) {
  const refund = refundText(booking);
  if (refund) return `The seats were no longer available when your payment arrived. ${refund}`;
  return booking.payment_status === "pending"
    ? "If your payment still arrives, we confirm the seats if they are free and refund you otherwise."
    : "The time ran out and the seats were released. You have not been charged.";
}

/** @param {Booking} booking */
function refundText({ payment_status, amount, currency }) {
  if (payment_status === "refunding") return `We are refunding ${money(amount, currency)}.`;
  return payment_status === "refunded" ? `We have refunded ${money(amount, currency)}.` : null;
}
