// The dialog for a change of a trip that can take places from bookings, and so needs consent.

import { openPreviewDialog } from "../console/preview-dialog.js";
import { reloadPage } from "../router.js";
import { planView } from "./swap-plan.js";

/** @import { PreviewedChange } from "../console/preview-dialog.js" */
/** @import { SwapPlan } from "./swap-plan.js" */

/** @typedef {{force: boolean, plan_id: string | null | undefined}} Consent */

/**
 * @template Request
 * @param {string} title
 * @param {string} action
 * @param {Pick<PreviewedChange<Request, SwapPlan>, "fields" | "request" | "preview">} change
 * @param {(request: Request & Consent) => Promise<unknown>} apply
 */
export function openPlannedChange(title, action, change, apply) {
  openPreviewDialog(title, action, {
    ...change,
    view: (plan) => planView(plan),
    apply: (request, plan, values) =>
      apply({ ...request, ...consentTo(plan, values) }).then(reloadPage),
  });
}

/**
 * @param {SwapPlan} plan
 * @param {Record<string, string>} values Those of a form with the plan's view.
 * @returns {Consent}
 */
export function consentTo({ plan_id }, values) {
  return { force: Boolean(values.force), plan_id };
}
