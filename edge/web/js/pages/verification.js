// Confirming an e-mail address or phone number, and changing the address.

import { userRequest } from "../api/session.js";
import { reloadPage } from "../router.js";
import { fill, h } from "../ui/dom.js";
import { field, form, linkButton, submitButton } from "../ui/form.js";
import { formPage } from "../ui/layout.js";
import { passwordField } from "./auth.js";
import { otherAccountButton } from "./error.js";

/** @import { Schema } from "#api" */

/** An OIDC account can lack both. @param {Schema<"User">} user */
export function accountName({ email, full_name }) {
  return email ?? (full_name || "a buyer without a name");
}

/**
 * The page that a verification link opens. The link works once, so only a click uses it.
 * @param {import("../router.js").PageContext} context
 */
export async function verifyPage({ query }) {
  const user = (await userRequest("GET", "/auth/me")).data;
  const confirm = async () => {
    const body = { token: query.get("token") ?? "" };
    await userRequest("POST", "/auth/me/verification/confirm", { body });
    location.replace("#/profile?confirmed");
  };
  return formPage(
    "Confirm your contact details",
    `You are signed in as ${accountName(user)}. The link works only for the account that asked for it.`,
    form(confirm, submitButton("Confirm")),
    otherAccountButton(),
    h("a", { class: "centered", href: "#/profile" }, "Request a new link"),
  );
}

export async function changeEmailPage() {
  const user = (await userRequest("GET", "/auth/me")).data;
  /** @param {Record<string, string>} values */
  const submit = async ({ email, password }) => {
    await userRequest("POST", "/auth/me/email", { body: { email, password } });
    reloadPage();
  };
  const cancel = user.email ? " To cancel the change, enter your present address below." : "";
  const pending = `We sent a link to ${user.pending_email}.${cancel}`;
  return formPage(
    user.email ? "Change your e-mail address" : "Add your e-mail address",
    user.has_password
      ? `You sign in as ${user.email} until you confirm the new address.`
      : "Tickets and trip updates go to the new address once you confirm it.",
    user.pending_email && h("p", "notice info", pending),
    form(
      submit,
      field("New e-mail address", { name: "email", type: "email", required: true }),
      user.has_password && passwordField("Your password"),
      submitButton(user.email ? "Change address" : "Add address"),
    ),
    linkButton("Back to your profile", "#/profile", "secondary"),
  );
}

/**
 * Offers a link for each contact detail that is not confirmed.
 * @param {Schema<"User">} user
 */
export function unconfirmedDetails(user) {
  const email = user.pending_email ?? (!user.email_verified && user.email);
  const phone = !user.phone_verified && user.phone;
  return [email && linkForm("email", email), phone && linkForm("sms", phone)];
}

/** @param {"email" | "sms"} channel @param {string} recipient */
function linkForm(channel, recipient) {
  const status = h(
    "p",
    { class: "notice info", role: "status" },
    `${recipient} is not confirmed yet.`,
  );
  const send = async () => {
    await userRequest("POST", "/auth/me/verification", { body: { channel } });
    fill(status, `A link is on its way to ${recipient}. It is valid for 24 hours.`);
  };
  const label = channel === "sms" ? "Text me a link" : "E-mail me a link";
  return form(send, status, submitButton(label, "secondary"));
}
