// The prices in a form, for a role that cannot set any.
//
// Each zone keeps the price that a colleague has set, or is left off sale. A new trip or show takes
// the prices of the next one of its route or event.

import { staffRequest } from "../console/api.js";
import { checkbox } from "../console/ui.js";
import { whomToAsk } from "../orgs/roles.js";
import { fill, h } from "../ui/dom.js";
import { FormError, describeError } from "../ui/errors.js";
import { keepDefault, priceOf, priceText } from "./price-list.js";

/** @import { Input } from "#api" */
/** @import { Price } from "./api.js" */
/** @import { Prices } from "./price-fields.js" */

/** @typedef {{currency: string, prices: Price[]}} Offer */

const LOADING = "The prices are still being loaded.";

/** Says that the member cannot set prices, and who can. */
export function cannotSetPrices() {
  return `Your role cannot set prices. ${whomToAsk("pricing")}`;
}

/** A form shows and reads it like `PriceFields`. */
export class KnownPrices {
  element = h("div", { class: "stack", role: "group", "aria-label": "Prices" });
  /** @type {string[]} */
  #zones = [];
  /** The zones that the user has taken off sale. @type {Set<string>} */
  #withdrawn = new Set();
  /** Why there are no prices to use. */
  #problem = "";
  #loads = 0;
  #known;

  /** @param {string} currency @param {Price[]} known */
  constructor(currency, known) {
    this.currency = currency;
    this.#known = known;
  }

  /**
   * Takes other prices.
   * @param {Offer | Promise<Offer | undefined>} source
   * @param {string} [whyNone] Shown if the source has none.
   */
  async load(source, whyNone = "") {
    const own = ++this.#loads;
    this.#problem = LOADING;
    this.#draw();
    /** @type {Offer | undefined} */
    let offer;
    let problem;
    try {
      offer = await source;
      problem = offer ? "" : `${whyNone} ${cannotSetPrices()}`;
    } catch (error) {
      problem = describeError(error);
    }
    if (own !== this.#loads) return;
    this.#problem = problem;
    this.#known = offer?.prices ?? [];
    this.currency = offer?.currency ?? this.currency;
    this.#draw();
  }

  /** @param {string[]} zones */
  show(zones) {
    if (zones.join("\n") !== this.#zones.join("\n")) this.#withdrawn.clear();
    this.#zones = zones;
    return this.#draw();
  }

  #draw() {
    if (this.#problem) {
      return fill(
        this.element,
        h("p", this.#problem === LOADING ? "muted" : "notice warning", this.#problem),
      );
    }
    const rows = this.#zones.map((zone) => this.#row(zone));
    return fill(this.element, ...rows, h("small", {}, cannotSetPrices()));
  }

  /** @param {string} zone */
  #row(zone) {
    const price = priceOf(this.#known, zone);
    if (!price) return h("p", {}, `${zone} has no price, and stays off sale.`);
    const onchange = () => this.#withdrawn.delete(zone) || this.#withdrawn.add(zone);
    const canWithdraw = this.#zones.length > 1 && price.for_sale !== false;
    return h(
      "div",
      "zone-price",
      h("p", {}, `${zone}: ${priceText(price, this.currency)}`),
      canWithdraw &&
        checkbox(`${zone} is not for sale`, { checked: this.#withdrawn.has(zone), onchange }),
    );
  }

  /**
   * @param {Record<string, string>} _values
   * @param {Price[]} [before] The prices that are edited, whose default is to stay.
   * @returns {Input<"Price">[]}
   */
  read(_values, before = []) {
    if (this.#problem) throw new FormError(this.#problem, {});
    const prices = this.#zones.map((zone) => {
      const price = priceOf(this.#known, zone);
      const { amount = 0, per_leg = 0 } = price ?? {};
      const isForSale = price && price.for_sale !== false && !this.#withdrawn.has(zone);
      return { zone, amount, per_leg, ...(!isForSale && { for_sale: false }) };
    });
    if (prices.length > 0 && prices.every((price) => price.for_sale === false)) {
      throw new FormError(`No zone would be for sale. ${cannotSetPrices()}`, {});
    }
    return keepDefault(before, prices);
  }
}

/**
 * Keeps known prices at those of the chosen route.
 * @param {Prices} prices
 * @param {HTMLElement} routeField
 * @param {Offer & {route_id: string}} [schedule] It keeps its own while it stays on its route.
 */
export function usePricesOfRoute(prices, routeField, schedule) {
  if (!(prices instanceof KnownPrices)) return;
  const choice = routeField.getElementsByTagName("select")[0];
  const update = () => {
    if (schedule?.route_id === choice.value) return prices.load(schedule);
    const whyNone = "This route has no upcoming trip, and its first one needs prices.";
    return prices.load(nextOffer({ route_id: choice.value }), whyNone);
  };
  choice.addEventListener("change", update);
  update();
}

/** Sets known prices to those of an event. @param {Prices} prices @param {string} event_id */
export function usePricesOfEvent(prices, event_id) {
  if (!(prices instanceof KnownPrices)) return;
  const whyNone = "This event has no upcoming show, and its first one needs prices.";
  prices.load(nextOffer({ event_id }), whyNone);
}

/** @param {Record<string, string>} filter @returns {Promise<Offer | undefined>} */
async function nextOffer(filter) {
  const { data } = await staffRequest("GET", `/catalog/trips?${new URLSearchParams(filter)}`);
  // A trip with prices of its own is an exception, which a new one should not copy.
  const usual = data.filter(({ overrides }) => !overrides.includes("prices"));
  return usual.find(({ state }) => state === "on_sale") ?? usual[0] ?? data[0];
}
