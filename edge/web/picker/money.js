// Amounts in minor units as text.

/** ISO 4217 exponents other than 2. Intl's digits differ from these, for example for IDR. */
const EXPONENTS = [
  { digits: 0, codes: "BIF CLP DJF GNF ISK JPY KMF KRW PYG RWF UGX UYI VND VUV XAF XOF XPF" },
  { digits: 3, codes: "BHD IQD JOD KWD LYD OMR TND" },
  { digits: 4, codes: "CLF UYW" },
];

/** The decimal places of an amount. @param {string} currency */
export function currencyDigits(currency) {
  return EXPONENTS.find(({ codes }) => codes.includes(currency))?.digits ?? 2;
}

/**
 * @param {string | undefined} locale
 * @param {string} currency
 * @returns {(amount: number) => string}
 */
export function moneyFormat(locale, currency) {
  const digits = currencyDigits(currency);
  const options = { currency, minimumFractionDigits: digits };
  const format = new Intl.NumberFormat(locale, { style: "currency", ...options });
  return (amount) => format.format(amount / 10 ** digits);
}
