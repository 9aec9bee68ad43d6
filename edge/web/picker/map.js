// The drawing with its controls. A small plan always has all seats in the DOM. A large one shows
// sections, then seats as dots, and creates elements only for the seats in view.

import { assign, fill, h, iconButton, setText, svg } from "./dom.js";
import { centerOf, cheapest, contains, distance, grown, neighbour } from "./geometry.js";
import { SEAT_SIZE } from "./plan.js";
import { SeatLayer } from "./seats.js";
import { SectionLayer } from "./sections.js";
import { ShapeLayer } from "./shapes.js";
import { Viewport } from "./viewport.js";

/** @import { Point } from "./geometry.js" */
/** @import { Model, Proposal } from "./model.js" */
/** @import { Plan, Seat, Section } from "./plan.js" */

export const MARGIN = SEAT_SIZE * 1.2;
const MAX_SMALL_PLAN = 1500;
/** Sizes of a seat on the screen, in pixels, from which it is drawn or can be hit. */
const SEAT_PX = {
  dot: 5,
  mouse: 9,
  element: 13,
  label: 15,
  touch: 20,
  finger: 25,
  comfortable: 32,
};
const SETTLE_MS = 90;
/** @type {Record<string, Point | undefined>} */
const DIRECTIONS = {
  ArrowLeft: { x: -1, y: 0 },
  ArrowRight: { x: 1, y: 0 },
  ArrowUp: { x: 0, y: -1 },
  ArrowDown: { x: 0, y: 1 },
};

export class SeatMap {
  #model;
  #propose;
  #large;
  #drawing;
  #shapes;
  #sections;
  #seats;
  #viewport;
  #buttons;
  #chooser;
  #tooltip = h("div", { class: "tooltip", part: "tooltip", "aria-hidden": true, hidden: true });
  /**
   * The tab stop is this seat, or its section while seats have no elements.
   * @type {Seat | undefined}
   */
  #cursor;
  /** @type {Seat | Section | undefined} */
  #described;
  /** @type {ReturnType<typeof setTimeout> | undefined} */
  #settling;
  #byTouch = matchMedia("(pointer: coarse)").matches;

