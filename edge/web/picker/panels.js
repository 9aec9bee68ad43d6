// The choice of stops, and of quantities by zone.

import { assign, fill, h, iconButton, setText } from "./dom.js";
import { swatch } from "./legend.js";

/** @import { Connection } from "./connection.js" */
/** @import { Model, Proposal } from "./model.js" */
/** @import { Plan } from "./plan.js" */
/** @typedef {{element: HTMLElement, update: () => void}} Panel */

/** @param {Model} model @param {Connection} connection @returns {Panel} */
export function stopsPanel({ texts }, connection) {
  const [from, to] = [h("select", { part: "select" }), h("select", { part: "select" })];
  const element = h(
    "div",
    { class: "stops", part: "stops" },
    h("label", {}, texts.get("from"), from),
    h("label", {}, texts.get("to"), to),
  );
  const stops = () => (connection.seating?.stops ?? []).map((stop, index) => ({ ...stop, index }));
  /** @param {number} origin */
  const destinations = (origin) => stops().filter((it) => it.index > origin && !it.no_alighting);
  let drawn = "";
  element.addEventListener("change", () => {
    // The field is empty if its stop has closed.
    const from_stop = Number(from.value || from.options[0]?.value);
    const possible = destinations(from_stop).map(({ index }) => index);
    const to_stop = possible.includes(Number(to.value)) ? Number(to.value) : Math.max(...possible);
    connection.chooseRide({ from_stop, to_stop });
  });
  const update = () => {
    const { seating, session } = connection;
    element.hidden = !seating || seating.stops.length <= 2;
    from.disabled = to.disabled = session?.fixedRide !== undefined;
    const state = JSON.stringify([seating?.stops, seating?.from, seating?.to]);
    if (!seating || drawn === state) return;
    drawn = state;
    /** @param {{index: number, name: string}} stop */
    const option = ({ index, name }) => h("option", { value: index }, name);
    const origins = stops().filter((it) => !it.no_boarding && destinations(it.index).length > 0);
    fill(from, ...origins.map(option)).value = `${seating.from}`;
    fill(to, ...destinations(seating.from).map(option)).value = `${seating.to}`;
  };
  return { element, update };
}

/**
 * @param {Plan} plan
 * @param {Model} model
 * @param {(proposal?: Proposal) => void} propose
 * @returns {Panel}
 */
export function zonesPanel(plan, model, propose) {
  const { texts } = model;
  const rows = plan.zones.map((zone) => {
    const [stock, quantity] = [h("small"), h("span")];
    const names = { zone: zone.name };
    const fewer = iconButton("minus", texts.get("remove_ticket", names), () =>
      propose(model.step(zone, -1)),
    );
    const more = iconButton("plus", texts.get("add_ticket", names), () =>
      propose(model.step(zone, 1)),
    );
    const element = h(
      "li",
      {},
      swatch(model, "free", zone.color),
      h("div", { class: "name" }, h("strong", {}, zone.name), stock),
      h("div", { class: "stepper" }, fewer, quantity, more),
    );
    const update = () => {
      const [free, chosen] = [model.freeIn(zone), model.quantityIn(zone.name)];
      const standing = zone.capacity !== null && texts.get("standing");
      const parts = [model.money(model.price(zone.name)), model.freeText(free), standing];
      setText(stock, parts.filter(Boolean).join(" · "));
      setText(quantity, `${model.counted(zone.name)}`);
      assign(fewer, { "aria-disabled": model.frozen || model.counted(zone.name) === 0 });
      assign(more, { "aria-disabled": model.frozen || chosen >= free });
      element.hidden = !model.isForSale(zone.name);
    };
    return { element, update };
  });
  const element = h(
    "div",
    {
      class: "panel zones",
      part: "panel zones",
      role: "group",
      "aria-label": texts.get("tickets"),
    },
    h("p", { class: "title" }, texts.get("tickets")),
    plan.seats.length > 0 && h("small", {}, texts.get("best_available")),
    h("ul", {}, ...rows.map((row) => row.element)),
  );
  return { element, update: () => rows.forEach((row) => row.update()) };
}
