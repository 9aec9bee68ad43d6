// One order: its buyer, tickets, money and history.

import { staffActions } from "../after-sale/staff.js";
import { PASSENGER_LABELS } from "../checkout/passengers.js";
import { stretchTexts } from "../checkout/stretches.js";
import { endReason, placeOf, statusBadge } from "../checkout/ticket.js";
import { staffCommand, staffRequest } from "../console/api.js";
import {
  badge,
  checkbox,
  consolePage,
  openDialog,
  openNotice,
  panel,
  table,
  withNote,
} from "../console/ui.js";
import { may, whomToAsk } from "../orgs/roles.js";
import { reloadPage } from "../router.js";
import { undoButton } from "../tickets/undo.js";
import { assign, fill, h } from "../ui/dom.js";
import { button, field, form, linkButton, submitButton } from "../ui/form.js";
import { dateAndTime, joined, money } from "../ui/format.js";
import { historyPanel } from "./history.js";
import { moneyPanel } from "./money.js";
import { placeName } from "./names.js";

/** @import { Schema } from "#api" */
/** @typedef {Schema<"SoldOrder">} Order */
/** @typedef {Schema<"NamedTicket">} Ticket */

/** @type {Record<Ticket["state"], Parameters<typeof badge>>} */
const STATES = { valid: ["Valid", "success"], used: ["Checked in", "info"], void: ["Void"] };

/** @param {import("../console/frame.js").ConsoleContext} context */
export async function orderPage({ id, org }) {
  const [{ data: order }, { data: history }] = await Promise.all([
    staffRequest("GET", `/operator/orders/${id}`),
    staffRequest("GET", `/operator/orders/${id}/history`),
  ]);
  // An unfinished exchange is shown with the actions.
  const bookings = order.bookings.filter(({ exchange }) => !exchange || exchange.completed);
  const receipt = linkButton("Receipt", `#/console/receipts/${order.id}`, "secondary");
  return consolePage(
    `Order ${order.reference}`,
    {
      intro: `Ordered ${dateAndTime(order.bookings[0].created_at, org.time_zone)}`,
      back: { label: "Orders", href: "#/console/orders" },
      actions: [order.tickets.length > 0 && receipt],
    },
    buyerPanel(order),
    ...bookings.map((booking) => bookingPanel(order, booking)),
    staffActions(order, reloadPage),
    moneyPanel(order, org.time_zone),
    historyPanel(order, history, org.time_zone),
  );
}

/** @param {Order} order @param {Partial<Schema<"OrderCorrection">>} correction */
function correct({ id }, correction) {
  return staffCommand(`/operator/orders/${id}/correct`, correction).then(reloadPage);
}

/** @param {Order} order */
function buyerPanel(order) {
  const { name, email, phone } = order.buyer;
  const facts = Object.entries({ Name: name || "None", "E-mail": email ?? "None", Phone: phone });
  const rows = facts.map(
    ([term, value]) => value && h("div", {}, h("dt", {}, term), h("dd", {}, value)),
  );
  const status = h("p", { class: "notice success", role: "status" });
  const send = async () => {
    await staffCommand(`/operator/orders/${order.id}/resend`);
    fill(status, `The tickets are on their way to ${email}.`);
  };
  const resend = () =>
    openDialog("Resend tickets", submitButton("Send"), send, [
      h("p", "muted", `The present tickets go to ${email}.`),
    ]);
  const title = email ? "Correct address" : "Add address";
  const hint = email
    ? "The codes and links sent so far stop working, also on paper. New tickets go to this address."
    : "E-mails about this order go here.";
  /** @param {Record<string, string>} values */
  const save = (values) => correct(order, { email: values.email, account: "account" in values });
  const readdress = () =>
    openDialog(title, submitButton("Save"), save, [
      field("E-mail address", { name: "email", type: "email", required: true, value: email }, hint),
      order.can_correct_account
        ? checkbox("Also for the buyer's account and other orders", {
            name: "account",
            checked: true,
          })
        : h("p", "muted", "The buyer's account keeps its own address."),
    ]);
  const canResend = email && order.bookings.some((booking) => booking.status === "confirmed");
  return panel(
    "Buyer",
    h("dl", "definitions", ...rows),
    status,
    h("div", "toolbar", canResend && button("Resend tickets", resend), button(title, readdress)),
  );
}

