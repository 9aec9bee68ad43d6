// The refund policy in the organisation's settings, and in the forms of an event and of a schedule.

import { ApiError } from "../api/http.js";
import { staffRequest } from "../console/api.js";
import { checkbox, fieldRow, select } from "../console/ui.js";
import { may, whomToAsk } from "../orgs/roles.js";
import { amountField, parseDecimal, readAmount } from "../ui/amount.js";
import { fill, h } from "../ui/dom.js";
import { FormError } from "../ui/errors.js";
import { parsedField } from "../ui/form.js";
import { Versioned } from "../ui/versioned.js";
import { UNITS, policyText, unitOf } from "./policy.js";

/** @typedef {import("#api").Schema<"RefundPolicy">} Policy */
/** @typedef {`/catalog/events/${string}` | `/operator/schedules/${string}`} Owner */
/** @typedef {{own: Policy | null, version: number}} Stored */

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

/** @param {{data: Policy, meta: {inherited: boolean, version: number}}} reply @returns {Stored} */
function storedIn({ data, meta }) {
  return { own: meta.inherited ? null : data, version: meta.version };
}

/** @param {Policy | null} a @param {Policy | null} b */
function isSame(a, b) {
  return JSON.stringify(a) === JSON.stringify(b && { ...a, ...b });
}

/** The policy of an event or a schedule, which is its own or the organisation's default. */
export class PolicyFields {
  /** What the form was opened with. */
  #shown;
  /** Whether the last save may have gone through without a reply. */
  #isUnanswered = false;
  #record;
  #currency;

  /** @param {Owner | undefined} owner Undefined while it is new. @param {string} currency */
  static async load(owner, currency) {
    const read = owner && (() => staffRequest("GET", `${owner}/refund-policy`).then(storedIn));
    const [standard, stored] = await Promise.all([
      staffRequest("GET", "/operator/refund-policy"),
      read?.(),
    ]);
    return new PolicyFields(read && stored && new Versioned(stored, read), standard.data, currency);
  }

  /**
   * @param {Versioned<Stored> | undefined} record
   * @param {Policy} standard
   * @param {string} currency
   */
  constructor(record, standard, currency) {
    this.#record = record;
    this.#shown = record?.stored.own ?? null;
    this.#currency = currency;
    const content = may("pricing") ? this.#fields(standard) : this.#description(standard);
    this.element = h("div", "stack", h("h2", {}, "Refund policy"), ...content);
  }

  /** @param {Policy} standard */
  #fields(standard) {
    const own = this.#shown;
    const follows = h("input", { type: "checkbox", name: `${PREFIX}inherited`, checked: !own });
    const inputs = h("div", "stack", ...policyInputs(own ?? standard, this.#currency));
    // The fields always show what will be saved, so editing one leaves the default.
    inputs.addEventListener("input", () => (follows.checked = false));
    follows.addEventListener("change", () => {
      if (follows.checked) fill(inputs, ...policyInputs(standard, this.#currency));
    });
    return [h("label", "checkbox", follows, "Use the organisation’s default policy"), inputs];
  }

  /** @param {Policy} standard */
  #description(standard) {
    const text = policyText({ refund_policy: this.#shown ?? standard, currency: this.#currency });
    const advice = `Your role cannot change the refund policy. ${whomToAsk("pricing")}`;
    return [h("p", {}, text), h("small", {}, advice)];
  }

  /**
   * Checks the fields and the version before their owner is saved.
   * @param {Record<string, string>} values
   * @returns {Promise<{others: Record<string, string>, save: (owner: Owner) => Promise<unknown>}>}
   */
  async read(values) {
    const others = Object.fromEntries(
      Object.entries(values).filter(([name]) => !name.startsWith(PREFIX)),
    );
    const body = this.#entered(values);
    if (isSame(body, this.#shown)) return { others, save: async () => {} };
    // After a lost reply, the check would take the form's own change for somebody else's.
    if (!this.#isUnanswered) await this.#record?.ensureUnchanged();
    return { others, save: (owner) => this.#save(owner, body) };
  }

  /** @param {Owner} owner @param {Policy | null} body */
  async #save(owner, body) {
    const path = /** @type {const} */ (`${owner}/refund-policy`);
    /** @param {typeof path | `${typeof path}?${string}`} target */
    const write = async (target) => {
      const reply = body ? staffRequest("PUT", target, { body }) : staffRequest("DELETE", target);
      return storedIn(await reply);
    };
    try {
      if (!this.#record) return await write(path);
      return await this.#record.save(({ version }) => write(`${path}?if_version=${version}`));
    } catch (error) {
      this.#isUnanswered = error instanceof ApiError && error.isUnansweredChange;
      throw error;
    }
  }

  /** Null stands for the default. @param {Record<string, string>} values */
  #entered(values) {
    if (!may("pricing")) return this.#shown;
    return `${PREFIX}inherited` in values ? null : readPolicy(values, this.#currency);
  }
}
