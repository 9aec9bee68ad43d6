// A preview on a page, which is shown only while its fields are as it read them.

import { fill, h } from "./dom.js";

/** @import { Child } from "./dom.js" */

export class Preview {
  element = h("div", "stack");
  #content = h("div", "stack");
  #notice = h("p", { class: "notice warning", role: "status" });
  #endedText;
  #sources;
  /** The entries that the content was made from. @type {string | undefined} */
  #previewed;

  /**
   * @param {string} endedText Takes the place of the preview after an edit.
   * @param {...HTMLElement} sources They contain the fields.
   */
  constructor(endedText, ...sources) {
    this.#endedText = endedText;
    this.#sources = sources;
    fill(this.element, this.#notice, this.#content);
    for (const source of sources) {
      // A click can add or remove fields.
      for (const type of ["input", "change", "click"]) {
        source.addEventListener(type, () => this.#check());
      }
    }
  }

  /**
   * Call it when the fields are read. An edit while the request runs then ends the preview too.
   * @returns {(...content: Child[]) => void} Shows the result.
   */
  begin() {
    const entries = this.#entries();
    return (...content) => {
      this.#previewed = entries;
      fill(this.#content, ...content);
      this.#check();
    };
  }

  #check() {
    const hasEnded = this.#previewed !== undefined && this.#previewed !== this.#entries();
    if (hasEnded === this.#content.hidden) return;
    this.#content.hidden = hasEnded;
    fill(this.#notice, hasEnded && this.#endedText);
  }

  #entries() {
    const controls = this.#sources.flatMap((source) => [
      ...source.querySelectorAll("input"),
      ...source.querySelectorAll("select"),
      ...source.querySelectorAll("textarea"),
    ]);
    return JSON.stringify(controls.map((it) => [it.name, it.value, it.matches(":checked")]));
  }
}
