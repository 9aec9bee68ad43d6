// One booking: the checkout while it is unpaid, and its outcome afterwards.

import { userRequest } from "../api/session.js";
import { outcomeCard } from "../checkout/outcome.js";
import { paymentCard } from "../checkout/payment.js";
import { ticket } from "../checkout/ticket.js";
import { h } from "../ui/dom.js";
import { backLink } from "../ui/layout.js";
import { polledView } from "../ui/polled-view.js";

/** @import { Booking, Payment } from "../api/types.js" */

/** @param {import("../router.js").PageContext} context */
export async function bookingPage({ id, signal }) {
  const view = await polledView(
    {
      load: bookingLoader(id),
      key: (order) => JSON.stringify(order),
      isSettled: ({ booking }) => isSettled(booking),
      render: ({ booking, payment }, context) => {
        const unpaid = ["reserved", "paying"].includes(booking.status);
        const card = unpaid
          ? paymentCard(booking, payment, context)
          : outcomeCard(booking, context);
        return h("div", "checkout", card, ticket(booking, payment));
      },
    },
    signal,
  );
  return h("div", "container page medium stack", backLink("My bookings", "#/bookings"), view);
}

/**
 * Reads the booking, and its payment only when that may have changed.
 * @param {string} id
 */
function bookingLoader(id) {
  /** @type {Payment | null} */
  let payment = null;
  return async () => {
    /** @type {Booking} */
    const booking = (await userRequest("GET", `/bookings/${id}`)).data;
    const current =
      payment?.transaction_id &&
      payment.id === booking.payment_id &&
      payment.status === booking.payment_status;
    if (booking.payment_id && !current) {
      payment = (await userRequest("GET", `/payments/${booking.payment_id}`)).data;
    }
    return { booking, payment };
  };
}

/**
 * An expired booking can still change while its payment is open.
 * @param {Booking} booking
 */
function isSettled({ status, payment_status }) {
  if (payment_status === "refunding") return false;
  if (status === "expired") return payment_status !== "pending";
  return status === "confirmed" || status === "cancelled";
}
