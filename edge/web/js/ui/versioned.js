// Saves a record against the version that its form showed.

import { hasCode } from "../api/http.js";
import { assign } from "./dom.js";
import { FormError } from "./errors.js";
import { button, linkButton } from "./form.js";

const CONFLICT =
  "This was saved elsewhere after you opened it, so nothing was saved now. Your entries are " +
  "still here, and would replace those changes.";

/** @template {{version: number}} Stored */
export class Versioned {
  #read;

  /** @param {Stored} shown @param {() => Promise<Stored>} read Reads the present version. */
  constructor(shown, read) {
    /** What the next save replaces. */
    this.stored = shown;
    this.#read = read;
  }

  /**
   * Call it from a form. After a conflict the form keeps its entries, and offers to show the other
   * changes or to replace them.
   * @param {(stored: Stored) => Promise<Stored>} write Sends `stored.version` as `if_version`.
   */
  async save(write) {
    try {
      this.stored = await write(this.stored);
      return this.stored;
    } catch (error) {
      if (!hasCode(error, "VERSION_MISMATCH", "CONFLICT")) throw error;
      const present = await this.#read();
      // `CONFLICT` has other causes too, such as a name that is taken.
      if (present.version === this.stored.version) throw error;
      throw new FormError(CONFLICT, { actions: this.#choices(present), cause: error });
    }
  }

  /** Reports a conflict before a form saves anything else, or asks for consent. */
  async ensureUnchanged() {
    const present = await this.#read();
    if (present.version === this.stored.version) return;
    throw new FormError(CONFLICT, { actions: this.#choices(present) });
  }

  /** @param {Stored} present */
  #choices(present) {
    const compare = linkButton("See them in a new tab", location.href, "secondary");
    const replace = button("Replace them", () => {
      this.stored = present;
      replace.form?.requestSubmit();
    });
    return [assign(compare, { target: "_blank" }), replace];
  }
}
