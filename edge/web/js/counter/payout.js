// Refunds at the counter, which wait until staff have handed the money back.

import { ApiError } from "../api/http.js";
import { staffCommand, staffRequest } from "../console/api.js";
import { openDialog, openNotice, panel, table } from "../console/ui.js";
import { read } from "../fleet/api.js";
import { may, whomToAsk } from "../orgs/roles.js";
import { reloadPage } from "../router.js";
import { h } from "../ui/dom.js";
import { FormError, describeError, reloadButton } from "../ui/errors.js";
import { form, linkButton, moneyButton, submitButton } from "../ui/form.js";
import { money } from "../ui/format.js";
import { pagedList } from "../ui/paged-list.js";

/** @import { Schema } from "#api" */
/** @typedef {Pick<Schema<"OwedCash">, "order_id" | "method" | "amount" | "currency">} Owed */

const TAKINGS = "It is deducted from your takings for today.";

/** @param {URLSearchParams} query */
export async function owedAtCounter(query) {
  const { rows, meta, pager } = await pagedList(
    query,
    (page) => staffRequest("GET", `/operator/counter/payouts?page=${page}&per_page=10`),
    { parameter: "owed", label: "Pages of the money to pay back" },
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

/** It asks the server before any money moves, because the page may be old. @param {Owed} owed */
export function payoutButton(owed) {
  const open = async () => {
    const { order_id, method } = owed;
    const path = /** @type {const} */ (`/operator/counter/payouts/${order_id}`);
    const allowed = { ...owed, ...(await read(`${path}?method=${method}`).catch(refuse)) };
    if (method === "cash") openCashPayout(allowed);
    else openCardPayout(allowed);
  };
  return form(open, h("div", {}, submitButton(payoutLabel(owed))));
}

/** @param {Owed} owed */
function payoutLabel({ method, amount, currency }) {
  return `Pay back ${money(amount, currency)}${method === "cash" ? "" : " to the card"}`;
}

/** Recording comes first, so that two counters cannot both pay. @param {Owed} owed */
function openCashPayout(owed) {
  const submit = async () => {
    await record(owed);
    const step = `Hand ${money(owed.amount, owed.currency)} to the customer`;
    openNotice(step, h("p", "muted", "The payout is recorded."));
  };
  openDialog(payoutLabel(owed), moneyButton("Record as paid back"), submit, [
    h("p", "muted", `Record it first, and hand the cash over when you are told to. ${TAKINGS}`),
  ]);
}

/** The terminal comes first, because its refund can fail. @param {Owed} owed */
function openCardPayout(owed) {
  const submit = () => record(owed).then(reloadPage);
  openDialog(payoutLabel(owed), moneyButton("Record as paid back"), submit, [
    h("p", "muted", `This refund is still owed. Refund the card on the terminal first. ${TAKINGS}`),
  ]);
}

/** @param {Owed} owed */
function record({ order_id, method, amount }) {
  const body = { order_id, method, amount };
  return staffCommand("/operator/counter/payouts", body, `${order_id} ${method}`).catch(refuse);
}

/** Adds the next step to a refusal. @param {unknown} cause @returns {never} */
function refuse(cause) {
  if (!(cause instanceof ApiError && cause.code === "CONFLICT")) throw cause;
  if (!cause.details.issue_kind) {
    const text = `Do not pay anything back. ${describeError(cause)}`;
    throw new FormError(text, { actions: [reloadButton()], cause });
  }
  const text =
    "Do not pay anything back yet. It may have been paid before the database was restored, so " +
    "its payment issue must be resolved first.";
  if (!may("fraud")) throw new FormError(`${text} ${whomToAsk("fraud")}`, { cause });
  const actions = [linkButton("Open the payment issues", "#/console/payments", "secondary")];
  throw new FormError(text, { actions, cause });
}
