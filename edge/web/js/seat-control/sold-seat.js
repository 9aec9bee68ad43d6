// Who has a sold seat on each part of the trip, with a link to the order.

import { showDialog, table, withNote } from "../console/ui.js";
import { read } from "../fleet/api.js";
import { orderLink } from "../fleet/order-link.js";
import { may, whomToAsk } from "../orgs/roles.js";
import { fill, h } from "../ui/dom.js";
import { describeError } from "../ui/errors.js";
import { button } from "../ui/form.js";
import { seatTitle } from "../ui/seats.js";
import { openSoldSeatBlock } from "./blocks.js";

/** @import { Availability } from "../show/availability.js" */
/** @typedef {import("#api").Schema<"ListedPassenger">} Passenger */

/** @param {Availability} availability @param {string} seat @param {boolean} mayBlock */
export async function openSoldSeat(availability, seat, mayBlock) {
  const { show } = availability;
  const content = h("div", { class: "stack", role: "status" }, "Loading…");
  const block = button("Block this seat", () => {
    dialog.close();
    openSoldSeatBlock(availability, seat);
  });
  const actions = h(
    "div",
    "actions",
    button("Close", () => dialog.close()),
    mayBlock && block,
  );
  const dialog = showDialog(
    seatTitle(availability.place(seat)),
    h("div", "stack", content, actions),
  );
  try {
    const { passengers, complete } = await read(`/operator/boarding/${show.id}`);
    const holders = passengers.filter((passenger) => uses(passenger, seat));
    fill(
      content,
      holderTable(show, holders),
      !complete && h("p", "notice warning", "Tickets that were sold elsewhere could not be read."),
      !may("orders") && h("small", {}, `Your role cannot open orders. ${whomToAsk("orders")}`),
    );
  } catch (error) {
    fill(content, h("p", "notice danger", describeError(error)));
  }
}

/** Whether the passenger has the seat on any leg. @param {Passenger} passenger @param {string} seat */
function uses(passenger, seat) {
  const places = passenger.places?.length
    ? passenger.places
    : [passenger, ...passenger.seat_changes];
  return places.some((place) => place.seat === seat);
}

/** @param {Availability["show"]} show @param {Passenger[]} holders */
function holderTable({ event_id, stops }, holders) {
  /** @param {Passenger} it */
  const name = (it) =>
    withNote(
      h("bdi", {}, it.name || (it.ticket_id ? "No name" : "Sold elsewhere")),
      !event_id && `${stops[it.from_stop]?.name} → ${stops[it.to_stop]?.name}`,
    );
  return table(
    "Tickets for this seat",
    [
      { label: "Name", cell: name },
      { label: "Order", cell: (it) => (it.ticket_id ? orderLink(it.reference) : it.reference) },
    ],
    holders,
    "No ticket has been issued for this seat yet.",
  );
}
