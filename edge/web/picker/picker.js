// The `<seatgrid-picker>` element. Its public interface is described in index.d.ts.

import { button, fill, h, setText } from "./dom.js";
import { fitScale, grown } from "./geometry.js";
import { legend } from "./legend.js";
import { MARGIN, SeatMap } from "./map.js";
import { Model } from "./model.js";
import { Plan } from "./plan.js";
import { styleSheet } from "./styles.js";
import { Texts } from "./texts.js";
import { MAX_FIT_SCALE } from "./viewport.js";

/** @import { Connection } from "./connection.js" */
/** @import { Availability, PlanDocument, SeatgridPicker as Interface } from "./index.js" */
/** @import { Proposal } from "./model.js" */
/**
 * The code for requests and side panels. The shop draws only the map, and does not download it.
 * @typedef {object} Controls
 * @property {typeof import("./api.js").Api} Api
 * @property {typeof Connection} Connection
 * @property {typeof import("./session.js").Session} Session
 * @property {typeof import("./panels.js")} panels
 */

const SOURCE_ATTRIBUTES = ["token", "trip", "api", "src", "from", "to"];
const VIEW_ATTRIBUTES = ["readonly", "vehicle", "staff", "map-only", "max", "currency", "locale"];
const PROPERTIES = ["plan", "availability", "prices", "texts", "selected", "quantities", "fetch"];
const MIN_SIDEWAYS_WIDTH_PX = 520;

/** A server that imports this module has no DOM. */
const Base =
  globalThis.HTMLElement ?? /** @type {typeof HTMLElement} */ (/** @type {unknown} */ (Object));

/** @type {Controls | undefined} */
let controls;

/** @param {Controls} [loaded] Without them, pickers must be `map-only` or `readonly`. */
export function definePicker(loaded) {
  controls ??= loaded;
  if (globalThis.customElements && !customElements.get("seatgrid-picker"))
    customElements.define("seatgrid-picker", SeatgridPicker);
}

/** @implements {Interface} */
export class SeatgridPicker extends Base {
  static observedAttributes = [...SOURCE_ATTRIBUTES, ...VIEW_ATTRIBUTES];

  #model = new Model();
  #root = h("div", { class: "picker" });
  #notice = h("span", { role: "status" });
  #offer = button({}, () => this.#acceptOffer());
  #notices = h("div", { class: "notice", part: "notice" }, this.#notice, this.#offer);
  #message = "";
  /** @type {Interface["fetch"]} */
  #fetch = (url, init) => fetch(url, init);
  /** @type {Interface["texts"]} */
  #texts = {};
  /** @type {Connection | undefined} */
  #connection;
  /** @type {SeatMap | undefined} */
  #map;
  /** @type {{update: () => void}[]} */
  #views = [];
  /** The plan that the views were built for. @type {Plan | undefined} */
  #built;
  #teardown = new AbortController();
  /** Work for the next microtask, so that several changes are applied together. */
  #pending = { connect: false, build: false, render: false };
  #resizes = new ResizeObserver(() => requestAnimationFrame(() => this.#resize()));
  #space = "";

