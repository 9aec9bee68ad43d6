// Why an attempt failed, and the error that this means for a caller.

import { status, type StatusObject } from "@grpc/grpc-js";

import {
  InternalError,
  InvalidRequestError,
  OverloadedError,
  RefusedError,
  UnavailableError,
  UnknownOutcomeError,
  type AnyError,
} from "../errors.js";
import { Code, Problem } from "../generated/seatgrid/v1/types.js";
import { LayoutError } from "../layout/error.js";
import { errorCode, legs, optionalMs, seatState, type ErrorCode } from "../model/basics.js";

/** Codes that are neither refusals nor retried. They mirror the table in `proto/src/code.rs`. */
const INTERNAL = new Set<ErrorCode>(["UNSPECIFIED", "INTERNAL", "TRIP_FENCED", "TRIP_DAMAGED"]);
const INVALID = new Set<ErrorCode>([
  "BUYER_REQUIRED",
  "WRONG_ZONE",
  "NOT_IN_HOLD",
  "INVALID_ARGUMENT",
  "INVALID_LEGS",
  "INVALID_TTL",
  "INVALID_QUANTITY",
  "INVALID_LAYOUT",
  "INVALID_TRIP",
  "DUPLICATE_SEAT",
  "BATCH_INVALID",
  "TOO_LARGE",
  "PERMISSION_DENIED",
  "UNAUTHENTICATED",
]);

const RETRIED = new Set<ErrorCode>([
  "OVERLOADED",
  "NOT_LEADER",
  "UNAVAILABLE",
  "DEADLINE_EXCEEDED",
  "UNKNOWN_OUTCOME",
  "SHUTTING_DOWN",
]);

/** Attempts return a failure instead of throwing, which would cost a stack trace per retry. */
export class Failure {
  private constructor(
    readonly code: ErrorCode,
    readonly message: string,
    /** The node's answer. Undefined if none arrived. */
    readonly problem?: Problem,
    /** Whether the node does not know the method. */
    readonly isUnimplemented = false,
  ) {}

  static notSent(message: string): Failure {
    return new Failure("UNAVAILABLE", message);
  }

  /** The request may have reached the node. */
  static lost(message: string): Failure {
    return new Failure("UNKNOWN_OUTCOME", message);
  }

  static fromProblem(problem: Problem): Failure {
    const code = errorCode(problem.code);
    const seats = problem.blocking.map(({ seat }) => seat).join(", ");
    const message = problem.message || code.toLowerCase().replaceAll("_", " ") + suffix(seats);
    return new Failure(code, message, problem);
  }

  static fromStatus(result: StatusObject): Failure {
    const problem = problemOf(result);
    if (problem !== undefined) return Failure.fromProblem(problem);
    const nearest = (code: Code, message: string): Failure =>
      Failure.fromProblem(Problem.create({ code, message }));
    switch (result.code) {
      case status.INVALID_ARGUMENT:
        return nearest(Code.INVALID_ARGUMENT, result.details);
      case status.OUT_OF_RANGE:
        return nearest(Code.TOO_LARGE, result.details);
      case status.UNIMPLEMENTED: {
        const message = result.details || "the node is too old for this call";
        return new Failure("INTERNAL", message, Problem.create({ code: Code.INTERNAL }), true);
      }
      case status.DEADLINE_EXCEEDED:
        return Failure.lost("request timed out");
      default:
        // grpc-js also reports transport errors as INTERNAL or RESOURCE_EXHAUSTED.
        return Failure.lost(`connection lost${suffix(result.details)}`);
    }
  }

  get retryable(): boolean {
    return RETRIED.has(this.code);
  }

  get mayHaveExecuted(): boolean {
    return this.code === "UNKNOWN_OUTCOME" || this.code === "DEADLINE_EXCEEDED";
  }

  /** Whether no other attempt of the command can execute, however late it arrives. */
  get isFinal(): boolean {
    return this.problem !== undefined && (this.problem.isFinal || this.problem.replayed);
  }

  get isOtherCluster(): boolean {
    return this.problem?.otherCluster === true;
  }

  get isReply(): boolean {
    return this.problem !== undefined;
  }

  /** Whether a node has replied with more than a redirect. */
  get namesCause(): boolean {
    return this.isReply && this.code !== "NOT_LEADER" && !this.isOtherCluster;
  }

  /** Adds the cause that an earlier attempt was given, if this one got no reply. */
  after(earlier: Failure | undefined): Failure {
    if (this.isReply || earlier === undefined) return this;
    return new Failure(this.code, `${this.message}; an earlier attempt failed: ${earlier.message}`);
  }

  get deniesAccess(): boolean {
    return this.code === "UNAUTHENTICATED" || this.code === "PERMISSION_DENIED";
  }

  get retryAfterMs(): number {
    return Number(this.problem?.retryAfterMs ?? 0);
  }

  toError(message = this.message): AnyError {
    const { code, problem, isFinal } = this;
    if (this.mayHaveExecuted) return new UnknownOutcomeError(message);
    if (code === "OVERLOADED") {
      return new OverloadedError(`the cluster is overloaded: ${message}`, this.retryAfterMs);
    }
    if (this.retryable || problem === undefined) return new UnavailableError(message);
    if (INTERNAL.has(code) && !isInRefusalRange(problem.code)) {
      return new InternalError(code === "UNSPECIFIED" ? "INTERNAL" : code, message);
    }
    const { field, replayed, layoutFile } = problem;
    if (layoutFile !== undefined) return new LayoutError(message, layoutFile, isFinal);
    if (INVALID.has(code)) return new InvalidRequestError(code, message, field, replayed, isFinal);
    return new RefusedError(code, message, {
      field,
      replayed,
      isFinal,
      blocking: problem.blocking.map((each) => ({
        seat: each.seat,
        legs: legs(each.legs),
        state: seatState(each.state),
      })),
      alternatives: problem.alternatives,
      nextClass: problem.nextClass || undefined,
      tripId: problem.tripId || undefined,
      retryAtMs: optionalMs(problem.retryAtMs),
      fence: problem.fence || undefined,
      requested: problem.requested,
      available: problem.available,
      position: problem.position,
    });
  }
}

export function problemOf({ metadata }: StatusObject): Problem | undefined {
  const [trailer] = metadata.get("seatgrid-problem-bin");
  try {
    return trailer instanceof Buffer ? Problem.decode(trailer) : undefined;
  } catch {
    return undefined;
  }
}

/** Also true of refusal codes that are newer than this SDK. */
function isInRefusalRange(code: number): boolean {
  return (code >= 1 && code < 60) || (code >= 100 && code < 500);
}

function suffix(details: string): string {
  return details && `: ${details}`;
}
