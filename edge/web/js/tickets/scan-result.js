// The verdict on the check-in page. The URL has the last scan's outcome and its ticket's id, from
// which a reload, Back and a second tab show it again. It never has the code, which admits.

import { ApiError, hasCode } from "../api/http.js";
import { staffCommand } from "../console/api.js";
import { read } from "../fleet/api.js";
import { keepInUrl } from "../router.js";
import { fill, h } from "../ui/dom.js";
import { describeError } from "../ui/errors.js";
import { button } from "../ui/form.js";
import { ADMITTED, admitted, earlierScan, isVerdict, refused, verdict } from "./verdict.js";

/** @import { Input, Schema } from "#api" */
/** @typedef {Input<"CheckInConditions">} Conditions */
/** @typedef {(conditions: Conditions) => Promise<{data: Schema<"Admission">}>} Send */
/**
 * @typedef {object} Door
 * @property {() => string | null} tripId
 * @property {(passengers: number) => void} onAdmitted
 * @property {() => void} onUndone
 * @property {() => void} onTriedById Runs after each attempt without a code, whatever its outcome.
 * @property {() => void} reveal Scrolls a new verdict into view.
 * @property {() => void} focusScanner
 */

/** The end of a code tells tickets apart, and admits nobody. */
const SUBJECT_CHARS = 12;

export class ScanResult {
  element = h("div", { role: "status" }, ready());
  /** As in the URL. Both are empty while there is no verdict. */
  #last;
  #door;
  #signal;

  /** @param {import("../router.js").PageContext} context @param {Door} door */
  constructor({ query, signal }, door) {
    this.#last = { scan: query.get("scan") ?? "", ticket: query.get("ticket") ?? "" };
    this.#door = door;
    this.#signal = signal;
  }

  /** @param {string} code */
  admitByCode(code) {
    return this.#admit((conditions) =>
      staffCommand("/operator/check-ins", { ...conditions, code }, code.slice(-SUBJECT_CHARS)),
    );
  }

  /** @param {string} ticket */
  admitById(ticket) {
    return this.#admit(this.#byId(ticket));
  }

  clear() {
    this.#show(ready());
  }

  showUndone() {
    this.#show(verdict("neutral", "Check-in undone", "The ticket can be used again."));
  }

  /** Shows the last scan again, with the ticket as it is now. It checks nothing in. */
  async restore() {
    const last = this.#last;
    if (!isVerdict(last.scan)) return;
    let content;
    try {
      const path = /** @type {const} */ (`/operator/check-ins/${encodeURIComponent(last.ticket)}`);
      const state = last.ticket ? await read(path) : null;
      const override = this.#retryButton("Admit anyway", this.#byId(last.ticket), true);
      content = earlierScan(last.scan, state, override, this.#door.onUndone);
    } catch (error) {
      content = hasCode(error, "TICKET_CANCELLED")
        ? earlierScan("TICKET_CANCELLED", null, null, this.#door.onUndone)
        : verdict("warning", "The last scan cannot be shown", describeError(error));
    }
    // A newer scan has its own verdict.
    if (last === this.#last) fill(this.element, content);
  }

  /**
   * @param {Send} send
   * @param {boolean} any_time Staff have confirmed a ticket for another day, or whose ride is over.
   */
  async #admit(send, any_time = false) {
    const door = this.#door;
    // The previous passenger's result must not be taken for this one's.
    this.#show(verdict("neutral", "Checking", "Please wait."));
    try {
      const { data } = await send({ trip_id: door.tripId(), any_time });
      this.#show(admitted(data, door.onUndone), ADMITTED, data.ticket.id);
      door.onAdmitted(data.ticket.admits);
    } catch (error) {
      if (error instanceof ApiError && isVerdict(error.code)) {
        const override = this.#retryButton("Admit anyway", send, true);
        this.#show(refused(error, override, door.onUndone), error.code, error.details.ticket?.id);
      } else {
        const retry = this.#retryButton("Try again", send, any_time);
        this.#show(verdict("warning", "Not checked", describeError(error), retry));
      }
    }
    door.reveal();
  }

  /** @param {string} ticket @returns {Send} */
  #byId(ticket) {
    const id = encodeURIComponent(ticket);
    return (conditions) =>
      staffCommand(`/operator/check-ins/${id}`, conditions).finally(this.#door.onTriedById);
  }

  /** @param {string} label @param {Send} send @param {boolean} any_time */
  #retryButton(label, send, any_time) {
    return button(label, () => {
      this.#door.focusScanner();
      this.#admit(send, any_time);
    });
  }

  /** @param {HTMLElement} content */
  #show(content, scan = "", ticket = "") {
    this.#last = { scan, ticket };
    fill(this.element, content);
    // A reply can arrive after the page was left.
    if (!this.#signal.aborted) keepInUrl(this.#last);
  }
}

function ready() {
  return verdict("neutral", "Ready", "The result of each scan appears here.");
}
