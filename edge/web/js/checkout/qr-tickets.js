// A confirmed booking's tickets with their QR codes, to show at the door.

import { userRequest } from "../api/session.js";
import { refreshWith } from "../shown-again.js";
import { fill, h, svg } from "../ui/dom.js";
import { alertBox, describeError } from "../ui/errors.js";
import { count, dateAndTime, joined } from "../ui/format.js";
import { PASSENGER_LABELS } from "./passengers.js";
import { onTheWay, placeTitle } from "./stretches.js";

/** @import { Booking, Passenger } from "../api/types.js" */
/** @typedef {import("#api").Data<"GET", "/bookings/{id}/qr-codes">[number]} Code */

/** The light margin that scanners need, in modules. */
const MARGIN = 4;

/** @param {Booking} booking @param {AbortSignal} signal */
export function qrTickets(booking, signal) {
  const area = h("div", {}, h("p", "card muted centered", "Loading your tickets…"));
  const load = async () => {
    const { data } = await userRequest("GET", `/bookings/${booking.id}/qr-codes`);
    const isGroup = data.length < booking.quantity;
    fill(area, h("ul", "qr-tickets", ...data.map((it) => ticketCard(booking, it, isGroup))));
  };
  load().catch((error) => fill(area, alertBox(describeError(error))));
  // Staff can replace a code without a change of the order. Without a connection, as may be the
  // case at the door, the last codes stay.
  refreshWith(signal, () => load().catch(() => {}));
  return area;
}

/** @param {Booking} booking @param {Code} code @param {boolean} isGroup */
function ticketCard({ title, departs_at, time_zones, quantity }, code, isGroup) {
  const { holder, size, path, ...ticket } = code;
  const place = joined(placeTitle(ticket), isGroup && count(quantity, "place"));
  const width = size + 2 * MARGIN;
  const image = svg(
    "svg",
    { viewBox: `0 0 ${width} ${width}`, role: "img", "aria-label": `QR code: ${place}` },
    svg("rect", { width, height: width, fill: "white" }),
    svg("path", { d: path, fill: "black", transform: `translate(${MARGIN} ${MARGIN})` }),
  );
  const ride = h("small", {}, joined(title, dateAndTime(departs_at, time_zones[0])));
  const changes = onTheWay(ticket).map((text) => h("p", {}, h("strong", {}, text)));
  const passenger = /** @type {Passenger | null} */ (ticket.passenger);
  const type = passenger && h("p", {}, h("strong", {}, PASSENGER_LABELS[passenger]));
  const heading = [h("h2", {}, place), ...changes, h("p", {}, holder), type];
  return h("li", "card centered", ...heading, image, ride);
}
