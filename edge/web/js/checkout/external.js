// Payment on the external provider's own page, and the return from it.

import { ApiError } from "../api/http.js";
import { userCommand, userRequest } from "../api/session.js";
import { renameLocation } from "../router.js";
import { h } from "../ui/dom.js";
import { linkButton } from "../ui/form.js";
import { money } from "../ui/format.js";
import { iconNote } from "../ui/icons.js";

/**
 * A link rather than a redirect, so that the browser's back button leads to the checkout.
 * @param {import("../api/types.js").Payment} payment
 * @param {string} url
 */
export function externalPaymentLink({ amount, currency }, url) {
  return h(
    "div",
    "stack",
    linkButton(`Pay ${money(amount, currency)}`, url),
    iconNote("lock", "You pay on our payment provider's page and then return here."),
  );
}

/**
 * Reads the payment's result without waiting for its event. Returns the id of the booking that the
 * payment is for, which can be an exchange.
 * @param {string} orderId
 * @param {string} paymentId
 * @param {AbortSignal} signal
 */
export async function returnFromPayment(orderId, paymentId, signal) {
  const { bookings } = (await userRequest("GET", `/orders/${orderId}`)).data;
  const id = bookings.find(({ payment_id }) => payment_id === paymentId)?.id ?? orderId;
  await userCommand(`/bookings/${id}/confirm`).catch((error) => {
    // The page shows the outcome of a refusal, and keeps polling after an outage.
    if (!(error instanceof ApiError)) throw error;
  });
  if (!signal.aborted) renameLocation(`#/bookings/${id}`);
  return id;
}
