// The page that an invitation's link opens.

import { request } from "../api/http.js";
import { currentUser, userCommand, userRequest } from "../api/session.js";
import { openOrg } from "../console/api.js";
import { signInLink } from "../router.js";
import { h } from "../ui/dom.js";
import { form, linkButton, submitButton } from "../ui/form.js";
import { formPage } from "../ui/layout.js";
import { capitalised, loadRoles } from "./roles.js";

/** @param {import("../router.js").PageContext} context */
export async function invitationPage({ query }) {
  const body = { token: query.get("token") ?? "" };
  const { org_name, email, role } = (await request("POST", "/orgs/invites/preview", { body })).data;
  const description = (await loadRoles()).find((it) => it.role === role)?.description;
  const accept = async () => {
    openOrg((await userCommand("/orgs/invites/accept", body)).data.id);
  };
  // The stored session may have a former address.
  const user = currentUser() && (await userRequest("GET", "/auth/me")).data;
  const mismatch = `You are signed in as ${user?.email ?? user?.full_name}. Sign out in your profile and open this link again.`;
  return formPage(
    `Join ${org_name}`,
    `${email} is invited with the role ${capitalised(role)}.`,
    h("p", "notice info", h("strong", {}, "What you can do: "), description),
    user?.email === email && form(accept, submitButton("Accept invitation")),
    user && user.email !== email && h("p", "notice warning", mismatch),
    !user && linkButton("Create an account", signInLink().replace("sign-in", "register")),
    !user && linkButton("Sign in to accept", signInLink(), "secondary"),
  );
}
