// Refunds at the counter, which wait until staff have handed the money back.

import { staffCommand, staffRequest } from "../console/api.js";
import { dialogButton, panel, table } from "../console/ui.js";
import { reloadPage } from "../router.js";
import { h } from "../ui/dom.js";
import { money } from "../ui/format.js";
import { pager } from "../ui/layout.js";

/** @import { Schema } from "#api" */

/** @param {URLSearchParams} query */
export async function owedAtCounter(query) {
  const page = new URLSearchParams({ page: query.get("page") ?? "1", per_page: "10" });
  const { data, meta } = await staffRequest("GET", `/operator/counter/payouts?${page}`);
  const title = `${data.every(({ method }) => method === "cash") ? "Cash" : "Money"} to pay back`;
  const list = table(
    title,
    [
      { label: "Order", cell: (it) => it.reference },
      { label: "Customer", cell: (it) => it.full_name },
      { label: "Trip or show", cell: (it) => it.title },
      { label: "Owed", cell: payoutButton },
    ],
    data,
  );
  return meta.total > 0 && panel(title, list, pager(meta, "/console/counter", query));
}

/** @param {Pick<Schema<"OwedCash">, "order_id" | "method" | "amount" | "currency">} owed */
export function payoutButton({ order_id, method, amount, currency }) {
  const isCash = method === "cash";
  const step = isCash ? "Hand the cash to the customer." : "Refund the card on the terminal first.";
  return dialogButton(
    `Pay back ${money(amount, currency)}${isCash ? "" : " to the card"}`,
    "Record as paid back",
    () => staffCommand("/operator/counter/payouts", { order_id, method, amount }).then(reloadPage),
    h("p", "muted", `${step} It is deducted from your takings for today.`),
  );
}
