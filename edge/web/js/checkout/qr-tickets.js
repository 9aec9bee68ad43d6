// A confirmed booking's tickets with their QR codes, to show at the door.

import { userRequest } from "../api/session.js";
import { fill, h, svg } from "../ui/dom.js";
import { alertBox, describeError } from "../ui/errors.js";
import { count, dateAndTime, joined } from "../ui/format.js";
import { onTheWay, placeTitle } from "./stretches.js";

/** The light margin that scanners need, in modules. */
const MARGIN = 4;

/** @param {import("../api/types.js").Booking} booking */
export function qrTickets({ id, title, departs_at, time_zones, quantity }) {
  const area = h("div", {}, h("p", "card muted centered", "Loading your tickets…"));
  userRequest("GET", `/bookings/${id}/qr-codes`).then(
    ({ data }) => {
      const cards = data.map(({ holder, size, path, ...ticket }) => {
        const place = joined(
          placeTitle(ticket),
          data.length < quantity && count(quantity, "place"),
        );
        const width = size + 2 * MARGIN;
        const code = svg(
          "svg",
          { viewBox: `0 0 ${width} ${width}`, role: "img", "aria-label": `QR code: ${place}` },
          svg("rect", { width, height: width, fill: "white" }),
          svg("path", { d: path, fill: "black", transform: `translate(${MARGIN} ${MARGIN})` }),
        );
        const ride = h("small", {}, joined(title, dateAndTime(departs_at, time_zones[0])));
        const changes = onTheWay(ticket).map((text) => h("p", {}, h("strong", {}, text)));
        const heading = [h("h2", {}, place), ...changes, h("p", {}, holder)];
        return h("li", "card centered", ...heading, code, ride);
      });
      fill(area, h("ul", "qr-tickets", ...cards));
    },
    (error) => fill(area, alertBox(describeError(error))),
  );
  return area;
}
