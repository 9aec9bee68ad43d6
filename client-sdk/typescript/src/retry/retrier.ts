// The retry loop: sends attempts to the shard's leader until a final reply or the deadline.

import {
  DeadlineExceededError,
  InvalidRequestError,
  invalid,
  isSeatgridError,
  OverloadedError,
  UnavailableError,
  UnknownOutcomeError,
} from "../errors.js";
import { inRange, MAX_TIMEOUT_MS, type CallOptions, type Settings } from "../options.js";
import { checkFeature, type Feature } from "../routing/features.js";
import type { Node } from "../routing/node.js";
import type { Topology } from "../routing/topology.js";
import { Failure } from "../transport/failure.js";
import { BACKOFF_CAP_MS, backoffMs } from "./backoff.js";
import { RetryBudget } from "./budget.js";
import { Unanswered } from "./unanswered.js";

/** Leader hints that a call follows without backoff. Stale hints can form a loop. */
const MAX_REDIRECTS = 4;

/** A shorter attempt would time out, and turn a known outcome into an unknown one. */
const MIN_ATTEMPT_MS = 20;

export interface Call<T> {
  shard: number;
  /** The idempotency key, for errors. */
  id: string | undefined;
  /** Identifies a command across calls. Undefined for reads. */
  key: (() => string) | undefined;
  needs: Feature | undefined;
  /** `resent` tells whether an earlier attempt may have executed. */
  attempt(node: Node, resent: boolean, deadline: number): Promise<T | Failure>;
}

/** The progress of one call. */
interface Progress {
  readonly deadline: number;
  readonly signal: AbortSignal | undefined;
  /** Whether any attempt, also of an earlier call, has an unknown outcome. */
  maybeDone: boolean;
  last: Failure | undefined;
  waits: number;
  redirects: number;
}

export class Retrier {
  readonly #budget = new RetryBudget();
  readonly #unanswered = new Unanswered();
  #pending = 0;
  /** Set once the client is closed. */
  #onDrained: (() => void) | undefined;

  constructor(
    private readonly topology: Topology,
    private readonly settings: Settings,
  ) {}

  async run<T>(call: Call<T>, options: CallOptions | undefined): Promise<T> {
    const progress = this.#start(call, options);
    const wasUnanswered = progress.maybeDone;
    let inDoubt = false;
    this.#pending++;
    try {
      this.#admit(progress);
      for (;;) {
        if (progress.signal?.aborted) throw abortError(call, progress);
        const leader = this.topology.leader(call.shard);
        const node = this.topology.route(call.shard);
        let failure: Failure | undefined;
        if (node !== undefined) {
          const unsupported = call.needs && (await this.#checkFeature(node, call.needs, progress));
          const result =
            unsupported ?? (await call.attempt(node, progress.maybeDone, progress.deadline));
          if (!(result instanceof Failure)) return result;
          failure = result;
          record(progress, failure);
          if (this.#redirects(progress, failure, node)) continue;
        }
        await this.#backOff(call.shard, leader, progress, failure);
      }
    } catch (error) {
      if (isSeatgridError(error) && error !== progress.signal?.reason) {
        error.id = call.id;
        inDoubt = error.kind === "unknown" || error.kind === "internal";
      }
      throw error;
    } finally {
      if (call.key !== undefined) {
        if (inDoubt) this.#unanswered.add(call.key(), performance.now());
        else if (wasUnanswered) this.#unanswered.delete(call.key());
      }
      if (--this.#pending === 0) this.#onDrained?.();
    }
  }

  /** Rejects new calls, and waits for the others to finish. */
  drain(): Promise<void> {
    return new Promise((resolve) => {
      this.#onDrained = resolve;
      if (this.#pending === 0) resolve();
    });
  }

  #start(call: Call<unknown>, options: CallOptions | undefined): Progress {
    const { deadlineMs = this.settings.deadlineMs, signal, traceparent } = options ?? {};
    if (traceparent !== undefined && !/^[\da-f-]{55}$/.test(traceparent)) {
      throw invalid("traceparent", "must be a W3C trace context");
    }
    const now = performance.now();
    const deadline = now + inRange("deadlineMs", deadlineMs, MAX_TIMEOUT_MS);
    const maybeDone =
      call.key !== undefined && !this.#unanswered.isEmpty && this.#unanswered.has(call.key(), now);
    return { deadline, signal, maybeDone, last: undefined, waits: 0, redirects: 0 };
  }

  #admit({ maybeDone }: Progress): void {
    let error: Error | undefined;
    if (this.#onDrained !== undefined) {
      error = closedError();
    } else if (this.#pending > this.settings.maxPendingCalls) {
      const message = `the client has ${this.settings.maxPendingCalls} unfinished calls`;
      error = new OverloadedError(message, BACKOFF_CAP_MS);
    }
    if (error !== undefined) throw maybeDone ? unsettled(error.message) : error;
    this.#budget.deposit();
  }

  #checkFeature(node: Node, needs: Feature, progress: Progress): Promise<Failure | undefined> {
    const left = Math.max(progress.deadline - performance.now(), 0);
    const timeoutMs = Math.min(this.settings.attemptTimeoutMs, left);
    return checkFeature(node, needs, { timeoutMs, signal: progress.signal });
  }

  /** Applies the failure's leader hint, and returns whether to follow it at once. */
  #redirects(progress: Progress, failure: Failure, asked: Node): boolean {
    const leader = this.topology.learn(failure.problem?.leader);
    const isNew = leader !== undefined && leader !== asked;
    return isNew && performance.now() < progress.deadline && progress.redirects++ < MAX_REDIRECTS;
  }

