// Element builders. Strings always become text nodes, never markup.

/** @typedef {Node | string | false | null | undefined} Child */
/** @typedef {Record<string, string | number | boolean | null | undefined>} Attributes */

/**
 * @template {keyof HTMLElementTagNameMap} Tag
 * @param {Tag} tag
 * @param {Attributes} [attributes]
 * @param {...Child} children
 */
export function h(tag, attributes = {}, ...children) {
  return fill(assign(document.createElement(tag), attributes), ...children);
}

/**
 * @template {keyof SVGElementTagNameMap} Tag
 * @param {Tag} tag
 * @param {Attributes} [attributes]
 * @param {...Child} children
 */
export function svg(tag, attributes = {}, ...children) {
  const element = document.createElementNS("http://www.w3.org/2000/svg", tag);
  return fill(assign(element, attributes), ...children);
}

/**
 * False, null and undefined remove an attribute.
 * @template {Element} E
 * @param {E} element
 * @param {Attributes} attributes
 */
export function assign(element, attributes) {
  for (const [name, value] of Object.entries(attributes)) {
    if ((value ?? false) === false) element.removeAttribute(name);
    else if (element.getAttribute(name) !== `${value}`) element.setAttribute(name, `${value}`);
  }
  return element;
}

/**
 * @template {Element} E
 * @param {E} element
 * @param {...Child} children
 */
export function fill(element, ...children) {
  element.replaceChildren(...children.flatMap((child) => child || []));
  return element;
}

/**
 * Leaves unchanged text alone, so that a live region does not announce it again.
 * @param {Element} element
 * @param {string} text
 */
export function setText(element, text) {
  if (element.textContent !== text) element.textContent = text;
}

/**
 * Sets `--color`, and `--ink` for text on it. A CSP allows this, unlike a style attribute.
 * @template {HTMLElement | SVGElement} E
 * @param {E} element
 * @param {string | null | undefined} color As `#rrggbb`.
 */
export function tint(element, color) {
  if (!color) return element;
  const [r, g, b] = [1, 3, 5].map((at) => (parseInt(color.slice(at, at + 2), 16) / 255) ** 2.2);
  element.style.setProperty("--color", color);
  element.style.setProperty("--ink", 0.2126 * r + 0.7152 * g + 0.0722 * b > 0.18 ? "#000" : "#fff");
  return element;
}

/** @param {Attributes} attributes @param {() => void} onclick @param {...Child} children */
export function button(attributes, onclick, ...children) {
  const element = h("button", { type: "button", part: "button", ...attributes }, ...children);
  // A natively disabled button would lose the keyboard focus.
  element.addEventListener("click", () => element.ariaDisabled !== "true" && onclick());
  return element;
}

const ICONS = {
  plus: "M-6 0H6M0-6V6",
  minus: "M-6 0H6",
  remove: "M-5-5 5 5M5-5-5 5",
  fit: "M-7-3v-4h4M3-7h4v4M7 3v4H3M-3 7h-4V3",
};

/** @param {keyof typeof ICONS} icon @param {string} label @param {() => void} onclick */
export function iconButton(icon, label, onclick) {
  const path = svg("path", { d: ICONS[icon] });
  const image = svg("svg", { viewBox: "-10 -10 20 20", "aria-hidden": true }, path);
  return button({ class: "icon", "aria-label": label, title: label }, onclick, image);
}
