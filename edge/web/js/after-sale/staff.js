// What staff can do with the tickets on the console's order page.

import { connectionNotices } from "../checkout/disruption.js";
import { isUnpaid, seatSummary } from "../checkout/ticket.js";
import { staffCommand } from "../console/api.js";
import { openDialog, panel } from "../console/ui.js";
import { amountField, readAmount } from "../ui/amount.js";
import { h } from "../ui/dom.js";
import { FormError, reloadButton } from "../ui/errors.js";
import { form, submitButton } from "../ui/form.js";
import { count, dateAndTime, joined, money, timeOfDay } from "../ui/format.js";
import { STAFF } from "./agent.js";
import { changeButton, changeButtons } from "./buttons.js";
import { addedTerms, openExchangeOf, settlementLines } from "./exchange-card.js";
import { changedAmount } from "./shown-refund.js";
import { ticketTerms } from "./ticket-terms.js";

/** @import { Booking } from "../api/types.js" */

/** @param {{bookings: Booking[], tickets: {id: string}[]}} order @param {() => unknown} reload */
export function staffActions({ bookings, tickets }, reload) {
  const ticketed = bookings.filter(({ id }) => tickets.some((it) => it.id.startsWith(id)));
  if (ticketed.length === 0) return null;
  const confirmed = ticketed.filter(({ status }) => status === "confirmed");
  // A fee can still be given back after the last ticket was returned.
  const rows = (confirmed.length > 0 ? confirmed : ticketed.slice(-1)).map((booking) =>
    h(
      "div",
      { class: "stack", role: "group", "aria-label": describe(booking) },
      h("div", {}, h("p", {}, describe(booking)), h("small", {}, ticketTerms(STAFF, booking))),
      h(
        "div",
        "toolbar",
        ...(confirmed.length > 0 ? changeButtons(STAFF, booking, reload) : []),
        changeButton(STAFF, booking, "Refund an amount", (it) => openGoodwill(it, reload)),
      ),
    ),
  );
  const open = bookings.filter(isUnpaid).map((booking) => exchangePanel(booking, reload));
  const reviews = bookings.filter(({ status }) => status === "review").map(reviewPanel);
  return h("div", "stack", ...open, ...reviews, panel("Change or refund", ...rows));
}

/** @param {Booking} booking */
function describe(booking) {
  const { title, departs_at, time_zones, quantity } = booking;
  return joined(
    title,
    dateAndTime(departs_at, time_zones[0]),
    seatSummary(booking) || count(quantity, "ticket"),
  );
}

/** @param {import("./agent.js").Subject} subject @param {() => unknown} done */
function openGoodwill({ booking: { id, currency }, options }, done) {
  if (!options.may_override) throw new Error("Only an owner or a manager can refund an amount.");
  if (options.refundable_amount === 0) throw new Error("Nothing is left to refund.");
  /** @param {Record<string, string>} values */
  const submit = async (values) => {
    const body = { amount: readAmount(values.amount, currency) };
    await staffCommand(`/operator/bookings/${id}/refunds`, body);
    await done();
  };
  const hint = `At most ${money(options.refundable_amount, currency)}. The tickets stay as they are.`;
  openDialog("Refund an amount", submitButton("Send refund", "destructive"), submit, [
    amountField("Amount", { name: "amount", currency }, hint),
  ]);
}

/** @param {Booking} booking */
function reviewPanel(booking) {
  const note = "It is paid, and the old tickets stay valid until it is approved under Fraud.";
  return panel("Exchange under review", h("p", {}, describe(booking)), h("p", "muted", note));
}

/** @param {Booking} booking @param {() => unknown} reload */
function exchangePanel(booking, reload) {
  const exchange = openExchangeOf(booking);
  if (!exchange) return null;
  const { id, currency, expires_at, time_zones } = booking;
  const [isDue, due] = [exchange.amount_due > 0, money(exchange.amount_due, currency)];
  /** @param {unknown} cause */
  const refuseOutdated = (cause) => {
    const amount = changedAmount(cause);
    if (amount === undefined) throw cause;
    const text = `Do not take ${due}. The amount due is now ${money(amount, currency)}.`;
    throw new FormError(text, { actions: [reloadButton()], cause });
  };
  /** @param {Record<string, string>} values */
  const submit = async ({ action }) => {
    const settlement = /** @type {"cash" | "terminal" | "waive"} */ (action);
    const body = { ...(isDue && { settlement }), if_amount_due: exchange.amount_due };
    if (action === "cancel") await staffCommand(`/operator/exchanges/${id}/cancel`);
    else await staffCommand(`/operator/exchanges/${id}/complete`, body).catch(refuseOutdated);
    await reload();
  };
  /** @param {string} value @param {string} kind @param {string} label */
  const action = (value, kind, label) =>
    h("button", { class: `button ${kind}`, name: "action", value }, label);
  const held = `The new places are held until ${timeOfDay(expires_at, time_zones[0])}.`;
  const online = isDue ? " The buyer can also pay on the booking page." : "";
  return panel(
    "Exchange to complete",
    h("div", {}, h("p", {}, describe(booking)), h("small", {}, held + online)),
    ...connectionNotices([booking]),
    settlementLines(booking, exchange),
    addedTerms(booking, exchange),
    form(
      submit,
      h(
        "div",
        "toolbar",
        action("cash", "primary", isDue ? `Take ${due} in cash` : "Confirm exchange"),
        isDue && action("terminal", "secondary", `Take ${due} by card`),
        isDue && action("waive", "secondary", "Waive the difference"),
        action("cancel", "quiet", "Keep the old tickets"),
      ),
    ),
  );
}
