// An order's receipts, for its buyer and for staff.

import { userRequest } from "../api/session.js";
import { staffRequest } from "../console/api.js";
import { h } from "../ui/dom.js";
import { button } from "../ui/form.js";
import { dateAndTime, joined, money } from "../ui/format.js";
import { backLink } from "../ui/layout.js";

/** @import { PageContext } from "../router.js" */
/** @typedef {import("#api").Schema<"OrderReceipt">} Receipt */

/** @param {PageContext} context */
export async function receiptsPage({ id }) {
  const { data } = await userRequest("GET", `/orders/${id}/receipts`);
  return h(
    "div",
    "container page narrow stack",
    backLink("My bookings", "#/bookings"),
    receiptList(data),
  );
}

/** @param {PageContext} context */
export async function staffReceiptsPage({ id }) {
  return receiptList((await staffRequest("GET", `/operator/orders/${id}/receipts`)).data);
}

/** @param {Receipt[]} receipts */
function receiptList(receipts) {
  return h(
    "div",
    "stack receipts",
    h(
      "div",
      "spread",
      h("h1", {}, "Receipt"),
      receipts.length > 0 && button("Print", () => print()),
    ),
    receipts.length === 0 && h("p", "notice info", "No tickets have been issued for this order."),
    ...receipts.map(receiptCard),
  );
}

/** @param {Receipt} receipt */
function receiptCard({ seller, reference, ordered_at, bookings, currency, total, tax, sandbox }) {
  /** @param {{text: string, amount: number}} line @param {"span" | "strong"} [tag] */
  const item = ({ text, amount }, tag = "span") =>
    h("li", "spread", h(tag, {}, text), h(tag, {}, money(amount, currency)));
  const rides = bookings.flatMap(({ title, place, starts_at, time_zone, lines }) => [
    h(
      "div",
      {},
      h("h3", {}, title),
      h("small", {}, joined(place, dateAndTime(starts_at, time_zone))),
    ),
    h("ul", "receipt-lines", ...lines.map((line) => item(line))),
  ]);
  const included = `Includes ${seller.tax_percent}% ${seller.tax_name ?? "tax"}`;
  return h(
    "section",
    "card stack",
    h(
      "div",
      {},
      h("h2", {}, seller.legal_name),
      h("p", "muted receipt-address", seller.address),
      seller.tax_id && h("p", "muted", `Tax ID ${seller.tax_id}`),
    ),
    h("p", {}, joined(`Order ${reference}`, dateAndTime(ordered_at, bookings[0].time_zone))),
    ...rides,
    h(
      "ul",
      {},
      item({ text: "Total", amount: total }, "strong"),
      tax !== null && item({ text: included, amount: tax }),
      tax !== null && item({ text: "Net", amount: total - tax }),
    ),
    sandbox && h("small", {}, "Sandbox payment: no money was moved."),
  );
}
