// Prices by zone, with a quantity for general admission or the best available seats.

import { tint } from "../../picker/dom.js";
import { assign, h, setText } from "../ui/dom.js";
import { joined } from "../ui/format.js";
import { iconButton } from "../ui/icons.js";

/** @import { Selection } from "./selection.js" */

/** @param {Selection} selection */
export function zoneList(selection) {
  const { availability, own } = selection;
  const { zones, seats } = availability.map;
  const picks = seats.length > 0 && own.seats.length + own.quantity === 0;
  const hint = picks && "Add tickets here to get the best available seats.";
  const rows = zones.map((zone) => ({
    name: zone.name,
    onSale: zoneRow(zone, selection),
    offSale: offSaleRow(zone.name),
  }));
  const list = h("ul", "stack");
  // A zone can have a price on one ride and none on another.
  availability.subscribe(() => {
    const shown = rows.map((row) => (availability.isForSale(row.name) ? row.onSale : row.offSale));
    if (shown.some((row, index) => list.children[index] !== row)) list.replaceChildren(...shown);
  });
  return h(
    "section",
    "card stack",
    h("div", {}, h("h2", {}, "Prices"), h("small", {}, hint)),
    list,
  );
}

/** @param {string} name */
function offSaleRow(name) {
  const text = h("p", {}, h("strong", {}, name), h("small", {}, "Not for sale"));
  return h("li", "zone off-sale", h("span", "swatch"), text);
}

/** @param {import("../api/types.js").Zone} zone @param {Selection} selection */
function zoneRow({ name, general_admission }, selection) {
  const { availability } = selection;
  const [title, stock, quantity] = [h("strong"), h("small"), h("span")];
  const offer = h("small", "offer");
  const fewer = iconButton("minus", `Remove a ticket: ${name}`, () =>
    selection.changeQuantity(name, -1),
  );
  const more = iconButton("plus", `Add a ticket: ${name}`, () => selection.changeQuantity(name, 1));
  selection.subscribe(() => {
    const [free, chosen] = [availability.free(name), selection.quantityIn(name)];
    setText(title, joined(name, availability.priceText(name)));
    const most = availability.freeWithChanges(name);
    const left = free ? `${free} left` : most === 0 && "None left";
    const split = most > free && `${most} with a seat change`;
    setText(stock, joined(left, split, general_admission && "no fixed seat"));
    setText(offer, availability.offerText(name));
    setText(quantity, `${chosen}`);
    // A natively disabled button would lose the keyboard focus.
    assign(fewer, { "aria-disabled": chosen === 0 });
    assign(more, { "aria-disabled": chosen >= selection.most(name) });
  });
  return h(
    "li",
    "zone",
    tint(h("span", "swatch"), availability.color(name)),
    h("p", {}, title, offer, stock),
    h("div", "stepper", fewer, quantity, more),
  );
}
