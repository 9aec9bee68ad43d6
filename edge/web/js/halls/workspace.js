// The editor's drawing with the buttons around it.

import { assign, h, setText } from "../ui/dom.js";
import { alertBox } from "../ui/errors.js";
import { button } from "../ui/form.js";
import { iconButton } from "../ui/icons.js";
import { Canvas } from "./canvas.js";
import { Commands, ROTATION_STEP } from "./commands.js";
import { group } from "./controls.js";
import { TEMPLATES } from "./edits.js";
import { problems } from "./model.js";

/** @import { Geometry } from "./geometry.js" */
/** @import { EditorState } from "./state.js" */

const KEYS = {
  blocks:
    "Drag a block or use the arrow keys; hold Shift for larger steps. R rotates, Ctrl+D duplicates, Delete removes, Ctrl+Z undoes.",
  seats:
    "In a block, the arrow keys move between seats and Space selects one. Delete removes the selected seats.",
};
const ZOOM_STEP = 1.4;

/** @param {EditorState} state @param {Geometry} geometry */
export function workspace(state, geometry) {
  const commands = new Commands(state, geometry);
  const canvas = new Canvas(state, geometry, commands);
  const adders = Object.entries(TEMPLATES).map(([label, template]) => {
    const add = () => {
      commands.add(template);
      canvas.showSelected();
    };
    return assign(button(label, add), { "aria-label": `Add ${label.toLowerCase()}` });
  });
  const zoom = h(
    "div",
    "toolbar",
    iconButton("minus", "Zoom out", () => canvas.viewport.zoom(1 / ZOOM_STEP)),
    iconButton("plus", "Zoom in", () => canvas.viewport.zoom(ZOOM_STEP)),
    button("Fit", () => canvas.fit()),
  );
  const [keys, trouble] = [h("small", { id: "hall-keys" }), alertBox()];
  const retry = button("Draw again", () => geometry.load());
  const empty = h("p", "hall-empty muted", "Add a stage, rows or tables to begin.");
  const image = assign(canvas.image, { "aria-describedby": keys.id });
  const element = h("div", "card stack");
  const tools = group(
    element,
    editButtons(state, commands, canvas),
    h("div", "hall-surface", image, empty),
    group(h("div", "hall-tools"), modeButtons(state), zoom),
    trouble,
    retry,
    keys,
    canvas.status,
  );
  const palette = { class: "toolbar hall-palette", role: "group", "aria-label": "Add" };
  const refresh = () => {
    const found = problems(state.hall);
    const [first = ""] = found.values();
    canvas.render(found);
    tools.refresh();
    setText(keys, KEYS[state.mode]);
    setText(trouble, geometry.error || (found.get(state.selected ?? NaN) ?? first));
    [empty.hidden, retry.hidden] = [state.hall.items.length > 0, !geometry.error];
  };
  return { element, refresh, palette: h("div", palette, caption("Add"), ...adders) };
}

/** @param {string} text */
function caption(text) {
  return h("strong", { "aria-hidden": true }, text);
}

/** @param {EditorState} state */
function modeButtons(state) {
  /** @param {EditorState["mode"]} mode @param {string} label @param {() => void} choose */
  const toggle = (mode, label, choose) => {
    const element = button(label, choose);
    return {
      element,
      refresh: () => assign(element, { "aria-pressed": `${mode === state.mode}` }),
    };
  };
  return group(
    h("div", { class: "toolbar", role: "group", "aria-label": "Select" }),
    caption("Select"),
    toggle("blocks", "Blocks", () => state.select()),
    toggle("seats", "Single seats", () => state.selectSeats([])),
  );
}

/** @param {EditorState} state @param {Commands} commands @param {Canvas} canvas */
function editButtons(state, commands, canvas) {
  /** Unlike a disabled button, it keeps the focus.
   * @param {string} label @param {() => boolean} isEnabled @param {() => void} action */
  const tool = (label, isEnabled, action) => {
    const element = button(label, () => isEnabled() && action());
    return { element, refresh: () => assign(element, { "aria-disabled": !isEnabled() }) };
  };
  const [canUndo, canRedo] = [() => state.canUndo, () => state.canRedo];
  const hasItem = () => state.item !== undefined;
  return group(
    h("div", "toolbar"),
    tool("Undo", canUndo, () => state.undo()),
    tool("Redo", canRedo, () => state.redo()),
    tool("Rotate left", hasItem, () => commands.rotate(-ROTATION_STEP)),
    tool("Rotate right", hasItem, () => commands.rotate(ROTATION_STEP)),
    tool("Duplicate", hasItem, () => {
      commands.duplicate();
      canvas.showSelected();
    }),
    tool(
      "Delete",
      () => hasItem() || state.selectedSeats().length > 0,
      () => commands.remove(),
    ),
  );
}
