// The refund policy in the organisation's settings, and in the forms of an event and of a schedule.

import { staffRequest } from "../console/api.js";
import { checkbox, fieldRow, select } from "../console/ui.js";
import { amountField, parseDecimal, readAmount } from "../ui/amount.js";
import { fill, h } from "../ui/dom.js";
import { FormError } from "../ui/errors.js";
import { parsedField } from "../ui/form.js";
import { UNITS, unitOf } from "./policy.js";

/** @typedef {import("#api").Schema<"RefundPolicy">} Policy */
/** @typedef {`/catalog/events/${string}` | `/operator/schedules/${string}`} Owner */

const PREFIX = "policy_";
const MAX_DEADLINE_DAYS = 365;

/** @param {Policy} policy @param {string} currency */
export function policyInputs(policy, currency) {
  const [, size] = unitOf(policy.deadline_minutes || 60);
  const units = UNITS.map(([unit, value]) => ({
    value: `${value}`,
    label: `${unit}s before the start`,
  }));
  /** @param {string} label @param {"fee" | "exchange_fee"} name */
  const fee = (label, name) =>
    amountField(label, { name: PREFIX + name, currency, amount: policy[name], required: false });
  /** @param {string} label @param {string} name @param {number} value */
  const whole = (label, name, value) =>
    parsedField(
      label,
      { name: PREFIX + name, value, inputmode: "numeric" },
      (text) => `${parseDecimal(text, 0)}`,
    );
  /** @param {string} label @param {"refundable" | "exchangeable"} name */
  const option = (label, name) => checkbox(label, { name: PREFIX + name, checked: policy[name] });
  return [
    h(
      "small",
      {},
      "Buyers see it before they pay. Tickets that are sold keep their policy. Fees are per ticket. ",
      "The percentage also applies to the saving from a cheaper exchange.",
    ),
    h(
      "div",
      {},
      option("Buyers can return tickets", "refundable"),
      option("Buyers can exchange tickets", "exchangeable"),
    ),
    fieldRow(
      whole("Deadline", "deadline", policy.deadline_minutes / size),
      select("Counted in", { name: `${PREFIX}unit`, value: `${size}` }, units),
    ),
    fieldRow(
      fee("Return fee", "fee"),
      whole("Return fee (%)", "fee_percent", policy.fee_percent),
      fee("Exchange fee", "exchange_fee"),
    ),
  ];
}

/** @param {Record<string, string>} values @param {string} currency @returns {Policy} */
export function readPolicy(values, currency) {
  /** @param {string} name */
  const text = (name) => values[PREFIX + name].trim() || "0";
  const policy = {
    refundable: `${PREFIX}refundable` in values,
    exchangeable: `${PREFIX}exchangeable` in values,
    deadline_minutes: parseDecimal(text("deadline"), 0) * Number(text("unit")),
    fee: readAmount(text("fee"), currency),
    fee_percent: parseDecimal(text("fee_percent"), 0),
    exchange_fee: readAmount(text("exchange_fee"), currency),
  };
  if (policy.fee_percent > 100) {
    throw new FormError("The return fee can be at most 100%.", { field: `${PREFIX}fee_percent` });
  }
  if (policy.deadline_minutes > MAX_DEADLINE_DAYS * 1440) {
    const reason = `The deadline can be at most ${MAX_DEADLINE_DAYS} days before the start.`;
    throw new FormError(reason, { field: `${PREFIX}deadline` });
  }
  return policy;
}

/** The policy of an event or a schedule, which is its own or the organisation's default. */
export class PolicyFields {
  #own;
  #currency;

  /** @param {Owner | undefined} owner Undefined while it is new. @param {string} currency */
  static async load(owner, currency) {
    const [standard, applied] = await Promise.all([
      staffRequest("GET", "/operator/refund-policy"),
      owner && staffRequest("GET", `${owner}/refund-policy`),
    ]);
    const own = applied && !applied.meta.inherited ? applied.data : null;
    return new PolicyFields(own, standard.data, currency);
  }

  /** @param {Policy | null} own @param {Policy} standard @param {string} currency */
  constructor(own, standard, currency) {
    this.#own = own;
    this.#currency = currency;
    const follows = h("input", { type: "checkbox", name: `${PREFIX}inherited`, checked: !own });
    const inputs = h("div", "stack", ...policyInputs(own ?? standard, currency));
    // The fields always show what will be saved, so editing one leaves the default.
    inputs.addEventListener("input", () => (follows.checked = false));
    follows.addEventListener("change", () => {
      if (follows.checked) fill(inputs, ...policyInputs(standard, currency));
    });
    this.element = h(
      "div",
      "stack",
      h("h2", {}, "Refund policy"),
      h("label", "checkbox", follows, "Use the organisation’s default policy"),
      inputs,
    );
  }

  /**
   * Checks the fields before their owner is saved.
   * @param {Record<string, string>} values
   * @returns {{others: Record<string, string>, save: (owner: Owner) => Promise<unknown>}}
   */
  read(values) {
    const body = `${PREFIX}inherited` in values ? null : readPolicy(values, this.#currency);
    const isSame = JSON.stringify(body) === JSON.stringify(this.#own && { ...body, ...this.#own });
    return {
      others: Object.fromEntries(
        Object.entries(values).filter(([name]) => !name.startsWith(PREFIX)),
      ),
      save: async (owner) => {
        if (isSame) return;
        if (body) await staffRequest("PUT", `${owner}/refund-policy`, { body });
        else await staffRequest("DELETE", `${owner}/refund-policy`);
      },
    };
  }
}
