// The user's details, their export and erasure, and signing out.

import { storeSession, userRequest } from "../api/session.js";
import { nameField } from "../ui/account-fields.js";
import { fill, h } from "../ui/dom.js";
import { saveFile } from "../ui/download.js";
import { confirmButton, field, form, submitButton } from "../ui/form.js";
import { formPage } from "../ui/layout.js";
import { passwordField } from "./auth.js";
import { accountName, unconfirmedDetails } from "./verification.js";

/** @param {import("../router.js").PageContext} context */
export async function profilePage({ query }) {
  const user = (await userRequest("GET", "/auth/me")).data;
  const status = h("p", { class: "notice success", role: "status" });
  if (query.has("confirmed")) fill(status, "Confirmed. Thank you.");
  const details = h("div", "stack");
  /** @param {typeof user} current */
  const showDetails = (current) =>
    fill(
      details,
      ...unconfirmedDetails(current),
      !current.email &&
        h("p", "notice warning", "Add an e-mail address to get your tickets and trip updates."),
      !current.email_from_issuer &&
        h(
          "a",
          { class: "centered", href: "#/profile/email" },
          current.email ? "Change e-mail address" : "Add e-mail address",
        ),
    );
  showDetails(user);
  /** @param {Record<string, string>} values */
  const save = async ({ full_name, phone }) => {
    fill(status);
    const body = { full_name, phone: phone.replace(/[\s()-]/g, "") };
    showDetails((await userRequest("PUT", "/auth/me", { body })).data);
    fill(status, `Saved. Thank you, ${full_name}.`);
  };
  const phone = field(
    "Mobile number (optional)",
    { name: "phone", type: "tel", autocomplete: "tel", value: user.phone },
    "For text messages about your bookings. Start with + and the country code.",
  );
  return formPage(
    "Your profile",
    `${user.is_guest ? "Booking without an account" : "Signed in"} as ${accountName(user)}`,
    user.is_guest && h("a", { href: "#/sign-in" }, "Sign in or create an account"),
    status,
    form(save, nameField(user.full_name), phone, submitButton("Save changes")),
    details,
    user.has_password && h("a", { class: "centered", href: "#/forgot" }, "Change password"),
    h("hr"),
    form(signOut, submitButton("Sign out", "secondary")),
    h("hr"),
    h("h2", {}, "Your data"),
    form(exportData, submitButton("Download my data", "secondary")),
    eraseButton(user.has_password),
  );
}

async function exportData() {
  const { data } = await userRequest("GET", "/auth/me/export");
  saveFile(new Blob([JSON.stringify(data, null, 2)], { type: "application/json" }), "my-data.json");
}

/** @param {boolean} hasPassword */
function eraseButton(hasPassword) {
  return confirmButton(
    "Delete account",
    "Your name, contact details and tickets are erased for good. Payment records stay without them.",
    (body) => userRequest("POST", "/auth/me/erase", { body }).then(() => storeSession(null)),
    hasPassword && passwordField("Your password"),
  );
}

/** Removes the tokens from this device even if the server cannot be reached. */
async function signOut() {
  await userRequest("POST", "/auth/logout").finally(() => storeSession(null));
}
