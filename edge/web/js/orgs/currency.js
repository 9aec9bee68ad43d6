// The choice of a currency, and what must be done before an organisation can change its own.

import { ApiError } from "../api/http.js";
import { select } from "../console/ui.js";
import { fill, h } from "../ui/dom.js";
import { FormError } from "../ui/errors.js";
import { count } from "../ui/format.js";

/** By the key in the details of `CURRENCY_IN_USE`. */
const STEPS = {
  schedules: { verb: "Delete", noun: "schedule", page: "schedules", rest: "." },
  trips: {
    verb: "Cancel",
    noun: "upcoming date",
    page: "trips",
    rest: ", or wait until the last has run.",
  },
  fare_tables: { verb: "Convert or empty", noun: "fare table", page: "routes", rest: "." },
};

/** @param {string} label @param {string} value */
export function currencyField(label, value) {
  const codes = [...new Set([...Intl.supportedValuesOf("currency"), value])].sort();
  const options = codes.map((code) => ({ value: code, label: code }));
  return select(label, { name: "currency", value }, options);
}

/** A list below the currency's field, which appears once the API has refused a change. */
export class CurrencySteps {
  element = h("ul", "currency-steps");
  #present;

  /** @param {string} present The organisation's currency. */
  constructor(present) {
    this.#present = present;
  }

  /**
   * A rejection handler.
   * @param {unknown} error
   * @returns {never}
   */
  show = (error) => {
    fill(this.element);
    if (!(error instanceof ApiError) || error.code !== "CURRENCY_IN_USE") throw error;
    const counts = /** @type {Record<string, number | undefined>} */ (error.details);
    const steps = Object.entries(STEPS).map(([key, { verb, noun, page, rest }]) => {
      const link = h("a", { href: `#/console/${page}` }, count(counts[key] ?? 0, noun));
      return Boolean(counts[key]) && h("li", {}, `${verb} `, link, rest);
    });
    const events = h("a", { href: "#/console/events" }, "events");
    const fees = [
      "Remove the fixed fees from the default refund policy, and from those of ",
      events,
      ".",
    ];
    fill(this.element, ...steps, Boolean(counts.refund_policies) && h("li", {}, ...fees));
    const reason = `There are still prices in ${this.#present}. Take these steps first:`;
    throw new FormError(reason, { field: "currency", cause: error });
  };
}
