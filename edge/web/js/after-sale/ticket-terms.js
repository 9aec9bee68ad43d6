// The terms of issued tickets in words.

import { fill, h } from "../ui/dom.js";
import { loadSubject } from "./agent.js";
import { policyText } from "./policy.js";

/** @import { Booking } from "../api/types.js" */
/** @import { Agent, Subject } from "./agent.js" */

const FULL_REFUND = "Full refund until you board, because the trip has changed.";
const LIFTED = "Exchange or return without a fee, because your connection no longer works.";
const REBOOKED = "Rebooked at no charge. Full refund until you board.";

/** The terms that replace the policy, if any. @param {Booking} booking */
function specialTerms({ terms_lifted, disruption, exchange }) {
  if (terms_lifted) return LIFTED;
  if (exchange?.rebooked) return REBOOKED;
  return disruption?.full_refund ? FULL_REFUND : null;
}

/**
 * Tickets from an exchange can have fees that their policy lacks, so those are read first.
 * @param {Agent} agent
 * @param {Booking} booking
 */
export function ticketTerms(agent, booking) {
  const special = specialTerms(booking);
  if (special) return h("span", {}, special);
  if (!booking.exchange) return h("span", {}, policyText(booking));
  const element = h("span");
  loadSubject(agent, booking).then(
    (subject) => fill(element, termsText(subject)),
    () => fill(element, "Any fees are shown before a return."),
  );
  return element;
}

/** @param {Subject} subject */
export function termsText({ booking, options }) {
  const special = specialTerms(booking);
  if (special) return special;
  const { fee = 0, fee_percent = 0 } = booking.refund_policy ?? {};
  const extras = options.tickets.map(({ ticket, return_fee }) =>
    Math.max(0, return_fee - fee - Math.floor((ticket.price * fee_percent) / 100)),
  );
  const extraFee = booking.exchange ? extras.reduce((sum, extra) => sum + extra, 0) : 0;
  return policyText(booking, extraFee);
}
