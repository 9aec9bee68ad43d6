// The editor's drawing, and its pointer and keyboard controls.

import { assign, fill, h, setText, svg } from "../ui/dom.js";
import { count } from "../ui/format.js";
import { ROTATION_STEP } from "./commands.js";
import { drawArea, drawBlock } from "./drawing.js";
import { GRID, seatId, snap, toPlan } from "./edits.js";
import { describe, gridOf, isBlock } from "./model.js";
import { Viewport } from "./viewport.js";

/** @import { Commands } from "./commands.js" */
/** @import { Geometry } from "./geometry.js" */
/** @import { Block, Item, Point } from "./model.js" */
/** @import { EditorState } from "./state.js" */

/** @typedef {{move: (event: PointerEvent) => void, end?: () => void}} Gesture */

/** @type {Record<string, Point>} */
const ARROWS = {
  ArrowLeft: { x: -1, y: 0 },
  ArrowRight: { x: 1, y: 0 },
  ArrowUp: { x: 0, y: -1 },
  ArrowDown: { x: 0, y: 1 },
};
const DELETE_KEYS = ["Delete", "Backspace"];
/** A shorter drag is a click. */
const MIN_DRAG_PX = 4;

/** @param {Point & {rotate: number}} pose */
const transform = ({ x, y, rotate }) => `translate(${x} ${y}) rotate(${rotate})`;

export class Canvas {
  #layers = { areas: svg("g", {}), blocks: svg("g", {}) };
  image = svg(
    "svg",
    { class: "hall-canvas", role: "application", "aria-label": "Hall plan", tabindex: -1 },
    this.#layers.areas,
    this.#layers.blocks,
  );
  /** Announces what a key did. */
  status = h("p", { class: "visually-hidden", role: "status" });
  viewport = new Viewport(this.image);
  /** @type {Map<number, {element: SVGGElement, key?: string, outline?: unknown}>} */
  #drawn = new Map();
  /** The keyboard's place (x) and row (y) in the focused block. */
  #cursor = { x: 0, y: 0 };
  /** @type {Gesture | undefined} */
  #gesture;
  #state;
  #geometry;
  #commands;

