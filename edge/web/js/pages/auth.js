// Sign-in, registration and password reset. Once a session is stored, the router follows `next`.

import { request } from "../api/http.js";
import { currentUser, storeSession, userRequest } from "../api/session.js";
import { switchSession } from "../api/switch-session.js";
import { emailField, nameField, newPasswordField } from "../ui/account-fields.js";
import { fill, h } from "../ui/dom.js";
import { field, form, submitButton } from "../ui/form.js";
import { formPage } from "../ui/layout.js";
import { guestOption } from "./guest.js";

/** @import { Schema } from "#api" */
/** @import { PageContext } from "../router.js" */

/** The page that the user was going to. The mailed link opens in another tab, and lacks it. */
const AFTER_RESET_KEY = "seatgrid.after-reset";
const NEW_ACCOUNT =
  "Your password is set. The address had not been confirmed, so your account starts empty. " +
  "Tickets that you bought before stay valid, and their seller can send them again.";

/** @param {PageContext} context */
export async function signInPage({ query }) {
  return formPage(
    "Sign in",
    "Sign in to reserve seats and manage your bookings.",
    query.has("reset") && h("p", "notice success", "Your password has been changed."),
    query.has("new-account") && h("p", "notice success", NEW_ACCOUNT),
    query.has("deleted") && h("p", "notice success", "Your account has been deleted."),
    await guestOption(query),
    form(
      ({ email, password }) =>
        startSession(() => request("POST", "/auth/login", { body: { email, password } })),
      emailField(),
      passwordField("Password"),
      submitButton("Sign in"),
    ),
    alternative("", "Forgot your password?", `#/forgot?${query}`),
    h("hr"),
    alternative("New here? ", "Create an account", `#/register?${query}`),
  );
}

/** @param {PageContext} context */
export function registerPage({ query }) {
  return formPage(
    "Create an account",
    "Keep all your tickets in one place.",
    form(
      ({ full_name, email, password }) =>
        startSession(() =>
          request("POST", "/auth/register", {
            body: { full_name, email, password, send_verification: true },
          }),
        ),
      nameField(),
      emailField(),
      newPasswordField("Password"),
      submitButton("Create account"),
    ),
    alternative("Already registered? ", "Sign in", `#/sign-in?${query}`),
  );
}

/** @param {PageContext} context */
export function forgotPage({ query }) {
  const status = h("p", { class: "notice success", role: "status" });
  /** @param {Record<string, string>} values */
  const submit = async ({ email }) => {
    await request("POST", "/auth/forgot-password", { body: { email } });
    localStorage.setItem(AFTER_RESET_KEY, query.get("next") ?? "/");
    fill(status, `If ${email} has an account, a link is on its way. It is valid for an hour.`);
  };
  return formPage(
    "Reset your password",
    "We will e-mail you a link to choose a new one.",
    status,
    form(submit, emailField(), submitButton("Send link")),
    alternative("", "Back to sign in", `#/sign-in?${query}`),
  );
}

/** @param {PageContext} context */
export function resetPage({ query }) {
  /** @param {Record<string, string>} values */
  const submit = async ({ password }) => {
    const body = { token: query.get("token") ?? "", password };
    // A session shows that an account with an unverified address is this visitor's.
    const send = currentUser() ? userRequest : request;
    const { data } = await send("POST", "/auth/reset-password", { body });
    storeSession(null);
    const next = new URLSearchParams({ next: localStorage.getItem(AFTER_RESET_KEY) ?? "/" });
    localStorage.removeItem(AFTER_RESET_KEY);
    location.replace(`#/sign-in?${data.new_account ? "new-account" : "reset"}&${next}`);
  };
  return formPage(
    "Choose a new password",
    "You will be signed out on all devices.",
    form(submit, newPasswordField("New password"), submitButton("Change password")),
    alternative("Link expired? ", "Request a new one", "#/forgot"),
  );
}

/** @param {() => Promise<{data: Schema<"Session">}>} send */
function startSession(send) {
  return switchSession(async () => (await send()).data);
}

/** @param {string} label */
export function passwordField(label) {
  return field(label, {
    name: "password",
    type: "password",
    autocomplete: "current-password",
    required: true,
  });
}

/** @param {string} question @param {string} label @param {string} href */
function alternative(question, label, href) {
  return h("p", "centered muted", question, h("a", { href }, label));
}
