// The dialog that moves a ticket to another seat.

import { openDialog, select } from "../console/ui.js";
import { sentence } from "../ui/errors.js";
import { submitButton } from "../ui/form.js";
import { joined } from "../ui/format.js";
import { STAFF } from "./agent.js";
import { placeChoice } from "./place-choice.js";
import { ticketName } from "./ticket-choice.js";

/** @param {import("./agent.js").Subject} subject @param {() => unknown} done */
export async function openSeatChange(subject, done) {
  const { agent, booking } = subject;
  const { tickets } = subject.options;
  const movable = tickets.filter((it) => !it.seat_change_refusal);
  if (movable.length === 0) {
    throw new Error(sentence(tickets[0]?.seat_change_refusal ?? "the booking has no valid ticket"));
  }
  const { selection, headers, element, refuse } = await placeChoice(
    subject,
    booking,
    1,
    "New seat",
  );
  /** @param {Record<string, string>} values */
  const submit = async ({ ticket, other }) => {
    const seat = other || selection.choice.seats[0];
    if (!seat) throw new Error("Choose a free seat on the map.");
    const body = {
      ticket,
      seat,
      if_names: selection.availability.namesId,
      ...(other ? { take_withheld: true, trade: true } : {}),
    };
    const options = { body, headers };
    await agent
      .request("POST", `${agent.root}/bookings/${booking.id}/seat-changes`, options)
      .catch(refuse);
    await done();
  };
  const choices = movable.map((it) => ({
    value: it.ticket.id,
    label: joined(ticketName(it), it.ticket.zone),
  }));
  const hint =
    "A seat in the same category is free of charge. For another one, exchange the ticket.";
  openDialog("Change seat", submitButton("Move to this seat"), submit, [
    select("Ticket", { name: "ticket" }, choices, hint),
    element,
    agent === STAFF && otherSeatField(selection.availability, booking),
  ]);
}

/**
 * The seats that the map does not offer.
 * @param {import("../show/availability.js").Availability} availability
 * @param {import("../api/types.js").Booking} booking
 */
function otherSeatField(availability, booking) {
  const { map } = availability;
  const seats = map.seats.filter((it) => it.state !== "free" && !booking.seats.includes(it.name));
  const options = seats.map(({ name }) => ({ value: name, label: availability.seatText(name) }));
  const hint = "A blocked seat is unblocked. The passenger on a sold seat gets this ticket's seat.";
  return select(
    "Or a seat that is not on sale",
    { name: "other" },
    [{ value: "", label: "None" }, ...options],
    hint,
  );
}
