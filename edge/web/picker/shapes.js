// Stages, tables, standing areas and other shapes of a plan.

import { assign, setText, svg, tint } from "./dom.js";
import { boxOf, centerOf, distance, pathOf, sizeOf } from "./geometry.js";
import { SEAT_SIZE } from "./plan.js";

/** @import { Model } from "./model.js" */
/** @import { Plan, Shape, Zone } from "./plan.js" */

/** The width of an average character, as a fraction of the font size. */
export const CHARACTER_WIDTH = 0.62;
const KINDS = ["area", "stage", "table", "standing", "text"];

export class ShapeLayer {
  element = svg("g", { "aria-hidden": true });
  /** @type {Map<Element, {zone: Zone, stock: Element}>} */
  #standing = new Map();
  #model;

  /** @param {Plan} plan @param {Model} model */
  constructor(plan, model) {
    this.#model = model;
    for (const shape of plan.shapes) this.element.append(this.#draw(shape));
    if (!model.vehicle && lacksFront(plan)) this.element.append(front(plan, model));
  }

  /** The zone of the standing area that contains an element. @param {Element} target */
  zoneAt(target) {
    return this.#standing.get(target.closest(".shape") ?? target)?.zone;
  }

  update() {
    const model = this.#model;
    for (const [element, { zone, stock }] of this.#standing) {
      const [count, free] = [model.counted(zone.name), model.freeIn(zone)];
      const left = model.isForSale(zone.name)
        ? model.freeText(free)
        : model.texts.get("not_for_sale");
      setText(stock, count ? model.texts.get("selected_count", { count }) : left);
      assign(element, { "data-look": count ? "selected" : free ? "free" : "taken" });
      element.classList.toggle("dimmed", model.isDimmed(zone));
    }
  }

  /** @param {Shape} shape */
  #draw(shape) {
    const { zone, points } = shape;
    const kind = KINDS.includes(shape.kind) ? shape.kind : "area";
    const label = shape.label || (zone?.name ?? "");
    const { transform, size } = labelPlacement(shape, Math.max(label.length, zone ? 8 : 1));
    const stock = zone && svg("text", { y: size * 0.7, "font-size": size * 0.7, class: "stock" });
    const title = svg("text", { y: zone ? -size * 0.4 : 0, "font-size": size }, label);
    const element = svg(
      "g",
      { class: `shape ${kind}`, part: `shape ${kind}` },
      kind !== "text" && svg("path", { d: pathOf(points) }),
      svg("g", { transform }, title, stock),
    );
    if (zone && stock) this.#standing.set(element, { zone, stock });
    return tint(element, zone?.color ?? shape.color);
  }
}

/** Whether no shape shows the direction, and the first row is at the top. @param {Plan} plan */
function lacksFront({ shapes, seats }) {
  const isPlain = shapes.every(({ kind }) => kind === "standing");
  return isPlain && seats.length > 0 && seats.every(({ y }) => y >= seats[0].y);
}

/** @param {Plan} plan @param {Model} model */
function front({ bounds }, { texts }) {
  const [{ x }, half] = [centerOf(bounds), sizeOf(bounds).width / 4];
  return svg(
    "g",
    { class: "front", transform: `translate(${x} ${bounds.y0})` },
    svg("path", { d: `M${-half} 0H${half}q0 18-18 18H${18 - half}q-18 0-18-18Z` }),
    svg("text", { y: 9 }, texts.get("front")),
  );
}

/** A label runs along a rectangle's longer side. @param {Shape} shape @param {number} characters */
function labelPlacement({ kind, points }, characters) {
  const box = boxOf(points);
  let { width, height } = sizeOf(box);
  let angle = 0;
  if (points.length === 4) {
    const [a, b, c] = points;
    const [from, to] = distance(a, b) * 1.5 >= distance(b, c) ? [a, b] : [b, c];
    width = distance(from, to);
    height = distance(a, b) + distance(b, c) - width;
    angle = (Math.atan((to.y - from.y) / (to.x - from.x)) * 180) / Math.PI || 0;
  }
  const largest = kind === "text" ? height * 0.8 : Math.max(SEAT_SIZE * 0.8, height / 6);
  const size = Math.min(largest, height * 0.8, (width * 0.9) / (characters * CHARACTER_WIDTH));
  const { x, y } = centerOf(box);
  return { transform: `translate(${x} ${y}) rotate(${angle})`, size: size || SEAT_SIZE };
}
