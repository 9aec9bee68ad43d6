// Section outlines. In a large plan they also show how full they are, and their seats as dots.

import { assign, fill, setText, svg, tint } from "./dom.js";
import { areaOf, centerOf, cheapest, contains, grown, overlaps, pathOf } from "./geometry.js";
import { SEAT_SIZE } from "./plan.js";
import { CHARACTER_WIDTH } from "./shapes.js";

/** @import { Box } from "./geometry.js" */
/** @import { Model } from "./model.js" */
/** @import { Plan, Seat, Section, Zone } from "./plan.js" */

export class SectionLayer {
  element = svg("g");
  /** Drawn above the seats. */
  labels = svg("g", { "aria-hidden": true });
  #model;
  #drawn;

  /** @param {Plan} plan @param {Model} model @param {boolean} large */
  constructor(plan, model, large) {
    this.#model = model;
    const names = plan.sections.map((section, index) => model.sectionText(section, index));
    const shortNames = withoutSharedWord(names);
    this.#drawn = plan.sections.map((section, index) => {
      const name = names[index];
      const zones = [...new Set(section.seats.map(({ zone }) => zone))];
      const main = cheapest(zones, (it) => -section.seats.filter(({ zone }) => zone === it).length);
      const dots = svg("g", { class: "dots" });
      const outline = svg("path", { class: "outline", d: pathOf(section.outline) });
      const element = svg("g", { class: "section", part: "section" }, outline, dots);
      const summary = large ? overviewLabel(section, shortNames[index]) : undefined;
      const heading = !large && plan.sections.length > 1 && headingOf(plan, section, model.vehicle);
      if (!large && !model.vehicle) outline.classList.toggle("hidden", !heading);
      this.element.append(tint(element, main?.color));
      this.labels.append(summary?.element ?? (heading || ""));
      return { section, name, zones, element, dots, summary, free: 0, stale: true };
    });
  }

  /** @param {Section} section */
  elementOf(section) {
    return this.#drawn.find((it) => it.section === section)?.element;
  }

  /** @param {Element} target */
  sectionAt(target) {
    return this.#drawn.find(({ element }) => element.contains(target))?.section;
  }

  /** The name, the free seats and their lowest price. @param {Section} section */
  describe(section) {
    const model = this.#model;
    const {
      name = "",
      free = 0,
      zones = [],
    } = this.#drawn.find((it) => it.section === section) ?? {};
    const prices = zones.flatMap((zone) => model.price(zone.name) ?? []);
    const range = prices.length > 0 ? [Math.min(...prices), Math.max(...prices)] : [];
    const price = [...new Set(range.map((amount) => model.money(amount)))].join(" – ");
    return [name, model.freeText(free), price].filter(Boolean);
  }

  update() {
    const model = this.#model;
    const chosen = [...model.choice.seats, ...model.holds.flatMap(({ seats }) => seats)];
    const withChosen = new Set(chosen.map((name) => model.plan?.seat(name)?.index));
    for (const drawn of this.#drawn) {
      const { section, element, summary, zones } = drawn;
      drawn.free = section.seats.reduce((sum, seat) => sum + Number(model.isFree(seat)), 0);
      drawn.stale = true;
      if (!summary) continue;
      const share = drawn.free / section.seats.length;
      const selected = chosen.length > 0 && section.seats.some((it) => withChosen.has(it.index));
      assign(element, { "data-look": selected ? "selected" : drawn.free ? "free" : "taken" });
      element.classList.toggle(
        "dimmed",
        zones.every((zone) => model.isDimmed(zone)),
      );
      element.style.setProperty("--share", share.toFixed(2));
      assign(summary.gauge, { "stroke-dasharray": `${drawn.free && Math.max(0.04, share)} 2` });
      setText(summary.stock, model.freeText(drawn.free));
    }
  }

  /** Makes the sections buttons with one tab stop, or plain drawings. @param {Section} [tabStop] */
  setTabStop(tabStop) {
    for (const { section, element } of this.#drawn) {
      assign(element, {
        role: tabStop && "button",
        tabindex: tabStop && (section === tabStop ? 0 : -1),
        "aria-label": tabStop && this.describe(section).join(", "),
      });
    }
  }

  /** Draws the seats of the sections in view, as one path per zone. @param {Box} [view] */
  drawDots(view) {
    for (const drawn of this.#drawn) {
      const visible = view !== undefined && overlaps(view, drawn.section.box);
      if (visible && drawn.stale) fill(drawn.dots, ...dotPaths(drawn.section.seats, this.#model));
      if (!visible && drawn.dots.firstChild) fill(drawn.dots);
      drawn.stale = !visible;
    }
  }
}

/** @param {Seat[]} seats @param {Model} model */
function dotPaths(seats, model) {
  /** @type {Map<Zone | "selected" | "taken", string>} */
  const paths = new Map();
  for (const seat of seats) {
    const look = model.look(seat);
    const chosen = look === "selected" || look === "own";
    const key = look === "free" ? seat.zone : chosen ? "selected" : "taken";
    paths.set(key, `${paths.get(key) ?? ""}M${seat.x} ${seat.y}h0`);
  }
  return [...paths].map(([key, d]) =>
    typeof key === "string"
      ? svg("path", { d, "data-look": key })
      : tint(svg("path", { d, class: model.isDimmed(key) && "dimmed" }), key.color),
  );
}

/** "Section 101" becomes "101" if every name begins alike. @param {string[]} names */
function withoutSharedWord(names) {
  const word = /^\S+ /.exec(names[0] ?? "")?.[0] ?? "";
  const isShared = names.length > 1 && names.every((name) => name.startsWith(word));
  return isShared ? names.map((name) => name.slice(word.length)) : names;
}

/**
 * The name, a gauge of the free seats and their number.
 * @param {Section} section
 * @param {string} name
 */
function overviewLabel({ x, y, outline }, name) {
  const side = Math.sqrt(areaOf(outline));
  const size = Math.min(side / 3.2, (side * 0.8) / (name.length * CHARACTER_WIDTH));
  const d = `M${-side / 5} ${side / 9}H${side / 5}`;
  const gauge = svg("path", { class: "gauge", d, pathLength: 1 });
  const stock = svg("text", { class: "stock", y: side / 4, "font-size": side / 8.5 });
  const element = svg(
    "g",
    { class: "section-label", transform: `translate(${x} ${y})`, "stroke-width": side / 22 },
    svg("text", { y: -size / 2.5, "font-size": size }, name),
    svg("path", { class: "track", d }),
    gauge,
    stock,
  );
  return { element, gauge, stock };
}

/**
 * The name above a section. Sections that lie within each other's boxes get none.
 * @param {Plan} plan
 * @param {Section} section
 * @param {boolean} vehicle
 */
function headingOf(plan, section, vehicle) {
  const { box, label } = section;
  const others = plan.sections.filter((other) => other !== section);
  if (others.some((it) => contains(box, it) || contains(it.box, section))) return undefined;
  const { x } = centerOf(box);
  // A slanted or curved outline may begin well below the top of its box.
  const above = section.seats.filter((seat) => Math.abs(seat.x - x) < SEAT_SIZE * 2);
  const top = Math.max(box.y0, (cheapest(above, ({ y }) => y)?.y ?? box.y0) - SEAT_SIZE * 1.3);
  const point = { x, y: top - (vehicle ? 17 : 12) };
  const space = grown({ x0: x, x1: x, y0: point.y, y1: point.y }, SEAT_SIZE * 0.7);
  const isFree = !plan.seats.some((seat) => contains(space, seat));
  return svg("text", { ...point, "font-size": vehicle ? 12 : 17 }, isFree && label);
}
