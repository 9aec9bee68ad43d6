// The link from a trip's page to an order.

import { h } from "../ui/dom.js";

/**
 * The frame makes it plain text for a role that cannot open orders.
 * @param {string | null | undefined} reference
 */
export function orderLink(reference) {
  return reference && h("a", { href: `#/console/orders/${reference}` }, reference);
}
