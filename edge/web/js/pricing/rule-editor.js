// An ordered list of CEL rules, for pricing and for fraud checks.

import { ApiError } from "../api/http.js";
import { select, table } from "../console/ui.js";
import { fill, h } from "../ui/dom.js";
import { FormError } from "../ui/errors.js";
import { button, labelled } from "../ui/form.js";

/** @import { Schema } from "#api" */
/** @typedef {Schema<"RuleVariable">} Variable */
/**
 * A field with `options` is a choice; otherwise it is an expression.
 * @typedef {object} RuleField
 * @property {string} key
 * @property {string} label
 * @property {string} [placeholder]
 * @property {(source: string) => string} [hint] Follows the expression as it is typed.
 * @property {{value: string, label: string}[]} [options]
 */

/** @template {Record<string, string | null>} Rule */
export class RuleEditor {
  #list = h("ol", "rule-list");
  #fields;

  /**
   * @param {Rule[]} rules
   * @param {RuleField[]} fields Those that follow the name.
   * @param {Rule[]} examples The first is what "Add a rule" starts from.
   */
  constructor(rules, fields, [blank, ...examples]) {
    this.rules = rules;
    this.#fields = fields;
    const offers = examples.map((example) => {
      const onclick = () => this.#add(example);
      return h("button", { class: "chip", type: "button", onclick }, example.name);
    });
    const add = button("Add a rule", () => this.#add(blank));
    const toolbar = h("div", "toolbar", add, h("small", {}, "or an example:"), ...offers);
    this.element = h("div", "stack", this.#list, toolbar);
    this.#draw();
  }

  /**
   * A rejection handler. It puts the caret on a mistake and rewords the error.
   * @param {unknown} error
   * @returns {never}
   */
  locate = (error) => {
    if (!(error instanceof ApiError)) throw error;
    const [field, index, key] = /^rules\[(\d+)\]\.(\w+)$/.exec(error.field ?? "") ?? [];
    const control = field && this.#control(Number(index), key);
    if (!control) throw error;
    const { line, column } = error.details;
    if (control instanceof HTMLTextAreaElement && line && column) {
      const lines = control.value.split("\n").slice(0, line);
      const start = [...lines.slice(0, -1), [...lines[line - 1]].slice(0, column - 1).join("")];
      const offset = start.join("\n").length;
      const word = /^\w+|^./u.exec(control.value.slice(offset))?.[0] ?? "";
      control.setSelectionRange(offset, offset + word.length);
    }
    const label = this.#fields.find((candidate) => candidate.key === key)?.label ?? "Name";
    const reason = error.message.replace(`${field}: `, "").replace(/^line 1, /, "");
    const message = `Rule ${Number(index) + 1}, “${label}”${line ? "," : ":"} ${reason}`;
    throw new FormError(message, { control, cause: error });
  };

  /** @param {Rule} rule */
  #add(rule) {
    this.rules.push({ ...rule });
    this.#changed(this.rules.length - 1);
  }

  /** @param {number} index @param {number} change */
  #move(index, change) {
    this.rules.splice(index + change, 0, ...this.rules.splice(index, 1));
    this.#changed(index + change);
  }

  /** @param {number} index */
  #remove(index) {
    this.rules.splice(index, 1);
    this.#changed(Math.min(index, this.rules.length - 1));
  }

  /** @param {number} focused The rule that gets the keyboard focus. */
  #changed(focused) {
    this.#draw();
    this.#control(focused, "name")?.focus();
    this.#list.dispatchEvent(new Event("input", { bubbles: true }));
  }

  /** @param {number} index @param {string} key @returns {HTMLElement | null} */
  #control(index, key) {
    return this.#list.querySelector(`[name="rules[${index}].${key}"]`);
  }

  #draw() {
    const rows = this.rules.map((rule, index) => this.#row(rule, index));
    fill(this.#list, ...(rows.length ? rows : [h("li", "table-empty muted", "No rules yet.")]));
  }

  /** @param {Rule} rule @param {number} index */
  #row(rule, index) {
    /** @param {string} label @param {boolean} enabled @param {() => void} onclick */
    const action = (label, enabled, onclick) =>
      h("button", { class: "chip", type: "button", disabled: !enabled, onclick }, label);
    const name = h("input", { name: `rules[${index}].name`, value: rule.name, maxlength: 80 });
    const controls = this.#fields.map(({ key, label, placeholder, hint, options }) => {
      const attributes = { name: `rules[${index}].${key}`, placeholder };
      if (options) return select(label, { ...attributes, value: rule[key] }, options);
      const code = { rows: 1, spellcheck: "false", autocapitalize: "off", maxlength: 500 };
      const input = h("textarea", { ...attributes, ...code }, rule[key]);
      const element = labelled(label, input, hint?.(input.value));
      const note = element.querySelector("small");
      if (hint && note) input.addEventListener("input", () => fill(note, hint(input.value)));
      return element;
    });
    const row = h(
      "div",
      { class: "rule", role: "group", "aria-label": `Rule ${index + 1}` },
      h(
        "div",
        "spread",
        h("strong", {}, `Rule ${index + 1}`),
        h(
          "div",
          "toolbar",
          action("Up", index > 0, () => this.#move(index, -1)),
          action("Down", index < this.rules.length - 1, () => this.#move(index, 1)),
          action("Remove", true, () => this.#remove(index)),
        ),
      ),
      h("div", "rule-fields", labelled("Name", name), ...controls),
    );
    row.addEventListener("input", ({ target }) => {
      const control = /** @type {HTMLInputElement} */ (target);
      Object.assign(rule, { [control.name.split(".")[1]]: control.value });
    });
    return h("li", {}, row);
  }
}

/** @param {Variable[]} variables */
export function languageHelp(variables) {
  return h(
    "details",
    "card rule-help",
    h("summary", {}, "Variables and operators"),
    h(
      "div",
      "stack",
      h(
        "p",
        "muted",
        "Rules are written in CEL, the Common Expression Language. Amounts are whole numbers in" +
          " minor units, such as cents. You can use ",
        h("code", {}, "+ - * / % == != < <= > >= && || ! ?: in"),
        " and ",
        h("code", {}, "min max int double size contains startsWith endsWith"),
        ".",
      ),
      table(
        "Variables",
        [
          { label: "Variable", cell: ({ name }) => h("code", {}, name) },
          { label: "Type", cell: ({ type }) => type },
          { label: "Meaning", cell: ({ meaning }) => meaning },
        ],
        variables,
      ),
    ),
  );
}
