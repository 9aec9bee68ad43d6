// The fields of the selected block, area or seats.

import { h } from "../ui/dom.js";
import { button } from "../ui/form.js";
import { count } from "../ui/format.js";
import {
  checkControl,
  group,
  keyedGroup,
  liveText,
  nameControl,
  numberControl,
  selectControl,
  textControl,
} from "./controls.js";
import { MAX_POSITION, markSeats, restoreSeats, turned, update, withAttribute } from "./edits.js";
import { describe, gridOf, isBlock, rowNames } from "./model.js";

/** @import { Binding, Control } from "./controls.js" */
/** @import { Geometry } from "./geometry.js" */
/** @import { Area, Block, Item, Mark } from "./model.js" */
/** @import { EditorState } from "./state.js" */

const ATTRIBUTES = {
  accessible: "Accessible",
  companion: "Companion",
  aisle: "Aisle",
  extra_legroom: "Extra legroom",
  limited_view: "Limited view",
  family: "Family",
};
const NUMBERINGS = [
  { label: "1, 2, 3", step: 1, reversed: false },
  { label: "3, 2, 1", step: 1, reversed: true },
  { label: "1, 3, 5", step: 2, reversed: false },
  { label: "5, 3, 1", step: 2, reversed: true },
];
const HELP = {
  blocks: "Select a block, table or area to edit it.",
  seats:
    "Select seats to give them a zone or attributes, or to delete them. Drag across seats to select several.",
};

/** @param {EditorState} state @param {Geometry} geometry */
export function inspector(state, geometry) {
  const hasSeats = () => state.selectedSeats().length > 0;
  const zones = () => state.hall.zones.map(({ id, name }) => [id, name]);
  return keyedGroup(
    h("section", { class: "card stack hall-inspector", "aria-label": "Selection" }),
    () => [state.mode, state.item?.id, state.item?.type, hasSeats(), zones()],
    () => {
      const { item } = state;
      if (hasSeats()) return seatFields(state);
      if (!item) return [h("h2", {}, "Nothing selected"), h("p", "muted", HELP[state.mode])];
      return [
        liveText("h2", () => describe(state.item ?? item)),
        ...(isBlock(item) ? blockFields(state, item) : areaFields(state, item)),
        poseFields(state, geometry, item),
      ];
    },
  );
}

/** @template {Item} T @param {EditorState} state @param {T} item */
function current(state, item) {
  return /** @type {T} */ (state.hall.items.find(({ id }) => id === item.id) ?? item);
}

/**
 * Returns a function that binds a field of the item.
 * @template {Item} T
 * @param {EditorState} state
 * @param {T} item
 */
function binder(state, item) {
  /** @template {keyof T & string} K @param {K} key @returns {Binding<T[K]>} */
  return (key) => ({
    get: () => current(state, item)[key],
    set: (value) => {
      const isTyped = typeof value !== "boolean" && !["zone", "attributes"].includes(key);
      state.change(update(state.hall, item.id, { [key]: value }), isTyped ? key : undefined);
    },
  });
}

/** @param {...(Control | false)} controls */
function columns(...controls) {
  return group(h("div", "hall-fields"), ...controls);
}

/** @param {EditorState} state @param {Block} block */
function blockFields(state, block) {
  const bind = binder(state, block);
  const attributes = bind("attributes");
  return [
    columns(nameControl("Section", bind("section")), zoneControl(state, bind("zone"))),
    ...(block.type === "table" ? tableFields(state, block) : rowFields(state, block)),
    restoreButton(state, block),
    attributeFields((name) => ({
      get: () => attributes.get().includes(name),
      set: (present) => attributes.set(withAttribute(attributes.get(), name, present)),
    })),
  ];
}

/** @param {EditorState} state @param {Block} block */
function rowFields(state, block) {
  const bind = binder(state, block);
  const [firstRow, aisles] = [bind("firstRow"), bind("aisles")];
  const rowName = { required: "", pattern: "[A-Za-z]|[1-9]\\d{0,2}", title: "A letter or number." };
  const list = { pattern: "[\\d,; ]*", title: "Numbers, such as 4, 12.", placeholder: "4, 12" };
  const options = NUMBERINGS.map(({ label }) => ({ value: label, label }));
  return [
    columns(
      numberControl("Rows", 1, 100, bind("rows")),
      numberControl("Seats per row", 1, 200, bind("seats")),
      textControl("First row", rowName, {
        ...firstRow,
        set: (name) => firstRow.set(name.toUpperCase()),
      }),
      numberControl("First seat", 1, 999, bind("firstSeat")),
      selectControl("Numbering", options, {
        get: () => {
          const [step, reversed] = [bind("step").get(), bind("reversed").get()];
          return NUMBERINGS.find((it) => it.step === step && it.reversed === reversed)?.label ?? "";
        },
        set: (label) => {
          const { step, reversed } = NUMBERINGS.find((it) => it.label === label) ?? block;
          state.change(update(state.hall, block.id, { step, reversed }));
        },
      }),
      numberControl("Curve (degrees)", 0, 270, bind("curve")),
    ),
    textControl("Aisles after this many seats", list, {
      get: () => aisles.get().join(", "),
      set: (text) => {
        const numbers = new Set(text.match(/[1-9]\d*/g)?.map(Number));
        aisles.set([...numbers].sort((a, b) => a - b));
      },
    }),
    ...rowNameFields(state, block),
  ];
}

