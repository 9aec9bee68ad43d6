// What buyers are told about a failure.

import { ApiError } from "../api/http.js";
import { h } from "./dom.js";
import { count } from "./format.js";

/** @type {Record<string, string>} */
const MESSAGES = {
  CLUSTER_CLOSED: "Bookings are paused for maintenance. Please try again later.",
  EMAIL_TAKEN: "An account with this e-mail address already exists. Sign in instead.",
  INSUFFICIENT_STOCK: "There are not enough tickets left. Choose fewer, or another category.",
  MAX_PER_USER_EXCEEDED: "Together with your other bookings, this exceeds the ticket limit.",
  NAMES_CHANGED: "The seats or stops have just changed. Reload the page and choose again.",
  NETWORK: "We could not reach the shop. Check your connection and try again.",
  NOT_ENTITLED: "These seats are reserved for eligible buyers. Please choose again.",
  RESERVATION_CHANGED: "This reservation has just changed. Check it and try again.",
  RESERVATION_EXPIRED: "This reservation has expired.",
  SALE_NOT_OPEN: "The sale has not begun yet.",
  SEAT_TAKEN: "Another buyer has just reserved one of these seats. Please choose again.",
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

/** @param {unknown} error */
export function describeError(error) {
  if (!(error instanceof ApiError)) return error instanceof Error ? error.message : `${error}`;
  const { code, field = "" } = error;
  // A position in the request's JSON means nothing on a page.
  const message =
    field === "layout" ? error.message : error.message.replace(/ at line 1 column \d+$/, "");
  if (code in MESSAGES) return MESSAGES[code];
  // The event that has it may be another seller's, which the user cannot see.
  if (code === "CONFLICT" && field === "slug")
    return "This short name is taken, possibly by another seller. Choose a different one.";
  const retry = `Please try again in ${count(error.retryAfterMs / 1000, "second")}.`;
  if (code === "RATE_LIMITED") return `Too many attempts. ${retry}`;
  if (error.outcomeUnknown) return "The shop is unavailable right now. Please try again shortly.";
  return sentence(field in FIELDS ? message.replace(`${field}:`, FIELDS[field]) : message);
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
