// A form for a versioned document, which says whether it has unsaved changes.

import { h, setText } from "../ui/dom.js";
import { form, submitButton } from "../ui/form.js";

/**
 * @param {string} label The button's.
 * @param {(values: Record<string, string>) => Promise<unknown>} save
 * @param {...import("../ui/dom.js").Child} children
 */
export function saveForm(label, save, ...children) {
  const status = h("p", { class: "muted", role: "status" });
  const element = form(
    (values) => save(values).then(() => setText(status, "Saved. This applies from now on.")),
    ...children,
    h("div", "toolbar save-bar", submitButton(label), status),
  );
  element.addEventListener("input", () => setText(status, "Unsaved changes"));
  return element;
}
