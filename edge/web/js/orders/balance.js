// What a buyer has paid, and where that money is now.

import { stats } from "../console/ui.js";
import { money } from "../ui/format.js";

/** @param {import("#api").Schema<"OrderBalance">} balance @param {string} currency */
export function balanceFigures({ paid, refunded, owed, kept }, currency) {
  const figures = {
    Paid: paid,
    "Already refunded": refunded,
    "Still owed": owed,
    "You keep": kept,
  };
  return stats(
    Object.entries(figures).map(([label, amount]) => ({ label, value: money(amount, currency) })),
  );
}
