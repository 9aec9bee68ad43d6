// Prices can change between choosing and reserving. The checkout says so when they have.

import { h } from "../ui/dom.js";
import { money } from "../ui/format.js";

const STORAGE_KEY = "seatgrid.quoted";

/**
 * @param {string} id The new order's.
 * @param {number} amount The total that the buyer saw.
 * @param {string | null} [version] Of its first booking, if the buyer can change that later.
 */
export function rememberQuote(id, amount, version) {
  sessionStorage.setItem(STORAGE_KEY, JSON.stringify({ id, amount, version }));
}

/** @param {import("../api/types.js").Journey} order */
export function priceChangeNotice({ id, amount, currency, bookings }) {
  const quoted = JSON.parse(sessionStorage.getItem(STORAGE_KEY) ?? "null");
  if (quoted?.id !== id || quoted.amount === amount) return null;
  if (quoted.version && quoted.version !== bookings[0].version) return null;
  const change = `from ${money(quoted.amount, currency)} to ${money(amount, currency)}`;
  const text = `The price changed ${change} while you were choosing. It is now fixed.`;
  return h("p", "notice warning", text);
}
