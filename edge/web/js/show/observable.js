/** State that views redraw from. */
export class Observable {
  /** @type {(() => void)[]} */
  #listeners = [];

  /**
   * Calls `listener` now and after every change.
   * @param {() => void} listener
   */
  subscribe(listener) {
    this.#listeners.push(listener);
    listener();
  }

  notify() {
    for (const listener of this.#listeners) listener();
  }
}
