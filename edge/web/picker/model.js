// What the picker shows, and the rules for changing the selection. It does not use the DOM.

import { moneyFormat } from "./money.js";
import { Texts } from "./texts.js";

/** @import { Availability, Choice, Hold, Place } from "./index.js" */
/** @import { Plan, Seat, Section, Zone } from "./plan.js" */
/** @import { Seating } from "./feed.js" */
/** @import { Legs, Ride } from "./session.js" */
/** @typedef {"free" | "selected" | "own" | Unavailable} Look */
/** @typedef {"taken" | "held" | "sold" | "blocked" | "allocated"} Unavailable */
/** What the user asked for, or the reason for refusing it. `inspect` names a sold seat. */
/** @typedef {{choice?: Choice, release?: Place[], inspect?: string, notice: string}} Proposal */

/** @type {Record<string, Unavailable>} */
const STATES = { h: "held", p: "held", s: "sold", b: "blocked", a: "allocated" };

export class Model {
  /** @type {Plan | undefined} */
  plan;
  /** @type {Choice} */
  choice = { seats: [], quantities: {} };
  /** The chosen ticket types of selected places, by the key of their line. */
  ticketTypes = new Map();
  /** Places that a page without a token has reserved for the buyer. @type {Choice} */
  own = { seats: [], quantities: {} };
  /** @type {Hold[]} */
  holds = [];
  /** The cart's places on this trip. @type {Place[]} */
  places = [];
  /** The ids of places that were clicked off, and whose release is under way. */
  releasing = new Set();
  /** Seats whose hold is under way, so that the seating shows them as taken. @type {string[]} */
  arriving = [];
  /** The seating that the choice refers to. It outlasts a token. @type {Seating | undefined} */
  seating;
  /**
   * The ride that the buyer sees, and the attributes' legs that it started from.
   * @type {{initial: Legs | undefined, ride: Ride | undefined} | undefined}
   */
  chosen;
  /** The cart is in checkout. */
  frozen = false;
  holdOnClick = false;
  /** In minor units, by zone. @type {Record<string, number>} */
  prices = {};
  /** They replace `prices`. @type {Record<string, number> | undefined} */
  tokenPrices;
  /** The only zone that is not dimmed, or an empty string. */
  highlighted = "";
  texts = new Texts();
  /** @type {((amount: number) => string) | undefined} */
  formatMoney;
  /** @type {string | undefined} */
  locale;
  limit = Infinity;
  readonly = false;
  vehicle = false;
  /** Tells apart the reasons why a seat is not free. */
  staff = false;
  /** Reports a click on a sold seat. */
  inspect = false;
  /** @type {Availability | undefined} */
  #availability;
  /** @type {Set<string>} */
  #notForSale = new Set();
  #format = "";

  /** Without it, every seat is free. */
  get availability() {
    return this.#availability;
  }

  set availability(availability) {
    const closed = availability?.zones?.filter(({ for_sale }) => for_sale === false);
    this.#availability = availability;
    this.#notForSale = new Set(closed?.map(({ name }) => name));
  }

  get isBooked() {
    return this.places.length > 0 && this.places.every(({ state }) => state === "confirmed");
  }

