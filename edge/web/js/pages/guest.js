// Checkout without an account, and the link in a guest's e-mails.

import { request } from "../api/http.js";
import { currentUser, storeSession } from "../api/session.js";
import { emailField, nameField } from "../ui/account-fields.js";
import { h } from "../ui/dom.js";
import { form, linkButton, submitButton } from "../ui/form.js";
import { formPage } from "../ui/layout.js";

/** @import { Session } from "../api/types.js" */
/** @import { PageContext } from "../router.js" */

/** A show of the page that the sign-in leads back to. @param {URLSearchParams} query */
async function nextShow(query) {
  const next = query.get("next") ?? "";
  const season = /^\/seasons\/([\w-]+)/.exec(next)?.[1];
  if (season) return (await request("GET", `/season-tickets/${season}`)).data.shows.at(0)?.id;
  return /^\/(?:shows\/|queue\/|journey\?.*?\btrip=)([\w-]+)/.exec(next)?.[1];
}

/** A link for the sign-in page, if the seller allows guests. @param {URLSearchParams} query */
export async function guestOption(query) {
  const show = await nextShow(query).catch(() => null);
  const options = show ? await request("GET", `/shows/${show}/checkout`).catch(() => null) : null;
  const link = linkButton("Continue without an account", `#/guest?${query}`, "secondary");
  return options?.data.guests && h("div", "stack", link, h("hr"));
}

/** @param {PageContext} context */
export function guestPage({ query }) {
  /** @param {Record<string, string>} values */
  const submit = async ({ full_name, email }) => {
    const body = { show_id: (await nextShow(query)) ?? "", full_name, email };
    open((await request("POST", "/auth/guests", { body })).data, `${query.get("next")}`);
  };
  return formPage(
    "Continue without an account",
    "We e-mail you the tickets, and a link with which you can change or cancel them.",
    form(submit, nameField(), emailField(), submitButton("Continue")),
    h("a", { class: "centered", href: `#/sign-in?${query}` }, "Sign in instead"),
  );
}

/** Asks first, so that a link cannot replace a session unnoticed. @param {PageContext} context */
export function guestLinkPage({ id }) {
  const [booking_id, token] = id.split("/");
  const submit = async () => {
    const { data } = await request("POST", "/auth/guests/resume", { body: { booking_id, token } });
    open(data, `/bookings/${booking_id}`);
  };
  const user = currentUser();
  return formPage(
    "Your booking",
    "Show your tickets, or change or cancel them. You need no account.",
    user && !user.is_guest && h("p", "notice warning", "This signs you out of your account here."),
    form(submit, submitButton("Open booking")),
  );
}

/** @param {Session} session @param {string} route */
function open(session, route) {
  storeSession(session);
  location.replace(`#${route}`);
}
