// A passenger type for each selected ticket, where the type changes the price.

import { PASSENGER_LABELS, offeredTypes } from "../checkout/passengers.js";
import { holderLabel } from "../ui/audience.js";
import { fill, h } from "../ui/dom.js";
import { labelled } from "../ui/form.js";
import { joined, money } from "../ui/format.js";

/** @param {import("./selection.js").Selection} selection */
export function passengerList(selection) {
  const { availability } = selection;
  const fields = h("div", "passenger-fields");
  const holder = holderLabel(availability.show);
  const card = h("section", "card stack", h("h2", {}, `${holder}s`), fields);
  let drawn = "";
  selection.subscribe(() => {
    const types = offeredTypes(availability.fares, selection.passengers);
    const { tickets } = selection;
    // The party's size decides its fare class.
    const prices = types.map((passenger) =>
      selection.pricesOf(tickets.map(({ zone }) => ({ zone, passenger }))),
    );
    const rows = tickets.map(({ seat, zone }, index) => ({
      label: seat ? `${holder} in ${availability.seatText(seat)}` : `${holder} ${index + 1}`,
      prices: prices.map((each, at) =>
        each[index] > 0 || availability.hasPrice({ zone, passenger: types[at] })
          ? money(each[index], availability.show.currency)
          : "Not for sale",
      ),
    }));
    card.hidden = types.length < 2 || rows.length === 0;
    // Drawing again would close an open list.
    if (card.hidden || drawn === JSON.stringify(rows)) return;
    drawn = JSON.stringify(rows);
    const selects = rows.map(({ label, prices }, index) => {
      const options = types.map((type, position) =>
        h("option", { value: type }, joined(PASSENGER_LABELS[type], prices[position])),
      );
      const onchange = () => selection.setPassenger(index, types[select.selectedIndex]);
      /** @type {HTMLSelectElement} */
      const select = h("select", { name: "passenger", onchange }, ...options);
      select.value = selection.tickets[index].passenger;
      return labelled(label, select);
    });
    fill(fields, ...selects);
  });
  return card;
}
