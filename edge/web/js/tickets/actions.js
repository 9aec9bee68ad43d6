// A confirmed booking's download button.

import { userRequest } from "../api/session.js";
import { form, submitButton } from "../ui/form.js";

/** @param {import("../api/types.js").Booking} booking */
export function ticketActions({ id, quantity }) {
  // The link is fetched on demand, because a page can stay open for longer than a link lasts.
  const download = async () => {
    location.assign((await userRequest("GET", `/bookings/${id}/tickets`)).data.pdf_url);
  };
  return form(download, submitButton(`Download ${quantity === 1 ? "ticket" : "tickets"} (PDF)`));
}
