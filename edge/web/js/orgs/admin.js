// The shop admin's list of all organisations.

import { userRequest } from "../api/session.js";
import { openOrg } from "../console/api.js";
import { badge, confirmAction, consolePage, openDialog, select, table } from "../console/ui.js";
import { reloadPage } from "../router.js";
import { h } from "../ui/dom.js";
import { button, field, submitButton } from "../ui/form.js";
import { dateAndTime } from "../ui/format.js";
import { pagedList } from "../ui/paged-list.js";
import { auditPage } from "./audit.js";
import { capitalised } from "./roles.js";

/** @import { Schema } from "#api" */
/** @import { PageContext } from "../router.js" */
/** @typedef {Schema<"Org">} Row */

/** @type {{label: string, path: string, page: (context: PageContext) => Promise<HTMLElement>}[]} */
export const ADMIN_PAGES = [
  { label: "All organisations", path: "/admin", page: organisationsPage },
  {
    label: "Shop audit log",
    path: "/admin/audit",
    page: ({ query }) => auditPage("/admin/audit", "/admin/audit", query),
  },
];

/** @param {PageContext} context */
async function organisationsPage({ query }) {
  const [{ rows, pager }, plans] = await Promise.all([
    pagedList(query, (page) => userRequest("GET", `/admin/orgs?page=${page}`)),
    userRequest("GET", "/orgs/plans"),
  ]);
  const options = plans.data.map(({ name }) => ({
    value: name,
    label: capitalised(name),
  }));
  /** @param {Row} org */
  const actions = (org) => {
    const { id, name, plan } = org;
    const open = () => openOrg(id);
    const change = () =>
      openDialog(
        `Plan of ${name}`,
        submitButton("Save plan"),
        ({ plan }) =>
          userRequest("PUT", `/admin/orgs/${id}/plan`, { body: { plan } }).then(reloadPage),
        [select("Plan", { name: "plan", value: plan }, options)],
      );
    return h(
      "div",
      "toolbar",
      button("Open", open),
      button("Change plan", change),
      suspensionButton(org),
    );
  };
  return consolePage(
    "All organisations",
    { intro: "As an admin you can open any organisation with an owner's rights." },
    table(
      "Organisations",
      [
        { label: "Name", cell: nameCell },
        { label: "Id", cell: ({ id }) => id },
        { label: "Plan", cell: ({ plan }) => badge(capitalised(plan)) },
        { label: "Created", cell: ({ created_at }) => dateAndTime(created_at) },
        { label: "Actions", cell: actions },
      ],
      rows,
      "No organisation has been created yet.",
    ),
    pager,
  );
}

/** @param {Row} org */
function nameCell({ name, organizer_id, suspended_at }) {
  const marks = [organizer_id && badge("Organizer"), suspended_at && badge("Suspended", "danger")];
  return h("div", "toolbar", h("strong", {}, name), ...marks);
}

/** @param {Row} org */
function suspensionButton({ id, name, suspension_reason }) {
  const path = /** @type {const} */ (`/admin/orgs/${id}/suspension`);
  if (suspension_reason) {
    const consequence = `${name} can sell again. It was suspended for: ${suspension_reason}`;
    return confirmAction("Lift suspension", consequence, () =>
      userRequest("DELETE", path).then(reloadPage),
    );
  }
  return confirmAction(
    "Suspend",
    `${name} can no longer sell or change anything. Sold tickets stay valid.`,
    ({ reason }) => userRequest("PUT", path, { body: { reason } }).then(reloadPage),
    field("Reason", { name: "reason", required: true, maxlength: 500 }, "Its staff will see this."),
  );
}
