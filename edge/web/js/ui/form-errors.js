// Shows a form's error beside the field at fault, or else beside its button.
//
// The API names a field by its path in the request, such as `stops[2].minutes`. A control stands
// for the path in its `name`. A control or a group of controls can name another in `data-field`.

import { ApiError } from "../api/http.js";
import { assign, fill, h } from "./dom.js";
import { FormError, describeError, waysForward } from "./errors.js";

/** @typedef {{element: HTMLElement, isExact: boolean}} Culprit */

const CONTROLS = "input, select, textarea";

let problemCount = 0;

/**
 * @param {HTMLFormElement} form
 * @param {HTMLElement} alert The form's place for an error without a field.
 * @param {unknown} error
 * @returns {() => void} Removes the error.
 */
export function showError(form, alert, error) {
  const culprit = culpritOf(form, error);
  const control = culprit && firstControl(culprit.element);
  if (culprit && control) {
    // A label fits only an error about exactly that control.
    const label = culprit.isExact && control === culprit.element ? labelOf(control) : undefined;
    return showBeside(culprit.element, control, describeError(error, label));
  }
  const actions = waysForward(error);
  fill(alert, describeError(error), actions.length > 0 && h("span", "ways-forward", ...actions));
  alert.scrollIntoView({ block: "nearest" });
  return () => fill(alert);
}

/** A field in a closed section can be neither seen nor focused. @param {Element} control */
export function openSectionsAround(control) {
  const section = control.closest("details");
  if (!section) return;
  section.open = true;
  if (section.parentElement) openSectionsAround(section.parentElement);
}

/** @param {HTMLElement} element @param {HTMLElement} control @param {string} text */
function showBeside(element, control, text) {
  const id = `problem-${++problemCount}`;
  const problem = h("small", { id, class: "field-problem", role: "alert" }, text);
  if (element !== control) element.before(problem);
  else (control.closest("label") ?? control).after(problem);
  const hint = control.getAttribute("aria-describedby");
  assign(control, { "aria-invalid": true, "aria-describedby": `${id} ${hint ?? ""}`.trim() });
  openSectionsAround(control);
  control.focus({ preventScroll: true });
  problem.scrollIntoView({ block: "center" });
  const remove = () => {
    problem.remove();
    assign(control, { "aria-invalid": null, "aria-describedby": hint });
    element.removeEventListener("input", remove);
  };
  element.addEventListener("input", remove);
  return remove;
}

/** @param {HTMLFormElement} form @param {unknown} error @returns {Culprit | undefined} */
function culpritOf(form, error) {
  if (error instanceof FormError && error.control) return { element: error.control, isExact: true };
  const field = (error instanceof ApiError || error instanceof FormError) && error.field;
  if (!field) return undefined;
  const all = /** @type {HTMLElement[]} */ ([
    ...form.querySelectorAll(`${CONTROLS}, [data-field]`),
  ]);
  const candidates = all.filter((it) => !it.closest("[hidden]") && !it.matches(":disabled"));
  /** @param {(path: string) => boolean} test */
  const find = (test) => candidates.find((it) => test(it.dataset.field ?? nameOf(it)));

  // A form usually names the field of `seller.tax_id` just `tax_id`. In a list, that is ambiguous.
  const shortName = field.includes("[") ? field : field.split(".").at(-1);
  const exact = find((path) => path === field) ?? find((path) => path === shortName);
  if (exact) return { element: exact, isExact: true };

  // The nearest part of the request that has a control: `stops[2].id`, `stops[2]`, `stops`.
  for (let part = field; part; part = part.replace(/(^|\.|\[)[^.[]*$/, "")) {
    const isWithin = (/** @type {string} */ path) =>
      path === part || path.startsWith(`${part}.`) || path.startsWith(`${part}[`);
    const element = find(isWithin);
    if (element) return { element, isExact: false };
  }
  return undefined;
}

/** @param {HTMLElement} element */
function nameOf(element) {
  return element.getAttribute("name") ?? "";
}

/** @param {HTMLElement} element A control, or a group of them. @returns {HTMLElement | null} */
function firstControl(element) {
  return element.matches(CONTROLS) ? element : element.querySelector(`:is(${CONTROLS}):enabled`);
}

/** @param {HTMLElement} control */
function labelOf(control) {
  const { labels } = /** @type {HTMLInputElement} */ (control);
  return labels?.[0]?.textContent.replace(/ \(optional\)$/, "");
}
