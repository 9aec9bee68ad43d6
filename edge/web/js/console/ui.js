// Building blocks of the console's pages.

import { reloadPage } from "../router.js";
import { byId, fill, focusHeading, h } from "../ui/dom.js";
import { sentence } from "../ui/errors.js";
import { button, form, labelled, submitButton } from "../ui/form.js";
import { backLink } from "../ui/layout.js";

/** @import { AttributeValue, Child } from "../ui/dom.js" */

/** Shown once, on the next page. @type {string | null | undefined} */
let pendingWarning;

/** @param {string | null | undefined} warning What the reply to a successful change warned of. */
export function reloadWithWarning(warning) {
  pendingWarning = warning;
  reloadPage();
}

/**
 * @param {string} title
 * @param {{intro?: string, actions?: Child[], back?: {label: string, href: string}}} header
 * @param {...Child} children
 */
export function consolePage(title, { intro, actions = [], back }, ...children) {
  const heading = h("div", {}, h("h1", {}, title), intro && h("p", "muted", intro));
  const warning = pendingWarning && h("p", "notice warning", sentence(pendingWarning));
  pendingWarning = null;
  return h(
    "div",
    "stack",
    back && backLink(back.label, back.href),
    h("div", "spread console-heading", heading, h("div", "toolbar", ...actions)),
    warning,
    ...children,
  );
}

/** @param {string} title @param {...Child} children */
export function panel(title, ...children) {
  return h("section", "card stack", h("h2", {}, title), ...children);
}

/**
 * @template T
 * @param {string} label The table's accessible name.
 * @param {{label: string, cell: (row: T) => Child, numeric?: boolean}[]} columns
 * @param {T[]} rows
 * @param {string} [emptyText]
 */
export function table(label, columns, rows, emptyText = "Nothing here yet.") {
  if (!rows.length) return h("p", "table-empty muted", emptyText);
  const headers = columns.map((column) =>
    h("th", { scope: "col", class: column.numeric && "numeric" }, column.label),
  );
  const body = rows.map((row) =>
    h(
      "tr",
      {},
      ...columns.map((column) =>
        h(
          "td",
          { class: column.numeric && "numeric", "data-label": column.label },
          column.cell(row),
        ),
      ),
    ),
  );
  return h(
    "div",
    { class: "table", role: "group", "aria-label": label, tabindex: 0 },
    h("table", {}, h("thead", {}, h("tr", {}, ...headers)), h("tbody", {}, ...body)),
  );
}

/**
 * A table cell with smaller lines below its text.
 * @param {Child} text
 * @param {...Child} notes
 */
export function withNote(text, ...notes) {
  return h("div", "with-note", text, ...notes.map((note) => note && h("small", {}, note)));
}

/** @param {string} label @param {{label: string, href: string, current: boolean}[]} entries */
export function tabs(label, entries) {
  const links = entries.map((entry) =>
    h("a", { href: entry.href, "aria-current": entry.current && "page" }, entry.label),
  );
  return h("nav", { class: "tabs", "aria-label": label }, ...links);
}

/** @param {{label: string, value: string}[]} figures */
export function stats(figures) {
  const tiles = figures.map(({ label, value }) =>
    h("div", "card", h("dt", {}, label), h("dd", {}, value)),
  );
  return h("dl", "stats", ...tiles);
}

/** @param {string} text @param {"neutral" | "info" | "success" | "warning" | "danger"} [tone] */
export function badge(text, tone = "neutral") {
  return h("span", `badge ${tone}`, text);
}

/**
 * @param {string} label
 * @param {Record<string, AttributeValue>} attributes `value` selects an option.
 * @param {{value: string, label: string}[]} options
 * @param {string} [hint]
 */
export function select(label, { value, ...attributes }, options, hint) {
  const choices = options.map((option) =>
    h("option", { value: option.value, selected: option.value === value }, option.label),
  );
  return labelled(label, h("select", attributes, ...choices), hint);
}

/**
 * @param {string} label
 * @param {Record<string, AttributeValue>} attributes `value` is the initial text.
 * @param {string} [hint]
 */
export function textArea(label, { value, ...attributes }, hint) {
  return labelled(label, h("textarea", { rows: 4, ...attributes }, `${value ?? ""}`), hint);
}

