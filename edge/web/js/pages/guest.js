// Checkout without an account, and the link in a guest's e-mails.

import { ApiError, ignoring, request } from "../api/http.js";
import { currentUser, isLinkSession, userRequest } from "../api/session.js";
import { switchSession } from "../api/switch-session.js";
import { signOutWarning } from "../checkout/earlier-guests.js";
import { emailField, nameField } from "../ui/account-fields.js";
import { h } from "../ui/dom.js";
import { FormError } from "../ui/errors.js";
import { form, linkButton, submitButton } from "../ui/form.js";
import { formPage } from "../ui/layout.js";

/** @import { PageContext } from "../router.js" */

const INVALID_LINK =
  "This link is invalid or has expired. Use the link in our newest message, or ask the seller to " +
  "send your tickets again.";

/**
 * The shows that the page sells to which the sign-in leads back. A season has one seller, so one of
 * its dates stands for all.
 * @param {URLSearchParams} query
 */
async function nextShows(query) {
  const [path, parameters] = (query.get("next") ?? "").split("?");
  const [, page, id] = path.split("/");
  if (page === "shows" || page === "queue") return [id];
  if (page === "seasons") {
    const { shows } = (await request("GET", `/season-tickets/${id}`)).data;
    return shows.slice(0, 1).map((show) => show.id);
  }
  const trips = page === "journey" ? new URLSearchParams(parameters).getAll("trip") : [];
  return trips.map((trip) => trip.split(/[.:]/)[0]);
}

/** @param {string} show */
async function checkoutOptions(show) {
  return (await request("GET", `/shows/${show}/checkout`)).data;
}

/**
 * For the sign-in page: a link if a guest can do what the user has come for, or else why not.
 * @param {URLSearchParams} query
 */
export async function guestOption(query) {
  if (/^\/shows\/[\w-]+\/waitlist/.test(query.get("next") ?? "")) {
    return h("p", "notice info", "A waitlist needs an account.");
  }
  // The sign-in works without this option.
  const options = await nextShows(query)
    .then((shows) => Promise.all(shows.map(checkoutOptions)))
    .catch(() => []);
  if (new Set(options.map(({ seller_id }) => seller_id)).size > 1) {
    return h("p", "notice info", "A journey with several sellers needs an account.");
  }
  const link = linkButton("Continue without an account", `#/guest?${query}`, "secondary");
  return options.at(0)?.guests && h("div", "stack", link, h("hr"));
}

/** @param {PageContext} context */
export function guestPage({ query }) {
  /** @param {Record<string, string>} values */
  const submit = async ({ full_name, email }) => {
    const [show_id = ""] = await nextShows(query);
    // The same guest keeps their session, so that their reservations stay their own.
    if (!(await isPresentGuest(show_id, full_name, email))) {
      const body = { show_id, full_name, email };
      await switchSession(async () => (await request("POST", "/auth/guests", { body })).data);
    }
    location.replace(`#${query.get("next")}`);
  };
  const guest = currentUser();
  return formPage(
    "Continue without an account",
    "We e-mail you the tickets, and a link with which you can change or cancel them.",
    guest && h("p", "notice info", "Your reservations and tickets stay under My bookings."),
    form(submit, nameField(guest?.full_name), emailField(guest?.email), submitButton("Continue")),
    h("a", { class: "centered", href: `#/sign-in?${query}` }, "Sign in instead"),
  );
}

/** @param {string} show @param {string} name @param {string} email */
async function isPresentGuest(show, name, email) {
  // A link's session cannot reserve.
  if (!currentUser()?.is_guest || isLinkSession()) return false;
  const guest = (await userRequest("GET", "/auth/me").catch(ignoring("SIGNED_OUT")))?.data;
  if (guest?.full_name !== name.trim() || guest.email !== email.toLowerCase()) return false;
  return guest.id.startsWith(`guest.${(await checkoutOptions(show)).seller_id}.`);
}

/** Asks first, so that a link cannot replace a session unnoticed. @param {PageContext} context */
export function guestLinkPage({ id }) {
  const [booking_id, token] = id.split("/");
  const body = { booking_id, token };
  const submit = async () => {
    try {
      await switchSession(
        async () => (await request("POST", "/auth/guests/resume", { body })).data,
      );
    } catch (error) {
      const isInvalid = error instanceof ApiError && error.field === "token";
      throw isInvalid ? new FormError(INVALID_LINK, { cause: error }) : error;
    }
    location.replace(`#/bookings/${booking_id}`);
  };
  return formPage(
    "Your booking",
    "Show your tickets, or change or cancel them. You need no account.",
    signOutWarning(),
    form(submit, submitButton("Open booking")),
  );
}
