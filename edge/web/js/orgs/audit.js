// Searching and verifying an audit log.

import { shop } from "../api/shop.js";
import { staffRequest } from "../console/api.js";
import { consolePage, panel, table } from "../console/ui.js";
import { assign, fill, h } from "../ui/dom.js";
import { field, form, submitButton } from "../ui/form.js";
import { count, dateAndTime, dayBounds } from "../ui/format.js";
import { pager } from "../ui/layout.js";

/** @import { Schema } from "#api" */
/** @typedef {Schema<"AuditEntry">} Entry */
/** @typedef {"/admin/audit" | "/orgs/audit"} LogRoute */

/**
 * @param {LogRoute} api The log's route.
 * @param {string} path The page's path below #/console.
 * @param {URLSearchParams} query
 */
export async function auditPage(api, path, query) {
  const { q = "", date = "", page = "1" } = Object.fromEntries(query);
  const filter = new URLSearchParams({ q, page });
  if (Date.parse(date) > 0) {
    const [after, before] = dayBounds(date);
    filter.set("after", after);
    filter.set("before", before);
  }
  const { data, meta } = await staffRequest("GET", `${api}?${filter}`);
  const search = form(
    (values) => location.assign(`#/console${path}?${new URLSearchParams(values)}`),
    h(
      "div",
      "filters",
      field("Action, subject or detail", { name: "q", type: "search", maxlength: 200, value: q }),
      field("Date", { name: "date", type: "date", max: "2999-12-31", value: date }),
      submitButton("Search", "secondary"),
    ),
  );
  return consolePage(
    "Audit log",
    { intro: `Sensitive actions, newest first. Times are in ${shop.time_zone}.` },
    search,
    entryTable(data),
    pager(meta, `/console${path}`, query),
    verifyPanel(api),
  );
}

/** @param {Entry[]} entries */
function entryTable(entries) {
  /** @param {Entry} entry */
  const subject = (entry) =>
    h("div", "identifier", entry.subject, h("small", {}, describe(entry.details)));
  /** @param {Entry} entry */
  const actor = ({ user_name, user_id }) =>
    user_name ?? (user_id ? h("span", "identifier", user_id) : "System");
  /** @param {Entry} entry */
  const origin = ({ client_address, user_agent }) =>
    h("div", "identifier", client_address, h("small", {}, user_agent));
  return table(
    "Audit log",
    [
      { label: "No.", cell: ({ sequence }) => `${sequence}`, numeric: true },
      { label: "Time", cell: ({ created_at }) => dateAndTime(created_at) },
      { label: "By", cell: actor },
      { label: "Action", cell: ({ action }) => h("strong", {}, action) },
      { label: "Subject", cell: subject },
      { label: "From", cell: origin },
    ],
    entries,
    "No entries match.",
  );
}

/** @param {unknown} details */
function describe(details) {
  if (typeof details !== "object") return `${details}`;
  return Object.entries(details ?? {})
    .filter(([, value]) => value !== null)
    .map(([name, value]) => `${name}: ${typeof value === "string" ? value : JSON.stringify(value)}`)
    .join(", ");
}

/** @param {LogRoute} api */
function verifyPanel(api) {
  const result = h("p", { class: "notice", role: "status" });
  /** @param {Record<string, string>} values */
  const verify = async ({ hash }) => {
    fill(result);
    /** @type {Schema<"AuditVerification">} */
    let state;
    let after = 0;
    do {
      const query = new URLSearchParams({ after: `${after}` });
      if (hash.trim()) query.set("contains", hash);
      state = (await staffRequest("GET", `${api}/verify?${query}`)).data;
      after = state.verified_through;
    } while (state.intact && after < state.entries);
    const summary = `The log is intact after ${count(state.entries, "action")}. Newest hash: `;
    fill(
      assign(result, `notice ${state.intact ? "success" : "danger"}`),
      state.intact ? summary : `The log was altered: ${state.problem}.`,
      state.intact && h("span", "identifier", state.hash),
    );
  };
  const hint =
    "Save the newest hash elsewhere. Entering it later shows that the log was not replaced.";
  return panel(
    "Integrity",
    h(
      "p",
      "muted",
      "Each entry includes the hash of the one before, so a change breaks the chain.",
    ),
    result,
    form(
      verify,
      field("Saved hash (optional)", { name: "hash", autocomplete: "off" }, hint),
      submitButton("Verify the log"),
    ),
  );
}
