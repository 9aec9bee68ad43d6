// Shown in place of a page that cannot be loaded.

import { hasCode } from "../api/http.js";
import { currentUser } from "../api/session.js";
import { signOut } from "../api/switch-session.js";
import { signInLink } from "../router.js";
import { h } from "../ui/dom.js";
import { describeError, waysForward } from "../ui/errors.js";
import { button, form, linkButton, submitButton } from "../ui/form.js";
import { statusCard } from "../ui/layout.js";

export const GUEST_TICKETS =
  "Tickets bought without an account open from the link in their e-mail.";

/** @param {...HTMLElement} ways Other ways to the page. */
export function notFoundPage(...ways) {
  const text = "The link may be out of date, or belong to another account.";
  const search = linkButton("Find tickets", "#/");
  const card = statusCard("search", "Page not found", text, ...ways, search);
  return h("div", "container page narrow", card);
}

/** For a link to something personal, such as a booking, that the present user does not have. */
export function otherAccountPage() {
  const hint = location.hash.startsWith("#/bookings/") ? [h("p", "muted", GUEST_TICKETS)] : [];
  return notFoundPage(...hint, otherAccountButton());
}

/** Leads to the sign-in and back, on a page that needs a user. */
export function otherAccountButton() {
  if (currentUser()?.is_guest) return linkButton("Sign in", signInLink(), "secondary");
  return form(signOut, submitButton("Sign in with another account", "secondary"));
}

/** @param {unknown} error */
export function errorPage(error) {
  if (hasCode(error, "NOT_FOUND")) return notFoundPage();
  const retry = button("Try again", () => location.reload());
  const [way = retry] = waysForward(error);
  const card = statusCard("alert", "This page did not load", describeError(error), way);
  return h("div", "container page narrow", card);
}