  /** @param {Plan} plan @param {Model} model @param {(proposal?: Proposal) => void} propose */
  constructor(plan, model, propose) {
    this.plan = plan;
    this.#model = model;
    this.#propose = propose;
    this.#large = plan.seats.length > MAX_SMALL_PLAN;
    this.#cursor = plan.seats.at(0);
    this.#shapes = new ShapeLayer(plan, model);
    this.#sections = new SectionLayer(plan, model, this.#large);
    this.#seats = new SeatLayer(plan, model);
    const layers = [this.#sections.element, this.#shapes.element, this.#seats.element];
    const kind = `${model.vehicle ? "vehicle" : "venue"} ${this.#large ? "large" : "small"}`;
    this.#drawing = svg("svg", { class: `plan ${kind}` }, ...layers, this.#sections.labels);
    this.#viewport = new Viewport(this.#drawing, plan.bounds, (settled) => this.#onMove(settled));
    const { texts } = model;
    this.#buttons = {
      in: iconButton("plus", texts.get("zoom_in"), () => this.#viewport.zoomBy(1.8)),
      out: iconButton("minus", texts.get("zoom_out"), () => this.#viewport.zoomBy(1 / 1.8)),
      all: iconButton("fit", texts.get("show_all"), () => this.showAll()),
    };
    this.#chooser = this.#sectionChooser();
    const zoom = h("div", { class: "zoom" }, ...Object.values(this.#buttons));
    this.element = h(
      "div",
      { class: "map", part: "map" },
      h(
        "div",
        { class: "toolbar", part: "toolbar" },
        plan.sections.length > 1 && this.#chooser,
        zoom,
      ),
      h("div", { class: "frame" }, this.#viewport.element, this.#tooltip),
    );
    this.#listen();
  }

  /** Must be called once the element has a size, and whenever that changes. */
  resize() {
    const viewport = this.#viewport;
    const first = viewport.scale === 0;
    viewport.resize();
    this.element.classList.toggle("fits", viewport.minScale * SEAT_SIZE >= SEAT_PX.touch);
    if (!first || !this.#model.vehicle || this.#model.readonly) return;
    if (this.#seatPixels >= SEAT_PX.element) return;
    // The outline of a train says little, so it opens at a coach.
    const chosen = this.plan.seat(this.#model.choice.seats[0]);
    const seat = chosen ?? this.plan.seats.find((it) => this.#model.isFree(it));
    if (seat) this.showSection(seat.row.section, false);
  }

  update() {
    this.#shapes.update();
    this.#sections.update();
    this.#seats.update();
    for (const [index, section] of this.plan.sections.entries())
      setText(this.#chooser.options[index + 1], this.#sections.describe(section).join(" · "));
    if (this.#viewport.scale === 0) return;
    this.#drawDots();
    this.#setCursor(this.#cursor);
    this.#describe(this.#described);
  }

  showAll(animated = true) {
    this.#viewport.moveTo(centerOf(this.plan.bounds), 0, animated);
  }

  /** @param {Section} section */
  showSection(section, animated = true) {
    const viewport = this.#viewport;
    const box = grown(section.box, MARGIN);
    const least = (this.#byTouch ? SEAT_PX.finger : SEAT_PX.label) / SEAT_SIZE;
    const scale = Math.max(viewport.scaleFor(box), least);
    const center = scale === least && !this.#model.vehicle ? section : centerOf(box);
    // A deck that does not fit is shown from its front.
    const { clientWidth, clientHeight } = viewport.element;
    const x = Math.min(center.x, box.x0 + clientWidth / scale / 2);
    const y = Math.min(center.y, box.y0 + clientHeight / scale / 2);
    this.#setCursor(section.seats.find((seat) => this.#model.isFree(seat)) ?? section.seats[0]);
    viewport.moveTo(this.#model.vehicle ? { x, y } : center, scale, animated);
  }

  /** @param {Point} point */
  showPoint(point) {
    const scale = Math.max(this.#viewport.scale, SEAT_PX.comfortable / SEAT_SIZE);
    this.#viewport.moveTo(point, scale, true);
  }

  /** Zooms only if the seat is too small or out of view. @param {string} name */
  showSeat(name) {
    const seat = this.plan.seat(name);
    if (seat && !(this.#isHittable && contains(this.#viewport.view, seat))) this.showPoint(seat);
  }

  /** @param {string} name */
  focusSeat(name) {
    const seat = this.plan.seat(name);
    if (seat) this.#focus(seat);
  }

  /** What `restore` needs to show the same view in another map of the plan. */
  get state() {
    const { isZoomed, scale, view } = this.#viewport;
    const focus = this.#focused ? this.#cursor?.name : undefined;
    return { scale: isZoomed ? scale : 0, center: centerOf(view), focus };
  }

  /** @param {SeatMap["state"]} state */
  restore({ scale, center, focus }) {
    if (scale) this.#viewport.moveTo(center, scale, false);
    if (focus) this.focusSeat(focus);
  }

  get #seatPixels() {
    return this.#viewport.scale * SEAT_SIZE;
  }

  get #hasSeatElements() {
    return !this.#large || this.#seatPixels >= SEAT_PX.element;
  }

  get #isHittable() {
    const needed = this.#byTouch ? SEAT_PX.touch : SEAT_PX.mouse;
    return this.#hasSeatElements && this.#seatPixels >= needed - 0.01;
  }

  get #isOverview() {
    return this.#large && this.plan.sections.length > 1 && this.#seatPixels < SEAT_PX.dot;
  }

  #sectionChooser() {
    const { texts } = this.#model;
    const chooser = h("select", { part: "select", "aria-label": texts.get("section") });
    chooser.append(h("option", {}, texts.get("all_sections")));
    chooser.append(...this.plan.sections.map(() => h("option")));
    chooser.addEventListener("change", () => {
      if (chooser.selectedIndex === 0) this.showAll(false);
      else this.showSection(this.plan.sections[chooser.selectedIndex - 1], false);
    });
    return chooser;
  }

  #listen() {
    const { element } = this.#viewport;
    /** @param {Event} event */
    const itemOf = ({ target }) => {
      if (!(target instanceof Element)) return undefined;
      const section = this.#hasSeatElements ? undefined : this.#sections.sectionAt(target);
      return this.#seats.seatAt(target) ?? section;
    };
    element.addEventListener(
      "pointerdown",
      (event) => (this.#byTouch = event.pointerType === "touch"),
    );
    element.addEventListener("click", (event) => this.#onClick(event));
    element.addEventListener("keydown", (event) => this.#onKey(event));
    element.addEventListener("pointerover", (event) => this.#describe(itemOf(event)));
    element.addEventListener("pointerleave", () => this.#byTouch || this.#describe(undefined));
    element.addEventListener("focusout", () => this.#describe(undefined));
    element.addEventListener("focusin", (event) => {
      const item = itemOf(event);
      if (item) this.#setCursor("seats" in item ? item.seats[0] : item);
      this.#describe(item);
    });
  }

  /** @param {boolean} settled */
  #onMove(settled) {
    const viewport = this.#viewport;
    const level = this.#isOverview ? "overview" : this.#hasSeatElements ? "seats" : "dots";
    assign(this.#drawing, { "data-level": level });
    this.#drawing.classList.toggle("unlabelled", this.#seatPixels < SEAT_PX.label - 0.01);
    this.#drawing.classList.toggle("distant", viewport.scale < 0.09);
    assign(this.#buttons.in, { "aria-disabled": !viewport.canZoomIn });
    assign(this.#buttons.out, { "aria-disabled": !viewport.isZoomed });
    assign(this.#buttons.all, { "aria-disabled": !viewport.isZoomed });
    this.#describe(this.#focused?.matches(":focus-visible") ? this.#described : undefined);
    this.#drawDots();
    clearTimeout(this.#settling);
    if (settled) this.#settle();
    else this.#settling = setTimeout(() => this.#settle(), SETTLE_MS);
  }

  #drawDots() {
    if (this.#large) this.#sections.drawDots(this.#isOverview ? undefined : this.#viewport.view);
  }

  get #focused() {
    return this.#drawing.querySelector(":focus");
  }

  /** Creates the seats in view, and keeps the tab stop and the focus on something that exists. */
  #settle() {
    const { view, isZoomed } = this.#viewport;
    const [hadFocus, center] = [this.#focused !== null, centerOf(view)];
    const closest = cheapest(this.plan.seats, (seat) => distance(seat, center));
    const inView = this.#cursor && contains(view, this.#cursor);
    const cursor = inView || hadFocus ? this.#cursor : closest;
    const near = grown(view, SEAT_SIZE * 2);
    /** @param {Seat} seat */
    const isDrawn = (seat) => !this.#large || seat === cursor || contains(near, seat);
    this.#seats.show(this.#hasSeatElements ? this.plan.seats.filter(isDrawn) : []);
    const tabStop = this.#setCursor(cursor);
    if (hadFocus) tabStop?.focus({ preventScroll: true });
    const chosen = this.plan.sections.at(this.#chooser.selectedIndex - 1);
    const stays =
      this.#chooser.selectedIndex > 0 && chosen && cursor?.row.section === chosen && inView;
    const section = stays ? chosen : closest?.row.section;
    const isClose = isZoomed && this.#hasSeatElements && section;
    this.#chooser.selectedIndex = isClose ? this.plan.sections.indexOf(section) + 1 : 0;
  }

  /** @param {Seat | undefined} seat @returns {SVGElement | undefined} The new tab stop. */
  #setCursor(seat) {
    const { readonly, texts } = this.#model;
    const name = readonly ? "preview" : this.#hasSeatElements ? "map" : "overview";
    const role = readonly ? "img" : "group";
    assign(this.#drawing, { role, "aria-label": texts.get(name), tabindex: readonly && 0 });
    const previous = this.#cursor && this.#seats.elementOf(this.#cursor);
    this.#cursor = seat;
    if (!seat || readonly) return undefined;
    if (previous) previous.tabIndex = -1;
    this.#sections.setTabStop(this.#hasSeatElements ? undefined : seat.row.section);
    if (!this.#hasSeatElements) return this.#sections.elementOf(seat.row.section);
    const element = this.#seats.elementOf(seat);
    return element && assign(element, { tabindex: 0 });
  }

  /** @param {Seat | Section | undefined} item */
  #describe(item) {
    this.#described = item;
    const tooltip = this.#tooltip;
    tooltip.hidden = !item || !contains(this.#viewport.view, item);
    if (!item || tooltip.hidden) return;
    const [title, ...rest] =
      "seats" in item ? this.#sections.describe(item) : this.#model.describe(item);
    fill(tooltip, h("strong", {}, title), rest.join(" · "));
    const { x, y } = this.#viewport.toPixels(item);
    const gap = Math.max(14, this.#seatPixels * 0.8);
    const room = this.#viewport.element.clientWidth - tooltip.offsetWidth;
    const top = y - gap - tooltip.offsetHeight;
    tooltip.style.left = `${Math.max(0, Math.min(room, x - tooltip.offsetWidth / 2))}px`;
    tooltip.style.top = `${top < 0 ? y + gap : top}px`;
  }

  /** @param {MouseEvent} event */
  #onClick(event) {
    const { target } = event;
    if (!(target instanceof Element)) return;
    const model = this.#model;
    const [seat, zone] = [this.#seats.seatAt(target), this.#shapes.zoneAt(target)];
    const section = this.#sections.sectionAt(target);
    // Assistive technology sends clicks without a pointer, which cannot miss.
    const exact = this.#isHittable || event.detail === 0;
    if (zone && !model.readonly) this.#propose(model.step(zone, 1));
    else if (seat && exact && !model.readonly) this.#propose(model.toggle(seat));
    else if (section && (this.#isOverview || event.detail === 0)) this.showSection(section);
    else if (!this.#isHittable) this.showPoint(this.#viewport.pointAt(event));
  }

  /** @param {KeyboardEvent} event */
  #onKey(event) {
    const { key } = event;
    const cursor = this.#cursor;
    if (event.altKey || event.metaKey || event.ctrlKey || !cursor) return;
    if (key === "+" || key === "=" || key === "-")
      this.#viewport.zoomBy(key === "-" ? 1 / 1.8 : 1.8);
    else if (key === "Escape" && this.#viewport.isZoomed) this.showAll(false);
    else if (this.#model.readonly) return;
    else if (key === " " || key === "Enter") this.#activate(cursor);
    else if (DIRECTIONS[key] || ["Home", "End", "PageUp", "PageDown"].includes(key))
      this.#focus(this.#destination(cursor, key) ?? cursor);
    else return;
    event.preventDefault();
  }

  /** @param {Seat} cursor */
  #activate(cursor) {
    if (this.#hasSeatElements) return this.#propose(this.#model.toggle(cursor));
    this.showSection(cursor.row.section, false);
    this.#focus(this.#cursor ?? cursor);
  }

  /** @param {Seat} from @param {string} key */
  #destination(from, key) {
    const { seats, sections } = this.plan;
    const direction = DIRECTIONS[key];
    if (!this.#hasSeatElements) {
      const step = key === "PageUp" ? -1 : 1;
      const index =
        { Home: 0, End: -1 }[key] ?? (sections.indexOf(from.row.section) + step) % sections.length;
      return (direction ? neighbour(sections, from.row.section, direction) : sections.at(index))
        ?.seats[0];
    }
    if (direction) return neighbour(seats, from, direction);
    if (key === "PageDown")
      return seats.find((it) => it.index > from.index && this.#model.isFree(it));
    if (key === "PageUp")
      return seats.findLast((it) => it.index < from.index && this.#model.isFree(it));
    return from.row.section.seats.at(key === "Home" ? 0 : -1);
  }

  /** @param {Seat} seat */
  #focus(seat) {
    const viewport = this.#viewport;
    this.#setCursor(seat);
    if (this.#hasSeatElements && !contains(grown(viewport.view, -SEAT_SIZE), seat))
      viewport.moveTo(seat, viewport.scale, false);
    this.#setCursor(seat)?.focus();
  }
}