  /**
   * The retry budget protects nodes, so it is not charged after an attempt that reached none. The
   * first attempt at a new leader is neither charged nor delayed.
   */
  async #backOff(
    shard: number,
    leader: Node | undefined,
    progress: Progress,
    failure: Failure | undefined,
  ): Promise<void> {
    const { signal, deadline } = progress;
    let minimum = failure?.retryAfterMs ?? 0;
    const isFree = failure === undefined || !failure.wasSent;
    while (!signal?.aborted) {
      const wait = minimum + backoffMs(progress.waits++);
      if (performance.now() + wait + MIN_ATTEMPT_MS >= deadline) break;
      await this.topology.waitForLeaderChange(shard, leader, wait, signal);
      const now = performance.now();
      if (now >= deadline) break;
      if (this.topology.leader(shard) !== leader || isFree || this.#budget.withdraw(now)) return;
      minimum = 0;
    }
    if (signal?.aborted) return;
    this.topology.markStale();
    throw timeoutError(progress);
  }
}

export function closedError(): InvalidRequestError {
  return new InvalidRequestError("INVALID_ARGUMENT", "the client is closed");
}

/** Throws if the failure is final. */
function record(progress: Progress, failure: Failure): void {
  progress.maybeDone ||= failure.mayHaveExecuted;
  progress.last = failure;
  if (failure.retryable) return;
  // These errors come from a node that has not looked for the earlier attempt's result.
  const isUnchecked = failure.deniesAccess || failure.code === "HISTORY_CHANGED";
  throw progress.maybeDone && isUnchecked ? unsettled(failure.message) : failure.toError();
}

function unsettled(reason: string): UnknownOutcomeError {
  return new UnknownOutcomeError(`${reason}; an earlier attempt got no reply`);
}

function abortError(call: Call<unknown>, { maybeDone, signal }: Progress): unknown {
  const cause: unknown = signal?.reason;
  if (call.key === undefined || !maybeDone) return cause;
  return new UnknownOutcomeError("the call was aborted after it was sent", { cause });
}

function timeoutError({ maybeDone, last }: Progress): Error {
  const message = `${last?.message ?? "no node is reachable"}; no time left to retry`;
  if (maybeDone) return new UnknownOutcomeError(message);
  if (last === undefined) return new DeadlineExceededError(message);
  return last.code === "OVERLOADED" ? last.toError(message) : new UnavailableError(message);
}
