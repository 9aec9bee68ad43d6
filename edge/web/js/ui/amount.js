// Amounts as people type them. A number input would read "12,50" as 1250 in an English browser.

import { parsedField } from "./form.js";
import { currencyDigits } from "./format.js";

const MAX_MINOR_UNITS = 2 ** 32 - 1;
/** Digits, optionally grouped by thousands or in the Indian way. */
const WHOLE = /^(?:\d*|[1-9]\d{0,2}([\s.,'’])(?:\d{2,3}\1)*\d{3})$/;

/**
 * Reads a decimal point or comma in any locale, and refuses what could mean two numbers.
 * @param {string} typed
 * @param {number} digits The most decimal places.
 * @returns {number} The value times 10 to the power of `digits`.
 */
export function parseDecimal(typed, digits) {
  const text = typed.normalize("NFKC").trim();
  /** @param {string} reason */
  const refusal = (reason) => new Error(`“${text}” ${reason}.`);
  if (/^[-−(]/.test(text)) throw refusal("must not be negative");
  const mayBeThousands = /^[1-9]\d{0,2}[.,]\d{3}$/.test(text);
  if (mayBeThousands && digits > 0 && digits < 3) {
    const plain = text.replace(/\D/, "");
    throw refusal(`is ambiguous; write ${plain}, or use ${digits} decimal places`);
  }
  // "12,-" is a whole amount.
  const parts = /^(.*)([.,])(?:(\d*)|--?|–)$/.exec(text);
  const isWhole = !parts || parts[1].includes(parts[2]) || (mayBeThousands && digits === 0);
  const [whole, fraction] = isWhole ? [text, ""] : [parts[1], (parts[3] ?? "").replace(/0+$/, "")];
  if (!WHOLE.test(whole) || !/\d/.test(text)) throw refusal("is not a number");
  if (fraction.length > digits) throw refusal(`has more than ${digits} decimal places`);
  const value = Number(whole.replace(/\D/g, "") + fraction.padEnd(digits, "0"));
  if (value > MAX_MINOR_UNITS) throw refusal("is too large");
  return value;
}

/**
 * Minor units. The text can start or end with the currency's code or symbol.
 * @param {string} typed
 * @param {string} currency
 */
export function readAmount(typed, currency) {
  const text = typed.trim();
  const symbol = new Intl.NumberFormat("en", {
    style: "currency",
    currency,
    currencyDisplay: "narrowSymbol",
  })
    .formatToParts(0)
    .find(({ type }) => type === "currency")?.value;
  const sign = [currency, currency.toLowerCase(), symbol ?? currency].find(
    (it) => text.startsWith(it) || text.endsWith(it),
  );
  const bare = text.replace(sign ?? "", "");
  if (/[\p{L}\p{Sc}]/u.test(bare)) throw new Error(`“${text}” is not an amount in ${currency}.`);
  return parseDecimal(bare, currencyDigits(currency));
}

/** The text of an amount field. @param {number} amount @param {string} currency */
export function amountText(amount, currency) {
  const digits = currencyDigits(currency);
  return (amount / 10 ** digits).toFixed(digits);
}

/**
 * @param {string} label The currency is appended.
 * @param {{name: string, currency: string, amount?: number | null, required?: boolean}} options
 * @param {string} [hint]
 */
export function amountField(label, { name, currency, amount, required = true }, hint) {
  const value = typeof amount === "number" ? amountText(amount, currency) : null;
  return parsedField(
    `${label} (${currency})`,
    { name, value, required, inputmode: "decimal", autocomplete: "off" },
    (text) => amountText(readAmount(text, currency), currency),
    hint,
  );
}
