// Leads back to the steps from the pages that they link to, in this tab.

import { h } from "../ui/dom.js";

/** @param {string} orgId */
const storageKey = (orgId) => `seatgrid.steps.${orgId}`;

/** @param {string} orgId @param {string} kind The steps that the user is following. */
export function offerWayBack(orgId, kind) {
  sessionStorage.setItem(storageKey(orgId), kind);
}

/** @param {string} orgId */
export function endWayBack(orgId) {
  sessionStorage.removeItem(storageKey(orgId));
}

/** The steps that the user is following, if any. @param {string} orgId */
export function followedKind(orgId) {
  return sessionStorage.getItem(storageKey(orgId));
}

/** Nothing unless the user has come from a step. @param {string} orgId */
export function wayBack(orgId) {
  const kind = followedKind(orgId);
  if (!kind) return null;
  const link = h("a", { href: `#/console/start?runs=${kind}` }, "Back to the steps");
  return h("p", "notice info way-back", "Finished here? ", link);
}
