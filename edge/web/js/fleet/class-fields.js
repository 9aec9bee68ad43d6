// The fare classes of a schedule, as rows of its form.

import { fieldRow, select } from "../console/ui.js";
import { amountField, readAmount } from "../ui/amount.js";
import { h } from "../ui/dom.js";
import { button, field } from "../ui/form.js";

/** @typedef {import("#api").Input<"ScheduleClass">} FareClass */

const HINT =
  "A class sells the first places of every trip at a lower price, counted on each leg. " +
  "To remove one, clear its name.";

export class ClassFields {
  #rows = h("div", "stack");
  #currency;
  #zones;

  /** @param {string} currency @param {string[]} zones @param {FareClass[]} [initial] */
  constructor(currency, zones, initial = []) {
    this.#currency = currency;
    this.#zones = zones;
    initial.forEach((known) => this.#add(known));
    const add = button("Add a fare class", () => this.#add().querySelector("input")?.focus());
    this.element = h("div", "stack", this.#rows, h("small", {}, HINT), h("div", "toolbar", add));
  }

  /** @param {FareClass} [known] */
  #add(known) {
    const name = `class-${this.#rows.children.length}`;
    const zones = ["", ...this.#zones].map((value) => ({ value, label: value || "All zones" }));
    const price = { name: `${name}-amount`, currency: this.#currency, amount: known?.amount };
    const limit = { name: `${name}-limit`, type: "number", min: 0, required: true };
    const row = fieldRow(
      field("Class name", { name, maxlength: 32, value: known?.name }),
      amountField("Class price", price),
      field("Places at this price", { ...limit, value: known?.limit }),
      select("Class zone", { name: `${name}-zone`, value: known?.zone ?? "" }, zones),
    );
    const [title, ...others] = row.querySelectorAll("input");
    const update = () => others.forEach((input) => (input.required = title.value.trim() !== ""));
    title.addEventListener("input", update);
    update();
    return this.#rows.appendChild(row);
  }

  /** @param {Record<string, string>} values @returns {FareClass[]} */
  read(values) {
    const names = Array.from(this.#rows.children, (_, index) => `class-${index}`);
    return names
      .filter((name) => values[name].trim())
      .map((name) => ({
        name: values[name],
        amount: readAmount(values[`${name}-amount`], this.#currency),
        limit: Number(values[`${name}-limit`]),
        zone: values[`${name}-zone`] || null,
      }));
  }
}
