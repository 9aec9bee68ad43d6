// The rules that give some trips of a GTFS upload another vehicle, or skip them.

import { checkbox, fieldRow, table } from "../console/ui.js";
import { may } from "../orgs/roles.js";
import { assign, h } from "../ui/dom.js";
import { button, field } from "../ui/form.js";
import { busField } from "./fields.js";
import { PriceFields } from "./price-fields.js";

/** @import { Input, Schema } from "#api" */
/** @import { Bus } from "./api.js" */

/** @typedef {Partial<Schema<"TimetableRule">>} Rule */

const MAX_NAMES = 4;
/** The parts of a rule that have one control. */
const PARTS = ["routes", "numbers", "route_ids", "route_types", "skip", "bus_id"];

/** A list of rules that can grow and shrink. */
export class RuleFields {
  #list = h("div", { class: "stack", "data-field": "fleet" });
  element = h(
    "div",
    "stack",
    this.#list,
    h(
      "div",
      {},
      button("Add a rule for some trips", () => this.#add().querySelector("input")?.focus()),
    ),
  );
  /** @type {RuleField[]} */
  #rules = [];
  #added = 0;
  #buses;
  #currency;

  /** @param {Bus[]} buses @param {string} currency @param {Rule[]} initial */
  constructor(buses, currency, initial) {
    this.#buses = buses;
    this.#currency = currency;
    for (const rule of initial) this.#add(rule);
  }

  /** @param {Record<string, string>} values */
  read(values) {
    return this.#rules.map((rule) => rule.read(values));
  }

  /** @param {Rule} [initial] */
  #add(initial = {}) {
    const scope = `rule-${++this.#added}-`;
    const rule = new RuleField(scope, initial, this.#buses, this.#currency, () => {
      this.#rules = this.#rules.filter((other) => other !== rule);
      rule.element.remove();
      this.#renumber();
    });
    this.#rules.push(rule);
    this.#list.append(rule.element);
    this.#renumber();
    return rule.element;
  }

  #renumber() {
    for (const [index, rule] of this.#rules.entries()) rule.moveTo(index);
  }
}

class RuleField {
  element;
  #legend = h("legend", {});
  #scope;
  #initial;
  #prices;

  /**
   * @param {string} scope Begins the name of each field.
   * @param {Rule} initial
   * @param {Bus[]} buses
   * @param {string} currency
   * @param {() => void} remove
   */
  constructor(scope, initial, buses, currency, remove) {
    this.#scope = scope;
    this.#initial = initial;
    // A rule without prices has those of the timetable.
    this.#prices = may("pricing")
      ? new PriceFields(currency, initial.prices ?? [], true, scope)
      : undefined;
    const bus = busField(buses, initial.bus_id, this.#prices, `${scope}bus_id`);
    const choice = bus.querySelector("select");
    // The list would otherwise show another vehicle in place of one that has been deleted.
    if (choice && initial.bus_id && choice.value !== initial.bus_id) {
      choice.selectedIndex = -1;
      choice.required = true;
    }
    const sale = h("fieldset", "import-rule-sale stack", bus, this.#prices?.element);
    // The required fields of a disabled fieldset do not stop the form.
    const showSale = (/** @type {boolean} */ isShown) => {
      sale.disabled = !isShown;
      sale.hidden = !isShown;
    };
    showSale(!initial.skip);
    /** @param {"routes" | "numbers" | "route_ids" | "route_types"} key */
    const list = (key) => ({ name: scope + key, value: initial[key]?.join(", ") });
    this.element = h(
      "fieldset",
      "import-rule card stack",
      this.#legend,
      fieldRow(
        field("Routes", list("routes"), "Such as ICE *, NJ 421"),
        field("Train numbers", list("numbers"), "Such as 17, 500-599"),
        field("Route ids", list("route_ids"), "As in routes.txt"),
        field("Route types", list("route_types"), "Such as bus, 714"),
      ),
      checkbox("Some versions of the feed have none of these trips", {
        name: `${scope}optional`,
        checked: initial.optional,
      }),
      checkbox("Do not sell these trips", {
        name: `${scope}skip`,
        checked: initial.skip,
        onchange: () => showSale(sale.disabled),
      }),
      sale,
      h("div", {}, button("Remove rule", remove)),
    );
  }

  /** The API names a rule by its place in the request. @param {number} index */
  moveTo(index) {
    this.#legend.textContent = `Rule ${index + 1}`;
    for (const part of PARTS) {
      const control = this.element.querySelector(`[name="${this.#scope}${part}"]`);
      if (control) assign(control, { "data-field": `fleet[${index}].${part}` });
    }
    if (this.#prices) assign(this.#prices.element, { "data-field": `fleet[${index}].prices` });
  }

  /** @param {Record<string, string>} values @returns {Input<"TimetableRule">} */
  read(values) {
    /** @param {"routes" | "numbers" | "route_ids" | "route_types"} key */
    const list = (key) => {
      const text = values[this.#scope + key];
      // An entry that was set through the API can contain a comma.
      if (text === this.#initial[key]?.join(", ")) return this.#initial[key];
      const entries = text.split(",").map((entry) => entry.trim());
      return entries.filter(Boolean);
    };
    const trips = {
      routes: list("routes"),
      numbers: list("numbers"),
      route_ids: list("route_ids"),
      route_types: list("route_types"),
      optional: Boolean(values[`${this.#scope}optional`]),
    };
    if (values[`${this.#scope}skip`]) return { ...trips, skip: true };
    return { ...trips, bus_id: values[`${this.#scope}bus_id`], prices: this.#prices?.read(values) };
  }
}

/** What each rule has matched. @param {Schema<"TimetableDifference">} difference */
export function ruleMatches({ rules = [] }) {
  const rows = rules.map((matches, index) => ({
    ...matches,
    label: index === rules.length - 1 ? "Other trips" : `Rule ${index + 1}`,
  }));
  /** @param {string[]} names */
  const firstNames = (names) =>
    names.slice(0, MAX_NAMES).join(", ") + (names.length > MAX_NAMES ? " and more" : "");
  return (
    rows.length > 0 &&
    table(
      "Rules",
      [
        { label: "Rule", cell: (it) => it.label },
        { label: "Matches", cell: (it) => firstNames(it.names) || "Nothing" },
        { label: "Trips", cell: (it) => `${it.trips}`, numeric: true },
      ],
      rows,
      "",
    )
  );
}
