// Searching and verifying an audit log.

import { ignoring } from "../api/http.js";
import { shop } from "../api/shop.js";
import { staffRequest } from "../console/api.js";
import { consolePage, panel, table, withNote } from "../console/ui.js";
import { assign, fill, h } from "../ui/dom.js";
import { field, form, submitButton } from "../ui/form.js";
import { count, dateAndTime, dayBounds } from "../ui/format.js";
import { pagedList } from "../ui/paged-list.js";
import { actionOf, actionText, detailLines, labelOf } from "./audit-text.js";

/** @import { Schema } from "#api" */
/** @typedef {Schema<"AuditEntry">} Entry */
/** @typedef {"/admin/audit" | "/orgs/audit"} LogRoute */

/**
 * @param {LogRoute} api The log's route.
 * @param {string} path The page's path below #/console.
 * @param {URLSearchParams} query
 * @param {Schema<"Membership">} [org]
 */
export async function auditPage(api, path, query, org) {
  const timeZone = org?.time_zone ?? shop.time_zone;
  const { q = "", date = "" } = Object.fromEntries(query);
  const filter = new URLSearchParams(await textFilter(q.trim(), Boolean(org)));
  if (Date.parse(date) > 0) {
    const [after, before] = dayBounds(date, timeZone);
    filter.set("after", after);
    filter.set("before", before);
  }
  const { rows, pager } = await pagedList(query, (page) =>
    staffRequest("GET", `${api}?${filter}&page=${page}`),
  );
  const search = form(
    (values) => location.assign(`#/console${path}?${new URLSearchParams(values)}`),
    h(
      "div",
      "filters",
      field(org ? "Action, detail or order reference" : "Action or detail", {
        name: "q",
        type: "search",
        maxlength: 200,
        value: q,
      }),
      field("Date", { name: "date", type: "date", max: "2999-12-31", value: date }),
      submitButton("Search", "secondary"),
    ),
  );
  return consolePage(
    "Audit log",
    { intro: `Sensitive actions, newest first. Times are in ${timeZone}.` },
    search,
    entryTable(rows, timeZone, org?.currency),
    pager,
    verifyPanel(api),
  );
}

/**
 * Translates a reference or an action, as the page shows them, to what the log stores.
 * @param {string} text
 * @param {boolean} hasOrders
 * @returns {Promise<Record<string, string>>}
 */
async function textFilter(text, hasOrders) {
  if (hasOrders && /^\w{4}-\w{4}$/.test(text)) {
    const order = await staffRequest("GET", `/operator/orders/${text}`).catch(
      ignoring("NOT_FOUND"),
    );
    if (order) return { subject: order.data.id };
  }
  return { q: /^[\w -]+: [a-z ]+$/i.test(text) ? actionOf(text) : text };
}

/** @param {Entry[]} entries @param {string} timeZone @param {string} [currency] */
function entryTable(entries, timeZone, currency) {
  /** @param {Entry} entry */
  const subject = (entry) => {
    const context = { labels: entry.labels, timeZone, currency };
    const label = labelOf(entry.subject, context);
    const isOrder = currency && entry.action.startsWith("order.");
    const link = isOrder && label && h("a", { href: `#/console/orders/${label}` }, label);
    return withNote(link || label, detailLines(entry.details, context).join(", "));
  };
  /** @param {Entry} entry */
  const actor = ({ user_id, labels, client_address, user_agent }) => {
    const name = user_id ? (labels[user_id]?.text ?? "API key or erased user") : "System";
    return assign(withNote(name, client_address), { title: user_agent });
  };
  return table(
    "Audit log",
    [
      { label: "No.", cell: ({ sequence }) => `${sequence}`, numeric: true },
      { label: "Time", cell: ({ created_at }) => dateAndTime(created_at, timeZone) },
      { label: "By", cell: actor },
      { label: "Action", cell: ({ action }) => h("strong", { title: action }, actionText(action)) },
      { label: "Subject", cell: subject },
    ],
    entries,
    "No entries match.",
  );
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
