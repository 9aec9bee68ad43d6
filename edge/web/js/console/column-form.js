// The form in which staff say what the columns of a seat list mean.

import { ApiError } from "../api/http.js";
import { assign, fill, h } from "../ui/dom.js";
import { select } from "./ui.js";

/** @import { ListColumn, OpenMapping } from "#api" */

/** @typedef {{value: string, label: string}} Option */
/** @typedef {string | {seat_list: string, columns: string}} MappedLayout */

const EXAMPLES = 3;
/** Begins the option that selects the lines with one value. */
const ONLY = "only:";
const UNANSWERED = { value: "", label: "Choose…" };

/** @type {Record<string, string>} */
const COLUMN_LABELS = {
  ignore: "Ignore this column",
  last_seat: "Last seat of a range",
  seat_count: "Number of seats in the row",
  zone: "Zone or class",
  capacity: "Standing places",
  status: "Status, such as available or blocked",
  blocked: "Blocked (yes or no)",
  available: "For sale (yes or no)",
  attributes: "List of attributes",
  position: "Window, middle or aisle",
  berth: "Level of the berth",
  values: "Decide for each value",
};

/** @type {Record<string, string>} */
const VALUE_LABELS = { ignore: "An ordinary seat", blocked: "Not for sale" };

export class ColumnForm {
  /** Hidden until a file is refused for its columns. */
  element = h("div", { class: "stack", hidden: true });
  /** The chosen meaning of each column, by its name. @type {Map<string, string>} */
  #columns = new Map();
  /**
   * The meanings of each column's values. Empty until chosen.
   * @type {Map<string, Map<string, string>>}
   */
  #values = new Map();
  /** The columns that the server has not recognised. @type {Set<string>} */
  #unknown = new Set();
  /** @type {OpenMapping | undefined} */
  #open;
  #onComplete;

  /** @param {() => void} [onComplete] Called after each choice that leaves no question open. */
  constructor(onComplete = () => {}) {
    this.#onComplete = onComplete;
  }

  /** Forgets the answers, which belong to one file. */
  reset() {
    for (const answers of [this.#columns, this.#values, this.#unknown]) answers.clear();
    fill(this.element).hidden = true;
  }

  /** The `layout` of a request. @param {string} text @returns {MappedLayout} */
  layout(text) {
    const entries = [];
    for (const [name, meaning] of this.#columns) {
      if (meaning.startsWith(ONLY)) entries.push(`${name}:${meaning.slice(ONLY.length)}=only`);
      else if (meaning) entries.push(`${name}=${meaning}`);
    }
    for (const [name, values] of this.#values) {
      for (const [value, meaning] of values) {
        if (meaning) entries.push(`${name}:${value}=${meaning}`);
      }
    }
    return entries.length > 0 ? { seat_list: text, columns: entries.join(", ") } : text;
  }

  /**
   * Shows the form if the error asks for a mapping.
   * @param {unknown} error
   * @returns {unknown} The error to show.
   */
  offer(error) {
    const open = error instanceof ApiError ? error.details.open_mapping : undefined;
    if (!open) return error;
    this.#open = open;
    for (const { name, meaning, unknown_values } of open.columns) {
      if (!meaning) this.#unknown.add(name);
      const values = this.#values.get(name) ?? new Map();
      for (const value of unknown_values) values.set(value, "");
      this.#values.set(name, values);
    }
    this.#show(open);
    const seat = open.lacks_seat ? " One of them must be the seat." : "";
    return new Error(`Say what the columns of this seat list mean.${seat}`, { cause: error });
  }

  /** @param {OpenMapping} open */
  #show(open) {
    const focused = this.element.querySelector(":focus")?.getAttribute("name");
    const fields = open.columns.flatMap((column, index) => [
      this.#columnField(open, column, `column-${index}`),
      ...this.#valueFields(open, column, `column-${index}`),
    ]);
    fill(this.element, ...fields).hidden = false;
    [...this.element.querySelectorAll("select")].find((it) => it.name === focused)?.focus();
  }

  /** @param {OpenMapping} open @param {ListColumn} column @param {string} id */
  #columnField(open, { name, meaning, examples }, id) {
    const options = open.column_meanings.map((value) => {
      const suffix = open.value_meanings.includes(value) ? " (yes or no)" : "";
      return { value, label: COLUMN_LABELS[value] ?? capitalised(value) + suffix };
    });
    // A list may describe several halls or vehicles.
    if (this.#unknown.has(name) && examples.length > 1) options.push(...examples.map(onlyOption));
    const value = this.#columns.get(name) ?? meaning ?? "";
    const hint = `Has ${examples.slice(0, EXAMPLES).join(", ")}${examples[EXAMPLES] ? ", …" : ""}`;
    return this.#field(`Column ${name}`, { name: id, value }, options, hint, (chosen) => {
      this.#columns.set(name, chosen);
      // Its values are read in another way now.
      this.#values.delete(name);
    });
  }

  /** @param {OpenMapping} open @param {ListColumn} column @param {string} id */
  #valueFields(open, { name }, id) {
    const options = open.value_meanings.map((value) => ({
      value,
      label: VALUE_LABELS[value] ?? capitalised(value),
    }));
    const values = this.#values.get(name) ?? new Map();
    return [...values].map(([text, value], index) =>
      this.#field(
        `“${text}” in ${name}`,
        { name: `${id}-${index}`, value },
        options,
        "",
        (chosen) => values.set(text, chosen),
      ),
    );
  }

  /**
   * @param {string} label
   * @param {{name: string, value: string}} attributes
   * @param {Option[]} options
   * @param {string} hint
   * @param {(chosen: string) => void} store
   */
  #field(label, attributes, options, hint, store) {
    const all = [UNANSWERED, ...options];
    const element = select(label, { ...attributes, required: "" }, all, hint || undefined);
    const [input] = element.getElementsByTagName("select");
    if (!attributes.value) assign(input, { "aria-invalid": true });
    input.addEventListener("change", () => {
      store(input.value);
      if (this.#open) this.#show(this.#open);
      if ([...this.element.querySelectorAll("select")].every((it) => it.value)) this.#onComplete();
    });
    return element;
  }
}

/** A mapping ignores punctuation, and has no way to quote it. @param {string} value */
function onlyOption(value) {
  return {
    value: ONLY + value.replace(/[,;="\s]/g, " "),
    label: `Read only the lines of ${value}`,
  };
}

/** @param {string} name Such as `women_only`. */
function capitalised(name) {
  return name.replaceAll("_", " ").replace(/^./, (first) => first.toUpperCase());
}