  /** @param {EditorState} state @param {Geometry} geometry @param {Commands} commands */
  constructor(state, geometry, commands) {
    this.#state = state;
    this.#geometry = geometry;
    this.#commands = commands;
    const { image } = this;
    image.addEventListener("pointerdown", (event) => this.#press(event));
    image.addEventListener("pointermove", (event) => event.isPrimary && this.#gesture?.move(event));
    image.addEventListener("pointerup", (event) => event.isPrimary && this.#release(true));
    image.addEventListener("pointercancel", () => this.#release(false));
    image.addEventListener("keydown", (event) => this.#key(event) && event.preventDefault());
    image.addEventListener("wheel", (event) => {
      if (!event.ctrlKey) return;
      event.preventDefault();
      this.viewport.zoom(event.deltaY < 0 ? 1.1 : 1 / 1.1, this.viewport.pointAt(event));
    });
  }

  fit() {
    this.viewport.fit(this.#geometry.bounds(this.#state.hall.items));
  }

  /** After an item was added. */
  showSelected() {
    this.fit();
    this.#focusSelected();
  }

  #focusSelected() {
    const { selected = NaN } = this.#state;
    (this.#drawn.get(selected)?.element ?? this.image).focus({ preventScroll: true });
  }

  /** @param {Map<number, string>} problems By item. */
  render(problems) {
    const { hall, mode, selected, seats } = this.#state;
    for (const [id, { element }] of this.#drawn) {
      if (hall.items.some((item) => item.id === id)) continue;
      if (element === document.activeElement) this.image.focus({ preventScroll: true });
      element.remove();
      this.#drawn.delete(id);
    }
    for (const item of hall.items) {
      assign(this.#draw(item), {
        class: problems.has(item.id) && "invalid",
        transform: transform(item),
        tabindex: mode === "blocks" || isBlock(item) ? 0 : -1,
        "aria-label": describe(item),
        "aria-current": item.id === selected,
      });
    }
    for (const seat of this.image.querySelectorAll("[data-seat]")) {
      seat.classList.toggle("selected", seats.has(seat.getAttribute("data-seat") ?? ""));
    }
    assign(this.image, { "data-mode": mode, "aria-busy": this.#geometry.isLoading });
    if (this.viewport.isFitted) this.fit();
  }

  /** Keeps the item's element, so that it keeps the focus. @param {Item} item */
  #draw(item) {
    const { zones } = this.#state.hall;
    const drawn = this.#drawn.get(item.id) ?? { element: this.#newElement(item.id) };
    const layer = isBlock(item) ? this.#layers.blocks : this.#layers.areas;
    if (drawn.element.parentNode !== layer) layer.append(drawn.element);
    const key = JSON.stringify([{ ...item, x: 0, y: 0, rotate: 0 }, zones]);
    const outline = isBlock(item) ? this.#geometry.outline(item) : undefined;
    if (key !== drawn.key || outline !== drawn.outline) {
      const parts = isBlock(item) ? outline && drawBlock(item, outline, zones) : drawArea(item);
      fill(drawn.element, ...(parts ?? []));
    }
    this.#drawn.set(item.id, { element: drawn.element, key, outline });
    return drawn.element;
  }

  /** @param {number} id */
  #newElement(id) {
    return svg("g", { role: "group", "data-item": id });
  }

  /** @param {EventTarget | null} target */
  #itemAt(target) {
    const id =
      target instanceof Element && target.closest("[data-item]")?.getAttribute("data-item");
    return this.#state.hall.items.find((item) => `${item.id}` === id);
  }

  /** @param {PointerEvent} event */
  #press(event) {
    if (!event.isPrimary || event.button !== 0) return;
    const [item, seat] = [this.#itemAt(event.target), seatAt(event)];
    if (this.#state.mode === "seats") this.#gesture = seat ? this.#paint(seat) : this.#pan(event);
    else this.#gesture = item ? this.#drag(item, event) : this.#pan(event);
    this.image.setPointerCapture(event.pointerId);
  }

  /** @param {boolean} isComplete */
  #release(isComplete) {
    const gesture = this.#gesture;
    this.#gesture = undefined;
    if (isComplete) gesture?.end?.();
    else this.#state.notify();
  }

  /** @param {Item} item @param {PointerEvent} start @returns {Gesture} */
  #drag(item, start) {
    this.#state.select(item.id);
    const from = this.viewport.pointAt(start);
    /** @type {Point | undefined} */
    let by;
    return {
      move: (event) => {
        if (!by && !hasMoved(start, event)) return;
        this.viewport.isFitted = false;
        const to = this.viewport.pointAt(event);
        by = { x: to.x - from.x, y: to.y - from.y };
        const pose = { ...item, ...snap({ x: item.x + by.x, y: item.y + by.y }) };
        this.#drawn.get(item.id)?.element.setAttribute("transform", transform(pose));
      },
      end: () => by && this.#commands.move(by),
    };
  }

  /** Selects or deselects every seat that the pointer passes. @param {string} first */
  #paint(first) {
    const selected = !this.#state.seats.has(first);
    this.#state.toggleSeat(first, selected);
    return {
      move: (/** @type {PointerEvent} */ event) => {
        for (const seat of [...(event.getCoalescedEvents?.() ?? []), event].map(seatAt)) {
          if (seat) this.#state.toggleSeat(seat, selected);
        }
      },
    };
  }

  /** @param {PointerEvent} start @returns {Gesture} */
  #pan(start) {
    const from = this.viewport.pointAt(start);
    let moved = false;
    return {
      move: (event) => {
        moved ||= hasMoved(start, event);
        const to = this.viewport.pointAt(event);
        if (moved) this.viewport.pan({ x: to.x - from.x, y: to.y - from.y });
      },
      end: () => !moved && this.#state.mode === "blocks" && this.#state.clearSelection(),
    };
  }

  /** Returns whether the key had a meaning. @param {KeyboardEvent} event */
  #key(event) {
    const item = this.#itemAt(event.target);
    if (event.key === "Escape") this.#state.clearSelection();
    else if (this.#state.mode === "seats" && DELETE_KEYS.includes(event.key)) this.#removeSeats();
    else if (!item || event.altKey) return false;
    else if (this.#state.mode === "blocks") return this.#blockKey(item, event);
    else return isBlock(item) && this.#seatKey(item, event.key);
    return true;
  }

  /** @param {Item} item @param {KeyboardEvent} event */
  #blockKey(item, { key, shiftKey, ctrlKey, metaKey }) {
    const [commands, step] = [this.#commands, shiftKey ? 5 * GRID : GRID];
    const move = () => commands.move({ x: ARROWS[key].x * step, y: ARROWS[key].y * step }, "move");
    /** @type {Record<string, () => void>} */
    const actions =
      ctrlKey || metaKey
        ? { d: () => commands.duplicate() }
        : {
            r: () => commands.rotate(shiftKey ? -ROTATION_STEP : ROTATION_STEP),
            delete: () => commands.remove(),
            backspace: () => commands.remove(),
            enter: () => {},
            " ": () => {},
          };
    const action = key in ARROWS ? move : actions[key.toLowerCase()];
    if (!action) return false;
    this.#state.select(item.id);
    action();
    this.#focusSelected();
    const now = this.#state.item;
    const box = now && this.#geometry.bounds([now]);
    if (box) this.viewport.reveal(box);
    const place = now && `${describe(now)} at ${now.x}, ${now.y}, rotated ${now.rotate} degrees`;
    setText(this.status, place ?? `${describe(item)} deleted`);
    return true;
  }

  #removeSeats() {
    setText(this.status, `${count(this.#state.selectedSeats().length, "seat")} deleted`);
    this.#commands.remove();
  }

  /** @param {Block} block @param {string} key */
  #seatKey(block, key) {
    const by = key === " " || key === "Enter" ? { x: 0, y: 0 } : ARROWS[key];
    if (!by) return false;
    const rows = gridOf(block);
    /** @param {number} value @param {unknown[]} list */
    const within = (value, list) => Math.max(0, Math.min(list.length - 1, value));
    const { x, y } = this.#cursor;
    this.#cursor = { x: within(x + by.x, rows[0]), y: within(y + by.y, rows) };
    const seat = rows[this.#cursor.y][this.#cursor.x];
    const id = seatId(block, seat.position);
    if (!(key in ARROWS) && !seat.deleted) this.#state.toggleSeat(id);
    this.image.querySelector(".cursor")?.classList.remove("cursor");
    this.image.querySelector(`[data-seat="${id}"], [data-gap="${id}"]`)?.classList.add("cursor");
    const point = this.#geometry.outline(block)?.rows[this.#cursor.y]?.[this.#cursor.x];
    const at = point && toPlan(block, point);
    if (at) this.viewport.reveal({ x0: at.x, y0: at.y, x1: at.x, y1: at.y });
    const state = this.#state.seats.has(id) ? "selected" : "not selected";
    setText(
      this.status,
      `Row ${seat.row}, seat ${seat.number}, ${seat.deleted ? "deleted" : state}`,
    );
    return true;
  }
}

/** @param {PointerEvent} event */
function seatAt({ clientX, clientY }) {
  return document
    .elementFromPoint(clientX, clientY)
    ?.closest("[data-seat]")
    ?.getAttribute("data-seat");
}

/** @param {PointerEvent} from @param {PointerEvent} to */
function hasMoved(from, to) {
  return Math.hypot(to.clientX - from.clientX, to.clientY - from.clientY) >= MIN_DRAG_PX;
}
