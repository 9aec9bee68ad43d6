// The zones with their prices, and the meaning of the seat figures.

import { assign, button, h, setText, svg, tint } from "./dom.js";
import { seatFigure } from "./seats.js";

/** @import { Look, Model } from "./model.js" */
/** @import { Plan } from "./plan.js" */

/** @param {Model} model @param {Look} look @param {string} [color] */
export function swatch(model, look, color, accessible = false) {
  const figure = svg("g", { "data-look": look }, ...seatFigure(look, model.vehicle, accessible));
  const attributes = { class: "swatch", viewBox: "-11 -11 22 22", "aria-hidden": true };
  return tint(svg("svg", attributes, figure), color);
}

/**
 * Pressing a zone dims the others, which also tells zones apart without their colours.
 * @param {Plan} plan
 * @param {Model} model
 * @param {() => void} render
 */
export function legend(plan, model, render) {
  const { texts } = model;
  const drawn = new Set([...plan.seats, ...plan.shapes].map(({ zone }) => zone));
  const zones = plan.zones
    .filter((zone) => drawn.has(zone))
    .map((zone, _, all) => {
      const price = h("strong");
      const content = [swatch(model, "free", zone.color), h("span", {}, zone.name, " ", price)];
      const toggle = () => {
        model.highlighted = model.highlighted === zone.name ? "" : zone.name;
        render();
      };
      const filter = all.length > 1 ? button({ class: "chip" }, toggle, ...content) : undefined;
      return { zone, price, filter, item: h("li", {}, ...(filter ? [filter] : content)) };
    });
  /** @type {Look[]} */
  const unavailable = model.staff ? ["sold", "held", "blocked", "allocated"] : ["taken"];
  /** @type {Look[]} */
  const looks = model.readonly ? [] : ["selected", ...unavailable];
  const own = h("li", {}, swatch(model, "own"), texts.legend("own"));
  const element = h(
    "ul",
    { class: "legend", part: "legend", "aria-label": texts.get("legend") },
    ...zones.map(({ item }) => item),
    ...looks.map((look) => h("li", {}, swatch(model, look), texts.legend(look))),
    own,
    plan.seats.some(({ attributes }) => attributes.includes("accessible")) &&
      h("li", {}, swatch(model, "free", "#55637a", true), texts.get("accessible")),
  );
  const update = () => {
    own.hidden = model.own.seats.length === 0 && !model.places.some(({ seat }) => seat);
    for (const { zone, price, filter, item } of zones) {
      item.hidden = !model.isForSale(zone.name);
      setText(price, model.money(model.price(zone.name)));
      if (filter) assign(filter, { "aria-pressed": `${model.highlighted === zone.name}` });
    }
  };
  return { element, update };
}