/** @param {EditorState} state @param {Block} block @returns {Control[]} */
function rowNameFields(state, block) {
  const bind = binder(state, block);
  const [skipped, labels] = [bind("skipped"), bind("rowLabels")];
  const list = {
    pattern: "[,; ]*(([A-Za-z]|[1-9]\\d{0,3})([,; ]+|$))*",
    title: "Letters or numbers, such as I, O.",
    placeholder: "I, O",
  };
  const names = () => rowNames(current(state, block));
  /** @param {string} name @param {number} index */
  const nameField = (name, index) => {
    const set = (/** @type {string} */ label) => labels.set({ ...labels.get(), [index]: label });
    return nameControl(`Name of row ${name}`, { get: () => labels.get()[index] ?? "", set }, name);
  };
  return [
    textControl("Skip these row letters or numbers", list, {
      get: () => skipped.get().join(", "),
      set: (text) => skipped.set([...new Set(text.toUpperCase().match(/\w+/g))].sort()),
    }),
    group(
      h("details"),
      h("summary", {}, "Row names"),
      keyedGroup(h("div", "hall-fields"), names, () => names().map(nameField)),
    ),
  ];
}

/** @param {EditorState} state @param {Block} block @returns {Control} */
function restoreButton(state, block) {
  const element = button("", () => {
    element.closest("section")?.querySelector("input")?.focus();
    state.change(restoreSeats(state.hall, current(state, block)));
  });
  const refresh = () => {
    const deleted = gridOf(current(state, block))
      .flat()
      .filter((seat) => seat.deleted);
    element.textContent = `Restore ${count(deleted.length, "deleted seat")}`;
    element.hidden = deleted.length === 0;
  };
  return { element, refresh };
}

/** @param {EditorState} state @param {Block} table */
function tableFields(state, table) {
  const bind = binder(state, table);
  const name = bind("firstRow");
  return [
    columns(
      numberControl("Table number", 1, 999, {
        get: () => Number(name.get()),
        set: (number) => name.set(`${number}`),
      }),
      numberControl("Seats", 1, 32, bind("seats")),
      checkControl("Round", bind("round")),
      checkControl("Sold whole", bind("whole")),
    ),
  ];
}

/** @param {EditorState} state @param {Area} area */
function areaFields(state, area) {
  const bind = binder(state, area);
  const isStanding = area.type === "standing";
  return [
    nameControl(isStanding ? "Zone name" : "Label", bind("label")),
    columns(
      isStanding && numberControl("Places", 1, 1_000_000, bind("capacity")),
      isStanding && textControl("Colour", { type: "color" }, bind("color")),
      numberControl("Width", 10, 10_000, bind("width")),
      numberControl("Depth", 10, 10_000, bind("height")),
      checkControl("Round", bind("round")),
    ),
  ];
}

/** @param {EditorState} state @param {Geometry} geometry @param {Item} item */
function poseFields(state, geometry, item) {
  const bind = binder(state, item);
  /** @param {number} degrees */
  const rotate = (degrees) => {
    const now = state.item ?? item;
    state.change(update(state.hall, item.id, turned(now, geometry.box(now), degrees)), "rotate");
  };
  return group(
    h("div", "hall-fields three"),
    numberControl("X", -MAX_POSITION, MAX_POSITION, bind("x")),
    numberControl("Y", -MAX_POSITION, MAX_POSITION, bind("y")),
    numberControl("Rotation", -360, 360, { ...bind("rotate"), set: rotate }),
  );
}

/** @param {EditorState} state @param {Binding<number>} zone */
function zoneControl(state, { get, set }) {
  const options = state.hall.zones.map(({ id, name }) => ({ value: `${id}`, label: name }));
  return selectControl("Zone", options, { get: () => `${get()}`, set: (id) => set(Number(id)) });
}

/** @param {(name: string) => Parameters<typeof checkControl>[1]} bind */
function attributeFields(bind) {
  const boxes = Object.entries(ATTRIBUTES).map(([name, label]) => checkControl(label, bind(name)));
  return group(h("fieldset"), h("legend", {}, "Attributes"), columns(...boxes));
}

/** @param {EditorState} state */
function seatFields(state) {
  /** @param {(mark: Mark) => Mark} change */
  const apply = (change) => state.change(markSeats(state.hall, state.seats, change));
  const title = () => {
    const all = state.selectedSeats();
    if (all.length !== 1) return count(all.length, "seat");
    const [{ block, seat }] = all;
    const row = `${block.type === "table" ? "table" : "row"} ${seat.row}`;
    return `${block.section}, ${row}, seat ${seat.number}`;
  };
  return [
    liveText("h2", title),
    zoneControl(state, {
      get: () => {
        const zones = new Set(state.selectedSeats().map(({ seat }) => seat.zone));
        return zones.size === 1 ? [...zones][0] : NaN;
      },
      set: (zone) => apply((mark) => ({ ...mark, zone })),
    }),
    attributeFields((name) => ({
      get: () => {
        const all = state.selectedSeats();
        const open = all.filter(({ block }) => !block.attributes.includes(name));
        const marked = open.filter(({ seat }) => seat.attributes.includes(name));
        if (marked.length === open.length) return open.length > 0 || "fixed";
        return marked.length > 0 || open.length < all.length ? "mixed" : false;
      },
      set: (present) =>
        apply((mark) => ({
          ...mark,
          attributes: withAttribute(mark.attributes ?? [], name, present),
        })),
    })),
    h(
      "div",
      "toolbar",
      button("Same as block", () => apply(() => ({}))),
      button("Deselect", () => state.clearSelection()),
    ),
  ];
}
