// What the editor's buttons and keys do to the selection.

import { add, freePlace, remove, removeSeats, snap, turned, update } from "./edits.js";

/** @import { Geometry } from "./geometry.js" */
/** @import { Item, Point } from "./model.js" */
/** @import { EditorState } from "./state.js" */

export const ROTATION_STEP = 15;
const GAP = 15;

export class Commands {
  #state;
  #geometry;

  /** @param {EditorState} state @param {Geometry} geometry */
  constructor(state, geometry) {
    this.#state = state;
    this.#geometry = geometry;
  }

  /** Adds a copy and selects it. @param {Item} original @param {Point} [at] */
  add(original, at = freePlace(original, this.#geometry.bounds(this.#state.hall.items))) {
    const hall = add(this.#state.hall, original, at);
    this.#state.change(hall);
    this.#state.select(hall.items.at(-1)?.id);
  }

  /** Rows continue behind the original. Other copies go to its right. */
  duplicate() {
    const { item } = this.#state;
    const box = item && this.#geometry.bounds([item]);
    if (!box) return;
    const { x, y } = item;
    const isRows = item.type === "rows";
    this.add(
      item,
      isRows ? { x, y: y + box.y1 - box.y0 + GAP } : { x: x + box.x1 - box.x0 + GAP, y },
    );
  }

  /** Deletes the selected item or seats. */
  remove() {
    const { hall, item, seats } = this.#state;
    this.#state.change(item ? remove(hall, item.id) : removeSeats(hall, seats));
    this.#state.clearSelection();
  }

  /** @param {Point} by @param {string} [series] */
  move(by, series) {
    const { hall, item } = this.#state;
    if (!item) return;
    const at = snap({ x: item.x + by.x, y: item.y + by.y });
    this.#state.change(update(hall, item.id, at), series);
  }

  /** @param {number} degrees Clockwise. */
  rotate(degrees) {
    const { hall, item } = this.#state;
    if (!item) return;
    const pose = turned(item, this.#geometry.box(item), item.rotate + degrees);
    this.#state.change(update(hall, item.id, pose));
  }
}
