// The dialogs that give tickets back.

import { hasPassed } from "../api/clock.js";
import { userCommand } from "../api/session.js";
import { openDialog } from "../console/ui.js";
import { h, setText } from "../ui/dom.js";
import { form, submitButton } from "../ui/form.js";
import { money } from "../ui/format.js";
import { BUYER, keysByBody, loadSubject } from "./agent.js";
import { policyNotes } from "./policy.js";
import { ticketChoice } from "./ticket-choice.js";

/** @import { Booking } from "../api/types.js" */
/** @import { Subject, TicketOptions } from "./agent.js" */

/** @param {Booking} booking @param {"refundable" | "exchangeable"} right */
export function policyAllows({ departs_at, refund_policy: policy }, right) {
  const leadMs = 60_000 * (policy?.deadline_minutes ?? 0);
  const deadline = departs_at && new Date(Date.parse(departs_at) - leadMs).toJSON();
  return (policy?.[right] ?? true) && !hasPassed(deadline);
}

/** @param {Subject} subject @param {TicketOptions[]} tickets @param {boolean} isFree */
function quote({ options }, tickets, isFree) {
  const fee = isFree ? 0 : tickets.reduce((sum, it) => sum + it.return_fee, 0);
  const price = tickets.reduce((sum, it) => sum + it.ticket.price, 0);
  const refund = Math.min(price - fee, options.refundable_amount);
  return { fee, refund, isCapped: refund < price - fee };
}

/** @param {{refund: number, fee: number, isCapped?: boolean}} amounts @param {string} currency */
function refundText({ refund, fee, isCapped }, currency) {
  if (isCapped) return `${money(refund, currency)}, which is all that earlier refunds have left`;
  return `${money(refund, currency)}${fee > 0 ? `, after a fee of ${money(fee, currency)}` : ""}`;
}

/** @param {Subject} subject @param {() => unknown} done */
export function openReturn(subject, done) {
  const { agent, booking } = subject;
  const [choice, keyOf] = [ticketChoice(subject, "return_refusal"), keysByBody()];
  const total = h("p", { class: "notice info", role: "status" });
  const showTotal = () => {
    const amounts = quote(subject, choice.chosen(), choice.overrides());
    setText(total, `Refund: ${refundText(amounts, booking.currency)}.`);
  };
  choice.element.addEventListener("change", showTotal);
  showTotal();
  const submit = async () => {
    const body = choice.body();
    await agent.request("POST", `${agent.root}/bookings/${booking.id}/returns`, {
      body,
      key: keyOf(body),
    });
    await done();
  };
  const confirm = submitButton("Return and refund", "destructive");
  openDialog("Return tickets", confirm, submit, [policyNotes([booking]), choice.element, total]);
}

/**
 * The buyer's button for whole bookings. It names the present refund before it cancels.
 * @param {string} label
 * @param {`/${"bookings" | "journeys"}/${string}/cancel`} path
 * @param {Booking[]} bookings
 * @param {() => Promise<void>} done
 */
export function cancelButton(label, path, bookings, done) {
  const isAllowed = (/** @type {Booking} */ it) =>
    it.status === "review" || policyAllows(it, "refundable");
  if (!bookings.every(isAllowed)) return null;
  const ask = async () => {
    const total = { refund: 0, fee: 0 };
    for (const { refund, fee } of await Promise.all(bookings.map(quoteWhole))) {
      total.refund += refund;
      total.fee += fee;
    }
    const text = `The tickets go back on sale and we refund ${refundText(total, bookings[0].currency)}.`;
    const confirm = submitButton(`Yes, ${label.toLowerCase()}`, "destructive");
    openDialog(`${label}?`, confirm, () => userCommand(path).then(done), [h("p", "muted", text)]);
  };
  return form(ask, h("button", "button quiet", label));
}

/** @param {Booking} booking */
async function quoteWhole(booking) {
  if (booking.status === "review") return { refund: booking.amount, fee: 0 };
  const subject = await loadSubject(BUYER, booking);
  return quote(subject, subject.options.tickets, subject.options.may_override);
}
