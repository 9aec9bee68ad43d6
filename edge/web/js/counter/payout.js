// Refunds at the counter, which wait until staff have handed the money back.

import { staffCommand, staffRequest } from "../console/api.js";
import { openDialog, panel, table } from "../console/ui.js";
import { reloadPage } from "../router.js";
import { h } from "../ui/dom.js";
import { moneyButton } from "../ui/form.js";
import { money } from "../ui/format.js";
import { pagedList } from "../ui/paged-list.js";

/** @import { Schema } from "#api" */

/** @param {URLSearchParams} query */
export async function owedAtCounter(query) {
  const { rows, meta, pager } = await pagedList(query, (page) =>
    staffRequest("GET", `/operator/counter/payouts?page=${page}&per_page=10`),
  );
  const title = `${rows.every(({ method }) => method === "cash") ? "Cash" : "Money"} to pay back`;
  const list = table(
    title,
    [
      { label: "Order", cell: (it) => it.reference },
      { label: "Customer", cell: (it) => it.full_name },
      { label: "Trip or show", cell: (it) => it.title },
      { label: "Owed", cell: payoutButton },
    ],
    rows,
  );
  return meta.total > 0 && panel(title, list, pager);
}

/** @param {Pick<Schema<"OwedCash">, "order_id" | "method" | "amount" | "currency">} owed */
export function payoutButton({ order_id, method, amount, currency }) {
  const isCash = method === "cash";
  const step = isCash ? "Hand the cash to the customer." : "Refund the card on the terminal first.";
  const label = `Pay back ${money(amount, currency)}${isCash ? "" : " to the card"}`;
  const body = { order_id, method, amount };
  const record = () =>
    staffCommand("/operator/counter/payouts", body, `${order_id} ${method}`).then(reloadPage);
  const open = () =>
    openDialog(label, moneyButton("Record as paid back"), record, [
      h("p", "muted", `${step} It is deducted from your takings for today.`),
    ]);
  return h("button", { class: "button primary", type: "button", onclick: open }, label);
}
