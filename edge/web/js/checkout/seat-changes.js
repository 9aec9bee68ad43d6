// Where the passengers of a split booking change seats.

import { seatPhrase } from "../ui/seats.js";

/** @param {import("#api").Schema<"TicketSeatChange">[]} changes */
export function changeTexts(changes) {
  return changes.map((change) => `Change to ${seatPhrase(change)} at ${change.stop_name}`);
}
