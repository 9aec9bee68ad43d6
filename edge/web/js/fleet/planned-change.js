// A dialog that shows the plan of a change, asks for consent to its losses, and applies only that.

import { hasCode } from "../api/http.js";
import { openDialog } from "../console/ui.js";
import { reloadPage } from "../router.js";
import { fill, h } from "../ui/dom.js";
import { describeError } from "../ui/errors.js";
import { submitButton } from "../ui/form.js";
import { planView } from "./swap-plan.js";

/** @import { Child } from "../ui/dom.js" */
/** @import { SwapPlan } from "./swap-plan.js" */

/** @typedef {Record<string, string>} Values */
/** @typedef {{force: boolean, plan_id: string | null | undefined}} Consent */
/**
 * @typedef {object} PlannedChange
 * @property {Child[]} fields The plan is read again when one of their lists changes.
 * @property {(values: Values) => Promise<{data: SwapPlan}>} preview
 * @property {(values: Values, consent: Consent) => Promise<unknown>} apply
 */

/** @param {string} title @param {string} action @param {PlannedChange} change */
export function openPlannedChange(title, action, { fields, preview, apply }) {
  const confirm = submitButton(action);
  const inputs = h("div", "stack", ...fields);
  const outcome = h("div", { class: "stack", role: "status" });
  /** @type {Consent["plan_id"]} */
  let planId;
  let previews = 0;
  const refresh = async () => {
    const own = ++previews;
    confirm.disabled = true;
    if (inputs.querySelector(":invalid")) return void fill(outcome);
    try {
      const values = Object.fromEntries(new FormData(confirm.form ?? undefined));
      const { data } = await preview(/** @type {Values} */ (values));
      if (own !== previews) return;
      planId = data.plan_id;
      fill(outcome, ...planView(data));
      confirm.disabled = false;
    } catch (error) {
      if (own === previews) fill(outcome, h("p", "notice danger", describeError(error)));
    }
  };
  /** @param {Values} values */
  const submit = async (values) => {
    try {
      await apply(values, { force: Boolean(values.force), plan_id: planId });
    } catch (error) {
      if (!hasCode(error, "VERSION_MISMATCH", "BOOKINGS_AFFECTED")) throw error;
      await refresh();
      throw new Error("The bookings have changed. Check the new plan, then confirm again.", {
        cause: error,
      });
    }
    reloadPage();
  };
  for (const list of inputs.querySelectorAll("select")) list.addEventListener("change", refresh);
  openDialog(title, confirm, submit, [inputs, outcome]);
  refresh();
}
