// The organisation's members and open invitations.

import { currentUser } from "../api/session.js";
import { staffCommand, staffRequest } from "../console/api.js";
import {
  badge,
  confirmAction,
  consolePage,
  dialogButton,
  openDialog,
  panel,
  select,
  table,
} from "../console/ui.js";
import { reloadPage } from "../router.js";
import { h } from "../ui/dom.js";
import { button, field, submitButton } from "../ui/form.js";
import { dateAndTime } from "../ui/format.js";
import { assignableRoles, capitalised, loadRoles, may } from "./roles.js";

/** @import { Input, Schema } from "#api" */
/** @import { ConsoleContext, Org } from "../console/frame.js" */
/** @typedef {Schema<"StaffMember">} Member */
/** @typedef {Schema<"Invitation">} Invitation */

/** @param {ConsoleContext} context */
export async function staffPage({ org }) {
  const manages = may("people");
  const [roles, members, invitations] = await Promise.all([
    loadRoles(),
    staffRequest("GET", "/orgs/staff"),
    manages && staffRequest("GET", "/orgs/invites"),
  ]);
  const descriptions = roles.map(({ role, description }) =>
    h("div", {}, h("dt", {}, capitalised(role)), h("dd", {}, description)),
  );
  return consolePage(
    "Staff",
    { intro: `The people who work for ${org.name}.`, actions: [manages && inviteButton()] },
    memberTable(org, members.data),
    invitations && invitations.data.length > 0 && invitationPanel(org, invitations.data),
    panel("What each role can do", h("dl", "definitions", ...descriptions)),
  );
}

/** @param {string} role */
function mayAssign(role) {
  return assignableRoles().some((it) => it.role === role);
}

/** Its hint describes the chosen role. @param {string} value */
function roleField(value) {
  const roles = assignableRoles();
  /** @param {string} role */
  const describe = (role) => roles.find((it) => it.role === role)?.description ?? "";
  const options = roles.map(({ role }) => ({ value: role, label: capitalised(role) }));
  const element = select("Role", { name: "role", value }, options, describe(value));
  const [choice] = element.getElementsByTagName("select");
  const [hint] = element.getElementsByTagName("small");
  choice.addEventListener("change", () => (hint.textContent = describe(choice.value)));
  return element;
}

/** @param {Record<string, string>} values */
function readRole({ role }) {
  return /** @type {Input<"StaffRole">} */ (role);
}

function inviteButton() {
  /** @param {Record<string, string>} values */
  const invite = async (values) => {
    const body = { email: values.email, role: readRole(values) };
    const { link } = (await staffCommand("/orgs/invites", body)).data;
    if (!link) return reloadPage();
    const hint = `This shop sends no e-mail. Pass the link on to ${body.email}.`;
    const copy = field("Link", { name: "link", value: link, readonly: true }, hint);
    openDialog("Invitation created", submitButton("Done"), async () => reloadPage(), [copy]);
  };
  const email = field(
    "E-mail address",
    { name: "email", type: "email", required: true, autocomplete: "off" },
    "The link in the invitation is valid for seven days.",
  );
  return dialogButton("Invite staff", "Send invitation", invite, email, roleField("conductor"));
}

/** @param {Org} org @param {Member[]} members */
function memberTable(org, members) {
  return table(
    "Members",
    [
      { label: "Name", cell: (member) => h("strong", {}, member.full_name) },
      { label: "E-mail address", cell: (member) => member.email },
      {
        label: "Role",
        cell: ({ role }) => badge(capitalised(role), role === "owner" ? "info" : "neutral"),
      },
      { label: "Actions", cell: (member) => memberActions(org, member) },
    ],
    members,
    "This organisation has no staff. Invite an owner.",
  );
}

/** @param {Org} org @param {Member} member */
function memberActions(org, { user_id, full_name, role }) {
  const path = /** @type {const} */ (`/orgs/staff/${user_id}`);
  const change = () =>
    openDialog(
      `Role of ${full_name}`,
      submitButton("Save role"),
      (values) => staffRequest("PUT", path, { body: { role: readRole(values) } }).then(reloadPage),
      [roleField(role)],
    );
  const remove = () => staffRequest("DELETE", path).then(reloadPage);
  const leave = () => staffCommand("/orgs/leave").then(reloadPage);
  const isSelf = user_id === currentUser()?.id;
  if (!isSelf && !mayAssign(role)) return null;
  return h(
    "div",
    "toolbar",
    mayAssign(role) && button("Change role", change),
    isSelf
      ? confirmAction("Leave", `You will need a new invitation to work for ${org.name}.`, leave)
      : confirmAction("Remove", `${full_name} loses access to ${org.name} at once.`, remove),
  );
}

/** @param {Org} org @param {Invitation[]} invitations */
function invitationPanel(org, invitations) {
  /** @param {Invitation} invitation */
  const withdraw = ({ id, email, role }) =>
    mayAssign(role) &&
    confirmAction("Withdraw", `The link sent to ${email} stops working.`, () =>
      staffRequest("DELETE", `/orgs/invites/${id}`).then(reloadPage),
    );
  return panel(
    "Open invitations",
    table(
      "Open invitations",
      [
        { label: "E-mail address", cell: ({ email }) => email },
        { label: "Role", cell: ({ role }) => badge(capitalised(role)) },
        { label: "Expires", cell: ({ expires_at }) => dateAndTime(expires_at, org.time_zone) },
        { label: "Actions", cell: withdraw },
      ],
      invitations,
    ),
  );
}
