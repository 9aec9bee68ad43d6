// A dialog that previews a change while it is entered, and applies exactly what it has previewed.

import { sleep } from "../api/clock.js";
import { hasCode } from "../api/http.js";
import { fill, h } from "../ui/dom.js";
import { describeError } from "../ui/errors.js";
import { button, moneyButton, valuesOf } from "../ui/form.js";
import { openDialog } from "./ui.js";

/** @import { Child } from "../ui/dom.js" */

/** @typedef {Record<string, string>} Values */
/**
 * @template Request, Plan
 * @typedef {object} PreviewedChange
 * @property {Child[]} fields There is no preview while one of them is invalid.
 * @property {(values: Values) => Request | null} request Null while there is nothing to preview.
 * @property {(request: Request) => Promise<{data: Plan}>} preview
 * @property {(plan: Plan, request: Request) => Child[]} view
 * @property {(request: Request, plan: Plan, values: Values) => Promise<unknown>} apply It takes
 *   from `values` only what does not affect the plan, such as a consent.
 * @property {(plan: Plan) => boolean} [canApply]
 * @property {(outcome: HTMLElement) => Child[]} [below] What follows the fields.
 */

/** Keeps typing within the API's rate limit. */
const TYPING_PAUSE_MS = 250;
const OUTDATED = "The bookings have changed. Check the new plan, then confirm again.";

/**
 * @template Request, Plan
 * @param {string} title
 * @param {string} action
 * @param {PreviewedChange<Request, Plan>} change
 */
export function openPreviewDialog(title, action, change) {
  // A change of a trip can lead to refunds.
  const confirm = moneyButton(action);
  const inputs = h("div", "stack", ...change.fields);
  const outcome = h("div", { class: "stack", role: "status" });
  /** @type {{request: Request, plan: Plan} | undefined} */
  let shown;
  /** The latest request, as JSON. */
  let wanted = "";
  let loads = 0;

  const readRequest = () =>
    confirm.form && !inputs.querySelector(":invalid")
      ? change.request(valuesOf(confirm.form))
      : null;
  const isEdited = () => JSON.stringify(readRequest()) !== wanted;

  /** @returns {Promise<void>} */
  async function load(pauseMs = 0) {
    const [own, request] = [++loads, readRequest()];
    wanted = JSON.stringify(request);
    shown = undefined;
    confirm.disabled = true;
    fill(outcome);
    await sleep(pauseMs);
    if (request === null || own !== loads) return;
    try {
      const { data: plan } = await change.preview(request);
      if (own !== loads) return;
      const content = change.view(plan, request);
      // A view can fill in fields, such as the price of a renamed zone.
      if (isEdited()) return load();
      fill(outcome, ...content);
      shown = { request, plan };
      confirm.disabled = change.canApply?.(plan) === false;
    } catch (error) {
      const retry = button("Preview again", () => load());
      if (own === loads) fill(outcome, h("p", "notice danger", describeError(error)), retry);
    }
  }

  /** @param {Values} values */
  async function submit(values) {
    // A script can change a field without an event.
    if (!shown || isEdited()) return askAgain();
    await change.apply(shown.request, shown.plan, values).catch((error) => {
      if (!hasCode(error, "VERSION_MISMATCH", "BOOKINGS_AFFECTED")) throw error;
      return askAgain();
    });
  }

  async function askAgain() {
    await load();
    throw new Error(OUTDATED);
  }

  openDialog(title, confirm, submit, [inputs, ...(change.below?.(outcome) ?? [outcome])]);
  for (const type of ["input", "change"]) {
    confirm.form?.addEventListener(type, (event) => {
      if (isEdited()) load(event instanceof InputEvent ? TYPING_PAUSE_MS : 0);
    });
  }
  load();
}
