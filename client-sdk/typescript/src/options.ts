// Settings of a client and of a single call.

import { invalid } from "./errors.js";

/** The defaults suit a booking service near its cluster. */
export interface ClientOptions {
  /** Enables TLS 1.3 for every connection, whatever scheme the nodes advertise. */
  tls?: TlsOptions;
  /** A bearer token. It needs `tls`, and takes precedence over a client certificate. */
  token?: string;
  /** Limits calls to this `Client.history`. After a restore they fail with `HISTORY_CHANGED`. */
  history?: bigint;
  /** Lets an `inventory-admin` hold, confirm and cancel while a restored cluster is closed. */
  whileClosed?: boolean;
  /** Total time allowed for a call, including retries. Default: 5,000. */
  deadlineMs?: number;
  /** The longest wait for a reply before the call is sent again. Default: 1,000. */
  attemptTimeoutMs?: number;
  /** Timeout for opening a connection. Default: 1,000. */
  connectTimeoutMs?: number;
  /** How long `close` waits for open guards. Default: 30,000. */
  closeTimeoutMs?: number;
  /** Commands in flight per node and route, up to 8,192. Others wait. Default: 2,048. */
  window?: number;
  /** Unfinished calls. Further calls fail at once with `OverloadedError`. Default: 100,000. */
  maxPendingCalls?: number;
  /** Receives the errors of background work, such as a guard's extensions and its release. */
  onBackgroundError?: (error: unknown) => void;
  /** Ignores unknown fields of arguments, so that your own records can be passed as requests. */
  ignoreUnknownOptions?: boolean;
}

/** Give each item as PEM text or as a file. New connections pick up replaced files. */
export interface TlsOptions {
  /** The CA certificates to trust. Default: those that Node.js trusts. */
  ca?: string | Uint8Array;
  caFile?: string;
  /** A client certificate. */
  cert?: string | Uint8Array;
  certFile?: string;
  key?: string | Uint8Array;
  keyFile?: string;
}

export interface CallOptions {
  /**
   * Rejects the call with the signal's reason. A command that may have executed by then is rejected
   * with `UnknownOutcomeError` instead.
   */
  signal?: AbortSignal;
  /** Overrides the client's `deadlineMs`. */
  deadlineMs?: number;
  /** A W3C trace context, which the nodes continue. */
  traceparent?: string;
  /**
   * For a hold or bundle whose id you chose: makes the node store a refusal, so that no other
   * request with that id can succeed later, from any process. Costs a log write per refusal. The
   * error's `isFinal` tells whether it was stored. Default: false.
   */
  finalRefusal?: boolean;
}

export type Settings = Required<Omit<ClientOptions, "tls" | "token" | "history" | "whileClosed">>;

/** The longest delay that a Node.js timer supports, less a margin for sums of timeouts. */
export const MAX_TIMEOUT_MS = 2 ** 30;

export function resolveSettings(options: ClientOptions): Settings {
  const timeout = (name: keyof ClientOptions & `${string}Ms`, fallback: number): number =>
    inRange(name, options[name] ?? fallback, MAX_TIMEOUT_MS);
  return {
    deadlineMs: timeout("deadlineMs", 5_000),
    attemptTimeoutMs: timeout("attemptTimeoutMs", 1_000),
    connectTimeoutMs: timeout("connectTimeoutMs", 1_000),
    closeTimeoutMs: inRange("closeTimeoutMs", options.closeTimeoutMs ?? 30_000, MAX_TIMEOUT_MS, 0),
    window: inRange("window", options.window ?? 2_048, 8_192),
    maxPendingCalls: inRange("maxPendingCalls", options.maxPendingCalls ?? 100_000, 2 ** 24),
    onBackgroundError: options.onBackgroundError ?? (() => undefined),
    ignoreUnknownOptions: options.ignoreUnknownOptions ?? false,
  };
}

export function inRange(name: string, value: number, max: number, min = 1): number {
  if (typeof value !== "number" || !(value >= min && value <= max)) {
    throw invalid(name, `must be a number from ${min} to ${max}`);
  }
  return Math.ceil(value);
}
