// Cash refunds, which wait until staff have handed the money back.

import { staffCommand, staffRequest } from "../console/api.js";
import { dialogButton, panel, table } from "../console/ui.js";
import { reloadPage } from "../router.js";
import { h } from "../ui/dom.js";
import { money } from "../ui/format.js";
import { pager } from "../ui/layout.js";

/** @param {URLSearchParams} query */
export async function owedCash(query) {
  const page = new URLSearchParams({ page: query.get("page") ?? "1", per_page: "10" });
  const { data, meta } = await staffRequest("GET", `/operator/counter/payouts?${page}`);
  const list = table(
    "Cash to pay back",
    [
      { label: "Order", cell: (it) => it.reference },
      { label: "Customer", cell: (it) => it.full_name },
      { label: "Trip or show", cell: (it) => it.title },
      {
        label: "Owed",
        cell: (it) => payoutButton(it.order_id, it.amount, it.currency, reloadPage),
      },
    ],
    data,
  );
  return meta.total > 0 && panel("Cash to pay back", list, pager(meta, "/console/counter", query));
}

/**
 * @param {string} orderId
 * @param {number} amount
 * @param {string} currency
 * @param {() => unknown} onDone
 */
export function payoutButton(orderId, amount, currency, onDone) {
  return dialogButton(
    `Pay back ${money(amount, currency)}`,
    "Record as paid back",
    () => staffCommand("/operator/counter/payouts", { order_id: orderId, amount }).then(onDone),
    h("p", "muted", "Hand the cash to the customer. It is deducted from your takings for today."),
  );
}
