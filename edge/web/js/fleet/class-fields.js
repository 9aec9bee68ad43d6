// The fare classes of a schedule, as rows of its form.

import { select } from "../console/ui.js";
import { amountField, readAmount } from "../ui/amount.js";
import { assign, h } from "../ui/dom.js";
import { button, field } from "../ui/form.js";
import { count, joined, money } from "../ui/format.js";

/** @typedef {import("#api").Input<"ScheduleClass">} FareClass */

const HINT = "A class sells the first places of every trip at a lower price, counted on each leg.";

/** For a role that cannot change them. @param {FareClass[]} classes @param {string} currency */
export function classList(classes, currency) {
  const lines = classes.map(({ name, amount, limit, zone }) =>
    h("p", {}, joined(name, money(amount, currency), count(limit, "place"), zone)),
  );
  return lines.length > 0 && h("div", "stack", h("h2", {}, "Fare classes"), ...lines);
}

export class ClassFields {
  #rows = h("div", { class: "class-rows", "data-field": "classes" });
  #added = 0;
  #currency;
  #zones;
  #addButton;

  /** @param {string} currency @param {string[]} zones @param {FareClass[]} [initial] */
  constructor(currency, zones, initial = []) {
    this.#currency = currency;
    this.#zones = zones;
    initial.forEach((known) => this.#add(known));
    const add = button("Add a fare class", () => this.#add().querySelector("input")?.focus());
    this.#addButton = add;
    this.element = h(
      "div",
      "stack",
      h("h2", {}, "Fare classes"),
      h("small", {}, HINT),
      this.#rows,
      h("div", "toolbar", add),
    );
  }

  /** @param {FareClass} [known] */
  #add(known) {
    const name = `class-${this.#added++}`;
    const zones = ["", ...this.#zones].map((value) => ({ value, label: value || "All zones" }));
    const price = { name: `${name}-amount`, currency: this.#currency, amount: known?.amount };
    const limit = { name: `${name}-limit`, type: "number", min: 0, required: true };
    const remove = () => {
      row.remove();
      this.#addButton.focus();
    };
    const row = h(
      "div",
      { role: "group", "aria-label": "Fare class" },
      field("Class name", { name, required: true, maxlength: 32, value: known?.name }),
      amountField("Class price", price),
      field("Places at this price", { ...limit, value: known?.limit }),
      select("Class zone", { name: `${name}-zone`, value: known?.zone ?? "" }, zones),
      button("Remove", remove),
    );
    return this.#rows.appendChild(row);
  }

  /** @param {Record<string, string>} values @returns {FareClass[]} */
  read(values) {
    this.#nameRows();
    const names = Array.from({ length: this.#added }, (_, index) => `class-${index}`);
    return names
      .filter((name) => name in values)
      .map((name) => ({
        name: values[name],
        amount: readAmount(values[`${name}-amount`], this.#currency),
        limit: Number(values[`${name}-limit`]),
        zone: values[`${name}-zone`] || null,
      }));
  }

  /** The API names a class by its place in the request. */
  #nameRows() {
    const keys = ["name", "amount", "limit", "zone"];
    for (const [index, row] of [...this.#rows.children].entries()) {
      for (const [column, control] of [...row.querySelectorAll("input, select")].entries()) {
        assign(control, { "data-field": `classes[${index}].${keys[column]}` });
      }
    }
  }
}
