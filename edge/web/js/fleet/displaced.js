// A trip's passengers who lack a place, and the other zones that staff can allow them.

import { onTheWay } from "../checkout/stretches.js";
import { staffQuery } from "../console/api.js";
import { badge, fieldRow, panel, select, table, withNote } from "../console/ui.js";
import { holderNoun } from "../ui/audience.js";
import { h } from "../ui/dom.js";
import { describeError } from "../ui/errors.js";
import { button } from "../ui/form.js";
import { count } from "../ui/format.js";
import { read, write } from "./api.js";
import { refundRestButton } from "./cancellation.js";
import { orderLink } from "./order-link.js";
import { openPlannedChange } from "./planned-change.js";
import { rebookButton } from "./rebooking.js";

/** @import { Trip } from "./api.js" */
/** @typedef {import("#api").Schema<"ListedPassenger">} Passenger */

/** Nothing if everybody has a place. @param {Trip} trip @param {boolean} mayEdit */
export async function displacedPanel(trip, mayEdit) {
  if (!trip.displaced) return null;
  const title = "Without a seat";
  let passengers;
  try {
    ({ passengers } = await read(`/operator/boarding/${trip.id}?displaced=true`));
  } catch (error) {
    return panel(title, h("p", "notice warning", describeError(error)));
  }
  const isCancelled = trip.state === "cancelled";
  // The list can lag behind a cancellation by a moment.
  const total = isCancelled ? trip.displaced : passengers.length;
  if (total === 0) return null;
  const outlook = isCancelled
    ? "Those who are not rebooked are refunded when their ride would be over."
    : "Places that become free go to them first.";
  const text = `${count(total, holderNoun(trip))} with a valid ticket and no seat. ${outlook}`;
  const hasOtherZone = passengers.some((it) => trip.zones.some((zone) => zone !== it.zone));
  const allow = button("Allow another zone", () => openOtherZone(trip, passengers));
  const actions = [
    !trip.event_id && rebookButton(trip, { all: false }),
    isCancelled ? refundRestButton(trip) : hasOtherZone && allow,
  ];
  return panel(
    title,
    h("p", "notice warning", text),
    passengers.length > 0 && passengerTable(trip, passengers),
    mayEdit && actions.some(Boolean) && h("div", "toolbar", ...actions),
  );
}

/** @param {Trip} trip @param {Passenger[]} passengers */
function passengerTable({ event_id, stops }, passengers) {
  /** @param {Passenger} it */
  const name = (it) => h("bdi", {}, it.name || (it.ticket_id ? "No name" : "Sold elsewhere"));
  /** @param {Passenger} it */
  const ride = (it) =>
    withNote(`${stops[it.from_stop]?.name} → ${stops[it.to_stop]?.name}`, ...onTheWay(it));
  /** @param {Passenger} it */
  const order = ({ reference, ticket_id }) => (ticket_id ? orderLink(reference) : reference);
  return table(
    "Tickets without a seat",
    [
      {
        label: "Name",
        cell: (it) => h("strong", {}, name(it), " ", it.wheelchair && badge("Wheelchair", "info")),
      },
      { label: "Zone", cell: (it) => it.zone },
      ...(event_id ? [] : [{ label: "Ride", cell: ride }]),
      { label: "Order", cell: order },
    ],
    passengers,
  );
}

/** @param {Trip} trip @param {Passenger[]} passengers */
function openOtherZone(trip, passengers) {
  const path = /** @type {const} */ (`/catalog/trips/${trip.id}/reseat`);
  const sold = [...new Set(passengers.flatMap(({ zone }) => zone ?? []))];
  /** @param {string[]} zones */
  const options = (zones) => zones.map((value) => ({ value, label: value }));
  const other = trip.zones.find((zone) => zone !== sold[0]);
  /** @param {Record<string, string>} values */
  const request = ({ zone, to }) => ({ other_zones: [{ zone, to }], if_names: trip.names_id });
  const hint =
    "This also applies to places that become free later. " +
    "The shop refunds a lower price afterwards, and charges nothing for a higher one.";
  openPlannedChange(
    "Allow another zone",
    "Seat and notify",
    {
      fields: [
        fieldRow(
          select("Tickets for", { name: "zone" }, options(sold)),
          select("May use", { name: "to", value: other }, options(trip.zones)),
        ),
        h("small", {}, hint),
      ],
      request,
      preview: (body) => staffQuery(`${path}/preview`, body),
    },
    (body) => write("POST", path, body),
  );
}
