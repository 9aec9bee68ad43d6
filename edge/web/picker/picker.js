// The `<seatgrid-picker>` element. Its public interface is described in index.d.ts.

import { isEqual } from "./equal.js";
import { Model, placesIn } from "./model.js";
import { Plan } from "./plan.js";
import { Texts } from "./texts.js";
import { View } from "./view.js";

/** @import { Connection } from "./connection.js" */
/** @import { Availability, Cart, Choice, Hold, HoldOptions, PlanDocument } from "./index.js" */
/** @import { SeatgridPicker as Interface } from "./index.js" */
/** @import { Proposal } from "./model.js" */
/**
 * The code for requests and side panels. The shop draws only the map, and does not download it.
 * @typedef {{Connection: typeof Connection} & typeof import("./source.js")
 *   & typeof import("./panels.js") & typeof import("./summary.js")} Controls
 */

const SOURCE_ATTRIBUTES = ["token", "trip", "api", "src", "from", "to"];
const DRAWING_ATTRIBUTES = ["readonly", "vehicle", "staff", "inspect", "map-only"];
const OTHER_ATTRIBUTES = ["hold-on-click", "max", "currency", "locale"];
const PROPERTIES = "plan availability prices texts selected quantities own fetch".split(" ");

/** A server that imports this module has no DOM. */
const Base =
  globalThis.HTMLElement ?? /** @type {typeof HTMLElement} */ (/** @type {unknown} */ (Object));

