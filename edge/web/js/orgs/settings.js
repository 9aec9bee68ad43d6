// Creating an organisation, and changing its details and its default refund policy.

import { policyInputs, readPolicy } from "../after-sale/policy-fields.js";
import { userCommand } from "../api/session.js";
import { shop } from "../api/shop.js";
import { openOrg, staffRequest } from "../console/api.js";
import { checkbox, consolePage, fieldRow, panel, select, textArea } from "../console/ui.js";
import { reloadPage } from "../router.js";
import { parseDecimal } from "../ui/amount.js";
import { h } from "../ui/dom.js";
import { field, form, parsedField, submitButton } from "../ui/form.js";
import { formPage } from "../ui/layout.js";
import { Versioned } from "../ui/versioned.js";
import { CurrencySteps, currencyField } from "./currency.js";

/** @param {{name?: string, time_zone: string, currency: string}} org */
function orgFields({ name, time_zone, currency }) {
  const zones = [...new Set([...Intl.supportedValuesOf("timeZone"), time_zone || "UTC"])]
    .sort()
    .map((value) => ({ value, label: value.replaceAll("_", " ") }));
  // An organisation without a time zone starts with an empty choice, which cannot be saved.
  if (!time_zone) zones.unshift({ value: "", label: "Choose a time zone" });
  return [
    field("Organisation name", { name: "name", required: true, maxlength: 100, value: name }),
    select("Time zone", { name: "time_zone", required: true, value: time_zone }, zones),
    currencyField("Currency", currency),
  ];
}

/** @param {import("../console/frame.js").Org} org */
function sellerFields({ name, seller, reply_to, guest_checkout }) {
  const rate = {
    name: "rate",
    "data-field": "tax_percent",
    inputmode: "decimal",
    value: seller.tax_percent,
  };
  return [
    h("h2", {}, "Buyers"),
    field(
      "Reply address",
      { name: "reply_to", type: "email", value: reply_to },
      "Replies to e-mails about your bookings go here.",
    ),
    checkbox("Allow checkout without an account", { name: "guests", checked: guest_checkout }),
    h("h2", {}, "Receipts"),
    field("Legal name", {
      name: "legal_name",
      maxlength: 100,
      placeholder: name,
      value: seller.legal_name,
    }),
    textArea("Postal address", { name: "address", rows: 3, maxlength: 200, value: seller.address }),
    fieldRow(
      parsedField(
        "Tax rate (%)",
        rate,
        (text) => `${readPercent(text)}`,
        "Included in your prices.",
      ),
      field(
        "Tax name",
        { name: "tax_name", maxlength: 20, value: seller.tax_name },
        "Such as VAT or HST.",
      ),
      field("Tax ID", { name: "tax_id", maxlength: 40, value: seller.tax_id }),
    ),
    h("small", {}, "Receipts of earlier orders keep the details that they had."),
  ];
}

/** @param {string} text */
function readPercent(text) {
  const percent = parseDecimal(text.replace(/%\s*$/, ""), 3) / 1000;
  if (percent > 100) throw new Error("A tax rate is at most 100%.");
  return percent;
}

export function newOrgPage() {
  /** @param {Record<string, string>} values */
  const create = async ({ name, time_zone, currency }) => {
    openOrg((await userCommand("/orgs", { name, time_zone, currency })).data.id);
  };
  const time_zone = Intl.DateTimeFormat().resolvedOptions().timeZone ?? shop.time_zone;
  const fields = orgFields({ time_zone, currency: "EUR" });
  return formPage(
    "Create an organisation",
    `Sell your trips or events on ${shop.name}. To join an organisation, ask it for an invitation.`,
    form(create, ...fields, submitButton("Create organisation")),
  );
}

/** @param {import("../console/frame.js").Org} org @param {() => void} showSaved */
function detailsForm(org, showSaved) {
  const record = new Versioned(org, async () => (await staffRequest("GET", "/orgs/current")).data);
  const steps = new CurrencySteps(org.currency);
  /** @param {Record<string, string>} values */
  const save = async ({ name, time_zone, currency, reply_to, guests, rate, ...texts }) => {
    const seller = { ...texts, tax_percent: rate.trim() ? readPercent(rate) : null };
    const entries = {
      name,
      time_zone,
      currency,
      reply_to,
      guest_checkout: Boolean(guests),
      seller,
    };
    await record.save(async ({ version }) => {
      const body = { ...entries, if_version: version };
      return (await staffRequest("PUT", "/orgs/current", { body }).catch(steps.show)).data;
    });
    showSaved();
  };
  return form(
    save,
    ...orgFields({ ...org, time_zone: org.has_time_zone ? org.time_zone : "" }),
    steps.element,
    h(
      "small",
      {},
      "Existing trips keep their time zone. The currency can change while nothing has a price in it.",
    ),
    ...sellerFields(org),
    submitButton("Save changes"),
  );
}

/** @param {string} currency @param {() => void} showSaved */
async function policyForm(currency, showSaved) {
  const path = "/operator/refund-policy";
  const { data, meta } = await staffRequest("GET", path);
  const record = new Versioned(meta, async () => (await staffRequest("GET", path)).meta);
  /** @param {Record<string, string>} values */
  const save = async (values) => {
    const body = readPolicy(values, currency);
    await record.save(
      async ({ version }) =>
        (await staffRequest("PUT", `${path}?if_version=${version}`, { body })).meta,
    );
    showSaved();
  };
  return form(save, ...policyInputs(data, currency), submitButton("Save refund policy"));
}

/** @param {import("../console/frame.js").ConsoleContext} context */
export async function settingsPage({ org, query }) {
  const showSaved = () =>
    query.has("saved") ? reloadPage() : location.replace("#/console/settings?saved");
  /** @param {string} term @param {string} value */
  const definition = (term, value) => h("div", {}, h("dt", {}, term), h("dd", {}, value));
  return consolePage(
    "Settings",
    {},
    query.has("saved") && h("p", { class: "notice success", role: "status" }, "Saved."),
    panel("Details", detailsForm(org, showSaved)),
    panel(
      "Default refund policy",
      h("p", "muted", "For all trips and shows whose schedule or event has no policy of its own."),
      await policyForm(org.currency, showSaved),
    ),
    panel(
      "For the API",
      h(
        "dl",
        "definitions",
        definition("X-Organisation", org.id),
        definition("Trip id prefix", `org.${org.id}:`),
      ),
    ),
  );
}