  constructor() {
    super();
    const shadow = this.attachShadow({ mode: "open" });
    shadow.adoptedStyleSheets = [styleSheet()];
    shadow.append(this.#root);
    // Properties that were set before the element was defined hide the accessors.
    for (const name of PROPERTIES.filter((name) => Object.hasOwn(this, name))) {
      const value = Reflect.get(this, name);
      Reflect.deleteProperty(this, name);
      Reflect.set(this, name, value);
    }
  }

  connectedCallback() {
    this.#resizes.observe(this);
    this.#schedule("connect");
  }

  disconnectedCallback() {
    this.#resizes.disconnect();
    this.#connection?.stop();
    this.#teardown.abort();
  }

  /** @param {string} name @param {string | null} before @param {string | null} after */
  attributeChangedCallback(name, before, after) {
    if (before === after) return;
    if (before !== null && (name === "trip" || name === "src")) {
      const choice = { seats: [], quantities: {} };
      Object.assign(this.#model, { plan: undefined, availability: undefined, choice });
    }
    this.#schedule(SOURCE_ATTRIBUTES.includes(name) ? "connect" : "build");
  }

  /** @returns {PlanDocument | undefined} */
  get plan() {
    return this.#model.plan?.document;
  }

  set plan(document) {
    this.#set({ plan: document && Plan.of(document) });
  }

  /** @returns {Availability | undefined} */
  get availability() {
    return this.#model.availability;
  }

  set availability(availability) {
    this.#set({ availability });
  }

  get prices() {
    return this.#model.prices;
  }

  set prices(prices) {
    this.#set({ prices });
  }

  get selected() {
    return [...this.#model.choice.seats];
  }

  set selected(seats) {
    this.#set({ choice: { ...this.#model.choice, seats: [...seats] } });
  }

  get quantities() {
    return { ...this.#model.choice.quantities };
  }

  set quantities(quantities) {
    this.#set({ choice: { ...this.#model.choice, quantities: { ...quantities } } });
  }

  get holds() {
    return structuredClone(this.#model.holds);
  }

  get texts() {
    return this.#texts;
  }

  set texts(texts) {
    this.#texts = texts;
    this.#model.texts = new Texts(texts);
    this.#schedule("build");
  }

  get fetch() {
    return this.#fetch;
  }

  set fetch(send) {
    this.#fetch = (url, init) => send(url, init);
    this.#schedule("connect");
  }

  /** @param {string} name */
  showSeat(name) {
    this.#map?.showSeat(name);
  }

  showAll() {
    this.#map?.showAll();
  }

  async refresh() {
    await this.#connection?.refresh();
  }

  /** @param {Partial<Model>} fields */
  #set(fields) {
    Object.assign(this.#model, fields);
    this.#schedule("render");
  }

  /** @param {"connect" | "build" | "render"} work */
  #schedule(work) {
    const idle = !Object.values(this.#pending).includes(true);
    this.#pending[work] = true;
    if (!idle) return;
    queueMicrotask(() => {
      const { connect, build } = this.#pending;
      this.#pending = { connect: false, build: false, render: false };
      if (!this.isConnected) return;
      if (connect) this.#connect();
      const isNew = this.#built !== this.#model.plan;
      if (connect || build || isNew) this.#build();
      this.#render();
      this.#resize();
      if (isNew && this.#built) this.#emit("ready", {});
    });
  }

  #connect() {
    if (!controls) return;
    const { Api, Connection, Session } = controls;
    const [token, trip, origin, src, from, to] = SOURCE_ATTRIBUTES.map((it) =>
      this.getAttribute(it),
    );
    const api = new Api(this.#fetch, token);
    const session =
      token && trip ? new Session(api, origin ?? new URL(import.meta.url).origin, trip) : undefined;
    const url = session?.seatingUrl ?? (src && new URL(src, location.href));
    this.#connection?.stop();
    this.#connection = undefined;
    this.#model.holds = [];
    if (!url) return;
    this.#connection = new Connection(api, url, session, this.#model, {
      render: () => this.#schedule("render"),
      propose: (proposal) => this.#apply(proposal, false),
      emit: (type, detail) => this.#emit(type, detail),
    });
    this.#connection.start(
      from && to ? { from_stop: Number(from), to_stop: Number(to) } : undefined,
    );
  }

  #build() {
    const model = this.#model;
    const { plan } = model;
    this.#teardown.abort();
    this.#teardown = new AbortController();
    [this.#built, this.#map, this.#views, this.#space] = [plan, undefined, [], ""];
    this.#readAttributes();
    if (!plan) return void fill(this.#root, this.#notices);
    const connection = this.#connection;
    const hasPanels = !this.hasAttribute("map-only") && !model.readonly;
    const hasMap = plan.seats.length > 0 || plan.shapes.length > 0;
    if (hasMap) this.#map = this.#newMap(plan);
    const key = hasMap ? [legend(plan, model, () => this.#schedule("render"))] : [];
    const stops =
      hasPanels && controls && connection ? [controls.panels.stopsPanel(model, connection)] : [];
    const panels = hasPanels && controls ? this.#panels(plan, controls) : [];
    this.#views = [...key, ...stops, ...panels];
    /** @param {{element: Element}[]} views */
    const elements = (views) => views.map(({ element }) => element);
    const main = [...elements(stops), this.#map?.element, this.#notices, ...elements(key)];
    fill(
      this.#root,
      h("div", { class: "main" }, ...main),
      hasPanels && h("div", { class: "side" }, ...elements(panels)),
    ).classList.toggle("columns", hasPanels && hasMap);
  }

  /** @param {Plan} plan @param {Controls} controls */
  #panels(plan, { panels: { holdsPanel, selectionPanel, zonesPanel } }) {
    const [model, connection] = [this.#model, this.#connection];
    return [
      zonesPanel(plan, model, (proposal) => this.#apply(proposal, true)),
      selectionPanel(model, connection),
      ...(connection?.session ? [holdsPanel(model, connection, this.#teardown.signal)] : []),
    ];
  }

  /** @param {Plan} plan */
  #newMap(plan) {
    return new SeatMap(plan, this.#model, (proposal) => this.#apply(proposal, true));
  }

  #readAttributes() {
    const model = this.#model;
    model.readonly = this.hasAttribute("readonly");
    model.vehicle = this.hasAttribute("vehicle");
    model.staff = this.hasAttribute("staff");
    const locale = this.getAttribute("locale") ?? undefined;
    model.setFormat(locale, this.#connection?.session?.currency ?? this.getAttribute("currency"));
  }

  #render() {
    const model = this.#model;
    const { texts } = model;
    const { failure, seating, session, offer } = this.#connection ?? {};
    model.limit = Math.min(
      Number(this.getAttribute("max")) || Infinity,
      session?.limit ?? Infinity,
    );
    this.#map?.update();
    for (const view of this.#views) view.update();
    const notices = [
      failure && !failure.temporary && texts.error(failure.code),
      this.#message,
      failure && texts.get("reconnecting"),
      !model.plan && texts.get("loading"),
      seating?.on_sale === false && texts.get("not_on_sale"),
    ];
    setText(this.#notice, notices.find(Boolean) || "");
    this.#notices.classList.toggle("empty", !notices.some(Boolean));
    this.#offer.hidden = !offer;
    const seats = offer?.seats.map((name) => model.seatText(name)).join("; ") ?? "";
    setText(this.#offer, texts.get("choose_instead", { seats }));
  }

  #resize() {
    const [map, plan] = [this.#map, this.#built];
    const width = map?.element.clientWidth;
    const space = () => `${width} ${this.#map?.element.clientHeight}`;
    if (!map || !plan || !width || this.#space === space()) return;
    const sideways = this.#model.vehicle && prefersSideways(plan, width);
    if (sideways !== map.plan.sideways) {
      this.#map = this.#newMap(sideways ? plan.turned() : plan);
      map.element.replaceWith(this.#map.element);
      this.#map.update();
    }
    this.#map?.resize();
    this.#space = space();
  }

  /**
   * @param {Proposal | undefined} proposal
   * @param {boolean} byUser Only then can the host refuse.
   */
  #apply(proposal, byUser) {
    const connection = this.#connection;
    if (!proposal || (byUser && connection?.busy)) return;
    const { choice, notice } = proposal;
    const [model, before] = [this.#model, this.#model.choice];
    if (connection) connection.offer = undefined;
    this.#message = notice;
    this.#schedule("render");
    if (!choice) return;
    model.choice = choice;
    const accepted = this.#emit("select", structuredClone(choice), byUser);
    // A listener may have set a selection of its own.
    if (!accepted && model.choice === choice) model.choice = before;
  }

  #acceptOffer() {
    const offer = this.#connection?.offer;
    if (!offer) return;
    this.#connection?.hold({ ...offer.choice, seats: offer.seats }, true);
    this.#map?.focusSeat(offer.seats[0]);
  }

  /** @param {string} type @param {object} detail */
  #emit(type, detail, cancelable = false) {
    const options = { detail, cancelable, bubbles: true, composed: true };
    return this.dispatchEvent(new CustomEvent(`seatgrid-${type}`, options));
  }
}

/**
 * A vehicle is turned if its decks are then drawn larger.
 * @param {Plan} plan
 * @param {number} width
 */
function prefersSideways(plan, width) {
  const box = grown(plan.sections.at(0)?.box ?? plan.bounds, MARGIN);
  const height = innerHeight * 0.7;
  const upright = Math.min(MAX_FIT_SCALE, fitScale(box, width, height));
  const isLong = box.y1 - box.y0 > box.x1 - box.x0;
  return width >= MIN_SIDEWAYS_WIDTH_PX && isLong && fitScale(box, height, width) >= upright * 0.8;
}
