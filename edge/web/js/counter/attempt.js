// A sale whose reply was lost. The tab has only its idempotency key, by which the server finds it.

import { forgetChange, selectedOrgId, unansweredKey } from "../api/session.js";
import { staffRequest } from "../console/api.js";
import { forgetSelection } from "../show/selection.js";

export const SALES = "/operator/counter/sales";
export const SELECTION_SCOPE = "counter";

/** Undefined unless a sale for this show has got no answer. @param {string} show */
export function attemptKey(show) {
  return unansweredKey(SALES, show, selectedOrgId());
}

/**
 * Null if the attempt has sold nothing so far. Otherwise it ends the attempt and empties its basket.
 * @param {string} show
 * @param {string} key
 */
export async function findSale(show, key) {
  const { sale } = (await staffRequest("GET", "/operator/counter/attempt", { key })).data;
  if (!sale) return null;
  forgetChange(SALES, show, selectedOrgId());
  forgetSelection(show, SELECTION_SCOPE);
  return sale;
}
