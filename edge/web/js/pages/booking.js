// A booking, with the rest of its journey: the checkout while it is unpaid, and its outcome after.

import { hasPassed } from "../api/clock.js";
import { userCommand, userRequest } from "../api/session.js";
import { outcomeCard } from "../checkout/outcome.js";
import { paymentCard } from "../checkout/payment.js";
import { ticket } from "../checkout/ticket.js";
import { ticketActions } from "../tickets/actions.js";
import { h } from "../ui/dom.js";
import { confirmButton } from "../ui/form.js";
import { money } from "../ui/format.js";
import { backLink } from "../ui/layout.js";
import { polledView } from "../ui/polled-view.js";

/** @import { Booking, Journey, Payment } from "../api/types.js" */
/** @import { ViewContext } from "../ui/polled-view.js" */

/** @param {import("../router.js").PageContext} context */
export async function bookingPage({ id, signal }) {
  const view = await polledView(
    {
      load: orderLoader(id),
      key: (state) => JSON.stringify(state),
      isSettled: ({ order }) => order.bookings.every(isSettled),
      render: ({ order, payment }, context) => {
        const unpaid = ["reserved", "paying"].includes(order.status);
        const card = unpaid ? paymentCard(order, payment, context) : outcomeCard(order, context);
        const tickets = order.bookings.map((booking, index) => {
          const part = booking.journey_id && `Trip ${index + 1} of ${order.bookings.length}`;
          return ticket(booking, payment, part, ...bookingActions(order, booking, context));
        });
        return h("div", "checkout", card, h("div", "stack", ...tickets));
      },
    },
    signal,
  );
  return h("div", "container page medium stack", backLink("My bookings", "#/bookings"), view);
}

/** @param {Journey} order @param {Booking} booking @param {ViewContext} context */
function bookingActions(order, booking, { reload }) {
  if (booking.status !== "confirmed") return [];
  const { id, amount, currency, departs_at } = booking;
  const hasOthers = order.bookings.some((other) => other.id !== id && other.status === "confirmed");
  const cancel = () => userCommand(`/bookings/${id}/cancel`).then(reload);
  const consequence = `We refund ${money(amount, currency)}. Your other trips stay booked.`;
  return [
    ticketActions(booking),
    hasOthers && !hasPassed(departs_at) && confirmButton("Cancel this trip", consequence, cancel),
  ];
}

/**
 * Reads the order, and its payment only when that may have changed.
 * @param {string} id
 */
function orderLoader(id) {
  /** @type {Payment | null} */
  let payment = null;
  return async () => {
    const order = (await userRequest("GET", `/journeys/${id}`)).data;
    const current =
      payment?.transaction_id &&
      payment.id === order.payment_id &&
      order.bookings.some(({ payment_status }) => payment_status === payment?.status);
    if (order.payment_id && !current) {
      payment = (await userRequest("GET", `/payments/${order.payment_id}`)).data;
    }
    return { order, payment };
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
