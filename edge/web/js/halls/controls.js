// Fields that change the hall while they are being edited, and follow it after other changes.

import { checkbox, select } from "../console/ui.js";
import { assign, fill, h, setText } from "../ui/dom.js";
import { labelled } from "../ui/form.js";

/** @import { AttributeValue, Child } from "../ui/dom.js" */

/** @typedef {{element: HTMLElement, refresh: () => void}} Control */
/** @template T @typedef {{get: () => T, set: (value: T) => void}} Binding */

/**
 * Invalid text is not applied. The field says why, and shows the hall's value once it is left.
 * @param {string} label
 * @param {Record<string, AttributeValue>} attributes
 * @param {Binding<string>} binding `set` throws the reason for a refusal.
 * @returns {Control}
 */
export function textControl(label, attributes, { get, set }) {
  const input = h("input", { autocomplete: "off", ...attributes });
  const element = labelled(label, input);
  const problem = h("small", { class: "field-problem", "aria-live": "polite" });
  let isTyping = false;
  /** @param {string} message */
  const report = (message) => {
    setText(problem, message);
    assign(input, { "aria-invalid": message !== "" });
  };
  const refresh = () => {
    if (isTyping) return;
    input.value = get();
    report("");
  };
  const oninput = () => {
    isTyping = true;
    try {
      if (!input.validity.valid) throw new Error(input.title || input.validationMessage);
      set(input.value.trim().normalize());
      report("");
    } catch (error) {
      report(error instanceof Error ? error.message : `${error}`);
    }
  };
  const onblur = () => {
    isTyping = false;
    if (input.isConnected) refresh();
  };
  assign(input, { oninput, onblur });
  element.append(problem);
  return { element, refresh };
}

/** @param {string} label @param {number} min @param {number} max @param {Binding<number>} binding */
export function numberControl(label, min, max, { get, set }) {
  const attributes = { type: "number", min, max, required: "" };
  return textControl(label, attributes, { get: () => `${get()}`, set: (it) => set(Number(it)) });
}

/**
 * The name of a zone, section or row, or a label.
 * @param {string} label
 * @param {Binding<string>} binding
 * @param {string} [placeholder] What an empty field stands for. Without it, a name is required.
 */
export function nameControl(label, { get, set }, placeholder) {
  /** @param {string} name */
  const checked = (name) => {
    if (!name && !placeholder) throw new Error("Enter a name.");
    if (/\p{Cc}/u.test(name)) throw new Error("Remove the tab or control character.");
    if (new TextEncoder().encode(name).length > 64) throw new Error("This name is too long.");
    set(name);
  };
  return textControl(label, { placeholder }, { get, set: checked });
}

/**
 * @param {string} label
 * @param {{value: string, label: string}[]} options
 * @param {Binding<string>} binding
 * @returns {Control}
 */
export function selectControl(label, options, { get, set }) {
  const element = select(label, {}, options);
  const [input] = element.getElementsByTagName("select");
  input.addEventListener("change", () => set(input.value));
  return { element, refresh: () => (input.value = get()) };
}

/**
 * @param {string} label
 * @param {{get: () => boolean | "mixed" | "fixed", set: (value: boolean) => void}} binding
 * @returns {Control}
 */
export function checkControl(label, { get, set }) {
  const element = checkbox(label, {});
  const [input] = element.getElementsByTagName("input");
  input.addEventListener("change", () => set(input.checked));
  const refresh = () => {
    const value = get();
    input.checked = value === true || value === "fixed";
    input.indeterminate = value === "mixed";
    input.disabled = value === "fixed";
  };
  return { element, refresh };
}

/** @param {"p" | "h2" | "small"} tag @param {() => string} text @returns {Control} */
export function liveText(tag, text) {
  const element = h(tag);
  return { element, refresh: () => setText(element, text()) };
}

/** @param {HTMLElement} element @param {...(Control | Child)} parts @returns {Control} */
export function group(element, ...parts) {
  /** @param {Control | Child} part @returns {part is Control} */
  const isControl = (part) => part instanceof Object && "refresh" in part;
  fill(element, ...parts.map((part) => (isControl(part) ? part.element : part)));
  return { element, refresh: () => parts.filter(isControl).forEach((part) => part.refresh()) };
}

/**
 * Builds its content again only when the key changes, so that a field keeps the focus.
 * @param {HTMLElement} element
 * @param {() => unknown} key
 * @param {() => (Control | Child)[]} build
 * @returns {Control}
 */
export function keyedGroup(element, key, build) {
  /** @type {{key: string, content: Control} | undefined} */
  let shown;
  const refresh = () => {
    const now = JSON.stringify(key());
    if (shown?.key !== now) shown = { key: now, content: group(element, ...build()) };
    shown.content.refresh();
  };
  return { element, refresh };
}
