// What the pages call a ticket's holder: a visitor at an event, and a passenger on a trip.

/** @typedef {{event_id: string | null}} OfShow A show, or a booking for one. */

/** @param {OfShow} show */
export function holderNoun({ event_id }) {
  return event_id ? "visitor" : "passenger";
}

/** The noun as it starts a label or a sentence. @param {OfShow} show */
export function holderLabel({ event_id }) {
  return event_id ? "Visitor" : "Passenger";
}
