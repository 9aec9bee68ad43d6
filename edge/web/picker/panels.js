// The parts beside the map: stops, quantities by zone, the selection and the holds.

import { assign, button, fill, h, iconButton, setText } from "./dom.js";
import { swatch } from "./legend.js";
import { heldLines, selectedLines, totalOf } from "./lines.js";
import { placesIn } from "./model.js";

/** @import { Connection } from "./connection.js" */
/** @import { Line } from "./lines.js" */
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
    const from_stop = Number(from.value);
    const possible = destinations(from_stop).map(({ index }) => index);
    const to_stop = possible.includes(Number(to.value)) ? Number(to.value) : Math.max(...possible);
    connection.follow({ from_stop, to_stop });
  });
  const update = () => {
    const { seating, session } = connection;
    element.hidden = !seating || seating.stops.length <= 2;
    from.disabled = to.disabled = session?.fixedLegs !== undefined;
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
      setText(quantity, `${chosen}`);
      assign(fewer, { "aria-disabled": chosen === 0 });
      assign(more, { "aria-disabled": chosen >= free });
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

/** @param {Model} model @param {Connection | undefined} connection @returns {Panel} */
export function selectionPanel(model, connection) {
  const { texts } = model;
  const [list, empty] = [
    h("ul", { class: "lines" }),
    h("small", {}, texts.get("nothing_selected")),
  ];
  const hold = button(
    { class: "primary" },
    () => connection?.hold(model.choice),
    texts.get("hold"),
  );
  const panel = h(
    "div",
    { class: "panel", part: "panel summary", role: "group", "aria-label": texts.get("selection") },
    h("p", { class: "title" }, texts.get("selection")),
    empty,
    list,
  );
  const action = h("div", { class: "action" }, hold);
  const element = h("div", { class: "contents" }, panel, connection?.session && action);
  const update = () => {
    const lines = selectedLines(model, connection);
    fill(list, ...lineItems(model, lines));
    [list.hidden, empty.hidden] = [lines.length === 0, lines.length > 0];
    action.classList.toggle("sticky", lines.length > 0);
    assign(hold, { "aria-disabled": placesIn(model.choice) === 0 || !connection?.canHold });
  };
  return { element, update };
}

/**
 * @param {Model} model
 * @param {Connection} connection
 * @param {AbortSignal} signal
 * @returns {Panel}
 */
export function holdsPanel(model, connection, signal) {
  const { texts } = model;
  const [list, timer] = [h("ul", { class: "lines" }), h("span", { role: "timer", part: "timer" })];
  const release = button({}, () => connection.release(), texts.get("release"));
  const footer = h("div", { class: "spread" }, timer, release);
  const element = h(
    "div",
    { class: "panel holds", part: "panel holds", role: "group", "aria-label": texts.get("held") },
    h("p", { class: "title" }, texts.get("held")),
    list,
    footer,
  );
  const tick = () => {
    const left = connection.session?.millisecondsLeft;
    const seconds = Math.max(0, Math.ceil((left ?? 0) / 1000));
    const time = `${Math.floor(seconds / 60)}:${`${seconds % 60}`.padStart(2, "0")}`;
    footer.hidden = left === undefined;
    setText(timer, texts.get("time_left", { time }));
  };
  const ticker = setInterval(tick, 1000);
  signal.addEventListener("abort", () => clearInterval(ticker));
  const update = () => {
    const lines = heldLines(model, connection);
    element.hidden = lines.length === 0;
    fill(list, ...lineItems(model, lines));
    assign(release, { "aria-disabled": connection.busy });
    tick();
  };
  return { element, update };
}

/**
 * The lines, and their total if every price is known.
 * @param {Model} model
 * @param {Line[]} lines
 */
function lineItems(model, lines) {
  /** @param {Line} line @param {string} [kind] */
  const item = ({ text, price }, kind = "") =>
    h("li", { class: `spread ${kind}` }, h("span", {}, text), h("span", {}, model.money(price)));
  const price = totalOf(lines);
  const hasTotal = lines.length > 1 && model.formatMoney && price !== undefined;
  return [
    ...lines.map((line) => item(line)),
    hasTotal && item({ text: model.texts.get("total"), price }, "total"),
  ];
}
