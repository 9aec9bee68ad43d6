// What the picker shows, and the rules for changing the selection. It does not use the DOM.

import { moneyFormat } from "./money.js";
import { Texts } from "./texts.js";

/** @import { Availability, Choice, Hold } from "./index.js" */
/** @import { Plan, Seat, Section, Zone } from "./plan.js" */
/** @typedef {"free" | "selected" | "own" | Unavailable} Look */
/** @typedef {"taken" | "held" | "sold" | "blocked" | "allocated"} Unavailable */
/** A choice that the user asked for, or the reason for refusing it. */
/** @typedef {{choice?: Choice, notice: string}} Proposal */

/** @type {Record<string, Unavailable>} */
const STATES = { h: "held", p: "held", s: "sold", b: "blocked", a: "allocated" };

export class Model {
  /** @type {Plan | undefined} */
  plan;
  /** Without it, every seat is free. @type {Availability | undefined} */
  availability;
  /** @type {Choice} */
  choice = { seats: [], quantities: {} };
  /** @type {Hold[]} */
  holds = [];
  /** In minor units, by zone. @type {Record<string, number>} */
  prices = {};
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

  /**
   * A malformed locale or currency is ignored.
   * @param {string} [locale]
   * @param {string | null} [currency]
   */
  setFormat(locale, currency) {
    try {
      this.locale = Intl.getCanonicalLocales(locale).at(0);
    } catch {
      this.locale = undefined;
    }
    const isCode = currency && /^[a-z]{3}$/i.test(currency);
    this.formatMoney = isCode ? moneyFormat(this.locale, currency.toUpperCase()) : undefined;
  }

  /** @param {Seat} seat */
  isFree({ index }) {
    return !this.availability || this.availability.states[index] === "f";
  }

  /** @param {Seat} seat @returns {Look} */
  look(seat) {
    if (this.holds.some(({ seats }) => seats.includes(seat.name))) return "own";
    if (this.choice.seats.includes(seat.name)) return "selected";
    if (this.isFree(seat)) return "free";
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
    return known?.free ?? zone.capacity ?? seats() ?? 0;
  }

  /** @param {string} zone */
  quantityIn(zone) {
    return Object.hasOwn(this.choice.quantities, zone) ? this.choice.quantities[zone] : 0;
  }

  /** @param {string} zone */
  price(zone) {
    return Object.hasOwn(this.prices, zone) ? this.prices[zone] : undefined;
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
    const whole = seat.unit !== 0 && this.availability?.rules?.whole_units;
    const group = whole
      ? (this.plan?.seats.filter(({ unit }) => unit === seat.unit) ?? [])
      : [seat];
    if (seats.includes(seat.name)) {
      const kept = seats.filter((name) => !group.some((member) => member.name === name));
      return { choice: { seats: kept, quantities }, notice: "" };
    }
    if (this.look(seat) !== "free") return undefined;
    const added = group.filter((member) => this.isFree(member)).map(({ name }) => name);
    const notice = added.length > 1 ? this.texts.get("whole_unit", { count: added.length }) : "";
    return this.#withinLimit({ seats: [...new Set([...seats, ...added])], quantities }, notice);
  }

  /** @param {Zone} zone @param {number} change @returns {Proposal | undefined} */
  step(zone, change) {
    const quantity = this.quantityIn(zone.name) + change;
    if (quantity < 0 || (change > 0 && quantity > this.freeIn(zone))) return undefined;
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
    if (lost.length > 0)
      notices.push(texts.get("lost", { seats: lost.map((it) => this.seatText(it)).join("; ") }));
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

  /** @param {Choice} choice @param {string} notice @returns {Proposal} */
  #withinLimit(choice, notice) {
    const held = this.holds.reduce((sum, { quantity }) => sum + quantity, 0);
    const perHold = this.availability?.rules?.max_seats_per_hold || Infinity;
    const largest = Math.max(choice.seats.length, ...Object.values(choice.quantities));
    const overall = placesIn(choice) + held > this.limit;
    if (!overall && largest <= perHold) return { choice, notice };
    const refusal = this.texts.get("limit", { count: overall ? this.limit : perHold });
    return { notice: `${notice} ${refusal}`.trim() };
  }
}

/** @param {Choice} choice */
export function placesIn({ seats, quantities }) {
  return Object.values(quantities).reduce((sum, quantity) => sum + quantity, seats.length);
}

/** @param {[string, number][]} quantities */
function positive(quantities) {
  return Object.fromEntries(quantities.filter(([, quantity]) => quantity > 0));
}
