// A booking, with the rest of its order: the checkout while it is unpaid, and its tickets after.

import { BUYER } from "../after-sale/agent.js";
import { changeButtons } from "../after-sale/buttons.js";
import { exchangeCard, openExchangeOf } from "../after-sale/exchange-card.js";
import { cancelButton } from "../after-sale/returns.js";
import { ticketTerms } from "../after-sale/ticket-terms.js";
import { ignoring } from "../api/http.js";
import { userRequest } from "../api/session.js";
import { connectionNotices, disruptionNotice } from "../checkout/disruption.js";
import { earlierGuestPage } from "../checkout/earlier-guests.js";
import { returnFromPayment } from "../checkout/external.js";
import { outcomeCard } from "../checkout/outcome.js";
import { paymentCard } from "../checkout/payment.js";
import { qrTickets } from "../checkout/qr-tickets.js";
import { isUnpaid, ticket, totalOf, wasExchanged } from "../checkout/ticket.js";
import { passengerNames } from "../orders/names.js";
import { ticketActions } from "../tickets/actions.js";
import { h } from "../ui/dom.js";
import { iconNote } from "../ui/icons.js";
import { backLink } from "../ui/layout.js";
import { polledView } from "../ui/polled-view.js";

/** @import { Booking, Journey } from "../api/types.js" */
/** @import { ViewContext } from "../ui/polled-view.js" */
/** @typedef {import("#api").Schema<"Order">} Order */

const CHANGED = "Your reservation has changed. Check the places and the total before you pay.";

/** @param {import("../router.js").PageContext} context */
export async function bookingPage({ id: linked, query, signal }) {
  const resume = earlierGuestPage(linked);
  // A mailed link may have started another session for the same booking.
  if (resume && !(await isOwn(linked))) return resume;
  const paid = query.get("payment");
  const id = paid ? await returnFromPayment(linked, paid, signal) : linked;
  const booking = (await userRequest("GET", `/bookings/${id}`)).data;
  /** @type {string | undefined} */
  let shown;
  /** @param {Journey} purchase */
  const changeNotice = (purchase) => {
    const before = shown;
    shown = isUnpaid(purchase) ? purchase.bookings.map(({ version }) => version).join() : undefined;
    const isChanged = Boolean(before && shown) && before !== shown;
    return isChanged && h("p", { class: "notice warning", role: "alert" }, CHANGED);
  };
  const view = await polledView(
    {
      load: async () => (await userRequest("GET", `/orders/${booking.journey_id ?? id}`)).data,
      key: (order) => JSON.stringify(order),
      isSettled,
      render: (order, context) => {
        const purchase = purchaseOf(order, booking.id);
        return h("div", "stack", changeNotice(purchase), render(order, purchase, context));
      },
    },
    signal,
  );
  return h("div", "container page medium stack", backLink("My bookings", "#/bookings"), view);
}

/** @param {string} id */
async function isOwn(id) {
  return Boolean(await userRequest("GET", `/bookings/${id}`).catch(ignoring("NOT_FOUND")));
}

/**
 * What the page shows: an exchange by itself until it is complete, and otherwise the whole order.
 * @param {Order} order
 * @param {string} id
 * @returns {Journey}
 */
function purchaseOf(order, id) {
  const open = order.bookings.find((booking) => booking.id === id && openExchangeOf(booking));
  if (open?.exchange) return { ...open, amount: open.exchange.amount_due, bookings: [open] };
  const bookings = order.bookings.filter((it) => !openExchangeOf(it) && !wasExchanged(it));
  const lead = bookings.find(({ status }) => status === order.status) ?? bookings[0];
  return { ...lead, id: order.id, amount: totalOf(bookings), bookings };
}

/** @param {Order} order @param {Journey} purchase @param {ViewContext} context */
function render(order, purchase, context) {
  const { bookings } = purchase;
  const payment = order.payments.find(({ id }) => id === purchase.payment_id) ?? null;
  const exchange = openExchangeOf(bookings[0]);
  const confirmed = bookings.filter(({ status }) => status === "confirmed");
  const card = exchange
    ? exchangeCard(purchase, exchange, order, context)
    : isUnpaid(purchase)
      ? paymentCard(purchase, payment, context)
      : outcomeCard(purchase, order);
  const summaries = bookings.map((booking, index) => {
    const part = bookings.length > 1 ? `${noun(booking)} ${index + 1} of ${bookings.length}` : null;
    const actions = confirmed.includes(booking) ? bookingActions(booking, confirmed, context) : [];
    return ticket(booking, payment, part, ...actions);
  });
  return h(
    "div",
    "checkout",
    h(
      "div",
      "stack",
      ...(exchange ? [] : [...exchangeNotices(order), ...connectionNotices(bookings)]),
      ...bookings.map(disruptionNotice),
      card,
      ...confirmed.map((booking) => qrTickets(booking, context.signal)),
    ),
    h("div", "stack", ...summaries, !exchange && cancelAll(purchase, context)),
  );
}

/** @param {Booking} booking */
function noun({ event_id }) {
  return event_id ? "Booking" : "Trip";
}

/** @param {Order} order */
function exchangeNotices({ bookings }) {
  return bookings
    .filter((it) => openExchangeOf(it) && (isUnpaid(it) || it.status === "review"))
    .map(({ id }) => {
      const link = h("a", { href: `#/bookings/${id}` }, "Go to the exchange");
      return h("p", "notice info", "An exchange is not complete yet. ", link);
    });
}

/** @param {Booking} booking @param {Booking[]} confirmed @param {ViewContext} context */
function bookingActions(booking, confirmed, { reload }) {
  const label = `Cancel this ${noun(booking).toLowerCase()}`;
  return [
    iconNote("refund", ticketTerms(BUYER, booking)),
    ticketActions(booking),
    passengerNames(booking),
    ...changeButtons(BUYER, booking, reload),
    confirmed.length > 1 &&
      cancelButton(label, `/bookings/${booking.id}/cancel`, [booking], reload),
  ];
}

/** @param {Journey} purchase @param {ViewContext} context */
function cancelAll({ id, bookings }, { reload }) {
  const live = bookings.filter(({ status }) => status === "confirmed" || status === "review");
  if (live.length === 0) return null;
  const all = live.length > 1 ? ` all ${noun(live[0]).toLowerCase()}s` : "";
  return cancelButton(`Cancel${all} and refund`, `/journeys/${id}/cancel`, live, reload);
}

/**
 * An expired booking can still change while its payment is open.
 * @param {Order} order
 */
function isSettled({ bookings, refunds }) {
  const isFinal = (/** @type {Booking} */ { status, payment_status }) =>
    status === "expired"
      ? payment_status !== "pending"
      : ["confirmed", "cancelled"].includes(status);
  return bookings.every(isFinal) && refunds.every(({ state }) => state !== "due");
}
