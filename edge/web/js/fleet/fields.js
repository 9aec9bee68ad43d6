// Form fields and headers that several of the fleet's pages share.

import { checkbox, consolePage, fieldRow, select, tabs } from "../console/ui.js";
import { amountField, amountText, readAmount } from "../ui/amount.js";
import { fill, h } from "../ui/dom.js";
import { linkButton } from "../ui/form.js";
import { count, joined } from "../ui/format.js";

/** @import { Input, Schema } from "#api" */
/** @import { Child } from "../ui/dom.js" */
/** @import { Bus, CrewMember, Price, Route, StaffMember } from "./api.js" */

const DUTIES = { driver: "Driver", conductor: "Conductor", attendant: "Attendant" };
const TIMETABLE_TABS = { schedules: "Schedules", routes: "Routes", imports: "GTFS uploads" };

/** A fare and a price per leg for each zone, unless it is not for sale. */
export class PriceFields {
  element = h("div", "stack");
  /** @type {string[]} */
  #zones = [];
  #currency;
  #initial;
  #hasLegs;
  #scope;

  /**
   * @param {string} currency
   * @param {Price[]} [initial]
   * @param {boolean} [hasLegs]
   * @param {string} [scope] Begins the name of each field, if a form has several of these.
   */
  constructor(currency, initial = [], hasLegs = true, scope = "") {
    this.#currency = currency;
    this.#initial = initial;
    this.#hasLegs = hasLegs;
    this.#scope = scope;
    this.element.dataset.field = `${scope}prices`;
  }

