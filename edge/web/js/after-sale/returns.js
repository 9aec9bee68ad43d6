// The dialogs that give tickets back.

import { hasPassed } from "../api/clock.js";
import { userCommand } from "../api/session.js";
import { openDialog } from "../console/ui.js";
import { h } from "../ui/dom.js";
import { form, submitButton } from "../ui/form.js";
import { iconNote } from "../ui/icons.js";
import { BUYER, loadSubject } from "./agent.js";
import { ShownRefund } from "./shown-refund.js";
import { ticketChoice } from "./ticket-choice.js";
import { termsText } from "./ticket-terms.js";

/** @import { Booking } from "../api/types.js" */
/** @import { Subject, TicketOptions } from "./agent.js" */

/** @param {Booking} booking @param {"refundable" | "exchangeable"} right */
export function policyAllows(booking, right) {
  const { begins_at, refund_policy: policy, disruption, exchange, terms_lifted } = booking;
  if (terms_lifted) return true;
  if (right === "refundable" && disruption?.full_refund) return true;
  if (right === "refundable" && exchange?.rebooked) return !hasPassed(begins_at);
  const leadMs = 60_000 * (policy?.deadline_minutes ?? 0);
  const deadline = begins_at && new Date(Date.parse(begins_at) - leadMs).toJSON();
  return (policy?.[right] ?? true) && !hasPassed(deadline);
}

/**
 * @param {Subject} subject
 * @param {TicketOptions[]} tickets
 * @param {boolean} isFree
 * @param {boolean} keepsOthers False if the order's other bookings are returned too.
 */
function quote({ options }, tickets, isFree, keepsOthers) {
  /** @param {(ticket: TicketOptions) => number} amount */
  const total = (amount) => tickets.reduce((sum, it) => sum + amount(it), 0);
  const fee = isFree ? 0 : total((it) => it.return_fee);
  const surcharge = keepsOthers && !isFree ? total((it) => it.season_surcharge ?? 0) : 0;
  const value = total((it) => it.ticket.price) - fee - surcharge;
  const refund = Math.min(value, options.refundable_amount);
  return { fee, surcharge, refund, isCapped: refund < value };
}

/** @param {Subject} subject @param {() => unknown} done */
export function openReturn(subject, done) {
  const { agent, booking } = subject;
  const choice = ticketChoice(subject, "return_refusal");
  const total = new ShownRefund(booking.currency, (refund) => `Refund: ${refund}.`);
  const showTotal = () => total.show(quote(subject, choice.chosen(), choice.overrides(), true));
  choice.element.addEventListener("change", showTotal);
  showTotal();
  const submit = async () => {
    await total.confirm((if_refund) => {
      const body = { ...choice.body(), if_refund };
      return agent.request("POST", `${agent.root}/bookings/${booking.id}/returns`, { body });
    });
    await done();
  };
  const confirm = submitButton("Return and refund", "destructive");
  const terms = iconNote("refund", termsText(subject));
  openDialog("Return tickets", confirm, submit, [terms, choice.element, total.element]);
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
    const total = { refund: 0, fee: 0, surcharge: 0 };
    const quotes = bookings.map((booking) => quoteWhole(booking, path.startsWith("/bookings/")));
    for (const { refund, fee, surcharge } of await Promise.all(quotes)) {
      total.refund += refund;
      total.fee += fee;
      total.surcharge += surcharge;
    }
    const sentence = (/** @type {string} */ refund) =>
      `The tickets go back on sale and we refund ${refund}.`;
    const shown = new ShownRefund(bookings[0].currency, sentence);
    shown.show(total);
    const submit = () => shown.confirm((if_refund) => userCommand(path, { if_refund })).then(done);
    const confirm = submitButton(`Yes, ${label.toLowerCase()}`, "destructive");
    openDialog(`${label}?`, confirm, submit, [shown.element]);
  };
  return form(ask, h("button", "button quiet", label));
}

/** @param {Booking} booking @param {boolean} keepsOthers */
async function quoteWhole(booking, keepsOthers) {
  if (booking.status === "review") return { refund: booking.amount, fee: 0, surcharge: 0 };
  const subject = await loadSubject(BUYER, booking);
  return quote(subject, subject.options.tickets, subject.options.may_override, keepsOthers);
}
