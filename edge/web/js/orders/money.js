// An order's payments and refunds.

import { badge, panel, table, withNote } from "../console/ui.js";
import { payoutButton } from "../counter/payout.js";
import { capitalised } from "../orgs/roles.js";
import { h } from "../ui/dom.js";
import { dateAndTime, money } from "../ui/format.js";
import { balanceFigures } from "./balance.js";

/** @import { Schema } from "#api" */

const METHODS = {
  online: "Online payment",
  cash: "Cash payment",
  terminal: "Card payment at the counter",
  complimentary: "Complimentary",
  free: "Free of charge",
};

/** @type {Record<Schema<"Refund">["state"], Parameters<typeof badge>>} */
const REFUND_STATES = {
  due: ["Not paid back yet", "warning"],
  refunded: ["Refunded"],
  withheld: ["Withheld"],
};

/** @param {Schema<"SoldOrder">} order @param {string} timeZone */
export function moneyPanel(order, timeZone) {
  const { id, bookings, payments, refunds, balance } = order;
  const [{ currency }] = bookings;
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
    balance.paid > 0 && balanceFigures(balance, currency),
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
function refundRow({ created_at: at, kind, reason, fee, state, amount }, currency) {
  const notes = [capitalised(reason), fee > 0 && `Fee kept: ${money(fee, currency)}`];
  // The entry has the state `refunded`, although nothing has gone back.
  if (amount === 0) {
    const item = withNote(kind === "exchange" ? "Fee" : "No refund", ...notes);
    return { at, item, state: badge("Kept"), amount, currency };
  }
  const isWithheld = state === "withheld";
  return {
    at,
    item: withNote("Refund", ...notes, isWithheld && `Not sent: ${money(amount, currency)}`),
    state: badge(...REFUND_STATES[state]),
    amount: isWithheld ? 0 : -amount,
    currency,
  };
}
