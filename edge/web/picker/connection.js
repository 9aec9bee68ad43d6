// Keeps the model in step with a trip's seating, and with the cart if there is a token.

import { carts } from "./cart.js";
import { Changes, invalid } from "./changes.js";
import { isEqual } from "./equal.js";
import { without } from "./model.js";
import { changeNotice } from "./notices.js";
import { Plan } from "./plan.js";
import { Session } from "./session.js";
import { followSeating } from "./shared.js";

/** @import { ApiError } from "./api.js" */
/** @import { Seating } from "./feed.js" */
/** @import { Cart, Choice, HoldOptions } from "./index.js" */
/** @import { Model, Proposal } from "./model.js" */
/** @import { Legs } from "./session.js" */
/** @import { Source } from "./source.js" */
/**
 * @typedef {object} Host
 * @property {() => void} render
 * @property {(proposal?: Proposal) => void} propose
 * @property {(choice: Choice) => void} select Leaves the notice as it is.
 * @property {(type: string, detail: object) => void} emit
 * @property {(cart: Cart | undefined) => void} report Fires the events for changed holds.
 */

const RECHECK_MS = 2000;

export class Connection {
  /** @type {Seating | undefined} */
  seating;
  /** Why the map is not live. @type {ApiError | null} */
  failure = null;
  /** @type {Session | undefined} */
  session;
  /** @type {Changes | undefined} */
  changes;
  #source;
  #url;
  #model;
  #host;
  #stopped = new AbortController();
  /** @type {AbortController | undefined} */
  #feed;
  /** The legs whose seating is being loaded. @type {Partial<Legs> | undefined} */
  #loading;
  #cartShown = false;
  /** @type {ReturnType<typeof setTimeout> | undefined} */
  #expiry;
  /** Called once the trip is shown, or cannot be. */
  #settle = () => {};
  #settled = new Promise((resolve) => (this.#settle = () => resolve(undefined)));

