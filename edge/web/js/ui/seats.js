// Seats as people read them: by their label, such as "Stalls, row C, seat 12", or else their name.

/** @typedef {{seat?: string | null, seat_label?: string | null}} Seated */

/** "Seat 12A" or the label. Empty for general admission. @param {Seated} place */
export function seatTitle({ seat, seat_label }) {
  return seat_label ?? (seat ? `Seat ${seat}` : "");
}

/** Like `seatTitle`, within a sentence. @param {Seated} place */
export function seatPhrase({ seat, seat_label }) {
  return seat_label ?? (seat ? `seat ${seat}` : "");
}

/** @param {{seats: string[], seat_labels?: string[] | null}} places */
export function seatList({ seats, seat_labels }) {
  return seat_labels?.join("; ") ?? seats.join(", ");
}
