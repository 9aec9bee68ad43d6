// The dialog in which a buyer names the passengers.

import { userRequest } from "../api/session.js";
import { openDialog } from "../console/ui.js";
import { reloadPage } from "../router.js";
import { h } from "../ui/dom.js";
import { field, form, submitButton } from "../ui/form.js";
import { seatTitle } from "../ui/seats.js";

/** @import { Schema } from "#api" */

/** A larger group shares one ticket. */
const MAX_NAMES = 100;

/** @param {Schema<"NamedTicket">} ticket */
export function placeName(ticket) {
  return seatTitle(ticket) || `Ticket ${ticket.id.split(".")[1]}`;
}

/** @param {Schema<"Booking">} booking */
export function passengerNames({ id, status, quantity }) {
  if (status !== "confirmed" || quantity > MAX_NAMES) return null;
  return form(() => editNames(id), submitButton("Names on the tickets", "secondary"));
}

/** @param {string} booking */
async function editNames(booking) {
  const { data: tickets } = await userRequest("GET", `/bookings/${booking}/names`);
  /** @param {Record<string, string>} values */
  const save = (values) => {
    const changed = tickets.filter(({ id, name }) => (values[id] ?? name) !== name);
    const names = changed.map(({ id }) => ({ ticket_id: id, name: values[id] }));
    return userRequest("PUT", `/bookings/${booking}/names`, { body: { names } }).then(reloadPage);
  };
  const fields = tickets.map((ticket) =>
    field(placeName(ticket), {
      name: ticket.id,
      value: ticket.name,
      maxlength: 200,
      disabled: ticket.state !== "valid",
    }),
  );
  openDialog("Names on the tickets", submitButton("Save names"), save, [
    h("p", "muted", "Staff see these names at check-in. The codes stay the same."),
    ...fields,
  ]);
}
