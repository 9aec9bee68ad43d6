// The result of a sale at the counter.

import { seatSummary } from "../checkout/ticket.js";
import { linkWith } from "../router.js";
import { holderLabel } from "../ui/audience.js";
import { assign, h } from "../ui/dom.js";
import { button, linkButton } from "../ui/form.js";
import { dateAndTime, joined, money } from "../ui/format.js";
import { statusCard } from "../ui/layout.js";

/** @typedef {import("#api").Schema<"CounterSale">} Sale */

/** Only the channel stays. The trip may have reached another stop by the next sale. */
const NEXT_SALE = { sale: "", wheelchair: "", from: "", to: "", origin: "", destination: "" };

/** For a sale that was just recorded. @param {Sale} sale @param {HTMLElement} [note] */
export function newSale(sale, note) {
  const { amount, currency, payment_method } = sale.booking;
  const how = payment_method === "terminal" ? " by card" : "";
  return outcome(sale, `Take ${money(amount, currency)}${how}`, note);
}

/**
 * For a sale whose reply was lost, so that staff have not been told to take the money.
 * @param {Sale} sale
 * @param {string} timeZone
 */
export function recoveredSale(sale, timeZone) {
  const time = dateAndTime(sale.booking.created_at, timeZone);
  const text =
    `Your sale of ${time} went through, although its answer was lost. Nothing else was sold. ` +
    "Take any money only once.";
  return newSale(sale, h("p", "notice warning", text));
}

/**
 * For a sale that is shown again. It does not ask for the money, which may have been taken.
 * @param {Sale} sale
 * @param {string} timeZone
 */
export function earlierSale(sale, timeZone) {
  const { amount, currency, payment_method, created_at } = sale.booking;
  const how = payment_method === "terminal" ? "by card" : "in cash";
  const time = h("p", "muted", dateAndTime(created_at, timeZone));
  return outcome(sale, `Sold for ${money(amount, currency)} ${how}`, time);
}

/** @param {Sale} sale @param {string} payment @param {HTMLElement} [note] */
function outcome({ booking, pdf_url }, payment, note) {
  const { id, show_id, order_reference, quantity, zone, amount } = booking;
  if (!pdf_url) {
    const text = `Order ${order_reference} has ended because ${booking.end_reason}. The counter lists any money to pay back.`;
    const back = linkButton("Back to the counter", "#/console/counter");
    return statusCard("alert", "No tickets", text, back);
  }
  return statusCard(
    "check",
    "Tickets issued",
    joined(`Order ${order_reference}`, seatSummary(booking) || `${quantity} × ${zone}`),
    h("p", "total", h("strong", {}, amount > 0 ? payment : "Nothing to pay")),
    note,
    h(
      "div",
      "toolbar sale-actions",
      assign(linkButton("Print tickets", pdf_url), { target: "_blank" }),
      amount > 0 && linkButton("Receipt", `#/console/receipts/${id}`, "secondary"),
      linkButton(`${holderLabel(booking)} list`, `#/console/passengers/${show_id}`, "secondary"),
      button("Next sale", () => location.assign(linkWith(NEXT_SALE))),
    ),
  );
}
