// The dialog in which a buyer gives up tickets that cannot be refunded.

import { userCommand } from "../api/session.js";
import { openDialog } from "../console/ui.js";
import { h, setText } from "../ui/dom.js";
import { FormError } from "../ui/errors.js";
import { submitButton } from "../ui/form.js";
import { money } from "../ui/format.js";
import { changedAmount } from "./shown-refund.js";
import { ticketChoice } from "./ticket-choice.js";

/** @import { Subject, TicketOptions } from "./agent.js" */

const EFFECT = "The tickets become invalid, and their places go back on sale.";

/** @param {Subject} subject @param {() => unknown} done */
export function openGiveUp(subject, done) {
  const { booking, options } = subject;
  const tickets = options.tickets.map((it) => ({ ...it, return_refusal: refusal(it) }));
  const choice = ticketChoice(
    { ...subject, options: { ...options, tickets, may_override: false } },
    "return_refusal",
  );
  const [consent, loss] = [h("input", { type: "checkbox", required: true }), h("span")];
  let shownLoss = 0;
  /** @param {number} amount */
  const showLoss = (amount) => {
    shownLoss = amount;
    setText(loss, `I understand that I lose ${money(amount, booking.currency)}.`);
    // The consent was for another amount.
    consent.checked = false;
  };
  const showPrice = () => showLoss(choice.chosen().reduce((sum, it) => sum + it.ticket.price, 0));
  choice.element.addEventListener("change", showPrice);
  showPrice();
  /** @param {unknown} cause */
  const askAgain = (cause) => {
    const amount = changedAmount(cause);
    if (amount === undefined) throw cause;
    showLoss(amount);
    const text = "The tickets' price has changed, so nothing was done. Confirm the new amount.";
    throw new FormError(text, { cause });
  };
  const submit = async () => {
    const body = { tickets: choice.body().tickets, without_refund: true, if_fee: shownLoss };
    await userCommand(`/bookings/${booking.id}/returns`, body).catch(askAgain);
    await done();
  };
  openDialog("Give up tickets", submitButton("Give up without a refund", "destructive"), submit, [
    h("p", "muted", `${EFFECT} You get no money back.`),
    choice.element,
    h("label", "checkbox", consent, loss),
  ]);
}

/** @param {TicketOptions} options */
function refusal({ may_give_up, return_refusal }) {
  if (may_give_up) return null;
  return return_refusal ?? "this ticket can be returned for a refund";
}
