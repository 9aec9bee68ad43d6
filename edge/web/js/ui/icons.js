// Decorative line icons on a 24 × 24 grid.

import { h, svg } from "./dom.js";

const CIRCLE = "M12 3a9 9 0 1 0 0 18 9 9 0 0 0 0-18";
const PATHS = {
  alert: `${CIRCLE}M12 8v5m0 3v.1`,
  back: "M19 12H5m6-6-6 6 6 6",
  check: "m5 12.5 4.5 4.5L19 7.5",
  clock: `${CIRCLE}M12 7v5l3 2`,
  lock: "M5 11h14v9H5zM8 11V8a4 4 0 0 1 8 0v3",
  minus: "M6 12h12",
  plus: "M6 12h12M12 6v12",
  refund: "M9 5 4 10l5 5M4 10h11a4.5 4.5 0 0 1 0 9h-3",
  search: "M11 4a7 7 0 1 0 0 14 7 7 0 0 0 0-14M16 16l5 5",
  ticket: "M3 6h18v4a2 2 0 0 0 0 4v4H3v-4a2 2 0 0 0 0-4zM15 9v1m0 4v1",
};

/** @typedef {keyof typeof PATHS} IconName */

/** @param {IconName} name */
export function icon(name) {
  const path = svg("path", { d: PATHS[name] });
  return svg("svg", { class: "icon", viewBox: "0 0 24 24", "aria-hidden": true }, path);
}

/** @param {IconName} name @param {string} label @param {() => void} onclick */
export function iconButton(name, label, onclick) {
  return h(
    "button",
    { class: "icon-button", type: "button", "aria-label": label, onclick },
    icon(name),
  );
}

/** @param {IconName} name @param {string | Node} text */
export function iconNote(name, text) {
  return h("p", "icon-note", icon(name), text);
}
