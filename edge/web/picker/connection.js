// Keeps the model in step with the edge, and holds places if there is a token.

import { ApiError, sleep } from "./api.js";
import { cheapestClasses } from "./classes.js";
import { Feed } from "./feed.js";
import { heldLines, selectedLines, totalOf } from "./lines.js";
import { Plan } from "./plan.js";

/** @import { Api } from "./api.js" */
/** @import { Seating } from "./feed.js" */
/** @import { Choice, Hold } from "./index.js" */
/** @import { Model, Proposal } from "./model.js" */
/** @import { Legs, Session } from "./session.js" */
/**
 * @typedef {object} Host
 * @property {() => void} render
 * @property {(proposal?: Proposal) => void} propose
 * @property {(type: string, detail: object) => void} emit
 */

const RECHECK_MS = 2000;

export class Connection {
  /** @type {Seating | undefined} */
  seating;
  /** Why the map is not live. @type {ApiError | null} */
  failure = null;
  /** A change of the holds or the legs is under way. */
  busy = false;
  /**
   * What the edge offered for a refused choice.
   * @type {{seats: string[], choice: Choice} | undefined}
   */
  offer;
  #api;
  #url;
  #model;
  #host;
  /** @type {Feed | undefined} */
  #feed;
  #stopped = false;
  #refreshing = false;
  /** @type {ReturnType<typeof setTimeout> | undefined} */
  #expiry;
  /** @type {ReturnType<typeof setTimeout> | undefined} */
  #retry;
  /** The price of the holds when they were last read or changed. @type {number | undefined} */
  #total;
  /** The classes that have an entry per zone, also after they have sold out. @type {Set<string>} */
  #zoned = new Set();

  /**
   * @param {Api} api
   * @param {URL} url
   * @param {Session | undefined} session
   * @param {Model} model
   * @param {Host} host
   */
  constructor(api, url, session, model, host) {
    this.#api = api;
    this.#url = url;
    this.session = session;
    this.#model = model;
    this.#host = host;
  }

  get canHold() {
    return Boolean(this.seating?.on_sale) && !this.busy && this.failure?.temporary !== false;
  }

