// Creating an organisation, and changing its details.

import { userCommand } from "../api/session.js";
import { shop } from "../api/shop.js";
import { openOrg, staffRequest } from "../console/api.js";
import { consolePage, fieldRow, panel, select } from "../console/ui.js";
import { reloadPage } from "../router.js";
import { h } from "../ui/dom.js";
import { field, form, submitButton } from "../ui/form.js";
import { formPage } from "../ui/layout.js";

/** @param {{name?: string, time_zone: string, currency: string}} org */
function orgFields({ name, time_zone, currency }) {
  /** @param {"timeZone" | "currency"} kind @param {string} present */
  const options = (kind, present) =>
    [...new Set([...Intl.supportedValuesOf(kind), present])]
      .sort()
      .map((value) => ({ value, label: value.replaceAll("_", " ") }));
  return [
    field("Organisation name", { name: "name", required: true, maxlength: 100, value: name }),
    fieldRow(
      select("Time zone", { name: "time_zone", value: time_zone }, options("timeZone", time_zone)),
      select("Currency", { name: "currency", value: currency }, options("currency", currency)),
    ),
  ];
}

export function newOrgPage() {
  /** @param {Record<string, string>} values */
  const create = async ({ name, time_zone, currency }) => {
    openOrg((await userCommand("/orgs", { name, time_zone, currency })).data.id);
  };
  const fields = orgFields({ time_zone: shop.time_zone, currency: "EUR" });
  return formPage(
    "Create an organisation",
    `Sell your trips or events on ${shop.name}. To join an organisation, ask it for an invitation.`,
    form(create, ...fields, submitButton("Create organisation")),
  );
}

/** @param {import("../console/frame.js").ConsoleContext} context */
export function settingsPage({ org, query }) {
  /** @param {Record<string, string>} body */
  const save = async (body) => {
    await staffRequest("PUT", "/orgs/current", { body });
    if (query.has("saved")) reloadPage();
    else location.replace("#/console/settings?saved");
  };
  const defaults = "The time zone and currency are defaults. Existing trips keep theirs.";
  /** @param {string} term @param {string} value */
  const definition = (term, value) => h("div", {}, h("dt", {}, term), h("dd", {}, value));
  return consolePage(
    "Settings",
    {},
    query.has("saved") && h("p", { class: "notice success", role: "status" }, "Saved."),
    panel(
      "Details",
      form(save, ...orgFields(org), h("small", {}, defaults), submitButton("Save changes")),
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
