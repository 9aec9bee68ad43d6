// The signed-in user's tokens, shared by all tabs, and requests that carry them.

import { sleep } from "./clock.js";
import { ApiError, ignoring, request } from "./http.js";
import { forget, openKey, sendOnce } from "./intents.js";
import { acquireLease, releaseLease } from "./refresh-lease.js";

/** @import { Command, Requester } from "#api" */
/** @import { Session } from "./types.js" */

const STORAGE_KEY = "seatgrid.session";
const ORGANISATION_KEY = "seatgrid.organisation";
const LEASE_POLL_MS = 200;

/** @returns {Session | null} */
export function storedSession() {
  return JSON.parse(localStorage.getItem(STORAGE_KEY) ?? "null");
}

export function currentUser() {
  return storedSession()?.user;
}

/** Whether the session came from a guest's link, which opens one order and cannot reserve. */
export function isLinkSession() {
  const session = storedSession();
  if (!session?.user.is_guest) return false;
  const claims = session.access_token.split(".")[1].replaceAll("-", "+").replaceAll("_", "/");
  return "order" in JSON.parse(atob(claims));
}

/** @param {Session | null} session */
export function storeSession(session) {
  localStorage.setItem(STORAGE_KEY, JSON.stringify(session));
  // The browser notifies only the other tabs.
  dispatchEvent(new StorageEvent("storage"));
}

/**
 * Calls `listener` after a sign-in or sign-out in any tab.
 * @param {() => void} listener
 */
export function onUserChange(listener) {
  let id = currentUser()?.id;
  addEventListener("storage", () => {
    if (id === currentUser()?.id) return;
    id = currentUser()?.id;
    listener();
  });
}

/**
 * Sends a request as the signed-in user. A change gets its idempotency key here.
 * @type {Requester}
 */
export function userRequest(method, path, options = {}) {
  if (method === "GET" || options.idempotent) return authorisedRequest(method, path, options);
  const send = (/** @type {string} */ key) => authorisedRequest(method, path, { ...options, key });
  const name = intentName(path, options.subject, options.headers?.["X-Organisation"]);
  return sendOnce(name, method, send);
}

/** @type {Command} */
export function userCommand(path, body, subject) {
  return userRequest("POST", path, { body, subject });
}

/**
 * For a page that has found the result of an unanswered change in another way.
 * @param {string} path
 * @param {string} subject
 * @param {string} [org] For a change by staff.
 */
export function forgetChange(path, subject, org) {
  forget(intentName(path, subject, org));
}

/**
 * The idempotency key of a change whose outcome is unknown, if there is one.
 * @param {string} path
 * @param {string} subject
 * @param {string} [org] For a change by staff.
 */
export function unansweredKey(path, subject, org) {
  return openKey(intentName(path, subject, org));
}

/**
 * It leaves out the method, so that a later change of the same resource ends the intent.
 * @param {string} path
 * @param {string} [subject]
 * @param {string} [org]
 */
function intentName(path, subject, org) {
  return [currentUser()?.id, org, path.split("?")[0], subject].join(" ");
}

/**
 * Refreshes the access token if it is refused.
 * @type {Requester}
 */
async function authorisedRequest(method, path, options = {}) {
  /** @param {Session | null} session */
  const send = async (session) => {
    if (!session) throw new ApiError({ code: "SIGNED_OUT" });
    const headers = { ...options.headers, Authorization: `Bearer ${session.access_token}` };
    return request(method, path, { ...options, headers });
  };
  const session = storedSession();
  const response = await send(session).catch(ignoring("UNAUTHORIZED"));
  if (response) return response;
  if (session) await refresh(session);
  return send(storedSession());
}

/**
 * Using a refresh token twice revokes the session, so one caller refreshes and the others wait.
 * @param {Session} stale
 */
async function refresh({ access_token, refresh_token }) {
  const unchanged = () => storedSession()?.refresh_token === refresh_token;
  while (unchanged() && !(await acquireLease(access_token))) await sleep(LEASE_POLL_MS);
  if (!unchanged()) return;
  try {
    const body = { refresh_token };
    const renewed = await request("POST", "/auth/refresh", { body }).catch(
      ignoring("UNAUTHORIZED"),
    );
    if (unchanged()) storeSession(renewed?.data ?? null);
  } catch (error) {
    await releaseLease();
    throw error;
  }
}

/** Each tab keeps its own organisation. A new tab starts with the most recent one. */
export function selectedOrgId() {
  return sessionStorage.getItem(ORGANISATION_KEY) ?? localStorage.getItem(ORGANISATION_KEY) ?? "";
}

/** @param {string} id */
export function selectOrg(id) {
  for (const storage of [sessionStorage, localStorage]) storage.setItem(ORGANISATION_KEY, id);
}
