// A refund policy in words.

import { h } from "../ui/dom.js";
import { count, money } from "../ui/format.js";
import { iconNote } from "../ui/icons.js";

/** @import { Booking, Show } from "../api/types.js" */

/** @type {[string, number][]} */
export const UNITS = [
  ["day", 1440],
  ["hour", 60],
  ["minute", 1],
];

/** The largest unit in which the time is a whole number. @param {number} minutes */
export function unitOf(minutes) {
  return UNITS.find(([, size]) => minutes % size === 0) ?? UNITS[0];
}

/**
 * @param {Pick<Booking, "refund_policy" | "currency"> & {fares?: Booking["fares"]}} subject
 * @param {number} [extraFee] What a return of all its tickets costs beyond the policy's fees.
 */
export function policyText({ refund_policy: policy, currency, fares = [] }, extraFee = 0) {
  const extra = extraFee > 0 && `${money(extraFee, currency)} under the terms of an exchange`;
  const text = policy
    ? customText(policy, currency, extra)
    : refundText("until the start time", [extra]);
  const isSeason = fares.some(({ single_price }) => typeof single_price === "number");
  const season = " If you give up single dates, those you keep cost their single prices.";
  return isSeason && (policy?.refundable ?? true) ? text + season : text;
}

/** @param {string} until @param {(string | false)[]} deductions */
function refundText(until, deductions) {
  const less = deductions.filter(Boolean).join(", and ");
  return less ? `Refund ${until}, less ${less}.` : `Full refund ${until}.`;
}

/**
 * @param {NonNullable<Booking["refund_policy"]>} policy
 * @param {string} currency
 * @param {string | false} extra
 */
function customText(policy, currency, extra) {
  const { refundable, exchangeable, deadline_minutes: minutes, fee, fee_percent } = policy;
  if (!refundable && !exchangeable) return "No refund and no exchange.";
  const [unit, size] = unitOf(minutes);
  const until = `until ${minutes ? `${count(minutes / size, unit)} before ` : ""}the start time`;
  const fees = [fee && money(fee, currency), fee_percent && `${fee_percent}%`].filter(Boolean);
  const refund = refundText(until, [fees.length > 0 && `${fees.join(" and ")} per ticket`, extra]);
  const cost = policy.exchange_fee ? `${money(policy.exchange_fee, currency)} per ticket and ` : "";
  const kept = refundable ? fee_percent && `${fee_percent}% of a saving` : "A saving";
  const saving = kept ? ` ${kept} is not refunded.` : "";
  const exchange = `Exchange ${refundable ? "until then" : until} for ${cost}any higher fare.${saving}`;
  return `${refundable ? refund : "No refund."} ${exchangeable ? exchange : "No exchange."}`;
}

/** One line, or one per trip if their policies differ. @param {(Booking | Show)[]} subjects */
export function policyNotes(subjects) {
  const texts = subjects.map((subject) => policyText(subject));
  if (new Set(texts).size === 1) return iconNote("refund", texts[0]);
  const notes = subjects.map(({ title }, index) => iconNote("refund", `${title}: ${texts[index]}`));
  return h("div", "stack", ...notes);
}
