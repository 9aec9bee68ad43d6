// A list of prices by zone, in which an entry without a zone is the default.

import { money } from "../ui/format.js";

/** @import { Input } from "#api" */
/** @import { Price } from "./api.js" */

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

/** Such as "€20.00 plus €1.00 per leg". @param {Price} price @param {string} currency */
export function priceText({ amount, per_leg, for_sale }, currency) {
  if (for_sale === false) return "not for sale";
  return money(amount, currency) + (per_leg ? ` plus ${money(per_leg, currency)} per leg` : "");
}
