// The refund policy in the forms of an event and of a schedule.

import { staffRequest } from "../console/api.js";
import { checkbox, fieldRow, select } from "../console/ui.js";
import { amountField, parseDecimal, readAmount } from "../ui/amount.js";
import { h } from "../ui/dom.js";
import { parsedField } from "../ui/form.js";
import { UNITS, unitOf } from "./policy.js";

/** @typedef {import("#api").Schema<"RefundPolicy">} Policy */
/** @typedef {`/catalog/events/${string}` | `/operator/schedules/${string}`} Owner */

const PREFIX = "policy_";
const MAX_DEADLINE_DAYS = 365;
/** @type {Policy} */
const DEFAULT = {
  refundable: true,
  exchangeable: true,
  deadline_minutes: 0,
  fee: 0,
  fee_percent: 0,
  exchange_fee: 0,
};

export class PolicyFields {
  #stored;
  #currency;

  /** @param {Owner | undefined} owner Undefined while it is new. @param {string} currency */
  static async load(owner, currency) {
    const stored = owner ? (await staffRequest("GET", `${owner}/refund-policy`)).data : DEFAULT;
    return new PolicyFields(stored, currency);
  }

  /** @param {Policy} stored @param {string} currency */
  constructor(stored, currency) {
    this.#stored = stored;
    this.#currency = currency;
    const [, size] = unitOf(stored.deadline_minutes || 60);
    const units = UNITS.map(([unit, value]) => ({
      value: `${value}`,
      label: `${unit}s before the start`,
    }));
    /** @param {string} label @param {"fee" | "exchange_fee"} name */
    const fee = (label, name) =>
      amountField(label, { name: PREFIX + name, currency, amount: stored[name], required: false });
    /** @param {string} label @param {string} name @param {number} value */
    const whole = (label, name, value) =>
      parsedField(
        label,
        { name: PREFIX + name, value, inputmode: "numeric" },
        (text) => `${parseDecimal(text, 0)}`,
      );
    /** @param {string} label @param {"refundable" | "exchangeable"} name */
    const option = (label, name) => checkbox(label, { name: PREFIX + name, checked: stored[name] });
    this.element = h(
      "div",
      "stack",
      h("h2", {}, "Refund policy"),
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
        whole("Deadline", "deadline", stored.deadline_minutes / size),
        select("Counted in", { name: `${PREFIX}unit`, value: `${size}` }, units),
      ),
      fieldRow(
        fee("Return fee", "fee"),
        whole("Return fee (%)", "fee_percent", stored.fee_percent),
        fee("Exchange fee", "exchange_fee"),
      ),
    );
  }

  /**
   * Checks the fields before their owner is saved.
   * @param {Record<string, string>} values
   * @returns {{others: Record<string, string>, save: (owner: Owner) => Promise<unknown>}}
   */
  read(values) {
    /** @param {string} name */
    const text = (name) => values[PREFIX + name].trim() || "0";
    const body = {
      refundable: `${PREFIX}refundable` in values,
      exchangeable: `${PREFIX}exchangeable` in values,
      deadline_minutes: parseDecimal(text("deadline"), 0) * Number(text("unit")),
      fee: readAmount(text("fee"), this.#currency),
      fee_percent: parseDecimal(text("fee_percent"), 0),
      exchange_fee: readAmount(text("exchange_fee"), this.#currency),
    };
    if (body.fee_percent > 100) throw new Error("The return fee can be at most 100%.");
    if (body.deadline_minutes > MAX_DEADLINE_DAYS * 1440) {
      throw new Error(`The deadline can be at most ${MAX_DEADLINE_DAYS} days before the start.`);
    }
    const isSame = JSON.stringify(body) === JSON.stringify({ ...body, ...this.#stored });
    return {
      others: Object.fromEntries(
        Object.entries(values).filter(([name]) => !name.startsWith(PREFIX)),
      ),
      save: async (owner) =>
        isSame || staffRequest("PUT", `${owner}/refund-policy`, { body, idempotent: true }),
    };
  }
}