/** @param {Order} order @param {Schema<"Booking">} booking */
function bookingPanel(order, booking) {
  const tickets = order.tickets.filter(({ id }) => id.startsWith(booking.id));
  const departs = dateAndTime(booking.departs_at, booking.time_zones[0]);
  const trip = h(
    "a",
    { href: `#/console/trips/${booking.show_id}` },
    joined(placeOf(booking), departs),
  );
  const season =
    booking.season_title && h("span", "muted", `Season ticket: ${booking.season_title}`);
  const isUnrefunded = order.unrefunded.includes(booking.id);
  const cancelled = badge(`${booking.event_id ? "Show" : "Trip"} cancelled`, "warning");
  const status = isUnrefunded ? cancelled : statusBadge(booking);
  // The check-in refuses such a ticket, although no refund has made it void.
  const isCancelled = (/** @type {Ticket} */ { state }) => isUnrefunded && state === "valid";
  const canPrint = booking.status === "confirmed" && !isUnrefunded;
  return panel(
    booking.title,
    h("p", "toolbar", status, trip, season, endReason(booking)),
    isUnrefunded && unrefundedNotice(),
    table(
      joined(`Tickets of booking ${order.bookings.indexOf(booking) + 1}`, booking.title),
      [
        {
          label: "Place",
          cell: (ticket) => withNote(placeName(ticket), ticket.zone, ...stretchNotes(ticket)),
        },
        { label: "Name", cell: (it) => withNote(it.name, PASSENGER_LABELS[it.passenger]) },
        {
          label: "State",
          cell: (it) => (isCancelled(it) ? badge("Cancelled") : badge(...STATES[it.state])),
        },
        { label: "Price", cell: ({ price }) => money(price, booking.currency), numeric: true },
        { label: "Actions", cell: (it) => !isCancelled(it) && ticketAction(order, it) },
      ],
      tickets,
      "No tickets have been issued.",
    ),
    canPrint && reprintForm(order, booking),
  );
}

function unrefundedNotice() {
  const step = may("pricing")
    ? "To give money back all the same, use “Refund an amount”."
    : `Your role cannot refund it. ${whomToAsk("pricing")}`;
  const text = "The cancellation does not refund a ride or show that was already over.";
  return h("p", "notice warning", `${text} ${step}`);
}

/** @param {Order} order @param {Schema<"Booking">} booking */
function reprintForm(order, { id }) {
  const reprint = async () => {
    const path = /** @type {const} */ (`/operator/orders/${order.id}/reprint`);
    const { data } = await staffCommand(path, { booking_id: id }, id);
    openPrintLink("The tickets are ready", data.pdf_url);
  };
  return form(reprint, h("div", {}, submitButton("Reprint tickets", "secondary")));
}

/**
 * A link, because a browser may block a window that opens after a request.
 * @param {string} title
 * @param {string} href
 */
function openPrintLink(title, href) {
  openNotice(title, h("p", {}, h("a", { href, target: "_blank" }, "Print the tickets")));
}

/** @param {Ticket} ticket */
function stretchNotes({ places, displaced }) {
  return places && (displaced || places.length > 1) ? stretchTexts(places) : [];
}

/** @param {Order} order @param {Ticket} ticket */
function ticketAction(order, ticket) {
  const { id, state, checked_in_at } = ticket;
  if (state === "void") return null;
  const whose = joined(ticket.name, placeName(ticket));
  const first = checked_in_at
    ? undoButton({ id, checked_in_at }, whose, reloadPage)
    : renameButton(order, ticket);
  return h("div", "toolbar", first, reissueButton(order, ticket));
}

/** @param {Order} order @param {Ticket} ticket */
function reissueButton(order, ticket) {
  const title = `Replace code: ${placeName(ticket)}`;
  const { email } = order.buyer;
  const replace = async () => {
    const body = { ticket_id: ticket.id };
    const { data } = await staffCommand(`/operator/orders/${order.id}/reissue`, body);
    openPrintLink("Code replaced", data.pdf_url);
  };
  const open = () =>
    openDialog(title, submitButton("Replace", "destructive"), replace, [
      h("p", "muted", "The old code and the links to it stop working. Other codes stay valid."),
      h("p", "muted", email ? `The new code goes to ${email}.` : "You can print the new code."),
    ]);
  return assign(button("Replace code", open), { "aria-label": title });
}

/** @param {Order} order @param {Ticket} ticket */
function renameButton(order, ticket) {
  /** @param {Record<string, string>} values */
  const save = ({ name }) => correct(order, { names: [{ ticket_id: ticket.id, name }] });
  const title = `Correct name: ${placeName(ticket)}`;
  const hint = "Leave it empty for the buyer's name. The ticket's code stays valid.";
  const open = () =>
    openDialog(title, submitButton("Save"), save, [
      field("Name on the ticket", { name: "name", maxlength: 200, value: ticket.name }, hint),
    ]);
  return assign(button("Correct name", open), { "aria-label": title });
}