/** @type {Interface["fetch"]} */
const defaultFetch = (url, init) => fetch(url, init);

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
  static observedAttributes = [...SOURCE_ATTRIBUTES, ...DRAWING_ATTRIBUTES, ...OTHER_ATTRIBUTES];

  #model = new Model();
  #view = new View(this.attachShadow({ mode: "open" }), this.#model, {
    propose: (proposal) => this.#onUser(proposal),
    render: () => this.#schedule("render"),
    acceptOffer: () => this.#acceptOffer(),
  });
  #message = "";
  #fetch = defaultFetch;
  /** @type {Interface["texts"]} */
  #texts = {};
  /** @type {Connection | undefined} */
  #connection;
  /** What the last events said. @type {{holds: Hold[], cart: Cart | undefined}} */
  #reported = { holds: [], cart: undefined };
  #active = false;
  #teardown = new AbortController();
  /**
   * Work for the next microtask, so that several changes are applied together.
   * @type {Set<string>}
   */
  #pending = new Set();
  #resizes = new ResizeObserver(() => requestAnimationFrame(() => this.#view.resize()));

  constructor() {
    super();
    // Properties that were set before the element was defined hide the accessors.
    for (const name of PROPERTIES.filter((name) => Object.hasOwn(this, name))) {
      const value = Reflect.get(this, name);
      Reflect.deleteProperty(this, name);
      Reflect.set(this, name, value);
    }
  }

  connectedCallback() {
    this.#resizes.observe(this);
    this.#schedule("render");
  }

  disconnectedCallback() {
    this.#resizes.disconnect();
    // A framework that moves the element inserts it again before this runs.
    this.#schedule("render");
  }

  /** @param {string} name @param {string | null} before @param {string | null} after */
  attributeChangedCallback(name, before, after) {
    if (before === after) return;
    if (before !== null && (name === "trip" || name === "src")) this.#leaveTrip();
    if (SOURCE_ATTRIBUTES.includes(name)) this.#schedule("connect");
    else this.#schedule(DRAWING_ATTRIBUTES.includes(name) ? "build" : "render");
  }

  /** @returns {PlanDocument | undefined} */
  get plan() {
    return this.#model.plan?.document;
  }

  set plan(document) {
    if (!document && this.#connection) return;
    if (!isEqual(document, this.plan))
      this.#set({ plan: document ? Plan.of(document) : undefined });
  }

  /** @returns {Availability | undefined} */
  get availability() {
    return this.#model.availability;
  }

  set availability(availability) {
    if (availability || !this.#connection) this.#set({ availability: availability ?? undefined });
  }

  get prices() {
    return this.#model.tokenPrices ?? this.#model.prices;
  }

  set prices(prices) {
    this.#set({ prices: prices ?? {} });
  }

  get selected() {
    return [...this.#model.choice.seats];
  }

  set selected(seats) {
    this.#set({ choice: { ...this.#model.choice, seats: [...(seats ?? [])] } });
  }

  get quantities() {
    return { ...this.#model.choice.quantities };
  }

  set quantities(quantities) {
    this.#set({ choice: { ...this.#model.choice, quantities: { ...quantities } } });
  }

  /** @returns {Choice} */
  get own() {
    return structuredClone(this.#model.own);
  }

  /** @param {Partial<Choice> | undefined} own */
  set own(own) {
    this.#set({ own: { seats: [...(own?.seats ?? [])], quantities: { ...own?.quantities } } });
  }

  get holds() {
    return structuredClone(this.#model.holds);
  }

  get cart() {
    return structuredClone(this.#reported.cart);
  }

  get texts() {
    return { ...this.#texts };
  }

  set texts(texts) {
    if (isEqual({ ...texts }, this.#texts)) return;
    this.#texts = { ...texts };
    this.#model.texts = new Texts(texts);
    this.#schedule("build");
  }

  get fetch() {
    return this.#fetch;
  }

  set fetch(send) {
    const before = this.#fetch;
    this.#fetch = send ?? defaultFetch;
    if (this.#fetch === before) return;
    // An inline function is new on every render, so it must not restart a working connection.
    if (before === defaultFetch) this.#schedule("connect");
    else if (this.#connection?.failure?.temporary === false) this.#connection.start();
  }

  /** @param {string} name */
  showSeat(name) {
    this.#view.map?.showSeat(name);
  }

  showAll() {
    this.#view.map?.showAll();
  }

  async refresh() {
    await this.#connection?.refresh();
  }

  /** @param {HoldOptions} [options] */
  async hold(options) {
    return this.#withToken().hold(options);
  }

  /** @param {string | string[]} [places] */
  async release(places) {
    return this.#withToken().release(typeof places === "string" ? [places] : places);
  }

  /** @param {string} place @param {string} type */
  async setTicketType(place, type) {
    return this.#withToken().setTicketType(place, type);
  }

  #withToken() {
    this.#flush();
    if (this.#connection?.session) return this.#connection;
    const error = new Error("the picker must be in a document, and have a token and a trip");
    throw Object.assign(error, { code: "VALIDATION_ERROR" });
  }

  /** Vue writes a false value as this text. @param {string} name */
  #has(name) {
    return (this.getAttribute(name) ?? "false") !== "false";
  }

  /** @param {Partial<Model>} fields */
  #set(fields) {
    Object.assign(this.#model, fields);
    this.#schedule("render");
  }

  /** @param {"leave" | "connect" | "build" | "render"} work */
  #schedule(work) {
    if (this.#pending.size === 0) queueMicrotask(() => this.#flush());
    this.#pending.add(work);
  }

  #flush() {
    const [work, view] = [this.#pending, this.#view];
    if (work.size === 0) return;
    this.#pending = new Set();
    const wasActive = this.#active;
    this.#active = this.isConnected;
    if (work.has("leave")) this.#reportLeaving();
    if (!this.#active) return this.#disconnect();
    const connect = work.has("connect") || !wasActive;
    if (connect) this.#connect();
    this.#readAttributes();
    const isNew = view.plan !== this.#model.plan;
    const build = work.has("build") || !wasActive || isNew;
    view.keepingFocus(() => {
      const restore = build ? view.buildMap() : undefined;
      if (build || connect) this.#buildPanels();
      view.update(this.#message, this.#connection);
      view.resize();
      restore?.();
    });
    if (isNew && view.plan) this.#emit("ready", {});
  }

  #leaveTrip() {
    this.#disconnect();
    this.#model.ticketTypes.clear();
    this.#set({ plan: undefined, availability: undefined, holds: [], places: [], highlighted: "" });
    this.#set({ choice: { seats: [], quantities: {} }, seating: undefined, chosen: undefined });
    this.#schedule("leave");
  }

  #reportLeaving() {
    this.#reported.holds = [];
    this.#emit("select", structuredClone(this.#model.choice));
    this.#emit("hold", { holds: [] });
  }

  #disconnect() {
    this.#connection?.stop();
    this.#teardown.abort();
    [this.#connection, this.#message] = [undefined, ""];
  }

  #connect() {
    const send = this.#fetch === defaultFetch ? defaultFetch : this.#customFetch;
    const source = controls?.sourceOf(this, send);
    this.#disconnect();
    // With a token, the places stay until its cart is read: it is usually the same cart.
    if (!source?.trip) {
      Object.assign(this.#model, { holds: [], places: [], frozen: false, tokenPrices: undefined });
      this.#report(undefined);
    }
    if (!source || !controls) return;
    this.#connection = new controls.Connection(source, this.#model, {
      render: () => this.#schedule("render"),
      propose: (proposal) => this.#apply(proposal),
      select: (choice) => this.#select(choice, false),
      emit: (type, detail) => this.#emit(type, detail),
      report: (cart) => this.#report(cart),
    });
    this.#connection.start();
  }

  /** @type {Interface["fetch"]} */
  #customFetch = (url, init) => this.#fetch.call(undefined, url, init);

  #buildPanels() {
    const [model, connection] = [this.#model, this.#connection];
    this.#teardown.abort();
    const { signal } = (this.#teardown = new AbortController());
    if (!controls || !model.plan || model.readonly || this.#has("map-only"))
      return this.#view.setPanels([], []);
    this.#view.setPanels(connection ? [controls.stopsPanel(model, connection)] : [], [
      controls.zonesPanel(model.plan, model, (proposal) => this.#onUser(proposal)),
      controls.selectionPanel(model, connection, () => this.#schedule("render")),
      ...(connection?.changes ? [controls.holdsPanel(model, connection.changes, signal)] : []),
    ]);
  }

  #readAttributes() {
    const [model, session] = [this.#model, this.#connection?.session];
    model.readonly = this.#has("readonly");
    model.vehicle = this.#has("vehicle");
    model.staff = this.#has("staff");
    model.inspect = this.#has("inspect");
    model.holdOnClick = this.#has("hold-on-click") && session !== undefined;
    model.limit = Math.min(
      Number(this.getAttribute("max")) || Infinity,
      session?.limit ?? Infinity,
    );
    const locale = this.getAttribute("locale") ?? undefined;
    model.setFormat(locale, session?.currency ?? this.getAttribute("currency"));
  }

  /** @param {Proposal | undefined} proposal */
  #onUser(proposal) {
    if (!proposal) return;
    if (proposal.inspect) return void this.#emit("inspect", { seat: proposal.inspect });
    const [model, { choice, release }] = [this.#model, proposal];
    const { busy, changes } = this.#connection ?? {};
    const adds = choice !== undefined && placesIn(choice) > placesIn(model.choice);
    // With holding on click, further clicks queue up.
    if (busy && !(model.holdOnClick && changes?.busy)) return;
    if (changes) changes.offer = undefined;
    this.#apply({ notice: proposal.notice });
    if (release) changes?.releaseClicked(release);
    if (!choice || !this.#select(choice, true) || !model.holdOnClick) return;
    changes?.noteClick();
    if (adds) changes?.holdClicked();
  }

  /** @param {Proposal | undefined} proposal */
  #apply(proposal) {
    if (!proposal) return;
    this.#message = proposal.notice;
    this.#schedule("render");
    if (proposal.choice) this.#select(proposal.choice, false);
  }

  /** @param {Choice} choice @param {boolean} byUser Only then can the page refuse. */
  #select(choice, byUser) {
    const [model, { changes }] = [this.#model, this.#connection ?? {}];
    const before = model.choice;
    if (changes) changes.offer = undefined;
    this.#set({ choice });
    const accepted = this.#emit("select", structuredClone(choice), byUser);
    // A listener may have set a selection of its own.
    if (!accepted && model.choice === choice) model.choice = before;
    return accepted;
  }

  #acceptOffer() {
    const changes = this.#connection?.changes;
    const seat = changes?.offer?.seats[0];
    changes?.acceptOffer();
    if (seat) this.#view.map?.focusSeat(seat);
  }

  /** @param {Cart | undefined} cart */
  #report(cart) {
    const [before, { holds }] = [this.#reported, this.#model];
    this.#reported = { holds, cart };
    if (!isEqual(before.holds, holds)) this.#emit("hold", { holds: this.holds });
    if (!isEqual(before.cart, cart)) this.#emit("cart", { cart: this.cart });
  }

  /** @param {string} type @param {object} detail */
  #emit(type, detail, cancelable = false) {
    const options = { detail, cancelable, bubbles: true, composed: true };
    return this.dispatchEvent(new CustomEvent(`seatgrid-${type}`, options));
  }
}
