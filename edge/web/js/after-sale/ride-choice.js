// The stops and the passenger types of the tickets that an exchange asks for.

import { PASSENGER_LABELS, PASSENGER_TYPES } from "../checkout/passengers.js";
import { fieldRow, select } from "../console/ui.js";
import { alightingStops, boardingStops } from "../show/stops.js";
import { ticketName } from "./ticket-choice.js";

/** @import { Passenger } from "../api/types.js" */
/** @import { TicketOptions } from "./agent.js" */
/** @import { PlaceChoice } from "./place-choice.js" */

/**
 * Nothing for a show, or a trip without stops on its way.
 * @param {PlaceChoice} places
 * @param {(change: Promise<unknown>) => unknown} onChange Gets the read of the new ride's seats.
 */
export function stopFields({ selection: { availability } }, onChange) {
  const { show, legs } = availability;
  if (show.event_id || show.stops.length < 3) return null;
  /** @param {number[]} open @param {number} own Stays a choice, because it is the present one. */
  const choices = (open, own) =>
    [...show.stops.entries()]
      .filter(([index]) => index === own || open.includes(index))
      .map(([index, { name }]) => ({ value: `${index}`, label: name }));
  // Staff exchange tickets on board, so stops that were left count too.
  const origins = choices(boardingStops(show, true), legs.from_stop);
  const destinations = choices(alightingStops(show, 0), legs.to_stop);
  const row = fieldRow(
    select("From", { name: "from_stop", value: `${legs.from_stop}` }, origins),
    select("To", { name: "to_stop", value: `${legs.to_stop}` }, destinations),
  );
  row.addEventListener("change", () => {
    const [from_stop, to_stop] = [...row.querySelectorAll("select")].map((it) => Number(it.value));
    onChange(
      from_stop < to_stop
        ? availability.setLegs({ from_stop, to_stop })
        : Promise.reject(new Error("Choose a destination after the origin.")),
    );
  });
  return row;
}

/**
 * One list for each ticket. `readPassengers` takes the form's values.
 * @param {TicketOptions[]} tickets
 */
export function passengerFields(tickets) {
  const types = PASSENGER_TYPES.map((value) => ({ value, label: PASSENGER_LABELS[value] }));
  return tickets.map((it) =>
    select(
      `Ticket type: ${ticketName(it)}`,
      { name: it.ticket.id, value: it.ticket.passenger },
      types,
    ),
  );
}

/** @param {TicketOptions[]} tickets @param {Record<string, string>} values */
export function readPassengers(tickets, values) {
  return tickets.map(
    ({ ticket }) => /** @type {Passenger} */ (values[ticket.id] ?? ticket.passenger),
  );
}