  /** @param {Source} source @param {Model} model @param {Host} host */
  constructor(source, model, host) {
    this.#source = source;
    this.#url = source.url;
    this.#model = model;
    this.#host = host;
    if (source.trip === null) return;
    const root = new URL("/api/v1/picker/", source.url);
    const listener = { onCart: () => this.#onCart(), onError: this.fail.bind(this) };
    this.session = new Session(
      carts.join(source, root, listener, this.#stopped.signal),
      source.trip,
    );
    this.changes = new Changes(this, this.session, model, host);
    this.#url = new URL(`${this.session.path}/seating`, root);
  }

  get stopped() {
    return this.#stopped.signal.aborted;
  }

  /** The seating is being loaded, or a change of the cart is under way. */
  get busy() {
    return !this.seating || this.#loading !== undefined || Boolean(this.changes?.busy);
  }

  get canHold() {
    return Boolean(this.seating?.on_sale) && !this.busy && this.failure?.temporary !== false;
  }

  /** Also tries again after a refusal. */
  start() {
    this.#feed?.abort();
    this.#feed = undefined;
    if (this.session) this.session.client.read();
    else this.follow(this.#source.legs);
  }

  stop() {
    this.#stopped.abort();
    this.#feed?.abort();
    this.#settle();
    clearTimeout(this.#expiry);
  }

  /** @param {Legs} [legs] */
  follow(legs) {
    const url = new URL(this.#url);
    for (const [name, stop] of Object.entries(legs ?? {})) url.searchParams.set(name, `${stop}`);
    this.#loading = legs ?? {};
    this.#feed?.abort();
    this.#feed = new AbortController();
    const listener = { onSeating: this.#onSeating.bind(this), onConnection: this.fail.bind(this) };
    followSeating(this.#source, url, listener, this.#feed.signal);
  }

  /** Reads the cart again. */
  async refresh() {
    if (!this.session || this.stopped) return;
    const error = await this.session.client.read();
    if (error && !error.temporary) this.fail(error);
  }

  /** @param {HoldOptions} [options] */
  hold({ seats, quantities, ticketType } = {}) {
    return this.#change((changes) => {
      const choice = { seats: [...(seats ?? [])], quantities: { ...quantities } };
      if (
        !Object.values(choice.quantities).every(
          (it) => Number.isInteger(it) && it >= 0 && it <= 100,
        )
      )
        throw invalid("a quantity must be a whole number from 0 to 100");
      return changes.hold(seats || quantities ? choice : undefined, ticketType);
    });
  }

  /** @param {string[]} [names] */
  release(names) {
    return this.#change((changes) => {
      const places = names?.flatMap((name) => this.#model.releasedWith(this.#place(name)));
      return changes.release([...new Set(places ?? this.#model.openPlaces)]);
    });
  }

  /** @param {string} name @param {string} type */
  setTicketType(name, type) {
    return this.#change((changes) => changes.setTicketType(this.#place(name).id, type));
  }

  /** @param {string} name A place's id or seat. */
  #place(name) {
    const place = this.#model.openPlaces.find(({ id, seat }) => id === name || seat === name);
    if (!place) throw invalid(`${JSON.stringify(name)} is not a held place of this trip`);
    return place;
  }

  /**
   * Waits for the trip and for earlier changes.
   * @param {(changes: Changes) => Promise<ApiError | null>} change
   */
  async #change(change) {
    const { changes } = this;
    await this.#settled;
    await changes?.session.client.enqueue(async () => {});
    const cart = changes?.session.cart;
    if (!changes || !cart || !this.seating || this.stopped)
      throw this.failure ?? invalid("the picker shows no cart");
    this.#host.propose({ notice: "" });
    const error = await change(changes);
    if (error) throw error;
    return structuredClone(changes.session.cart ?? cart);
  }

  /** Copies the cart to the model. @param {boolean} expected This picker has changed it. */
  showCart(expected) {
    const [{ session }, model] = [this, this.#model];
    if (!session) return;
    const before = model.places;
    Object.assign(model, { holds: session.holds, places: session.places });
    if (model.frozen !== (session.cart?.state === "checkout")) {
      model.frozen = !model.frozen;
      this.#host.propose({ notice: "" });
    }
    this.#updatePrices();
    if (this.#cartShown && !session.ended) {
      const gone = before.filter(({ id }) => !model.places.some((it) => it.id === id));
      const ended = gone.filter(({ id }) => !session.client.released.has(id));
      const notice = changeNotice(model, before, ended, expected);
      if (notice) this.#host.propose({ notice });
      if (ended.length > 0) this.#host.emit("expire", { holds: structuredClone(model.holds) });
    }
    this.#cartShown = !session.ended;
    const seats = model.places.flatMap(({ seat }) => seat ?? []);
    const choice = without(model.choice, { seats, quantities: {} });
    if (choice.seats.length < model.choice.seats.length) this.#host.select(choice);
    clearTimeout(this.#expiry);
    const left = session.millisecondsLeft;
    if (left !== undefined)
      this.#expiry = setTimeout(() => this.refresh(), left > 0 ? left : RECHECK_MS);
    this.#host.render();
    this.#host.report(session.cart);
  }

  /** Deselects the places that other buyers have taken. */
  async dropLost() {
    if (this.busy || this.#model.withoutLost() === undefined) return;
    // They may have gone to this buyer's cart.
    await this.session?.client.read();
    if (!this.busy && !this.stopped) this.#host.propose(this.#model.withoutLost());
  }

  /** @param {ApiError | null} error Null once the seating is live. */
  fail(error) {
    const { session } = this;
    if (this.stopped || error === this.failure) return;
    const repeated = error?.code === this.failure?.code;
    this.failure = error;
    this.#host.render();
    if (!error) return;
    this.#settle();
    if (error.temporary) return;
    if (!error.tripMissing) this.#feed?.abort();
    if (repeated) return;
    this.#host.emit("error", { code: error.code, message: error.message });
    if (error.tripMissing) this.refresh();
    if (session && error.status === 401) session.ended = true;
    // The places of an earlier token may still be shown.
    if (session?.ended || !this.#cartShown) this.showCart(true);
  }

  #onCart() {
    const { session, seating } = this;
    if (!session) return;
    const legs = session.fixedLegs;
    if (!this.#feed) {
      session.ended = false;
      return this.follow(legs ?? this.#source.legs);
    }
    if (!seating || this.changes?.sending || session.ended) return;
    this.showCart(false);
    this.changes?.resolveUnanswered();
    // Another tab has held places on other legs.
    const shown = this.#loading ?? { from_stop: seating.from, to_stop: seating.to };
    if (legs && !isEqual(legs, shown) && !this.stopped) this.follow(legs);
  }

  /** @param {Seating} seating */
  #onSeating(seating) {
    const model = this.#model;
    const before = this.seating;
    [this.seating, this.#loading] = [seating, undefined];
    model.plan = Plan.of(seating.plan);
    model.availability = seating;
    this.#updatePrices();
    if (!this.#cartShown) this.showCart(true);
    this.#host.render();
    this.#settle();
    this.dropLost();
    const replaced =
      before &&
      (before.plan_url !== seating.plan_url || before.incarnation !== seating.incarnation);
    const own = model.places.flatMap(({ seat }) => model.plan?.seat(seat ?? "") ?? []);
    if (replaced || (!this.busy && own.some((seat) => model.isFree(seat)))) this.refresh();
  }

  #updatePrices() {
    const { session, seating } = this;
    if (!session || !seating) return;
    const prices = seating.zones.flatMap(({ name, class: cheapest }) => {
      const price = session.price(name, session.fareClass(cheapest), seating.to - seating.from);
      return price === undefined ? [] : [[name, price]];
    });
    this.#model.tokenPrices = prices.length > 0 ? Object.fromEntries(prices) : undefined;
  }
}
