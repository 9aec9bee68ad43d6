// Converts the fares in the editor to another currency. They are saved with the table.

import { staffRequest } from "../console/api.js";
import { fieldRow } from "../console/ui.js";
import { currencyField } from "../orgs/currency.js";
import { parseDecimal } from "../ui/amount.js";
import { fill, h } from "../ui/dom.js";
import { FormError } from "../ui/errors.js";
import { form, parsedField, submitButton } from "../ui/form.js";
import { count, currencyDigits } from "../ui/format.js";
import { wholeList } from "../ui/paged-list.js";

/** @import { FareEditor } from "./fares.js" */

const RATE_DIGITS = 5;

/** @param {string} text */
function readRate(text) {
  const rate = parseDecimal(text, RATE_DIGITS) / 10 ** RATE_DIGITS;
  if (rate === 0) throw new Error("The rate must be more than 0.");
  return rate;
}

/** @param {FareEditor} editor @param {string} routeId @param {string} suggested A currency. */
export function conversionForm(editor, routeId, suggested) {
  const savedCurrency = editor.currency;
  const status = h("p", { class: "notice info", role: "status" });
  /** @param {Record<string, string>} values */
  const convert = async ({ currency, rate }) => {
    if (currency === editor.currency) {
      throw new FormError(`The fares are in ${currency} already.`, { field: "currency" });
    }
    if (currency !== savedCurrency) await ensureUnused(routeId, savedCurrency);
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
 * Trips in the old currency would stop using the table, and so change their prices.
 * @param {string} routeId
 * @param {string} currency
 */
async function ensureUnused(routeId, currency) {
  const trips = await wholeList((paging) =>
    staffRequest("GET", `/catalog/trips?route_id=${routeId}&${paging}`),
  );
  const isOver = (/** @type {string} */ state) =>
    ["departed", "cancelled", "removed"].includes(state);
  const users = trips.filter(
    (it) => it.currency === currency && it.use_fare_table && !isOver(it.state),
  );
  if (users.length === 0) return;
  const reason =
    `The fares in ${currency} still apply to ${count(users.length, "trip")}. ` +
    "Convert them once those have run or are cancelled.";
  const href = `#/console/trips?route_id=${routeId}`;
  throw new FormError(reason, {
    actions: [h("a", { class: "button secondary", href }, "See the trips")],
  });
}
