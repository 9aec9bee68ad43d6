// The panels that list the selection and the cart.

import { assign, button, fill, h, iconButton, setText } from "./dom.js";
import { heldLines, selectedLines, totalOf } from "./lines.js";

/** @import { Changes } from "./changes.js" */
/** @import { Connection } from "./connection.js" */
/** @import { Line } from "./lines.js" */
/** @import { Model } from "./model.js" */
/** @import { Panel } from "./panels.js" */

/**
 * @param {Model} model
 * @param {Connection | undefined} connection
 * @param {() => void} render
 * @returns {Panel}
 */
export function selectionPanel(model, connection, render) {
  const { texts } = model;
  const changes = connection?.changes;
  const list = lineList(model, {
    canChange: () => !model.frozen && !connection?.busy,
    setType: ({ key }, type) => {
      model.ticketTypes.set(key, type);
      render();
    },
  });
  const empty = h("small", {}, texts.get("nothing_selected"));
  const hold = button({ class: "primary" }, () => changes?.hold(), texts.get("hold"));
  const panel = h(
    "div",
    { class: "panel", part: "panel summary", role: "group", "aria-label": texts.get("selection") },
    h("p", { class: "title" }, texts.get("selection")),
    empty,
    list.element,
  );
  const action = h("div", { class: "action" }, hold);
  const element = h("div", { class: "contents" }, panel, changes && action);
  const update = () => {
    const lines = selectedLines(model, connection);
    list.update(lines);
    [list.element.hidden, empty.hidden] = [lines.length === 0, lines.length > 0];
    // Clicked places pass through the selection on their way to the cart.
    const passing = connection?.busy && lines.every(({ kind }) => kind !== "best");
    element.hidden = model.frozen || (model.holdOnClick && (lines.length === 0 || !!passing));
    action.classList.toggle("sticky", lines.length > 0);
    assign(hold, { "aria-disabled": lines.length === 0 || !connection?.canHold });
  };
  return { element, update };
}

/** @param {Model} model @param {Changes} changes @param {AbortSignal} signal @returns {Panel} */
export function holdsPanel(model, changes, signal) {
  const { texts } = model;
  /** @type {ReturnType<typeof lineList<ReturnType<typeof heldLines>[number]>>} */
  const list = lineList(model, {
    canChange: ({ place }) => !model.frozen && place.state === "held",
    setType: ({ place }, type) => changes.setTicketType(place.id, type),
    remove: ({ place }) => changes.release(model.releasedWith(place)),
    isWaiting: () => changes.busy,
  });
  const [title, timer] = [h("p", { class: "title" }), h("span", { role: "timer", part: "timer" })];
  const release = button({}, () => changes.release(model.openPlaces), texts.get("release"));
  const footer = h("div", { class: "spread" }, timer, release);
  const attributes = { class: "panel holds", part: "panel holds", role: "group" };
  const element = h("div", attributes, title, list.element, footer);
  const tick = () => {
    const left = changes.session.millisecondsLeft;
    const seconds = Math.max(0, Math.ceil((left ?? 0) / 1000));
    const time = `${Math.floor(seconds / 60)}:${`${seconds % 60}`.padStart(2, "0")}`;
    setText(timer, left === undefined ? "" : texts.get("time_left", { time }));
  };
  const ticker = setInterval(tick, 1000);
  signal.addEventListener("abort", () => clearInterval(ticker));
  const update = () => {
    const lines = heldLines(model, changes.session);
    const name = texts.get(model.isBooked ? "booked" : "held");
    setText(title, lines.length > 0 ? name : "");
    assign(element, { hidden: lines.length === 0, "aria-label": name });
    footer.hidden = model.openPlaces.length === 0;
    assign(release, { hidden: model.frozen, "aria-disabled": changes.busy });
    list.update(lines);
    tick();
  };
  return { element, update };
}

/**
 * @template {Line} L
 * @typedef {object} Actions
 * @property {(line: L) => boolean} canChange
 * @property {(line: L, type: string) => void} setType
 * @property {(line: L) => void} [remove]
 * @property {() => boolean} [isWaiting] A chosen type may not have reached the cart yet.
 */

/**
 * Lines that stay keep their elements, and so the focus. The total follows if it is known.
 * @template {Line} L
 * @param {Model} model
 * @param {Actions<L>} actions
 */
function lineList(model, actions) {
  const [element, sum] = [h("ul", { class: "lines" }), h("span", { class: "price" })];
  const label = h("span", { class: "name" }, model.texts.get("total"));
  const total = h("li", { class: "total" }, label, sum);
  /** @type {Map<string, ReturnType<typeof lineItem<L>>>} */
  let items = new Map();
  /** @param {L[]} lines */
  const update = (lines) => {
    items = new Map(lines.map((it) => [it.key, items.get(it.key) ?? lineItem(model, actions, it)]));
    for (const line of lines) items.get(line.key)?.update(line);
    setText(sum, model.money(totalOf(lines)));
    const wanted = [...items.values()].map((item) => item.element);
    if (lines.length > 1 && sum.textContent) wanted.push(total);
    for (const child of [...element.querySelectorAll("li")])
      if (!wanted.includes(child)) child.remove();
    for (const [index, child] of wanted.entries())
      if (element.children[index] !== child)
        element.insertBefore(child, element.children[index] ?? null);
  };
  return { element, update };
}

/** @template {Line} L @param {Model} model @param {Actions<L>} actions @param {L} line */
function lineItem(model, actions, line) {
  const { texts } = model;
  const [text, price] = [h("span"), h("span", { class: "price" })];
  const select = h("select", { part: "select" });
  select.addEventListener("change", () => actions.setType(line, select.value));
  const remove = actions.remove && iconButton("remove", "", () => actions.remove?.(line));
  const name = h("div", { class: "name" }, text, select);
  const element = h("li", { part: "line" }, name, price, remove);
  let drawn = "";
  /** @param {L} next */
  const update = (next) => {
    line = next;
    const [place, canChange] = [line.text, actions.canChange(line)];
    const options = (line.types.length > 1 ? line.types : []).map((type) => ({
      value: type.name,
      text: [texts.ticketType(type), canChange && model.money(type.price)]
        .filter(Boolean)
        .join(" · "),
    }));
    if (drawn !== JSON.stringify(options)) {
      drawn = JSON.stringify(options);
      fill(select, ...options.map(({ value, text }) => h("option", { value }, text)));
      select.value = line.type ?? "";
    }
    if (!actions.isWaiting?.() && select.value !== line.type) select.value = line.type ?? "";
    setText(text, place);
    setText(price, model.money(line.price));
    const hidden = options.length === 0;
    const typeLabel = !hidden && texts.get("ticket_type", { place });
    assign(select, { hidden, disabled: !canChange, "aria-label": typeLabel });
    const label = texts.get("remove_place", { place });
    if (remove) assign(remove, { hidden: !canChange, "aria-label": label, title: label });
  };
  return { element, update };
}
