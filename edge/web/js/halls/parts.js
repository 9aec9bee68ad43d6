// What several pages about halls share.

import { definePicker } from "../../picker/picker.js";
import { read } from "../fleet/api.js";
import { fill, h } from "../ui/dom.js";
import { saveFile } from "../ui/download.js";
import { alertBox, describeError } from "../ui/errors.js";
import { fileWarnings } from "../ui/file-warnings.js";
import { Versioned } from "../ui/versioned.js";
import { previewPlan } from "./geometry.js";

definePicker();

export const SHOWS_KEEP_PLAN = "Shows on sale keep their plan until you apply the new one to them.";

/** @param {string} reason */
export function notEditable(reason) {
  const text = `The editor cannot open this hall: ${reason}. You can use it for shows and rename its zones. For other changes, download the file, edit it and choose Replace file.`;
  return h("p", "notice info", text);
}

/**
 * The plan and the warnings of a layout file or a saved hall, or its error.
 * @param {() => {layout: string} | {hall_id: string}} source
 */
export function planPreview(source) {
  const element = h("div", "stack", h("p", "muted", "Drawing the plan…"));
  const show = async () => {
    const picker = document.createElement("seatgrid-picker");
    picker.toggleAttribute("readonly");
    const plan = await previewPlan(source());
    fill(element, fileWarnings(plan.warnings), Object.assign(picker, { plan }));
  };
  show().catch((error) => fill(element, alertBox(describeError(error))));
  return element;
}

/** @param {string} name @param {string} layout */
export function saveLayout(name, layout) {
  const isList = /^.*[,;\t]/.test(layout) && !/^\s*(#|name:)/.test(layout);
  const extension = /^\s*(\{|\/[/*])/.test(layout) ? "json" : isList ? "csv" : "txt";
  // Excel reads a CSV file as UTF-8 only if it has a byte order mark.
  const parts = extension === "csv" ? ["\ufeff", layout] : [layout];
  saveFile(new Blob(parts), `${name.trim() || "hall"}.${extension}`);
}

/** @param {import("#api").Schema<"Hall">} hall */
export function versionedHall(hall) {
  return new Versioned(hall, () => read(`/catalog/halls/${hall.id}`));
}
