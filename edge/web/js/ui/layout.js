// Building blocks that several pages share.

import { h } from "./dom.js";
import { datePart } from "./format.js";
import { icon } from "./icons.js";

/** @import { Child } from "./dom.js" */
/** @import { IconName } from "./icons.js" */

/** @param {string} title @param {string} intro @param {...Child} children */
export function formPage(title, intro, ...children) {
  const card = h("div", "card stack", h("h1", {}, title), h("p", "muted", intro), ...children);
  return h("div", "container page narrow", card);
}

/** @param {IconName} name @param {string} title @param {string} text @param {...Child} children */
export function statusCard(name, title, text, ...children) {
  return h(
    "div",
    "card stack centered",
    largeIcon(name),
    h("h1", {}, title),
    h("p", "muted", text),
    ...children,
  );
}

/** @param {IconName} name @param {string} title @param {string} action Links to the catalog. */
export function emptyList(name, title, action) {
  return h(
    "div",
    "card stack centered",
    largeIcon(name),
    h("h2", {}, title),
    h("a", { href: "#/" }, action),
  );
}

/** @param {IconName} name */
function largeIcon(name) {
  return h("div", `large-icon ${name === "check" ? "success" : "info"}`, icon(name));
}

/** @param {string} label @param {string} href */
export function backLink(label, href) {
  return h("a", { class: "icon-note back", href }, icon("back"), label);
}

/** @param {string | null} time @param {string} [timeZone] */
export function dateTile(time, timeZone) {
  if (!time) return h("div", "date-tile", icon("ticket"));
  return h(
    "time",
    { class: "date-tile", datetime: time },
    h("span", {}, datePart(time, { weekday: "short" }, timeZone)),
    h("strong", {}, datePart(time, { day: "numeric" }, timeZone)),
    h("span", {}, datePart(time, { month: "short" }, timeZone)),
  );
}
