// Takes the links that the member's role cannot open off every page of the console.

import { mayOpen } from "./menu.js";

const PREFIX = "#/console";

/**
 * Also covers what the page or its dialogs add later, until the signal ends.
 * @param {HTMLElement} page
 * @param {AbortSignal} signal
 */
export function removeClosedLinks(page, signal) {
  if (signal.aborted) return;
  removeBelow(page);
  const observer = new MutationObserver((changes) => {
    for (const parent of new Set(changes.map((change) => change.target))) {
      if (parent instanceof HTMLElement) removeBelow(parent);
    }
  });
  observer.observe(document.body, { childList: true, subtree: true });
  signal.addEventListener("abort", () => observer.disconnect());
}

/** @param {HTMLElement} parent */
function removeBelow(parent) {
  for (const link of parent.querySelectorAll(`a[href^="${PREFIX}/"]`)) {
    const [path] = (link.getAttribute("href") ?? "").slice(PREFIX.length).split("?");
    if (mayOpen(path)) continue;
    // The text of other links is also content, such as an order's reference in a table.
    const isOnlyNavigation = link.matches(".button, .back, nav a");
    if (isOnlyNavigation) link.remove();
    else link.replaceWith(...link.childNodes);
  }
}
