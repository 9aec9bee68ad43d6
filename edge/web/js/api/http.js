// Requests to the shop API, with retries where they are safe.

import { sleep, synchronize } from "./clock.js";

/** @import { ErrorDetails, Method, RequestOptions, Requester } from "#api" */

export const API_ROOT = "/api/v1";
export const TIMEOUT_MS = 20_000;
const UPLOAD_TIMEOUT_MS = 240_000;
const MAX_ATTEMPTS = 3;
/** A longer Retry-After is shown to the user instead of being waited out. */
const MAX_RETRY_WAIT_MS = 3000;

export class ApiError extends Error {
  /** An earlier attempt of the same call got no answer. */
  followsLostAttempt = false;
  /** The request was a change that may have run. It keeps its key, so it is safe to repeat. */
  isUnansweredChange = false;

  /**
   * @param {{code: string, message?: string, details?: ErrorDetails}} error
   * @param {Response} [response] Absent if the API did not answer.
   */
  constructor({ code, message, details }, response) {
    super(message);
    this.code = code;
    this.details = details ?? {};
    this.field = details?.field;
    this.status = response?.status ?? 0;
    this.outcomeUnknown = !response || response.status >= 500;
    this.retryAfterMs = 1000 * (Number(response?.headers.get("Retry-After")) || 1);
  }
}

/** @param {unknown} error @param {...string} codes */
export function hasCode(error, ...codes) {
  return error instanceof ApiError && codes.includes(error.code);
}

/**
 * A rejection handler that turns the given codes into null.
 * @param {...string} codes
 */
export function ignoring(...codes) {
  return (/** @type {unknown} */ error) => {
    if (hasCode(error, ...codes)) return null;
    throw error;
  };
}

/** @type {Requester} */
export async function request(method, path, options = {}) {
  const repeatable = method === "GET" || options.key !== undefined || options.idempotent;
  let hasLostAttempt = false;
  for (let attempt = 1; ; attempt++) {
    const result = await send(method, path, options);
    // The route gives the reply its type. It is not validated at run time.
    if (!(result instanceof ApiError)) return /** @type {never} */ (result);
    result.followsLostAttempt = hasLostAttempt;
    hasLostAttempt ||= result.outcomeUnknown;
    const retry =
      hasCode(result, "RATE_LIMITED", "IDEMPOTENCY_IN_FLIGHT") ||
      (repeatable && result.outcomeUnknown);
    if (!retry || attempt === MAX_ATTEMPTS || result.retryAfterMs > MAX_RETRY_WAIT_MS) throw result;
    await sleep(result.retryAfterMs);
  }
}

/**
 * @param {Method} method
 * @param {string} path
 * @param {RequestOptions<unknown>} options
 * @returns {Promise<object | ApiError>}
 */
async function send(method, path, { body, headers, key, file }) {
  const upload = body instanceof Blob;
  const isImmutable = path.startsWith("/plans/");
  try {
    const response = await fetch(API_ROOT + path, {
      method,
      // After the Back button, a browser would use a stored reply of any age.
      cache: isImmutable ? "default" : "no-cache",
      headers: {
        ...headers,
        ...(body !== undefined && {
          "Content-Type": upload ? "application/octet-stream" : "application/json",
        }),
        ...(key && { "Idempotency-Key": key }),
      },
      body: upload ? body : JSON.stringify(body),
      signal: AbortSignal.timeout(upload ? UPLOAD_TIMEOUT_MS : TIMEOUT_MS),
    });
    // A stored reply keeps its old Date header.
    if (!isImmutable) synchronize(response);
    const envelope = file && response.ok ? { data: await response.blob() } : await response.json();
    if (!response.ok) return new ApiError(envelope.error, response);
    return { ...envelope, isReplayed: response.headers.has("Idempotent-Replayed") };
  } catch {
    return new ApiError({ code: "NETWORK" });
  }
}
