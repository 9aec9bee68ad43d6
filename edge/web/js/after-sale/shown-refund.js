// The refund that a dialog names. The server applies that amount, or refuses and gives the new one.

import { ApiError } from "../api/http.js";
import { userCommand } from "../api/session.js";
import { h, setText } from "../ui/dom.js";
import { FormError, reloadButton } from "../ui/errors.js";
import { money } from "../ui/format.js";

/** @typedef {{refund: number, fee: number, surcharge: number, isCapped?: boolean}} Amounts */

export class ShownRefund {
  element = h("p", { class: "notice info", role: "status" });
  #amount = 0;
  #currency;
  #sentence;

  /** @param {string} currency @param {(refund: string) => string} sentence */
  constructor(currency, sentence) {
    this.#currency = currency;
    this.#sentence = sentence;
  }

  /** @param {Amounts} amounts */
  show(amounts) {
    this.#amount = amounts.refund;
    setText(this.element, this.#sentence(refundText(amounts, this.#currency)));
  }

  /** @param {(if_refund: number) => Promise<unknown>} send */
  async confirm(send) {
    const confirmed = this.#amount;
    try {
      await send(confirmed);
    } catch (cause) {
      const refund = changedAmount(cause);
      if (refund === undefined) throw cause;
      this.show({ refund, fee: 0, surcharge: 0 });
      const change = `${money(refund, this.#currency)} instead of ${money(confirmed, this.#currency)}`;
      const text = `The refund is now ${change}, so nothing was done. Confirm again to accept it.`;
      throw new FormError(text, { cause });
    }
  }
}

/** The present amount, if that is why the server has refused. @param {unknown} error */
export function changedAmount(error) {
  const isChanged = error instanceof ApiError && error.code === "AMOUNT_CHANGED";
  return isChanged ? error.details.amount : undefined;
}

/**
 * Cancels a booking that the page shows as unpaid. Another tab may have paid for it since.
 * @param {string} id
 */
export async function cancelUnpaid(id) {
  try {
    await userCommand(`/bookings/${id}/cancel`, { if_refund: 0 });
  } catch (cause) {
    if (changedAmount(cause) === undefined) throw cause;
    const text = "This has been paid meanwhile, so it was not cancelled.";
    throw new FormError(text, { actions: [reloadButton()], cause });
  }
}

/** @param {Amounts} amounts @param {string} currency */
function refundText({ refund, fee, surcharge, isCapped }, currency) {
  if (isCapped) return `${money(refund, currency)}, which is all that earlier refunds have left`;
  const deductions = [
    fee > 0 && `a fee of ${money(fee, currency)}`,
    surcharge > 0 && `${money(surcharge, currency)} that the season's other dates then cost more`,
  ].filter(Boolean);
  return money(refund, currency) + (deductions.length ? `, after ${deductions.join(" and ")}` : "");
}