/** @param {string} label @param {Record<string, AttributeValue>} attributes */
export function checkbox(label, attributes) {
  return h("label", "checkbox", h("input", { ...attributes, type: "checkbox" }), label);
}

/**
 * @param {string} label
 * @param {Record<string, AttributeValue>} attributes
 * @param {(file: File | undefined) => unknown} onChoose
 * @param {string} [hint]
 */
export function fileField(label, attributes, onChoose, hint) {
  const input = h("input", { ...attributes, type: "file" });
  input.addEventListener("change", () => onChoose(input.files?.[0]));
  return labelled(label, input, hint);
}

/**
 * Fields side by side, as far as the width allows.
 * @param {...Child} fields
 */
export function fieldRow(...fields) {
  return h("div", "field-row", ...fields);
}

/**
 * A button that opens a form in a dialog, which closes once `submit` has succeeded.
 * @param {string} label
 * @param {string} submitLabel
 * @param {(values: Record<string, string>) => Promise<unknown>} submit
 * @param {...Child} fields
 */
export function dialogButton(label, submitLabel, submit, ...fields) {
  const open = () => openDialog(label, submitButton(submitLabel), submit, fields);
  return h("button", { class: "button primary", type: "button", onclick: open }, label);
}

/**
 * A button that asks before it does something irreversible.
 * @param {string} label
 * @param {string} consequence
 * @param {(values: Record<string, string>) => Promise<unknown>} action
 * @param {...Child} fields
 */
export function confirmAction(label, consequence, action, ...fields) {
  return quietButton(label, () => openConfirmation(label, consequence, action, fields));
}

/** @param {string} label @param {() => unknown} onclick */
export function quietButton(label, onclick) {
  return h("button", { class: "button quiet", type: "button", onclick }, label);
}

/**
 * @param {string} label
 * @param {Child} consequence
 * @param {(values: Record<string, string>) => Promise<unknown>} action
 * @param {Child[]} fields
 */
export function openConfirmation(label, consequence, action, fields) {
  const confirm = submitButton(`Yes, ${label.toLowerCase()}`, "destructive");
  openDialog(`${label}?`, confirm, action, [h("p", "muted", consequence), ...fields]);
}

/**
 * The dialog is in the document only while it is open, so that rows can share field names.
 * @param {string} title
 * @param {HTMLButtonElement} confirm
 * @param {(values: Record<string, string>) => Promise<unknown>} submit
 * @param {Child[]} fields
 */
export function openDialog(title, confirm, submit, fields) {
  const close = () => dialog.close();
  const choices = h("div", "actions", button("Go back", close), confirm);
  const content = form((values) => submit(values).then(close), ...fields, choices);
  const dialog = showDialog(title, content);
  return dialog;
}

/**
 * Shows the result of a change above the page, which is brought up to date.
 * @param {string} title
 * @param {...Child} children
 */
export function openNotice(title, ...children) {
  reloadPage();
  const done = h("div", "actions", submitButton("Done"));
  const dialog = showDialog(
    title,
    form(() => dialog.close(), ...children, done),
  );
  // The button that had the focus is gone with the old page.
  dialog.addEventListener("close", () => focusHeading(byId("page")));
}

/** @param {string} title @param {HTMLElement} content @returns {HTMLDialogElement} */
export function showDialog(title, content) {
  const dialog = h("dialog", { class: "card console-dialog", "aria-label": title });
  dialog.addEventListener("close", () => dialog.remove());
  addEventListener("hashchange", () => dialog.close(), { once: true });
  document.body.append(fill(dialog, h("h2", {}, title), content));
  dialog.showModal();
  return dialog;
}

/**
 * Asks a question for a form, which then goes on and shows any error at its own fields.
 * @param {string} title
 * @param {Child[]} fields
 * @returns {Promise<Record<string, string> | null>} Null if the user has gone back.
 */
export function askInDialog(title, fields) {
  return new Promise((resolve) => {
    /** @type {Record<string, string> | null} */
    let answers = null;
    const keep = async (/** @type {Record<string, string>} */ values) => (answers = values);
    const dialog = openDialog(title, submitButton("Continue"), keep, fields);
    dialog.addEventListener("close", () => resolve(answers));
  });
}
