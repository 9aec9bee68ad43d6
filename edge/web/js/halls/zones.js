// The list of a hall's seat zones, with their names and colours.

import { h } from "../ui/dom.js";
import { button } from "../ui/form.js";
import { count } from "../ui/format.js";
import { iconButton } from "../ui/icons.js";
import { group, keyedGroup, liveText, nameControl, textControl } from "./controls.js";
import { addZone, removeZone, updateZone, zoneNames } from "./edits.js";
import { seatCounts } from "./model.js";

/** @import { Zone } from "./model.js" */
/** @import { EditorState } from "./state.js" */

/** @param {EditorState} state */
export function zonePanel(state) {
  let counts = seatCounts(state.hall);
  const adder = button("Add zone", () => {
    state.change(addZone(state.hall));
    [...list.element.querySelectorAll("input")].at(-1)?.select();
  });
  /** @param {Zone} zone @param {number} index */
  const row = (zone, index) => {
    const now = () => state.hall.zones.find(({ id }) => id === zone.id) ?? zone;
    /** @param {"name" | "color"} key @param {string} value */
    const set = (key, value) =>
      state.change(updateZone(state.hall, zone.id, { [key]: value }), `${key} of ${zone.id}`);
    /** @param {string} name */
    const rename = (name) => {
      if (name !== now().name && zoneNames(state.hall).includes(name)) {
        throw new Error("Another zone has this name.");
      }
      set("name", name);
    };
    const remove = () => {
      state.change(removeZone(state.hall, zone.id));
      adder.focus();
    };
    const color = { get: () => now().color, set: (/** @type {string} */ it) => set("color", it) };
    return group(
      h("li"),
      textControl(`Colour of zone ${index + 1}`, { type: "color" }, color),
      nameControl(`Name of zone ${index + 1}`, { get: () => now().name, set: rename }),
      liveText("small", () => count(counts.get(zone.id) ?? 0, "seat")),
      state.hall.zones.length > 1 && iconButton("minus", `Delete zone ${index + 1}`, remove),
    );
  };
  const ids = () => state.hall.zones.map(({ id }) => id);
  const list = keyedGroup(h("ul", "hall-zones"), ids, () => state.hall.zones.map(row));
  const panel = group(
    h("section", "card stack"),
    h("div", "spread", h("h2", {}, "Zones"), adder),
    list,
    h("small", {}, "Each zone gets its price when you add a show. Unused zones are not saved."),
  );
  const refresh = () => {
    counts = seatCounts(state.hall);
    panel.refresh();
  };
  return { element: panel.element, refresh };
}
