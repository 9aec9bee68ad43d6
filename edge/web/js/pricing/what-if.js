// What a ticket would cost under the rules in the editor, whether they are saved or not.

import { PASSENGER_LABELS, PASSENGER_TYPES } from "../checkout/passengers.js";
import { badge, checkbox, fieldRow, panel, select, stats, table } from "../console/ui.js";
import { amountField, parseDecimal, readAmount } from "../ui/amount.js";
import { h } from "../ui/dom.js";
import { field, form, submitButton, valuesOf } from "../ui/form.js";
import { count, money } from "../ui/format.js";
import { Preview } from "../ui/preview.js";

/** @import { Input, Schema } from "#api" */
/** @typedef {Schema<"PriceStep">} Step */
/** @typedef {Schema<"PricePreview">} Result */

const WEEKDAYS = ["Monday", "Tuesday", "Wednesday", "Thursday", "Friday", "Saturday", "Sunday"];
const GRID_OCCUPANCIES = [0, 25, 50, 75, 95];
const GRID_HOURS = [60 * 24, 21 * 24, 7 * 24, 24, 2];

/**
 * @param {import("./scope.js").Scope} scope
 * @param {import("./rule-editor.js").RuleEditor<Schema<"PriceRule">>} editor
 * @param {string} currency
 */
export async function whatIf(scope, editor, currency) {
  const fields = scenarioFields(currency);
  const ended = "The rules or the ticket have changed. Preview the prices again.";
  const results = new Preview(ended, fields, editor.element);
  /** @param {Record<string, string>} values @param {boolean} [isDraft] */
  const run = async (values, isDraft = true) => {
    const show = results.begin();
    const scenario = scenarioOf(values, currency);
    const grid = GRID_HOURS.flatMap((hours) =>
      GRID_OCCUPANCIES.map((occupancy_percent) => ({
        ...scenario,
        occupancy_percent,
        minutes_to_departure: hours * 60,
      })),
    );
    const body = { rules: isDraft ? editor.rules : null, scenarios: [scenario, ...grid] };
    const answer = scope.query("/operator/pricing/preview", body);
    const [preview, ...cells] = (await answer.catch(editor.locate)).data;
    show(...explanation(preview, currency), ...priceGrid(cells, preview.price, currency));
  };
  const inputs = form(run, fields, submitButton("Preview prices", "secondary"));
  // Rules that an earlier release saved may not pass as a draft.
  await run(valuesOf(inputs), false);
  const intro = "Try the rules above on a ticket before you save them.";
  return {
    element: panel("What if", h("p", "muted", intro), inputs, results.element),
    refresh: () => inputs.requestSubmit(),
  };
}

/** @param {string} currency */
function scenarioFields(currency) {
  /** @param {string} label @param {string} name @param {number} value @param {object} range */
  const number = (label, name, value, range = {}) =>
    field(label, { name, value, type: "number", min: 0, required: true, ...range });
  const passengers = PASSENGER_TYPES.map((value) => ({ value, label: PASSENGER_LABELS[value] }));
  const weekdays = WEEKDAYS.map((label, index) => ({ value: `${index + 1}`, label }));
  const more = fieldRow(
    field("Zone", { name: "zone", value: "Standard" }),
    number("Legs", "legs", 1, { min: 1 }),
    number("Seats left", "seats_left", 25),
    select("Weekday", { name: "weekday", value: "3" }, weekdays),
    number("Start hour", "hour", 12, { max: 23 }),
    field("Origin", { name: "origin" }),
    field("Destination", { name: "destination" }),
  );
  const ownPrice = checkbox("The zone has a price of its own", { name: "own" });
  return h(
    "div",
    "stack",
    fieldRow(
      amountField("Base price", { name: "fare", currency, amount: readAmount("20", currency) }),
      select("Passenger or visitor", { name: "passenger" }, passengers),
      number("Occupancy (%)", "occupancy_percent", 50, { max: 100 }),
      field("Days before the start", {
        name: "days",
        value: 7,
        inputmode: "decimal",
        required: true,
      }),
    ),
    h("details", "rule-help", h("summary", {}, "More details"), more, ownPrice),
  );
}

/** @param {Record<string, string>} values @param {string} currency */
function scenarioOf(values, currency) {
  const { fare, days, zone, own, passenger, origin, destination, ...numbers } = values;
  return {
    ...Object.fromEntries(Object.entries(numbers).map(([name, value]) => [name, Number(value)])),
    base_price: readAmount(fare, currency),
    minutes_to_departure: Math.round((parseDecimal(days, 3) / 1000) * 24 * 60),
    currency,
    zone,
    has_own_price: Boolean(own),
    passenger: /** @type {Input<"Passenger">} */ (passenger),
    origin,
    destination,
  };
}

/** @param {number | null} price @param {string} currency */
function priceText(price, currency) {
  return price === null ? "Not for sale" : money(price, currency);
}

/** @param {Result} preview @param {string} currency */
function explanation({ base_price, price, current_price, steps }, currency) {
  /** @param {Step} step */
  const effect = ({ price, error }) => {
    if (error) return badge(`Fails: ${error}`, "danger");
    return price === null ? badge("Does not apply") : badge("Applies", "success");
  };
  /** @param {Step} step */
  const after = ({ price }) => price !== null && money(price, currency);
  const columns = [
    { label: "Rule", cell: (/** @type {Step} */ step) => step.rule },
    { label: "Effect", cell: effect },
    { label: "New price", cell: after, numeric: true },
  ];
  return [
    stats([
      { label: "Base price", value: money(base_price, currency) },
      { label: "With the saved rules", value: priceText(current_price, currency) },
      { label: "With the rules above", value: priceText(price, currency) },
    ]),
    steps.length > 0 && table("Steps", columns, steps),
  ];
}

/**
 * @param {Result[]} cells By hours, then by occupancy.
 * @param {number | null} reference Cells with another price are highlighted.
 * @param {string} currency
 */
function priceGrid(cells, reference, currency) {
  /** @param {Result} cell */
  const price = ({ price }) => {
    const isDearer = price === null || (reference !== null && price > reference);
    const tone = price === reference ? "" : isDearer ? "warning" : "success";
    return h("td", `numeric ${tone}`, priceText(price, currency));
  };
  const rows = GRID_HOURS.map((hours, row) =>
    h(
      "tr",
      {},
      h("th", { scope: "row" }, hours < 24 ? count(hours, "hour") : count(hours / 24, "day")),
      ...cells
        .slice(row * GRID_OCCUPANCIES.length)
        .slice(0, GRID_OCCUPANCIES.length)
        .map(price),
    ),
  );
  const headers = GRID_OCCUPANCIES.map((percent) => h("th", { scope: "col" }, `${percent}% full`));
  const head = h("thead", {}, h("tr", {}, h("th", { scope: "col" }, "Before"), ...headers));
  const title = "The same ticket by time before the start and occupancy";
  return [
    h("h3", {}, title),
    h(
      "div",
      { class: "price-grid", role: "group", "aria-label": title, tabindex: 0 },
      h("table", {}, head, h("tbody", {}, ...rows)),
    ),
  ];
}
