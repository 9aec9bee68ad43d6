// Keeps the model in step with a trip's seating, and with the cart if there is a token.

import { carts } from "./cart.js";
import { Changes, invalid } from "./changes.js";
import { isEqual } from "./equal.js";
import { without } from "./model.js";
import { changeNotice } from "./notices.js";
import { Plan } from "./plan.js";
import { describeSelection, hasOtherNames, recheck } from "./recheck.js";
import { Session } from "./session.js";
import { followSeating } from "./shared.js";

/** @import { ApiError } from "./api.js" */
/** @import { Seating } from "./feed.js" */
/** @import { Cart, Choice, HoldOptions } from "./index.js" */
/** @import { Model, Proposal } from "./model.js" */
/** @import { Legs, Ride } from "./session.js" */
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
  /** The ride of the feed. @type {Ride | undefined} */
  #ride;
  /** The seating of that ride has not been shown yet. */
  #loading = false;
  /** The feed's latest seating, while the session has other names. @type {Seating | undefined} */
  #waiting;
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
    return !this.seating || this.#loading || Boolean(this.changes?.busy);
  }

  get canHold() {
    return Boolean(this.seating?.on_sale) && !this.busy && this.failure?.temporary !== false;
  }

  /** Also tries again after a refusal. */
  start() {
    this.#feed?.abort();
    this.#feed = undefined;
    if (this.session) this.session.client.read();
    else this.#follow(this.#chosenRide);
  }

  stop() {
    this.#stopped.abort();
    this.#feed?.abort();
    this.#settle();
    clearTimeout(this.#expiry);
  }

  /** @param {Legs | undefined} legs Of the seating that is shown. */
  chooseRide(legs) {
    const ride = legs && { ...legs, names_id: this.seating?.names_id ?? undefined };
    this.#model.chosen = { initial: this.#source.legs, ride };
    this.#follow(ride);
  }

  /** A new token continues with the same ride, unless the attributes name another. */
  get #chosenRide() {
    const [{ chosen }, { legs }] = [this.#model, this.#source];
    return chosen && isEqual(chosen.initial, legs) ? chosen.ride : legs;
  }

  /** @param {Ride | undefined} ride */
  #follow(ride) {
    [this.#loading, this.#waiting] = [true, undefined];
    this.#openFeed(ride);
  }

  /** @param {Ride | undefined} ride */
  #openFeed(ride) {
    const url = new URL(this.#url);
    // Only a token's seating can translate the legs of earlier names.
    const query = { ...ride, names_id: this.session && ride?.names_id };
    for (const [name, value] of Object.entries(query))
      if (value !== undefined) url.searchParams.set(name, `${value}`);
    this.#ride = ride;
    this.#feed?.abort();
    this.#feed = new AbortController();
    const listener = { onSeating: this.#onSeating.bind(this), onConnection: this.fail.bind(this) };
    followSeating(this.#source, url, listener, this.#feed.signal);
  }

  /** @param {ApiError} error */
  #hasLostRide({ code }) {
    const wasShown = this.seating && !this.session;
    return code === "NAMES_CHANGED" || (wasShown && code === "VALIDATION_ERROR");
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

  /**
   * Copies the cart to the model.
   * @param {boolean} expected This picker has changed it.
   * @param {string} [earlier] A notice that must not be replaced by that of the cart.
   */
  showCart(expected, earlier = "") {
    const [{ session, seating }, model] = [this, this.#model];
    // After an update, the cart's seat names belong to a plan that has not arrived yet.
    if (!session || (seating && !session.matches(seating) && !this.failure)) return;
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
      if (!earlier.includes(notice)) this.#host.propose({ notice: `${earlier} ${notice}`.trim() });
      if (ended.length > 0) this.#host.emit("expire", { holds: structuredClone(model.holds) });
    }
    this.#cartShown = !session.ended;
    const choice = without(model.choice, { seats: model.keptSeats, quantities: {} });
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
    // The ride has lost a stop, so the buyer starts from the whole trip.
    if (error && this.#ride && this.#hasLostRide(error)) return this.chooseRide(undefined);
    const repeated = error?.code === this.failure?.code;
    this.failure = error;
    this.#host.render();
    if (!error) return;
    this.#settle();
    if (error.temporary) return;
    if (!error.canResume) this.#feed?.abort();
    if (repeated) return;
    this.#host.emit("error", { code: error.code, message: error.message });
    if (error.canResume) this.refresh();
    if (session && error.status === 401) session.ended = true;
    // The places of an earlier token may still be shown.
    if (session?.ended || !this.#cartShown) this.showCart(true);
  }

  #onCart() {
    const { session } = this;
    if (!session) return;
    const fixed = session.fixedRide;
    if (!this.#feed) {
      session.ended = false;
      return this.#follow(fixed ?? this.#chosenRide);
    }
    const isQuiet = !this.changes?.sending && !session.ended;
    // Another tab has held places on other legs, or an update has renumbered the stops.
    if (fixed && isQuiet && !this.#follows(fixed) && !this.stopped) this.#follow(fixed);
    if (this.#waiting && session.matches(this.#waiting)) this.#onSeating(this.#waiting);
    if (!this.seating || !isQuiet) return;
    const withheld = session.outdated?.zones;
    this.showCart(false);
    this.changes?.resolveUnanswered();
    // A stream keeps the terms that it began with.
    if (withheld && !isEqual(withheld, session.outdated?.zones) && !this.stopped)
      this.#openFeed(this.#ride);
  }

  /** @param {Ride} ride */
  #follows(ride) {
    const latest = this.#waiting ?? (this.#loading ? undefined : this.seating);
    const { from, to, names_id } = latest ?? {};
    const shown = { from_stop: from, to_stop: to, names_id: names_id ?? undefined };
    return isEqual(ride, this.#ride) || isEqual(ride, shown);
  }

  /** @param {Seating} seating */
  #onSeating(seating) {
    const [model, { session }, before] = [this.#model, this, this.seating];
    // The default is the whole trip. A ride that has been shown is never replaced unasked.
    const served = !before && !this.#ride && withoutClosedEnds(seating);
    if (served) return this.chooseRide(served);
    // The plan and the prices change together, so that no seat is shown at another one's price.
    this.#waiting = session?.matches(seating) === false ? seating : undefined;
    if (this.#waiting) return void this.refresh();
    const earlier = model.seating && hasOtherNames(model.seating, seating) ? model.seating : null;
    const shown = earlier && describeSelection(model, this, earlier);
    [this.seating, model.seating, this.#loading] = [seating, seating, false];
    model.plan = Plan.of(seating.plan);
    model.availability = seating;
    this.#updatePrices();
    const checked = shown && recheck(model, shown, describeSelection(model, this, seating));
    if (checked?.notice) this.#host.propose(checked);
    if (earlier && this.changes) this.changes.offer = undefined;
    if (!this.#cartShown || earlier) this.showCart(!this.#cartShown, checked?.notice);
    this.#host.render();
    this.#settle();
    this.dropLost();
    const replaced =
      before &&
      (before.plan_url !== seating.plan_url || before.incarnation !== seating.incarnation);
    const own = model.places.flatMap(({ seat }) => model.plan?.seat(seat ?? "") ?? []);
    if (replaced || (!this.busy && own.some((seat) => model.isFree(seat)))) this.refresh();
    this.#bindRide(seating);
  }

  /** The attributes' legs mean the stops that they first showed. @param {Seating} seating */
  #bindRide({ names_id }) {
    if (!this.session || !this.#ride || this.#ride.names_id || !names_id || this.stopped) return;
    const ride = { ...this.#ride, names_id };
    this.#model.chosen = { initial: this.#source.legs, ride };
    this.#openFeed(ride);
  }

  #updatePrices() {
    const { session, seating } = this;
    if (!session || !seating || !session.matches(seating)) return;
    session.adoptTerms();
    const prices = seating.zones.flatMap(({ name, class: cheapest }) => {
      const price = session.price(name, session.fareClass(cheapest), seating.to - seating.from);
      return price === undefined ? [] : [[name, price]];
    });
    this.#model.tokenPrices = prices.length > 0 ? Object.fromEntries(prices) : undefined;
  }
}

/**
 * The longest ride on sale. Null if that is the seating's own, or if there is none.
 * @param {Seating} seating
 * @returns {Legs | null}
 */
function withoutClosedEnds({ stops, from, to }) {
  if (!stops[from]?.no_boarding && !stops[to]?.no_alighting) return null;
  const from_stop = stops.findIndex((stop) => !stop.no_boarding);
  const to_stop = stops.findLastIndex((stop) => !stop.no_alighting);
  return from_stop >= 0 && from_stop < to_stop ? { from_stop, to_stop } : null;
}
