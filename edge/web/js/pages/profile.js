// The user's details, their export and erasure, and signing out.

import { ApiError } from "../api/http.js";
import { userRequest } from "../api/session.js";
import { removeSessions, signOut } from "../api/switch-session.js";
import { nameField } from "../ui/account-fields.js";
import { fill, h } from "../ui/dom.js";
import { saveFile } from "../ui/download.js";
import { FormError } from "../ui/errors.js";
import { confirmButton, field, form, linkButton, submitButton } from "../ui/form.js";
import { count } from "../ui/format.js";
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
  let shown = { full_name: user.full_name, phone: user.phone ?? "" };
  /** @param {Record<string, string>} values */
  const save = async ({ full_name, phone }) => {
    fill(status);
    const entered = { full_name, phone: phone.replace(/[\s()-]/g, "") };
    // An untouched field must not undo an edit in another tab.
    const body = {
      ...(full_name !== shown.full_name && { full_name }),
      ...(entered.phone !== shown.phone && { phone: entered.phone }),
    };
    showDetails((await userRequest("PUT", "/auth/me", { body })).data);
    shown = entered;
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
    erase,
    hasPassword && passwordField("Your password"),
  );
}

/** @param {Record<string, string>} body */
async function erase(body) {
  try {
    await userRequest("POST", "/auth/me/erase", { body });
  } catch (error) {
    const bookings = error instanceof ApiError && error.details.bookings;
    if (!bookings) throw error;
    const reason =
      `You still have ${count(bookings, "booking")}. Cancel each one first. If a ticket cannot be ` +
      "refunded, you can give it up on its booking's page.";
    throw new FormError(reason, { actions: [linkButton("Go to my bookings", "#/bookings")] });
  }
  removeSessions();
  location.replace("#/sign-in?deleted");
}
