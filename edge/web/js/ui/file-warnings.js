// What the server did not use of an uploaded file, or had to assume.

import { h } from "./dom.js";

/** @param {string[]} [warnings] */
export function fileWarnings(warnings = []) {
  if (warnings.length === 0) return undefined;
  return h(
    "div",
    { class: "notice warning file-warnings", role: "status" },
    h("strong", {}, "Check these parts of the file"),
    h("ul", {}, ...warnings.map((warning) => h("li", {}, warning))),
  );
}
