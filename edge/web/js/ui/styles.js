// The stylesheets that only some pages need. index.html links the others.

import { h } from "./dom.js";

/** In the order of the cascade. */
export const STYLESHEETS = /** @type {const} */ ([
  "catalog",
  "show",
  "checkout",
  "console",
  "after-sale",
  "fleet",
  "halls",
  "search",
  "journeys",
  "pricing",
  "fraud",
  "tickets",
  "counter",
  "passengers",
  "reports",
  "waitlist",
  "start",
]);

/** @typedef {(typeof STYLESHEETS)[number]} Stylesheet */

/** @type {Map<Stylesheet, {link: HTMLElement, loaded: Promise<unknown>}>} */
const requested = new Map();

/** Resolves once the stylesheet applies. @param {Stylesheet} name */
export function loadStylesheet(name) {
  const known = requested.get(name);
  if (known) return known.loaded;
  const link = h("link", { rel: "stylesheet", href: `/assets/css/${name}.css` });
  const loaded = new Promise((resolve, reject) => {
    link.onload = resolve;
    link.onerror = () => {
      requested.delete(name);
      link.remove();
      reject(new Error(`${link.href} did not load`));
    };
  });
  const later = STYLESHEETS.slice(STYLESHEETS.indexOf(name)).flatMap(
    (it) => requested.get(it)?.link ?? [],
  );
  document.head.insertBefore(link, later.at(0) ?? null);
  requested.set(name, { link, loaded });
  return loaded;
}
