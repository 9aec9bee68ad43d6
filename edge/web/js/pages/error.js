// Shown in place of a page that cannot be loaded.

import { hasCode } from "../api/http.js";
import { h } from "../ui/dom.js";
import { describeError, waysForward } from "../ui/errors.js";
import { button, linkButton } from "../ui/form.js";
import { statusCard } from "../ui/layout.js";

export function notFoundPage() {
  const text = "The link may be out of date, or belong to another account.";
  const card = statusCard("search", "Page not found", text, linkButton("Find tickets", "#/"));
  return h("div", "container page narrow", card);
}

/** @param {unknown} error */
export function errorPage(error) {
  if (hasCode(error, "NOT_FOUND")) return notFoundPage();
  const retry = button("Try again", () => location.reload());
  const [way = retry] = waysForward(error);
  const card = statusCard("alert", "This page did not load", describeError(error), way);
  return h("div", "container page narrow", card);
}
