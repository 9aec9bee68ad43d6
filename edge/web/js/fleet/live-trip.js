// Keeps the sections of a trip's page up to date, and leaves its forms alone.

import { sleep } from "../api/clock.js";
import { reloadPage } from "../router.js";
import { fill, h, setText } from "../ui/dom.js";
import { describeError } from "../ui/errors.js";
import { read } from "./api.js";

/** @import { Trip } from "./api.js" */
/** @typedef {(trip: Trip) => HTMLElement | null | Promise<HTMLElement | null>} Render */

const INTERVAL_MS = 10_000;
/** While the refunds of a cancellation are under way. */
const SHORT_INTERVAL_MS = 2000;

export class LiveTrip {
  /** Says that the sections are out of date. */
  warning = h("p", { class: "notice warning", role: "status" });
  /** @type {((trip: Trip) => Promise<void>)[]} */
  #sections = [];
  #running = Promise.resolve();
  #signal;
  #wasLive;

  /** @param {Trip} trip @param {AbortSignal} signal */
  constructor(trip, signal) {
    /** As it was read last. */
    this.trip = trip;
    this.#signal = signal;
    this.#wasLive = isLive(trip);
    this.#poll();
  }

  /** An element that follows the trip. It is hidden while it has no content. @param {Render} render */
  async section(render) {
    const element = h("div", { hidden: true });
    /** A copy, because the frame and the user change the element. @type {Node | null} */
    let drawn = null;
    /** @param {Trip} trip */
    const draw = async (trip) => {
      const content = await render(trip);
      // Replacing equal content would take the focus from it.
      if (content?.isEqualNode(drawn)) return;
      drawn = content?.cloneNode(true) ?? null;
      fill(element, content).hidden = !content;
    };
    await draw(this.trip);
    this.#sections.push(draw);
    return element;
  }

  /** Refreshes run in turn, so that an older reply never replaces a newer one. */
  refresh() {
    this.#running = this.#running.then(() => this.#readAndDraw());
    return this.#running;
  }

  async #readAndDraw() {
    try {
      this.trip = await read(`/catalog/trips/${this.trip.id}`);
      if (this.#needsNewPage()) return reloadPage();
      await Promise.all(this.#sections.map((draw) => draw(this.trip)));
      setText(this.warning, "");
    } catch (error) {
      setText(this.warning, `This page may be out of date. ${describeError(error)}`);
    }
  }

  /** The seat map and the forms do not apply to a trip that has ended. */
  #needsNewPage() {
    // A reload would close the dialog, which may be waiting for the outcome of that very change.
    const isInDialog = document.querySelector("dialog[open]") !== null;
    return isLive(this.trip) !== this.#wasLive && !isInDialog && !this.#signal.aborted;
  }

  async #poll() {
    for (;;) {
      await sleep(isRefunding(this.trip) ? SHORT_INTERVAL_MS : INTERVAL_MS);
      if (this.#signal.aborted) return;
      if (!document.hidden) await this.refresh();
    }
  }
}

/** Whether staff can still change it. @param {Trip} trip */
export function isLive({ state }) {
  return state !== "cancelled" && state !== "removed";
}

/** @param {Trip} trip */
function isRefunding({ state, refunds, unrefunded, displaced }) {
  if (state !== "cancelled" || !refunds || displaced) return false;
  const isSending = refunds.due > 0 && refunds.open_issues === 0;
  return isSending || refunds.confirmed_bookings > (unrefunded?.count ?? 0);
}
