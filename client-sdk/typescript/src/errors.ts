// The SDK's error types.

import type { ErrorCode, HoldState, Legs, Position, SeatState } from "./model/basics.js";
import type { HoldPlaces } from "./model/places.js";

/** The base class of all errors of this package. Narrow it with `instanceof` or by `kind`. */
export abstract class SeatgridError extends Error {
  abstract readonly kind: AnyError["kind"];
  readonly code: ErrorCode;
  /**
   * The idempotency key of the failed command. To resend the command, pass it as `holdId` of a hold
   * or as `commandId` of any other request. Undefined if the same request is a retry by itself.
   */
  id: string | undefined;

  constructor(code: ErrorCode, message: string, options?: ErrorOptions) {
    super(message, options);
    this.code = code;
  }

  /** Whether a retry with the same id may succeed. */
  get retryable(): boolean {
    return ["overloaded", "unavailable", "deadline_exceeded", "unknown"].includes(this.kind);
  }
}

export type AnyError =
  | RefusedError
  | InvalidRequestError
  | OverloadedError
  | UnavailableError
  | DeadlineExceededError
  | UnknownOutcomeError
  | InternalError
  | CursorExpiredError;

/** Narrows a caught value to a union that is discriminated by `kind`. */
export function isSeatgridError(error: unknown): error is AnyError {
  return error instanceof SeatgridError;
}

export interface BlockingSeat {
  seat: string;
  legs: Legs;
  state: SeatState;
}

type Refusal = Partial<Omit<RefusedError, keyof SeatgridError>>;

/** The trip's state or sale rules do not allow the request, for example if a seat is taken. */
export class RefusedError extends SeatgridError {
  override readonly name = "RefusedError";
  readonly kind = "refused";
  /** The request field at fault, as named in the `.proto` files, or empty. */
  readonly field: string = "";
  /** Conflicting seats, at most 16. */
  readonly blocking: BlockingSeat[] = [];
  /** Names of free seats to try instead. For `SELECTION_RULE`: the nearest valid choice. */
  readonly alternatives: string[] = [];
  /** For `CLASS_CLOSED`: the cheapest class that has the places, if any. */
  readonly nextClass: string | undefined;
  /** For a bundle or season: the trip that refused. */
  readonly tripId: string | undefined;
  /** When the first conflicting hold expires. */
  readonly retryAtMs: number | undefined;
  /** The conflicting fencing token, for `HOLD_FENCED` and `HOLD_LOST`. */
  readonly fence: bigint | undefined;
  /** For limit and stock errors: the amount requested, and the amount allowed or remaining. */
  readonly requested: bigint = 0n;
  readonly available: bigint = 0n;
  readonly position: Position | undefined;
  /** Whether the result comes from an earlier command with the same id. */
  readonly replayed: boolean = false;
  /** Whether the node has said that no other request with this id can execute, from any process. */
  readonly isFinal: boolean = false;
  /** Whether that command succeeded, but its places have since been lost or changed. */
  readonly superseded: boolean = false;
  /** The hold's present state, if the command is superseded and the hold is still retained. */
  readonly state: HoldState | undefined;
  /** The hold's present places, if the command is superseded and the hold has not ended. */
  readonly places: HoldPlaces | undefined;

  constructor(code: ErrorCode, message: string, details: Refusal = {}) {
    super(code, message);
    Object.assign(this, details);
  }
}

/** The request is invalid or not permitted. Retrying it unchanged will not help. */
export class InvalidRequestError extends SeatgridError {
  override readonly name = "InvalidRequestError";
  readonly kind = "invalid";

  constructor(
    code: ErrorCode,
    message: string,
    /** The request field at fault, as named in the `.proto` files, or empty. */
    readonly field = "",
    readonly replayed = false,
    /** See `RefusedError.isFinal`. */
    readonly isFinal = replayed,
  ) {
    super(code, message);
  }
}

/** The cluster or this client has too much work. The request did not execute. */
export class OverloadedError extends SeatgridError {
  override readonly name = "OverloadedError";
  readonly kind = "overloaded";

  constructor(
    message: string,
    readonly retryAfterMs: number,
  ) {
    super("OVERLOADED", message);
  }
}

/** No node could serve the request. It did not execute. */
export class UnavailableError extends SeatgridError {
  override readonly name = "UnavailableError";
  readonly kind = "unavailable";

  constructor(message: string) {
    super("UNAVAILABLE", `the cluster is unavailable: ${message}`);
  }
}

/** The deadline passed before the request could be sent. It did not execute. */
export class DeadlineExceededError extends SeatgridError {
  override readonly name = "DeadlineExceededError";
  readonly kind = "deadline_exceeded";

  constructor(message: string) {
    super("DEADLINE_EXCEEDED", `deadline exceeded: ${message}`);
  }
}

/** The request may have executed. Resend it with the same `id` to get its result. */
export class UnknownOutcomeError extends SeatgridError {
  override readonly name = "UnknownOutcomeError";
  readonly kind = "unknown";

  constructor(message: string, options?: ErrorOptions) {
    super("UNKNOWN_OUTCOME", `the outcome is unknown: ${message}`, options);
  }
}

/** A server bug or a malformed response. The request may have executed. */
export class InternalError extends SeatgridError {
  override readonly name = "InternalError";
  readonly kind = "internal";
}

/** The change feed no longer has the requested changes. */
export class CursorExpiredError extends SeatgridError {
  override readonly name = "CursorExpiredError";
  readonly kind = "cursor_expired";

  constructor(
    readonly shard: number,
    /** The oldest retained change, or the first one after a lost history. */
    readonly firstOffset: bigint,
    /** Whether a restore or unsafe recovery has undone changes before the cursor. */
    readonly lostHistory = false,
  ) {
    const what = lostHistory
      ? "lost the changes at this cursor in a restore or unsafe recovery; it continues at"
      : "no longer has the changes before";
    super("CURSOR_EXPIRED", `the feed of shard ${shard} ${what} offset ${firstOffset}`);
  }
}

/** A client-side validation error. `field` is in camel case, and is reported as nodes report it. */
export function invalid(field: string, rule: string): InvalidRequestError {
  const wireName = field.replace(/[A-Z]/g, (letter) => `_${letter.toLowerCase()}`);
  return new InvalidRequestError("INVALID_ARGUMENT", `${field} ${rule}`, wireName);
}

export function closedError(): InvalidRequestError {
  return new InvalidRequestError("INVALID_ARGUMENT", "the client is closed");
}

export function malformed(message: string): InternalError {
  return new InternalError("INTERNAL", `invalid response: ${message}`);
}

export function isRetryable(error: unknown): boolean {
  return isSeatgridError(error) && error.retryable;
}

export function hasCode(error: unknown, code: ErrorCode): boolean {
  return isSeatgridError(error) && error.code === code;
}

export function messageOf(error: unknown): string {
  return error instanceof Error ? error.message : String(error);
}
