// What users are told about a failure, and how they can go on.

import { ApiError, hasCode } from "../api/http.js";
import { reloadPage, signInLink } from "../router.js";
import { h } from "./dom.js";
import { count } from "./format.js";

/** @type {Record<string, string>} */
const MESSAGES = {
  CLUSTER_CLOSED: "Bookings are paused for maintenance. Please try again later.",
  EMAIL_TAKEN: "An account with this e-mail address already exists. Sign in instead.",
  IDEMPOTENCY_MISMATCH:
    "Your earlier attempt reached the shop, although its answer was lost. So this one has " +
    "changed nothing. Check the result before you send it again.",
  INSUFFICIENT_STOCK: "There are not enough tickets left. Choose fewer, or another category.",
  MAX_PER_USER_EXCEEDED: "Together with your other bookings, this exceeds the ticket limit.",
  NAMES_CHANGED: "The seats or stops have just changed. Reload the page and choose again.",
  NOT_ENTITLED: "These seats are reserved for eligible buyers. Please choose again.",
  RESERVATION_CHANGED: "This reservation has just changed. Check it and try again.",
  RESERVATION_EXPIRED: "This reservation has expired.",
  SALE_NOT_OPEN: "The sale has not begun yet.",
  SEAT_TAKEN: "Another buyer has just reserved one of these seats. Please choose again.",
  SIGNED_OUT: "You have been signed out.",
  WRONG_CHANNEL: "These seats are not sold online. Please choose again.",
};

/** @type {Record<string, string>} */
const FIELDS = {
  email: "The e-mail address",
  full_name: "The name",
  password: "The password",
  phone: "The mobile number",
  quantity: "The number of tickets",
  reply_to: "The reply address",
  slug: "The short name",
  token: "This link",
};

const UNREACHABLE = "We could not reach the shop. Check your connection and try again.";
const UNANSWERED =
  "The shop did not answer, so this may or may not have gone through. Try again: it will not " +
  "be done twice.";
/** These stand for a whole part of the request, and not for a field. */
const REQUEST_PARTS = ["body", "path", "query"];
/** Such as `stops[2].minutes`. */
const LIST_PATH = /\b[a-z_]+\[\d+\](\.[a-z_]+)*/g;

/** A refusal in the page's own words. */
export class FormError extends Error {
  /**
   * @param {string} message
   * @param {object} options
   * @param {string} [options.field] The name of the form's field at fault.
   * @param {HTMLElement} [options.control] Instead of `field`. It can be outside the form.
   * @param {HTMLElement[]} [options.actions] Links and buttons that lead on from here.
   * @param {unknown} [options.cause]
   */
  constructor(message, { field, control, actions = [], cause }) {
    super(message, { cause });
    this.field = field;
    this.control = control;
    this.actions = actions;
  }
}

/** @param {unknown} error @param {string} [label] Of the field at fault. */
export function describeError(error, label) {
  if (!(error instanceof ApiError)) return error instanceof Error ? error.message : `${error}`;
  const { code, field } = error;
  if (code in MESSAGES) return MESSAGES[code];
  // The event that has it may be another seller's, which the user cannot see.
  if (code === "CONFLICT" && field === "slug")
    return "This short name is taken, possibly by another seller. Choose a different one.";
  const retry = `Please try again in ${count(error.retryAfterMs / 1000, "second")}.`;
  if (code === "RATE_LIMITED") return `Too many attempts. ${retry}`;
  if (error.isUnansweredChange) return UNANSWERED;
  if (code === "NETWORK") return UNREACHABLE;
  if (error.outcomeUnknown) return "The shop is unavailable right now. Please try again shortly.";
  return sentence(inWords(error, label));
}

/**
 * The API's message without the names and positions in the request's JSON.
 * @param {ApiError} error
 * @param {string} [label]
 */
function inWords({ field, message }, label) {
  const prefix = `${field}: `;
  const hasPrefix = field !== undefined && message.startsWith(prefix);
  const given = hasPrefix ? message.slice(prefix.length) : message;
  // In a layout, they point into the user's own file.
  const reason =
    field === "layout"
      ? given
      : given.replace(/ at line 1 column \d+$/, "").replace(LIST_PATH, pathInWords);
  if (!hasPrefix || REQUEST_PARTS.includes(field)) return reason;
  if (field in FIELDS) return `${FIELDS[field]} ${reason}`;
  return `${label ?? pathInWords(field)}: ${reason}`;
}

/** `stops[2].time_zone` becomes "stop 3, time zone". @param {string} path */
function pathInWords(path) {
  return path
    .replace(/(?:(?<=ss)es|s)?\[(\d+)\]/g, (_, index) => ` ${Number(index) + 1}`)
    .replace(/[._]id$/, "")
    .replaceAll(".", ", ")
    .replaceAll("_", " ");
}

/**
 * The links and buttons that lead on from an error, or from its cause.
 * @param {unknown} error
 * @returns {HTMLElement[]}
 */
export function waysForward(error) {
  if (error instanceof FormError && error.actions.length > 0) return error.actions;
  /** @param {string} label */
  const signIn = (label) => [h("a", { class: "button primary", href: signInLink() }, label)];
  if (hasCode(error, "ACCOUNT_REQUIRED")) return signIn("Sign in or create an account");
  if (hasCode(error, "SIGNED_OUT", "EMAIL_TAKEN")) return signIn("Go to sign-in");
  if (hasCode(error, "IDEMPOTENCY_MISMATCH", "NAMES_CHANGED")) return [reloadButton()];
  return error instanceof Error && error.cause ? waysForward(error.cause) : [];
}

/** The way forward from a refusal that says that the page is out of date. */
export function reloadButton() {
  const attributes = { class: "button secondary", type: "button", onclick: reloadPage };
  return h("button", attributes, "Reload the page");
}

/** @param {string} text */
export function sentence(text) {
  return text.replace(/^./, (first) => first.toUpperCase()).replace(/\.?$/, ".");
}

/**
 * A live region that takes no space while it is empty.
 * @param {string} [text]
 */
export function alertBox(text) {
  return h("p", { class: "notice danger", role: "alert" }, text);
}
