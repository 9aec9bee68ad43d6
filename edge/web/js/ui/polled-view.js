// A page section that follows a resource by polling it.

import { sleep } from "../api/clock.js";
import { ApiError } from "../api/http.js";
import { announcePage } from "../router.js";
import { forgetEdits, isInUse, refreshWith } from "../shown-again.js";
import { fill, h, setText } from "./dom.js";
import { alertBox, describeError } from "./errors.js";

/** 30 requests a minute: half of the queue's rate limit, and a third of the general one. */
const INTERVAL_MS = 2000;
const BACKGROUND_INTERVAL_MS = 10_000;

/**
 * @typedef {object} ViewContext
 * @property {() => Promise<void>} reload Reads the resource now.
 * @property {AbortSignal} signal Aborted when this rendering is replaced.
 */

/**
 * @template T
 * @param {object} view
 * @param {() => Promise<T>} view.load
 * @param {(value: T) => string} view.key The view is rebuilt only when this changes.
 * @param {(value: T) => boolean} view.isSettled True if polling can stop. The value is still
 *   read when the page is shown again.
 * @param {(value: T) => number} [view.pauseMs] The least time until the next read.
 * @param {(value: T, context: ViewContext) => HTMLElement} view.render
 * @param {AbortSignal} signal
 */
export async function polledView({ load, key, isSettled, pauseMs, render }, signal) {
  const [content, alert] = [h("div"), alertBox()];
  /** @type {{key: string, controller: AbortController} | undefined} */
  let shown;
  let settled = false;
  let pause = 0;
  let [started, applied] = [0, 0];

  async function reload() {
    const sequence = ++started;
    const value = await load();
    if (signal.aborted || sequence < applied) return;
    applied = sequence;
    settled = isSettled(value);
    pause = pauseMs?.(value) ?? 0;
    setText(alert, "");
    if (shown?.key === key(value)) return;
    shown?.controller.abort();
    shown = { key: key(value), controller: new AbortController() };
    fill(content, render(value, { reload, signal: shown.controller.signal }));
    if (!content.isConnected) return;
    forgetEdits();
    announcePage(content);
  }

  async function poll() {
    while (!signal.aborted) {
      await sleep(Math.max(pause, document.hidden ? BACKGROUND_INTERVAL_MS : INTERVAL_MS));
      if (settled || signal.aborted) continue;
      await reload().catch(async (error) => {
        setText(alert, describeError(error));
        if (error instanceof ApiError) await sleep(error.retryAfterMs);
      });
    }
  }

  signal.addEventListener("abort", () => shown?.controller.abort());
  await reload();
  refreshWith(signal, () => {
    if (!isInUse()) reload().catch((error) => setText(alert, describeError(error)));
  });
  poll();
  return h("div", "stack", alert, content);
}
