// The vehicles, prices and rules with which a GTFS upload puts new trips on sale.

import { may } from "../orgs/roles.js";
import { h } from "../ui/dom.js";
import { count } from "../ui/format.js";
import { busField } from "./fields.js";
import { RuleFields } from "./import-rules.js";
import { cannotSetPrices } from "./known-prices.js";
import { PriceFields } from "./price-fields.js";
import { priceText } from "./price-list.js";

/** @import { Input, Schema } from "#api" */
/** @import { Org } from "../console/frame.js" */
/** @import { Child } from "../ui/dom.js" */
/** @import { Bus } from "./api.js" */

/** @typedef {Schema<"ImportSettings">} Settings */
/** @typedef {Pick<Input<"ImportSettings">, "bus_id" | "currency" | "prices" | "fleet">} Sale */
/** @typedef {{fields: Child[], read: (values: Record<string, string>) => Sale}} SaleFields */

const NEW_TRIPS_HINT =
  "The vehicle and prices are for new trips. A trip on sale keeps its own, and goes off sale if " +
  "it has seats that this vehicle lacks.";
const RULES_HINT = "The first rule that matches a trip replaces the vehicle and prices above.";

/**
 * @param {Settings | null | undefined} kept Those of the timetable, or of this upload's preview.
 * @param {Bus[]} buses
 * @param {Org} org
 * @returns {SaleFields | undefined} Undefined if there are no prices, and the role cannot set any.
 */
export function saleFields(kept, buses, org) {
  if (may("pricing")) return withOwnPrices(kept, buses, org.currency);
  return kept ? withKeptPrices(kept, buses, kept.currency ?? org.currency) : undefined;
}

/**
 * @param {Settings | null | undefined} kept
 * @param {Bus[]} buses
 * @param {string} currency
 * @returns {SaleFields}
 */
function withOwnPrices(kept, buses, currency) {
  const former = kept?.currency?.toUpperCase() ?? currency;
  // The same numbers would be other prices in another currency.
  const keepsPrices = former === currency;
  const prices = new PriceFields(currency, keepsPrices ? kept?.prices : []);
  const initialRules = (kept?.fleet ?? []).map((rule) => ({
    ...rule,
    prices: keepsPrices ? (rule.prices ?? kept?.prices) : [],
  }));
  const rules = new RuleFields(buses, currency, initialRules);
  const notice = `This timetable had its prices in ${former}. Enter them in ${currency}.`;
  return {
    fields: [
      busField(buses, kept?.bus_id, prices),
      !keepsPrices && h("p", "notice warning", notice),
      prices.element,
      h("small", {}, NEW_TRIPS_HINT),
      rules.element,
      h("small", {}, RULES_HINT),
    ],
    read: (values) => ({
      bus_id: values.bus_id,
      prices: prices.read(values),
      fleet: rules.read(values),
    }),
  };
}

/** @param {Settings} kept @param {Bus[]} buses @param {string} currency @returns {SaleFields} */
function withKeptPrices({ bus_id, prices, fleet = [] }, buses, currency) {
  const lines = prices.map((price) =>
    h("p", {}, `${price.zone ?? "Fare"}: ${priceText(price, currency)}`),
  );
  // Once a rule has prices, each rule decides which trips get them.
  const rulesSetPrices = fleet.some((rule) => rule.prices);
  const rules = rulesSetPrices ? undefined : new RuleFields(buses, currency, fleet);
  const keptRules = `The timetable keeps its ${count(fleet.length, "rule")}, because they set prices.`;
  return {
    fields: [
      busField(buses, bus_id, undefined),
      ...lines,
      h("small", {}, `${cannotSetPrices()} ${NEW_TRIPS_HINT}`),
      rules?.element,
      h("small", {}, rules ? RULES_HINT : keptRules),
    ],
    read: (values) => ({ bus_id: values.bus_id, currency, prices, fleet: rules?.read(values) }),
  };
}
