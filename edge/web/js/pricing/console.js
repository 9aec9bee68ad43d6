// The console's page for price rules.

import { consolePage, panel } from "../console/ui.js";
import { h } from "../ui/dom.js";
import { money } from "../ui/format.js";
import { Versioned } from "../ui/versioned.js";
import { RuleEditor, languageHelp } from "./rule-editor.js";
import { saveForm } from "./save-form.js";
import { ruleScope } from "./scope.js";
import { whatIf } from "./what-if.js";

/** @type {import("../console/frame.js").Section[]} */
export const sections = [
  {
    label: "Pricing",
    path: "/pricing",
    permission: "pricing",
    routes: [{ path: /^\/pricing$/, page: pricingPage }],
  },
];

const EXAMPLES = [
  { name: "", when: "", price: "price" },
  { name: "Children pay half", when: "passenger == 'child'", price: "price / 2" },
  { name: "Early bird", when: "days_to_departure >= 21", price: "price * 80 / 100" },
  { name: "Nearly full", when: "occupancy_percent >= 80", price: "price * 125 / 100" },
];

/** @param {import("../console/frame.js").ConsoleContext} context */
async function pricingPage(context) {
  const scope = ruleScope(context, "/pricing");
  const read = async () => (await scope.request("GET", "/operator/pricing")).data;
  const saved = await read();
  const record = new Versioned(saved, read);
  const editor = new RuleEditor(saved.rules, ruleFields(context.org.currency), EXAMPLES);
  const preview = await whatIf(scope, editor, context.org.currency);
  const save = async () => {
    await record.save(async ({ version }) => {
      const body = { rules: editor.rules, if_version: version };
      return (await scope.request("PUT", "/operator/pricing", body).catch(editor.locate)).data;
    });
    preview.refresh();
  };
  const explanation =
    "Each ticket starts at its zone's price. Every rule whose condition holds then sets a new" +
    " price, from top to bottom. A fixed price lowers a zone's own price only if the rule names" +
    " the zone. If a rule fails, the ticket is not sold.";
  return consolePage(
    scope.title("Pricing"),
    {
      intro: "Rules adjust your prices. A reservation keeps the price at which it was made.",
      actions: [scope.switcher],
    },
    panel("Rules", h("p", "muted", explanation), saveForm("Save rules", save, editor.element)),
    preview.element,
    languageHelp(saved.variables),
  );
}

/** @param {string} currency */
function ruleFields(currency) {
  /** @param {string} source */
  const hint = (source) => {
    const amount = /^\s*\d{1,10}\s*$/.test(source) ? Number(source) : 100;
    return `In minor units: ${amount} is ${amount ? money(amount, currency) : "free"}.`;
  };
  return [
    { key: "when", label: "Condition", placeholder: "Always" },
    { key: "price", label: "New price", hint },
  ];
}
