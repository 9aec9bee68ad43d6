// Forms that act once, and show their progress and their errors.

import { asOnePress } from "../api/intents.js";
import { assign, fill, h } from "./dom.js";
import { alertBox, describeError } from "./errors.js";
import { openSectionsAround, showError } from "./form-errors.js";

/** @import { AttributeValue, Child } from "./dom.js" */

/** The buttons that Enter in a field must not press. */
const DELIBERATE = ".destructive, [data-moves-money]";

/** Keeps ids unique where several forms have a field of the same name. */
let fieldCount = 0;

/**
 * @param {(values: Record<string, string>) => Promise<unknown> | void} submit
 * @param {...Child} children
 */
export function form(submit, ...children) {
  const element = h("form", "stack", ...children);
  const buttons = [...element.querySelectorAll("button")].filter((it) => it.type === "submit");
  const alert = alertBox();
  // The user looks at the button, which can be far from the top of the form.
  const buttonRow = [...element.children].find((child) => child.contains(buttons[0]));
  element.insertBefore(alert, buttonRow ?? null);
  // With several buttons, Enter would choose the first for the user.
  const needsButton = buttons.length > 1 || buttons.some((it) => it.matches(DELIBERATE));
  if (needsButton) alert.after(enterTrap());

  let removeError = () => {};
  element.addEventListener("reset", () => removeError());
  element.addEventListener("invalid", revealInvalid, { capture: true });
  // The second half of a double click could land on the next step's button, such as Pay.
  element.addEventListener("click", (event) => {
    if (event.detail > 1 && event.target instanceof HTMLButtonElement) event.preventDefault();
  });
  element.addEventListener("submit", async (event) => {
    event.preventDefault();
    // On Enter in its frame, a payment provider's script submits with a button of its own.
    if (needsButton && !buttons.some((it) => it === event.submitter)) return;
    if (element.classList.contains("busy")) return;
    element.classList.add("busy");
    removeError();
    try {
      await asOnePress(() => submit(valuesOf(element, event.submitter)));
    } catch (error) {
      removeError = showError(element, alert, error);
    } finally {
      element.classList.remove("busy");
    }
  });
  return element;
}

/**
 * Enter in a field presses a form's first button, so this one comes first and does nothing. It is
 * not disabled, because Chromium skips a disabled one for Enter in a checkbox.
 */
function enterTrap() {
  const trap = h("button", { hidden: true });
  trap.addEventListener("click", (event) => event.preventDefault());
  return trap;
}

/** @param {Event} event */
function revealInvalid({ target }) {
  if (target instanceof Element) openSectionsAround(target);
}

/**
 * @param {HTMLFormElement} element
 * @param {HTMLElement | null} [submitter]
 * @returns {Record<string, string>}
 */
export function valuesOf(element, submitter) {
  const entries = [...new FormData(element, submitter)];
  return Object.fromEntries(entries.map(([name, value]) => [name, `${value}`]));
}

/**
 * @param {string} label
 * @param {HTMLInputElement | HTMLSelectElement | HTMLTextAreaElement} control
 * @param {string} [hint]
 */
export function labelled(label, control, hint) {
  const id = `field-${control.name}-${++fieldCount}`;
  const oninput = () => control.removeAttribute("aria-invalid");
  assign(control, { id, oninput, "aria-describedby": hint && `${id}-hint` });
  return h(
    "div",
    "field",
    h("label", { for: id }, label),
    control,
    hint && h("small", { id: `${id}-hint` }, hint),
  );
}

/**
 * @param {string} label
 * @param {Record<string, AttributeValue>} attributes
 * @param {string} [hint]
 */
export function field(label, attributes, hint) {
  return labelled(label, h("input", attributes), hint);
}

/**
 * A text field that shows how its text was read. Unreadable text stops its form.
 * @param {string} label
 * @param {Record<string, AttributeValue>} attributes
 * @param {(text: string) => string} normalize Throws the cause if the text cannot be read.
 * @param {string} [hint]
 */
export function parsedField(label, attributes, normalize, hint) {
  const input = h("input", attributes);
  const problem = h("small", { class: "field-problem", "aria-live": "polite" });
  const read = () => {
    input.setCustomValidity("");
    try {
      return input.value.trim() && normalize(input.value);
    } catch (error) {
      input.setCustomValidity(describeError(error));
      return input.value;
    }
  };
  const element = labelled(label, input, hint);
  assign(input, {
    oninput: () => (read(), fill(problem)),
    onchange: () => (input.value = read()),
    oninvalid: () => {
      assign(input, { "aria-invalid": true });
      fill(problem, input.validity.customError && input.validationMessage);
    },
  });
  element.append(problem);
  return element;
}

/** @param {string} label @param {"primary" | "destructive" | "secondary"} [kind] */
export function submitButton(label, kind = "primary") {
  return h("button", `button ${kind}`, label);
}

/**
 * Submits a form that takes or pays out money. Enter in a field does not press it.
 * @param {string} label
 */
export function moneyButton(label) {
  return assign(submitButton(label), { "data-moves-money": "" });
}

/** @param {string} label @param {() => void} onclick */
export function button(label, onclick) {
  return h("button", { class: "button secondary", type: "button", onclick }, label);
}

/** @param {string} label @param {string} href @param {"primary" | "secondary"} [kind] */
export function linkButton(label, href, kind = "primary") {
  return h("a", { class: `button ${kind}`, href }, label);
}

/**
 * A button that asks before it does something irreversible.
 * @param {string} label
 * @param {string} consequence
 * @param {(values: Record<string, string>) => Promise<unknown>} action
 * @param {...Child} fields
 */
export function confirmButton(label, consequence, action, ...fields) {
  const dialog = h("dialog", { class: "card", "aria-label": label });
  const close = () => dialog.close();
  const choices = h(
    "div",
    "actions",
    button("Go back", close),
    submitButton(`Yes, ${label.toLowerCase()}`, "destructive"),
  );
  fill(
    dialog,
    form(
      (values) => action(values).then(close),
      h("h2", {}, `${label}?`),
      h("p", "muted", consequence),
      ...fields,
      choices,
    ),
  );
  const opener = h("button", { class: "button quiet", onclick: () => dialog.showModal() }, label);
  return h("div", "centered", opener, dialog);
}