  /** @param {Legs} [legs] */
  async start(legs) {
    while (this.session && !this.#stopped) {
      const error = await this.session.read().then(() => null, ApiError.from);
      if (!error) break;
      this.#onConnection(error);
      if (!error.temporary) return;
      await sleep(Math.max(RECHECK_MS, error.retryAfterMs));
    }
    if (!this.#stopped) this.follow(this.session?.fixedLegs ?? legs);
  }

  stop() {
    this.#stopped = true;
    this.#feed?.stop();
    clearTimeout(this.#expiry);
    clearTimeout(this.#retry);
  }

  /** @param {Legs} [legs] */
  follow(legs) {
    const url = new URL(this.#url);
    for (const [name, stop] of Object.entries(legs ?? {})) url.searchParams.set(name, `${stop}`);
    this.busy = true;
    let first = true;
    /** @param {Seating} seating */
    const onSeating = (seating) => {
      if (first) this.busy = first = false;
      this.#onSeating(seating);
    };
    /** @param {ApiError | null} error */
    const onConnection = (error) => this.#onConnection(error);
    this.#feed?.stop();
    this.#feed = new Feed(this.#api, url, { onSeating, onConnection }, this.seating);
  }

  /**
   * @param {Choice} choice
   * @param {boolean} [replace] The seats take the place of the held ones.
   */
  hold(choice, replace = false) {
    const { session, seating } = this;
    if (!session || !seating) return;
    const legs = { from_stop: seating.from, to_stop: seating.to };
    const model = this.#model;
    const lines = [...heldLines(model, this), ...selectedLines(model, this, choice, replace)];
    const selection = session.selection(choice, model.plan?.zones ?? [], replace);
    return this.#change(() => session.replace({ ...selection, ...legs }), choice, totalOf(lines));
  }

  /**
   * The prices of the places if `choice` were held now, and what that adds to the held total.
   * @param {Choice} choice
   * @param {boolean} replace
   */
  quote(choice, replace) {
    const [{ session, seating }, model] = [this, this.#model];
    if (!session || !seating) return undefined;
    const { seats, best, standing } = session.selection(choice, model.plan?.zones ?? [], replace);
    /** @type {(hold: Partial<Pick<Hold, "seats" | "zone" | "quantity">>) => string[]} */
    const zonesOf = ({ seats = [], zone, quantity }) =>
      zone ? Array(quantity).fill(zone) : seats.map((name) => model.zoneOf(name));
    // The edge sends the holds in this order.
    const holds = [{ seats }, best ?? {}, ...standing].map(zonesOf);
    const released = session.open.map((it) => ({ name: it.fare_class, places: zonesOf(it) }));
    const classes = cheapestClasses(seating, this.#zoned, released, holds);
    /** @param {string} zone @param {number} hold */
    const price = (zone, hold) =>
      session.price(zone, session.fareClass(classes[hold]), seating.to - seating.from) ??
      model.price(zone);
    const after = holds.flatMap((zones, hold) => zones.map((zone) => price(zone, hold)));
    const before = session.open.flatMap((it) => zonesOf(it).map((zone) => this.priceIn(it, zone)));
    return {
      /** @param {string} zone @param {boolean} isSeat */
      priceOf: (zone, isSeat) =>
        price(zone, isSeat ? 0 : holds.findLastIndex((zones) => zones.includes(zone))),
      increase: sum(after) - sum(before),
    };
  }

  async release() {
    await this.#change(async () => this.session?.replace({}));
  }

  /** Reads the holds again, which may have been confirmed, released or reseated. */
  async refresh() {
    const { session } = this;
    if (!session || this.#stopped) return;
    // The reply to a running request may predate the change that this call is for.
    if (this.#refreshing || this.busy) return this.#refreshLater();
    this.#refreshing = true;
    const error = await session.read().then(() => null, ApiError.from);
    this.#refreshing = false;
    if (this.#stopped) return;
    if (error && !error.temporary) return this.#onConnection(error);
    if (error || this.busy) return this.#refreshLater();
    this.#announce(this.#model.holds, session.holds);
    this.#sync();
  }

  /** @param {Hold} hold @param {string} zone */
  priceIn({ fare_class, from_stop, to_stop }, zone) {
    return this.session?.price(zone, fare_class, to_stop - from_stop) ?? this.#model.price(zone);
  }

  #refreshLater() {
    this.#retry ??= setTimeout(() => {
      this.#retry = undefined;
      this.refresh();
    }, RECHECK_MS);
  }

  /** Reports changes that the user did not make. @param {Hold[]} before @param {Hold[]} holds */
  #announce(before, holds) {
    const model = this.#model;
    const ended = holds.length < before.length;
    const reseated = holds.some(({ hold_id, seats }) =>
      before.some((old) => old.hold_id === hold_id && `${old.seats}` !== `${seats}`),
    );
    const seats = holds.flatMap((hold) => hold.seats.map((it) => model.seatText(it))).join("; ");
    const notices = [
      ended && model.texts.get("expired"),
      reseated && model.texts.get("reseated", { seats }),
      this.#updateTotal(ended || before.length === 0 ? undefined : this.#total),
    ].filter(Boolean);
    if (notices.length > 0) this.#host.propose({ notice: notices.join(" ") });
    if (ended) this.#host.emit("expire", { holds });
  }

  /**
   * Records the price of the holds, and returns a notice if it differs from the one shown.
   * @param {number} [shown]
   */
  #updateTotal(shown) {
    const model = this.#model;
    this.#total = totalOf(heldLines(model, this));
    const [total, previous] = [model.money(this.#total), model.money(shown)];
    const differs = total && previous && total !== previous;
    return differs ? model.texts.get("repriced", { total, previous }) : "";
  }

  /**
   * @param {() => Promise<void>} send
   * @param {Choice} [choice]
   * @param {number} [shown] The total that the user expects.
   */
  async #change(send, choice, shown) {
    if (this.busy) return;
    const model = this.#model;
    this.busy = true;
    this.#host.render();
    const error = await send().then(() => null, ApiError.from);
    // The request may have acted although its reply was lost.
    if (error?.temporary) await this.session?.read().catch(() => {});
    this.busy = false;
    if (this.#stopped) return;
    const notice = this.#updateTotal(shown);
    const cleared = choice && { seats: [], quantities: {} };
    if (!error) this.#host.propose({ choice: cleared, notice });
    this.#sync();
    if (!error) return;
    this.#host.propose({ notice: model.texts.error(error.code) });
    this.#host.emit("error", { code: error.code, message: error.message });
    // Only a rule's alternative is a whole choice.
    if (choice && error.code === "SELECTION_RULE" && error.alternatives.length > 0)
      this.offer = { seats: error.alternatives, choice };
    this.#host.render();
  }

  /** @param {Seating} seating */
  #onSeating(seating) {
    const model = this.#model;
    const before = this.seating;
    this.seating = seating;
    for (const { name, zone } of seating.classes) if (zone) this.#zoned.add(name);
    model.plan = Plan.of(seating.plan);
    model.availability = seating;
    this.#sync();
    if (!before) this.#updateTotal();
    const replaced =
      before &&
      (before.plan_url !== seating.plan_url || before.incarnation !== seating.incarnation);
    const own = model.holds
      .flatMap(({ seats }) => seats)
      .flatMap((it) => model.plan?.seat(it) ?? []);
    if (replaced || (!this.busy && own.some((seat) => model.isFree(seat)))) this.refresh();
  }

  /** @param {ApiError | null} error */
  #onConnection(error) {
    if (this.#stopped) return;
    const repeated = error?.code === this.failure?.code;
    this.failure = error;
    if (error && !error.temporary && !repeated) {
      if (error.tripMissing) this.refresh();
      else this.#feed?.stop();
      if (error.status === 401) this.session?.forget();
      this.#host.emit("error", { code: error.code, message: error.message });
    }
    this.#sync();
  }

  #sync() {
    const { session, seating } = this;
    const model = this.#model;
    const changed = session && JSON.stringify(session.holds) !== JSON.stringify(model.holds);
    if (session && seating) {
      model.holds = session.holds;
      const prices = seating.zones.flatMap(({ name, class: cheapest }) => {
        const price = session.price(name, session.fareClass(cheapest), seating.to - seating.from);
        return price === undefined ? [] : [[name, price]];
      });
      if (prices.length > 0) model.prices = Object.fromEntries(prices);
      clearTimeout(this.#expiry);
      const left = session.millisecondsLeft;
      if (left !== undefined && this.failure?.temporary !== false)
        this.#expiry = setTimeout(() => this.refresh(), left > 0 ? left : RECHECK_MS);
    }
    // While a request is under way, the seats may be taken by the user's own hold.
    if (!this.busy) this.#host.propose(model.withoutLost());
    this.#host.render();
    if (changed && seating) this.#host.emit("hold", { holds: model.holds });
  }
}

/** NaN unless every price is known. @param {(number | undefined)[]} prices */
function sum(prices) {
  return prices.reduce((/** @type {number} */ total, price) => total + (price ?? NaN), 0);
}
