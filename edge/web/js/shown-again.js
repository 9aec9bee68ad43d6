// Refreshes the page when its tab is shown again, unless that would disturb the user.

import { byId } from "./ui/dom.js";

/** @typedef {{refresh: () => unknown}} Refresher */

const FOCUSABLE = "h1, a, button, input, select, textarea, summary, [tabindex]";

/** Those of the present page. @type {Set<Refresher>} */
const refreshers = new Set();
let isEdited = false;
/** True while a refresh waits for a dialog to close. */
let isDue = false;

/** @param {() => unknown} renderAgain Refreshes a page that has no way of its own. */
export function watchShownAgain(renderAgain) {
  const refresh = () => {
    isDue = hasOpenDialog();
    if (isDue || document.hidden) return;
    if (refreshers.size === 0) renderAgain();
    for (const refresher of refreshers) refresher.refresh();
  };
  document.addEventListener("visibilitychange", () => document.hidden || refresh());
  // The browser has restored the document from its back/forward cache.
  addEventListener("pageshow", ({ persisted }) => persisted && refresh());
  // The event does not bubble.
  document.addEventListener("close", () => isDue && refresh(), { capture: true });
  byId("page").addEventListener("input", () => (isEdited = true));
  byId("page").addEventListener("click", noteEditByButton, { capture: true });
}

/** A plain button among fields adds, removes or swaps some. @param {Event} event */
function noteEditByButton({ target }) {
  const button = target instanceof Element && target.closest("button[type=button]");
  if (button && button.closest("form")?.querySelector("input, select, textarea")) isEdited = true;
}

/**
 * Makes the page refresh itself, instead of being rendered again.
 * @param {AbortSignal} signal
 * @param {() => unknown} refresh
 */
export function refreshWith(signal, refresh) {
  if (signal.aborted) return;
  const refresher = { refresh };
  refreshers.add(refresher);
  signal.addEventListener("abort", () => refreshers.delete(refresher));
}

/** For a page that follows a stream, or whose state is only in memory. @param {AbortSignal} signal */
export function neverRefresh(signal) {
  refreshWith(signal, () => {});
}

/** Call it when the page's content has been replaced. */
export function forgetEdits() {
  isEdited = false;
  isDue = false;
}

/** Whether replacing the page's content would discard or interrupt something. */
export function isInUse() {
  const active = byId("page").querySelector("form.busy, :read-write:focus");
  return isEdited || hasOpenDialog() || active !== null;
}

function hasOpenDialog() {
  return document.querySelector("dialog[open]") !== null;
}

/**
 * Shows a newer rendering of the same page, with the same position, focus and open sections.
 * @param {HTMLElement} content
 */
export function replaceInPlace(content) {
  const page = byId("page");
  const position = { left: scrollX, top: scrollY };
  const focused = [...page.querySelectorAll(FOCUSABLE)].findIndex((it) => it.matches(":focus"));
  const opened = [...page.querySelectorAll("details")].map((it) => it.open);
  page.replaceChildren(content);
  page.querySelectorAll("details").forEach((it, index) => (it.open = opened[index] ?? it.open));
  page.querySelector("h1")?.setAttribute("tabindex", "-1");
  const successor = page.querySelectorAll(FOCUSABLE)[focused];
  if (successor instanceof HTMLElement) successor.focus({ preventScroll: true });
  scrollTo(position);
}
