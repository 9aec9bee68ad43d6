// Makes one intent have one effect: a change keeps its idempotency key until its outcome is known.
//
// The key belongs to the route, and not to the body. A body can differ in a second attempt, because
// the user has edited a field or a reload has brought a new plan. The server then knows the key if
// the first attempt reached it, and refuses the second. So no body needs to be stored.

import { ApiError, hasCode } from "./http.js";

/** @import { Method } from "#api" */
/** @typedef {Record<string, {key: string, at: number}>} OpenKeys By the name of the intent. */

/** The window's event for a retry that got the reply to an earlier press. */
export const REPLAY_EVENT = "seatgrid-replay";

/** In the tab's storage, which outlasts a reload. */
const STORAGE_KEY = "seatgrid.intents";
/** As long as the server keeps a key. */
const RETENTION_MS = 86_400_000;
/** The server can send these before it looks at the key. */
const EARLY_REFUSALS = [400, 401, 403, 408, 413, 429];

/** The intents that the running press has had answered. @type {Set<string> | undefined} */
let running;

/**
 * Runs what a button does. If a later step fails, the earlier changes keep their keys, so that the
 * next press repeats none of them.
 * @param {() => unknown} action
 */
export async function asOnePress(action) {
  /** @type {Set<string>} */
  const answered = new Set();
  running = answered;
  try {
    await action();
    answered.forEach(forget);
  } finally {
    if (running === answered) running = undefined;
  }
}

/**
 * @template {{isReplayed?: boolean}} Reply
 * @param {string} name Equal for all attempts of one intent. It is stored.
 * @param {Method} method
 * @param {(key: string) => Promise<Reply>} send
 * @returns {Promise<Reply>}
 */
export async function sendOnce(name, method, send) {
  const press = running;
  const earlierKey = openKey(name);
  const key = earlierKey ?? newKey();
  store({ ...openKeys(), [name]: { key, at: Date.now() } });
  try {
    const reply = await send(key);
    if (press && press === running) press.add(name);
    else forget(name);
    if (earlierKey && reply.isReplayed) dispatchEvent(new Event(REPLAY_EVENT));
    return reply;
  } catch (error) {
    if (!(error instanceof ApiError)) throw error;
    error.isUnansweredChange = error.outcomeUnknown || hasCode(error, "IDEMPOTENCY_IN_FLIGHT");
    const hasLostAttempt = Boolean(earlierKey) || error.followsLostAttempt;
    // An early refusal says nothing about the attempts before it.
    const hidesOutcome = hasLostAttempt && EARLY_REFUSALS.includes(error.status);
    if (error.isUnansweredChange || hidesOutcome) throw error;
    forget(name);
    // These methods set a state, so the newer request can replace the effect of the earlier one.
    const setsState = method === "PUT" || method === "DELETE";
    if (earlierKey && setsState && hasCode(error, "IDEMPOTENCY_MISMATCH")) {
      return sendOnce(name, method, send);
    }
    throw error;
  }
}

/** The key of an intent whose outcome is unknown. @param {string} name @returns {string | undefined} */
export function openKey(name) {
  return openKeys()[name]?.key;
}

/** Ends an intent whose outcome is known. @param {string} name */
export function forget(name) {
  const keys = openKeys();
  delete keys[name];
  store(keys);
}

/** @returns {OpenKeys} */
function openKeys() {
  /** @type {OpenKeys} */
  const all = JSON.parse(sessionStorage.getItem(STORAGE_KEY) ?? "{}");
  const recent = Object.entries(all).filter(([, { at }]) => Date.now() - at < RETENTION_MS);
  return Object.fromEntries(recent);
}

/** @param {OpenKeys} keys */
function store(keys) {
  sessionStorage.setItem(STORAGE_KEY, JSON.stringify(keys));
}

/** Unlike `crypto.randomUUID`, this also works on plain HTTP. */
function newKey() {
  return crypto.getRandomValues(new Uint32Array(4)).join("-");
}
