// The buyer limits and the risk rules.

import { panel } from "../console/ui.js";
import { RuleEditor, languageHelp } from "../pricing/rule-editor.js";
import { saveForm } from "../pricing/save-form.js";
import { ruleScope } from "../pricing/scope.js";
import { h } from "../ui/dom.js";
import { field } from "../ui/form.js";
import { Versioned } from "../ui/versioned.js";
import { fraudPage } from "./page.js";

/** @import { Schema } from "#api" */

/** @type {[keyof Schema<"BuyerLimits">, string, string][]} */
const LIMITS = [
  ["orders_per_hour", "Reservations per hour", "Paid or not."],
  ["tickets_per_day", "Tickets per day", "Paid or still held, over all trips."],
  ["unpaid_tickets", "Unpaid tickets at a time", "Allow for groups and return trips."],
  [
    "unpaid_seat_minutes_per_day",
    "Unpaid seat-minutes per day",
    "Four seats held for ten minutes and not paid for use 40.",
  ],
];

const FIELDS = [
  { key: "when", label: "Condition" },
  {
    key: "decision",
    label: "Decision",
    options: [
      { value: "review", label: "Hold for review" },
      { value: "deny", label: "Deny and refund" },
      { value: "allow", label: "Allow" },
    ],
  },
];

/** @type {Schema<"RiskRule">[]} */
const EXAMPLES = [
  { name: "", when: "", decision: "review" },
  {
    name: "Large first order",
    when: "amount > 30000 && confirmed_bookings == 0",
    decision: "review",
  },
  { name: "Many declined payments", when: "failed_payments_last_day >= 5", decision: "deny" },
  { name: "Regular customer", when: "confirmed_bookings >= 10", decision: "allow" },
];

/** @param {import("../console/frame.js").ConsoleContext} context */
export async function policyPage(context) {
  const scope = ruleScope(context, "/fraud/rules");
  const read = async () => (await scope.request("GET", "/operator/fraud")).data;
  const saved = await read();
  const record = new Versioned(saved, read);
  const editor = new RuleEditor(saved.rules, FIELDS, EXAMPLES);
  /** @param {Record<string, string>} values */
  const save = async (values) => {
    const limits = LIMITS.map(([name]) => [name, values[name] ? Number(values[name]) : null]);
    const policy = { limits: Object.fromEntries(limits), rules: editor.rules };
    await record.save(async ({ version }) => {
      const body = { ...policy, if_version: version };
      return (await scope.request("PUT", "/operator/fraud", body).catch(editor.locate)).data;
    });
  };
  const range = { type: "number", min: 1, max: 1_000_000 };
  const fields = LIMITS.map(([name, label, hint]) => {
    const placeholder =
      name === "unpaid_tickets" ? `${saved.unpaid_places_per_trip} per trip` : "No limit";
    return field(label, { name, value: saved.limits[name], placeholder, ...range }, hint);
  });
  const order =
    "After a payment, the first rule whose condition holds decides. Without one, the order is allowed.";
  const hook = "This shop also asks an external risk service. The stricter decision applies.";
  return fraudPage(
    scope,
    "/fraud/rules",
    saveForm(
      "Save limits and rules",
      save,
      panel("Limits per buyer", h("div", "limit-fields", ...fields)),
      panel(
        "Risk rules",
        h("p", "muted", order),
        saved.has_hook && h("p", "notice info", hook),
        editor.element,
      ),
    ),
    languageHelp(saved.variables),
  );
}
