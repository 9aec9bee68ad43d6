// The hall that is being edited, with its history and what is selected.

import { seatId } from "./edits.js";
import { isBlock, seatsOf } from "./model.js";

/** @import { Hall } from "./model.js" */

const MAX_UNDO_STEPS = 200;

export class EditorState {
  /** @type {"blocks" | "seats"} */
  mode = "blocks";
  /** The id of the selected item. @type {number | undefined} */
  selected;
  /** The selected seats. @type {Set<string>} */
  seats = new Set();
  /** @type {Hall[]} */
  #past = [];
  /** @type {Hall[]} */
  #future = [];
  /** @type {string | undefined} */
  #series;
  /** @type {(() => void)[]} */
  #listeners = [];

  /** @param {Hall} hall */
  constructor(hall) {
    this.hall = hall;
  }

  get item() {
    return this.hall.items.find(({ id }) => id === this.selected);
  }

  get canUndo() {
    return this.#past.length > 0;
  }

  get canRedo() {
    return this.#future.length > 0;
  }

  /** The selected seats that still exist. */
  selectedSeats() {
    if (this.seats.size === 0) return [];
    return this.hall.items.filter(isBlock).flatMap((block) =>
      seatsOf(block)
        .flat()
        .filter((seat) => this.seats.has(seatId(block, seat.position)))
        .map((seat) => ({ block, seat })),
    );
  }

  /** @param {() => void} listener */
  subscribe(listener) {
    this.#listeners.push(listener);
  }

  notify() {
    for (const listener of this.#listeners) listener();
  }

  /**
   * @param {Hall} hall
   * @param {string} [series] Consecutive changes of a series, such as typing, are undone together.
   */
  change(hall, series) {
    if (JSON.stringify(hall) === JSON.stringify(this.hall)) return;
    if (!series || series !== this.#series) {
      this.#past = [...this.#past, this.hall].slice(-MAX_UNDO_STEPS);
    }
    [this.hall, this.#future, this.#series] = [hall, [], series];
    this.notify();
  }

  undo() {
    this.#travel(this.#past, this.#future);
  }

  redo() {
    this.#travel(this.#future, this.#past);
  }

  /** @param {Hall[]} from @param {Hall[]} to */
  #travel(from, to) {
    const hall = from.pop();
    if (!hall) return;
    to.push(this.hall);
    [this.hall, this.#series] = [hall, undefined];
    this.notify();
  }

  /** @param {number} [id] */
  select(id) {
    if (this.mode === "blocks" && this.selected === id) return;
    this.#setSelection("blocks", id, []);
  }

  /** @param {Iterable<string>} seats */
  selectSeats(seats) {
    this.#setSelection("seats", undefined, seats);
  }

  /** @param {string} id @param {boolean} [selected] */
  toggleSeat(id, selected = !this.seats.has(id)) {
    if (selected === this.seats.has(id)) return;
    this.selectSeats(selected ? [...this.seats, id] : [...this.seats].filter((it) => it !== id));
  }

  clearSelection() {
    this.#setSelection(this.mode, undefined, []);
  }

  /** @param {EditorState["mode"]} mode @param {number | undefined} id @param {Iterable<string>} seats */
  #setSelection(mode, id, seats) {
    [this.mode, this.selected, this.seats] = [mode, id, new Set(seats)];
    this.#series = undefined;
    this.notify();
  }
}
