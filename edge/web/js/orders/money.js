// An order's payments and refunds.

import { badge, panel, table, withNote } from "../console/ui.js";
import { payoutButton } from "../counter/payout.js";
import { capitalised } from "../orgs/roles.js";
import { h } from "../ui/dom.js";
import { dateAndTime, money } from "../ui/format.js";

/** @import { Schema } from "#api" */

const METHODS = {
  online: "Online payment",
  cash: "Cash payment",
  terminal: "Card payment at the counter",
  complimentary: "Complimentary",
  free: "Free of charge",
};

/** @param {Schema<"SoldOrder">} order @param {string} timeZone */
export function moneyPanel({ id, bookings: [{ currency }], payments, refunds }, timeZone) {
  /** @param {Schema<"Refund">} refund */
  const currencyOf = (refund) =>
    payments.find((payment) => payment.id === refund.payment_id)?.currency ?? currency;
  const rows = [
    ...payments.map(paymentRow),
    ...refunds.filter((it) => it.amount || it.fee).map((it) => refundRow(it, currencyOf(it))),
  ].sort((a, b) => Date.parse(a.at) - Date.parse(b.at));
  /** @param {"cash" | "terminal"} method */
  const payout = (method) => {
    const own = payments.filter((payment) => payment.method === method).map((it) => it.id);
    const amount = refunds
      .filter(({ state, payment_id }) => state === "due" && own.includes(payment_id))
      .reduce((sum, refund) => sum + refund.amount, 0);
    return amount > 0 && payoutButton({ order_id: id, method, amount, currency });
  };
  const payouts = [payout("cash"), payout("terminal")];
  return panel(
    "Payments and refunds",
    table(
      "Payments and refunds",
      [
        { label: "Time", cell: ({ at }) => dateAndTime(at, timeZone) },
        { label: "Item", cell: ({ item }) => item },
        { label: "State", cell: ({ state }) => state },
        { label: "Amount", cell: (row) => money(row.amount, row.currency), numeric: true },
      ],
      rows,
      "Nothing has been paid.",
    ),
    payouts.some(Boolean) && h("div", "toolbar", ...payouts),
  );
}

/** @param {Schema<"PaymentSummary">} payment */
function paymentRow({ created_at, method, status, amount, currency }) {
  const isUnpaid = status === "pending" || status === "failed";
  const state = isUnpaid ? badge(capitalised(status), "warning") : badge("Paid", "success");
  return { at: created_at, item: METHODS[method], state, amount, currency };
}

/** @param {Schema<"Refund">} refund @param {string} currency */
function refundRow({ created_at, reason, fee, state, amount }, currency) {
  return {
    at: created_at,
    item: withNote(
      amount ? "Refund" : "Fee",
      capitalised(reason),
      fee > 0 && `Fee kept: ${money(fee, currency)}`,
    ),
    state: badge(amount ? capitalised(state) : "Kept", state === "due" ? "warning" : "neutral"),
    amount: amount && -amount,
    currency,
  };
}
