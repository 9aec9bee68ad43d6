// The prices in a form, by zone.

import { checkbox, fieldRow } from "../console/ui.js";
import { may } from "../orgs/roles.js";
import { amountField, amountText, readAmount } from "../ui/amount.js";
import { assign, fill, h } from "../ui/dom.js";
import { KnownPrices } from "./known-prices.js";
import { keepDefault, priceOf } from "./price-list.js";

/** @import { Input } from "#api" */
/** @import { Price } from "./api.js" */

/** @typedef {PriceFields | KnownPrices} Prices */

/**
 * Fields to set the prices. A role that cannot set any sees the `initial` ones instead.
 * @param {string} currency
 * @param {Price[]} [initial]
 * @param {boolean} [hasLegs]
 * @returns {Prices}
 */
export function priceFields(currency, initial = [], hasLegs = true) {
  if (may("pricing")) return new PriceFields(currency, initial, hasLegs);
  return new KnownPrices(currency, initial);
}

/** A fare and a price per leg for each zone, unless it is not for sale. */
export class PriceFields {
  element = h("div", { class: "stack", "data-field": "prices" });
  /** @type {string[]} */
  #zones = [];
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
    this.currency = currency;
    this.#initial = initial;
    this.#hasLegs = hasLegs;
    this.#scope = scope;
  }

  /** @param {"amount" | "leg" | "off-sale"} kind @param {number} index The zone's. */
  #name(kind, index) {
    return `${this.#scope}${kind}-${index}`;
  }

  /** @param {string[]} zones */
  show(zones) {
    if (zones.join("\n") === this.#zones.join("\n")) return this.element;
    this.#zones = zones;
    const currency = this.currency;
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
          input.defaultValue = amountText(amounts[input.name], this.currency);
        if (input.name === this.#name("off-sale", index))
          input.defaultChecked = price.for_sale === false;
      }
    }
    this.#disableOffSale();
  }

  /**
   * @param {Record<string, string>} values
   * @param {Price[]} [before] The prices that are edited, whose default is to stay.
   * @returns {Input<"Price">[]}
   */
  read(values, before = []) {
    const entered = this.#zones.map((_, index) => this.#priceAt(index, values));
    const prices = keepDefault(before, entered);
    this.nameRows(prices);
    return prices;
  }

  /**
   * For a preview: a zone whose fare is not entered yet has none, and so is off sale.
   * @param {Record<string, string>} values
   * @returns {Input<"Price">[]}
   */
  readSoFar(values) {
    return this.#zones.map((zone, index) => {
      try {
        return this.#priceAt(index, values);
      } catch {
        return { zone, amount: 0, for_sale: false };
      }
    });
  }

  /** The API names a price by its place in the request. @param {Input<"Price">[]} sent */
  nameRows(sent) {
    for (const [index, zone] of this.#zones.entries()) {
      const own = sent.findIndex((price) => price.zone === zone);
      const place = own >= 0 ? own : sent.findIndex((price) => !price.zone);
      const input = this.element.querySelector(`[name="${this.#name("amount", index)}"]`);
      if (input) assign(input, { "data-field": `${this.element.dataset.field}[${place}]` });
    }
  }

  /**
   * @param {number} index The zone's.
   * @param {Record<string, string>} values
   * @returns {Input<"Price">}
   */
  #priceAt(index, values) {
    const zone = this.#zones[index];
    if (values[this.#name("off-sale", index)]) {
      // The amounts stay for the day on which the zone goes on sale again.
      const { amount = 0, per_leg = 0 } = priceOf(this.#initial, zone) ?? {};
      return { zone, amount, per_leg, for_sale: false };
    }
    /** @param {"amount" | "leg"} kind */
    const minor = (kind) => readAmount(values[this.#name(kind, index)] ?? "0", this.currency);
    return { zone, amount: minor("amount"), per_leg: minor("leg") };
  }
}