  /** The cart's places, as they will be after the clicks so far. */
  get #keptPlaces() {
    return this.places.filter(({ id }) => !this.releasing.has(id));
  }

  get keptSeats() {
    return this.#keptPlaces.flatMap(({ seat }) => seat ?? []);
  }

  /** The places that the buyer can release. */
  get openPlaces() {
    return this.places.filter(({ state }) => state === "held");
  }

  /**
   * A malformed locale or currency is ignored.
   * @param {string} [locale]
   * @param {string | null} [currency]
   */
  setFormat(locale, currency) {
    if (this.#format === `${locale} ${currency}`) return;
    this.#format = `${locale} ${currency}`;
    try {
      this.locale = Intl.getCanonicalLocales(locale).at(0);
    } catch {
      this.locale = undefined;
    }
    const isCode = currency && /^[a-z]{3}$/i.test(currency);
    this.formatMoney = isCode ? moneyFormat(this.locale, currency.toUpperCase()) : undefined;
  }

  /** @param {string} zone */
  isForSale(zone) {
    return this.staff || !this.#notForSale.has(zone);
  }

  /** Whether this buyer can have it. @param {Seat} seat */
  isFree({ index, name, zone }) {
    if (this.own.seats.includes(name) || this.arriving.includes(name)) return true;
    if (this.releasing.size > 0 && this.#isReleasing(name)) return true;
    const isFree = !this.#availability || this.#availability.states[index] === "f";
    return isFree && this.isForSale(zone.name);
  }

  /** @param {string} name */
  #isReleasing(name) {
    return this.places.some(({ id, seat }) => seat === name && this.releasing.has(id));
  }

  /** @param {Seat} seat */
  isInspectable(seat) {
    return this.inspect && this.look(seat) === "sold";
  }

  /** Whether a click on it changes something. @param {Seat} seat */
  isEnabled(seat) {
    if (this.frozen) return false;
    const place = this.#keptPlaces.find((it) => it.seat === seat.name);
    if (place) return this.holdOnClick && place.state === "held";
    return this.choice.seats.includes(seat.name) || this.isFree(seat);
  }

  /** @param {Seat} seat @returns {Look} */
  look(seat) {
    if (this.#keptPlaces.some((place) => place.seat === seat.name)) return "own";
    if (this.choice.seats.includes(seat.name))
      return this.own.seats.includes(seat.name) ? "own" : "selected";
    if (this.isFree(seat)) return "free";
    if (!this.isForSale(seat.zone.name)) return "blocked";
    return STATES[this.availability?.states[seat.index] ?? ""] ?? "taken";
  }

  /**
   * Buyers see one figure for all seats that they cannot have.
   * @param {Seat} seat
   * @returns {Look}
   */
  figure(seat) {
    const look = this.look(seat);
    return this.staff || ["free", "selected", "own"].includes(look) ? look : "taken";
  }

  /** @param {Zone | undefined} zone */
  isDimmed(zone) {
    return this.highlighted !== "" && zone?.name !== this.highlighted;
  }

  /** @param {Zone} zone */
  freeIn(zone) {
    const known = this.availability?.zones?.find(({ name }) => name === zone.name);
    const seats = () => this.plan?.seats.filter((it) => it.zone === zone && this.isFree(it)).length;
    const ownSeats = this.own.seats.filter((name) => this.zoneOf(name) === zone.name);
    const own = ownSeats.length + countIn(this.own, zone.name);
    if (!this.isForSale(zone.name)) return own;
    return known ? known.free + own : (zone.capacity ?? seats() ?? 0);
  }

  /** @param {string} zone */
  quantityIn(zone) {
    return countIn(this.choice, zone);
  }

  /**
   * With holding on click, a zone's counter includes its held standing places.
   * @param {string} zone
   */
  counted(zone) {
    return this.quantityIn(zone) + this.#heldOnClick(zone).length;
  }

  /** @param {string} zone */
  price(zone) {
    const prices = this.tokenPrices ?? this.prices;
    return Object.hasOwn(prices, zone) && this.isForSale(zone) ? prices[zone] : undefined;
  }

  /** Empty if the amount or the currency is unknown. @param {number | undefined} amount */
  money(amount) {
    return amount === undefined || !this.formatMoney ? "" : this.formatMoney(amount);
  }

  /** @param {number} free */
  freeText(free) {
    const count = free.toLocaleString(this.locale);
    return free > 0 ? this.texts.get("free_count", { count }) : this.texts.get("none_free");
  }

  /** @param {string} seat */
  zoneOf(seat) {
    return this.plan?.seat(seat)?.zone.name ?? "";
  }

  /** @param {string} name */
  seatText(name) {
    const seat = this.plan?.seat(name);
    return this.plan && seat ? this.texts.seat(this.plan, seat) : name;
  }

  /** @param {Place} place */
  placeText(place) {
    const { seat, zone, displaced } = place;
    if (!displaced) return this.#placeName(place);
    if (seat === null) return this.texts.get("displaced", { zone });
    return this.texts.get("partly_displaced", { place: this.#placeName(place) });
  }

  /** The cart can be ahead of the plan after a layout update. @param {Place} place */
  #placeName({ seat, label }) {
    if (seat === null) return label;
    if (this.plan?.seat(seat)) return this.seatText(seat);
    return label === seat ? this.texts.get("unnamed_seat", { name: seat }) : label;
  }

  /** In plan order. A whole table is named once. @param {string[]} names */
  seatsText(names) {
    const { plan } = this;
    const index = (/** @type {string} */ name) => plan?.seat(name)?.index ?? 0;
    const sorted = names.toSorted((a, b) => index(a) - index(b));
    const texts = sorted.map((name) => {
      const [seat, place] = [plan?.seat(name), this.places.find((it) => it.seat === name)];
      const unit = seat ? this.unitOf(seat) : [];
      const isWhole = unit.length > 1 && unit.every((it) => names.includes(it.name));
      if (plan && isWhole) return this.texts.unit(plan, unit);
      return place ? this.placeText(place) : this.seatText(name);
    });
    return [...new Set(texts)].join("; ");
  }

  /** The seats that are sold together with a seat, including it. @param {Seat} seat */
  unitOf(seat) {
    const whole = seat.unit !== 0 && this.availability?.rules?.whole_units;
    return whole ? (this.plan?.seats.filter(({ unit }) => unit === seat.unit) ?? []) : [seat];
  }

  /** A held place, and those that can only be released with it. @param {Place} place */
  releasedWith(place) {
    const seat = this.plan?.seat(place.seat ?? "");
    const names = seat ? this.unitOf(seat).map(({ name }) => name) : [];
    return this.openPlaces.filter((it) => it.id === place.id || names.includes(it.seat ?? ""));
  }

  /** @param {Section} section @param {number} index */
  sectionText({ label }, index) {
    return label || this.texts.get("unnamed_section", { number: index + 1 });
  }

  /** The place first, then the zone, the price or state, and the attributes. @param {Seat} seat */
  describe(seat) {
    const look = this.look(seat);
    const place = this.plan ? this.texts.seat(this.plan, seat) : seat.name;
    const offer =
      look === "free" || look === "selected"
        ? this.money(this.price(seat.zone.name))
        : this.texts.get(`state_${look}`);
    const zone = !place.startsWith(`${seat.zone.name},`) && seat.zone.name;
    const attributes = seat.attributes.map((name) => this.texts.attribute(name));
    return [place, zone, offer, ...attributes].flatMap((part) => part || []);
  }

  /** @param {Seat} seat @returns {Proposal | undefined} */
  toggle(seat) {
    const { seats, quantities } = this.choice;
    if (this.isInspectable(seat)) return { inspect: seat.name, notice: "" };
    if (!this.isEnabled(seat)) return undefined;
    const place = this.#keptPlaces.find((it) => it.seat === seat.name);
    if (place) return { release: this.releasedWith(place), notice: "" };
    const group = this.unitOf(seat);
    if (seats.includes(seat.name)) {
      const kept = seats.filter((name) => !group.some((member) => member.name === name));
      return { choice: { seats: kept, quantities }, notice: "" };
    }
    const added = group.filter((member) => this.isFree(member)).map(({ name }) => name);
    const notice = added.length > 1 ? this.texts.get("whole_unit", { count: added.length }) : "";
    return this.#withinLimit({ seats: [...new Set([...seats, ...added])], quantities }, notice);
  }

  /** @param {Zone} zone @param {number} change @returns {Proposal | undefined} */
  step(zone, change) {
    const quantity = this.quantityIn(zone.name) + change;
    if (this.frozen || (change > 0 && quantity > this.freeIn(zone))) return undefined;
    const held = this.#heldOnClick(zone.name).slice(-1);
    if (quantity < 0) return held.length > 0 ? { release: held, notice: "" } : undefined;
    // One request finds the best seats of only one zone.
    const kept = Object.entries(this.choice.quantities).filter(
      ([name]) =>
        zone.capacity !== null ||
        this.plan?.zones.some((it) => it.name === name && it.capacity !== null),
    );
    const quantities = positive([
      ...kept.filter(([name]) => name !== zone.name),
      [zone.name, quantity],
    ]);
    const choice = { seats: this.choice.seats, quantities };
    return change < 0 ? { choice, notice: "" } : this.#withinLimit(choice, "");
  }

  /** The choice without places that are gone, if there are any. @returns {Proposal | undefined} */
  withoutLost() {
    const { plan, texts } = this;
    if (!plan) return undefined;
    const lost = this.choice.seats.filter((name) => {
      const seat = plan.seat(name);
      return !seat || !this.isFree(seat);
    });
    const notices = [];
    if (lost.length > 0) notices.push(texts.get("lost", { seats: this.seatsText(lost) }));
    const quantities = Object.entries(this.choice.quantities).map(([name, wanted]) => {
      const zone = plan.zones.find((it) => it.name === name);
      const count = Math.min(wanted, zone ? this.freeIn(zone) : 0);
      if (count < wanted) notices.push(texts.get("fewer_left", { zone: name, count }));
      return /** @type {[string, number]} */ ([name, count]);
    });
    if (notices.length === 0) return undefined;
    const seats = this.choice.seats.filter((name) => !lost.includes(name));
    return { choice: { seats, quantities: positive(quantities) }, notice: notices.join(" ") };
  }

  /** Empty if the choice is within the limits. @param {Choice} choice */
  limitNotice(choice) {
    const perHold = this.availability?.rules?.max_seats_per_hold || Infinity;
    const largest = Math.max(choice.seats.length, ...Object.values(choice.quantities));
    const overall = placesIn(choice) + this.#keptPlaces.length > this.limit;
    if (!overall && largest <= perHold) return "";
    return this.texts.get("limit", { count: overall ? this.limit : perHold });
  }

  /** @param {Choice} choice @param {string} notice @returns {Proposal} */
  #withinLimit(choice, notice) {
    const refusal = this.limitNotice(choice);
    return refusal ? { notice: `${notice} ${refusal}`.trim() } : { choice, notice };
  }

  /** @param {string} zone */
  #heldOnClick(zone) {
    const standing = this.#keptPlaces.filter((it) => it.seat === null && it.zone === zone);
    return standing.filter(({ state }) => this.holdOnClick && state === "held");
  }
}

/** @param {Choice} choice @param {Choice} removed @returns {Choice} */
export function without({ seats, quantities }, removed) {
  return {
    seats: seats.filter((name) => !removed.seats.includes(name)),
    quantities: positive(
      Object.entries(quantities).map(([zone, count]) => [zone, count - countIn(removed, zone)]),
    ),
  };
}

/** @param {Choice} choice @param {string} zone */
function countIn({ quantities }, zone) {
  return Object.hasOwn(quantities, zone) ? quantities[zone] : 0;
}

/** @param {Choice} choice */
export function placesIn({ seats, quantities }) {
  return Object.values(quantities).reduce((sum, quantity) => sum + quantity, seats.length);
}

/** @param {[string, number][]} quantities */
function positive(quantities) {
  return Object.fromEntries(quantities.filter(([, quantity]) => quantity > 0));
}
