// Converts the fares in the editor to another currency. They are saved with the table.

import { hasCode } from "../api/http.js";
import { fieldRow } from "../console/ui.js";
import { currencyField } from "../orgs/currency.js";
import { parseDecimal } from "../ui/amount.js";
import { fill, h } from "../ui/dom.js";
import { FormError, describeError } from "../ui/errors.js";
import { form, linkButton, parsedField, submitButton } from "../ui/form.js";
import { count, currencyDigits } from "../ui/format.js";

/** @import { FareEditor } from "./fares.js" */

const RATE_DIGITS = 5;

/** @param {string} text */
function readRate(text) {
  const rate = parseDecimal(text, RATE_DIGITS) / 10 ** RATE_DIGITS;
  if (rate === 0) throw new Error("The rate must be more than 0.");
  return rate;
}

/** @param {FareEditor} editor @param {string} suggested A currency. */
export function conversionForm(editor, suggested) {
  const status = h("p", { class: "notice info", role: "status" });
  /** @param {Record<string, string>} values */
  const convert = ({ currency, rate }) => {
    if (currency === editor.currency) {
      throw new FormError(`The fares are in ${currency} already.`, { field: "currency" });
    }
    const scale = 10 ** (currencyDigits(currency) - currencyDigits(editor.currency));
    const factor = readRate(rate) * scale;
    const fares = editor.fares.map((it) => ({ ...it, amount: Math.round(it.amount * factor) }));
    editor.currency = currency;
    editor.load(fares);
    fill(
      status,
      `Converted ${count(fares.length, "fare")} to ${currency}. Check them above, then save.`,
    );
  };
  return form(
    convert,
    h("p", "muted", "A trip uses the table only if both have the same currency."),
    fieldRow(
      currencyField("New currency", suggested),
      parsedField(
        "Exchange rate",
        { name: "rate", required: true, inputmode: "decimal" },
        (text) => `${readRate(text)}`,
        "What 1 in the present currency is in the new one.",
      ),
    ),
    status,
    submitButton("Convert fares", "secondary"),
  );
}

/**
 * Adds a link to the trips that keep the table in its currency.
 * @param {unknown} error
 * @param {string} routeId
 * @returns {never}
 */
export function explainCurrencyInUse(error, routeId) {
  if (!hasCode(error, "CURRENCY_IN_USE")) throw error;
  const link = linkButton("See the trips", `#/console/trips?route_id=${routeId}`, "secondary");
  throw new FormError(describeError(error), { actions: [link], cause: error });
}
