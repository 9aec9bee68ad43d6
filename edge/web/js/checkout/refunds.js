// What has happened to the money for places that were given up, in words.

import { money } from "../ui/format.js";

/** @typedef {import("#api").Schema<"Order">} Order */
/** @typedef {Order["refunds"][number]} Refund */
/** @typedef {import("../api/types.js").Payment} Payment */
/** @typedef {keyof typeof SENTENCES} Outcome */

/** In the order in which they are said. @satisfies {Record<string, (amount: string) => string>} */
const SENTENCES = {
  refunded: (amount) => `We have refunded ${amount}.`,
  earlier: (amount) => `${amount} had already been returned to you.`,
  due: (amount) => `We are refunding ${amount}.`,
  delayed: (amount) => `A refund of ${amount} is delayed. It waits for the seller or your bank.`,
  cash: (amount) => `You can collect ${amount} at the counter.`,
  terminal: (amount) => `You can have ${amount} refunded to your card at the counter.`,
  withheld: (amount) => `The seller has withheld a refund of ${amount}.`,
  kept: (amount) => `The price of ${amount} was not refunded.`,
  fees: (amount) => `Fees came to ${amount}.`,
};

/**
 * Empty if no places were given up that had cost money.
 * @param {Order} order
 * @param {string} [booking] Leaves out the order's other bookings.
 */
export function refundText({ payments, refunds }, booking) {
  const own = refunds.filter(({ booking_id }) => !booking || booking_id === booking);
  const parts = payments.flatMap((payment) =>
    own.filter((it) => it.payment_id === payment.id).flatMap((it) => partsOf(it, payment)),
  );
  const currencies = new Set(parts.map(({ currency }) => currency));
  const sentences = [...currencies].flatMap((currency) =>
    Object.entries(SENTENCES).map(([outcome, sentence]) => {
      const alike = parts.filter((it) => it.currency === currency && it.outcome === outcome);
      const total = alike.reduce((sum, { amount }) => sum + amount, 0);
      return total > 0 && sentence(money(total, currency));
    }),
  );
  return sentences.filter(Boolean).join(" ");
}

/**
 * @param {Refund} refund
 * @param {Payment} payment
 * @returns {{outcome: Outcome, amount: number, currency: string}[]}
 */
function partsOf(refund, { method, currency }) {
  const { kind, amount, fee, returned_earlier } = refund;
  // The ledger has the price of a ticket that was given up or transferred as a fee.
  if (kind === "places" && amount === 0 && refund.credit + refund.goodwill_offset === 0) {
    return [{ outcome: "kept", amount: fee, currency }];
  }
  return [
    { outcome: outcomeOf(refund, method), amount: amount - returned_earlier, currency },
    { outcome: "earlier", amount: returned_earlier, currency },
    { outcome: "fees", amount: fee, currency },
  ];
}

/** @param {Refund} refund @param {Payment["method"]} method @returns {Outcome} */
function outcomeOf({ state, delayed_since }, method) {
  if (state !== "due") return state;
  if (method === "cash" || method === "terminal") return method;
  return delayed_since ? "delayed" : "due";
}