  /** @param {"amount" | "leg" | "off-sale"} kind @param {number} index The zone's. */
  #name(kind, index) {
    return `${this.#scope}${kind}-${index}`;
  }

  /** @param {string[]} zones */
  show(zones) {
    if (zones.join("\n") === this.#zones.join("\n")) return this.element;
    this.#zones = zones;
    const currency = this.#currency;
    const rows = zones.map((zone, index) => {
      const price = priceOf(this.#initial, zone);
      // A zone that never had a fare must not become free when it goes on sale.
      const amount = price?.for_sale === false && price.amount === 0 ? undefined : price?.amount;
      const prefix = zones.length > 1 ? `${zone}: ` : "";
      const amounts = fieldRow(
        amountField(`${prefix}Fare`, { name: this.#name("amount", index), currency, amount }),
        this.#hasLegs &&
          amountField(`${prefix}Plus per leg`, {
            name: this.#name("leg", index),
            currency,
            amount: price?.per_leg ?? 0,
          }),
      );
      if (zones.length === 1) return amounts;
      const offSale = checkbox(`${zone} is not for sale`, {
        name: this.#name("off-sale", index),
        checked: price?.for_sale === false,
        onchange: () => this.#disableOffSale(),
      });
      return h("div", "zone-price", amounts, offSale);
    });
    fill(this.element, ...rows);
    this.#disableOffSale();
    return this.element;
  }

  #disableOffSale() {
    for (const row of this.element.querySelectorAll(".zone-price")) {
      const inputs = [...row.querySelectorAll("input")];
      const isOffSale = Boolean(inputs.pop()?.checked);
      for (const input of inputs) input.disabled = isOffSale;
    }
  }

  /** Fills in the prices of renamed zones. @param {Record<string, string>} renamed */
  follow(renamed) {
    for (const [from, to] of Object.entries(renamed)) {
      const [price, index] = [priceOf(this.#initial, from), this.#zones.indexOf(to)];
      if (!price || (priceOf(this.#initial, to)?.zone && !Object.hasOwn(renamed, to))) continue;
      const amounts = {
        [this.#name("amount", index)]: price.amount,
        [this.#name("leg", index)]: price.per_leg,
      };
      for (const input of this.element.querySelectorAll("input")) {
        // A default leaves alone what was typed.
        if (input.name in amounts && (price.amount > 0 || price.for_sale !== false))
          input.defaultValue = amountText(amounts[input.name], this.#currency);
        if (input.name === this.#name("off-sale", index))
          input.defaultChecked = price.for_sale === false;
      }
    }
    this.#disableOffSale();
  }

  /** @param {Record<string, string>} values @returns {Input<"Price">[]} */
  read(values) {
    /** @param {string} name */
    const minor = (name) => readAmount(values[name] ?? "0", this.#currency);
    return this.#zones.map((zone, index) => {
      if (!values[this.#name("off-sale", index)])
        return {
          zone,
          amount: minor(this.#name("amount", index)),
          per_leg: minor(this.#name("leg", index)),
        };
      // The amounts stay for the day on which the zone goes on sale again.
      const { amount = 0, per_leg = 0 } = priceOf(this.#initial, zone) ?? {};
      return { zone, amount, per_leg, for_sale: false };
    });
  }
}

/**
 * A form names every zone. One that still costs the default must not get a price of its own,
 * because the fares and classes for all zones would no longer apply to it.
 * @param {Price[]} before
 * @param {Input<"Price">[]} entered
 */
export function keepDefault(before, entered) {
  const usual = before.find(({ zone }) => !zone);
  if (!usual || entered.some(({ zone }) => !zone)) return entered;
  const others = entered.filter(({ zone }) => !before.some((price) => price.zone === zone));
  /** @param {Input<"Price">} price */
  const terms = ({ amount, per_leg = 0, for_sale }) => [amount, per_leg, for_sale !== false].join();
  // If all zones without their own price now cost the same, that is the new default.
  const isUniform = others.length > 0 && others.every((it) => terms(it) === terms(others[0]));
  const fallback = isUniform && others[0].for_sale !== false ? others[0] : usual;
  const own = entered.filter((it) => !others.includes(it) || terms(it) !== terms(fallback));
  return own.length < entered.length ? [{ ...fallback, zone: null }, ...own] : entered;
}

/** @param {Price[]} prices @param {string} zone */
export function priceOf(prices, zone) {
  return prices.find((price) => price.zone === zone) ?? prices.find((price) => !price.zone);
}

/**
 * Chooses a vehicle, and shows the price fields of its zones.
 * @param {Bus[]} buses
 * @param {string | null | undefined} value
 * @param {PriceFields} prices
 * @param {string} [fieldName]
 */
export function busField(buses, value, prices, fieldName = "bus_id") {
  const options = buses.map(({ id, plate, name, capacity }) => ({
    value: id,
    label: joined(plate, name, `${capacity} places`),
  }));
  const element = select("Vehicle", { name: fieldName, value }, options);
  const update = () =>
    prices.show(buses[element.querySelector("select")?.selectedIndex ?? 0].zones);
  element.addEventListener("change", update);
  update();
  return element;
}

/** @param {Schema<"Hall">[]} halls */
export function hallOptions(halls) {
  return halls.map(({ id, name, capacity }) => ({
    value: id,
    label: joined(name, count(capacity, "place")),
  }));
}

/** @param {Route[]} routes @param {string} [value] */
export function routeField(routes, value) {
  const options = routes.map(({ id, name }) => ({ value: id, label: name }));
  return select("Route", { name: "route_id", value }, options);
}

/** @param {StaffMember[]} staff @param {CrewMember[]} crew */
export function crewFields(staff, crew) {
  const duties = Object.entries(DUTIES).map(([value, label]) => ({ value, label }));
  const options = [{ value: "", label: "Not on board" }, ...duties];
  const fields = staff.map(({ user_id, full_name }) => {
    const value = crew.find((member) => member.user_id === user_id)?.duty ?? "";
    return select(full_name, { name: `crew-${user_id}`, value }, options);
  });
  return h("div", { class: "crew-fields", "data-field": "crew" }, ...fields);
}

/** @param {Record<string, string>} values @returns {CrewMember[]} */
export function readCrew(values) {
  return Object.entries(values)
    .filter(([name, duty]) => name.startsWith("crew-") && duty)
    .map(([name, duty]) => ({
      user_id: name.slice("crew-".length),
      duty: /** @type {Input<"Duty">} */ (duty),
    }));
}

/** What to add first, if there is no vehicle or no route. @param {Bus[]} buses @param {Route[]} [routes] */
export function prerequisite(buses, routes) {
  if (buses.length && routes?.length !== 0) return null;
  const [noun, href] = buses.length ? ["route", "routes/new"] : ["vehicle", "fleet/new"];
  const text = h("p", {}, `Trips need a ${noun}, and you have none yet.`);
  return h("div", "card spread wrap", text, linkButton(`Add ${noun}`, `#/console/${href}`));
}

/**
 * @param {keyof typeof TIMETABLE_TABS} current
 * @param {string} intro
 * @param {Child} action
 * @param {...Child} children
 */
export function timetablePage(current, intro, action, ...children) {
  const entries = Object.entries(TIMETABLE_TABS).map(([path, label]) => ({
    label,
    href: `#/console/${path}`,
    current: path === current,
  }));
  const header = { intro, actions: [action] };
  return consolePage(TIMETABLE_TABS[current], header, tabs("Timetable", entries), ...children);
}

/** The value of a datetime-local field for an instant. @param {string} time @param {string} timeZone */
export function toLocal(time, timeZone) {
  return new Date(time).toLocaleString("sv", { timeZone }).replace(" ", "T").slice(0, 16);
}

/** The instant of a datetime-local field's value. @param {string} value @param {string} timeZone */
export function fromLocal(value, timeZone) {
  const wall = Date.parse(`${value}Z`);
  /** @param {number} instant */
  const offset = (instant) =>
    Date.parse(`${toLocal(new Date(instant).toJSON(), timeZone)}Z`) - instant;
  // The offset can change within a day, so the one of the first estimate is checked again.
  return new Date(wall - offset(wall - offset(wall))).toISOString();
}

/** YYYY-MM-DD. @param {string} timeZone */
export function today(timeZone) {
  return toLocal(new Date().toJSON(), timeZone).slice(0, 10);
}
