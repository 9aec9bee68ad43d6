// What a preview says about the refunds for passengers who get another zone.

import { h } from "../ui/dom.js";
import { count, money } from "../ui/format.js";

/** @typedef {import("#api").Schema<"ZoneRefund">} Refund */

/** For one booking's row. @param {Refund | null | undefined} refund */
export function refundNote(refund) {
  if (!refund) return "";
  if (typeof refund.amount !== "number") return "Refund not known yet";
  return refund.amount > 0 ? `Refund: ${money(refund.amount, refund.currency)}` : "No refund";
}

/** Nothing if no money can go back. @param {{refund?: Refund | null}[]} bookings */
export function refundNotice(bookings) {
  const refunds = bookings.flatMap(({ refund }) => refund ?? []);
  const amounts = refunds.flatMap(({ amount }) => amount || []);
  const unknown = refunds.filter(({ amount }) => typeof amount !== "number");
  const zones = [...new Set(unknown.flatMap((refund) => refund.zones_without_fare))].join(", ");
  const total = amounts.reduce((sum, amount) => sum + amount, 0);
  const sentences = [
    total > 0 &&
      `The shop refunds ${money(total, refunds[0].currency)} for ${count(amounts.length, "listed booking")} afterwards.`,
    unknown.length > 0 && `The refund for ${count(unknown.length, "booking")} is not known yet.`,
    zones &&
      `There is no fare for ${zones}. If one is set before the ride or show is over, the shop ` +
        "refunds the difference. Otherwise staff get a payment issue, and decide.",
  ].filter(Boolean);
  return sentences.length > 0 && h("p", "notice warning", sentences.join(" "));
}
