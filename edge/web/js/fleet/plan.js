// A vehicle's zones and a drawing of its seats.

import { definePicker } from "../../picker/picker.js";
import { h } from "../ui/dom.js";
import { fileWarnings } from "../ui/file-warnings.js";
import { count, joined } from "../ui/format.js";

/** @typedef {import("#api").Schema<"SeatingPlan">} Plan */

definePicker();

/** @param {Plan} plan */
export function seatingPlan({ name, capacity, zones, document }) {
  const sizes = zones.map(
    (zone) =>
      `${zone.name}: ${count(zone.capacity, zone.general_admission ? "unnumbered place" : "seat")}`,
  );
  const picker = h("seatgrid-picker", { readonly: true, vehicle: true });
  picker.plan = document;
  return h(
    "div",
    "stack seating-plan",
    fileWarnings(document.warnings),
    h("p", {}, h("strong", {}, name), ` · ${count(capacity, "place")}`),
    h("small", {}, joined(...sizes)),
    picker,
  );
}
