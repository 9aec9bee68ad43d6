// Admits and starts calls, and keeps the retry state that they share.

import { closedError, invalid, isSeatgridError, OverloadedError } from "../errors.js";
import { inRange, MAX_TIMEOUT_MS, type CallOptions, type Settings } from "../options.js";
import type { Router } from "../routing/router.js";
import type { Topology } from "../routing/topology.js";
import { BACKOFF_CAP_MS } from "./backoff.js";
import { RetryBudget } from "./budget.js";
import { Call, type Context, type Request } from "./call.js";
import { Latency } from "./latency.js";
import { unsettled } from "./outcome.js";
import { Scheduler } from "./scheduler.js";
import { Unanswered } from "./unanswered.js";

export class Retrier {
  readonly #context: Context;
  readonly #unanswered = new Unanswered();
  #isDraining = false;

  constructor(
    topology: Topology,
    router: Router,
    private readonly settings: Settings,
  ) {
    const { attemptTimeoutMs } = settings;
    const [budget, latency] = [new RetryBudget(), new Latency(attemptTimeoutMs)];
    const scheduler = new Scheduler();
    this.#context = { topology, router, budget, latency, scheduler, attemptTimeoutMs };
    const wakeAll = scheduler.wakeAll.bind(scheduler);
    for (let shard = 0; shard < topology.shardCount; shard++) topology.onNewLeader(shard, wakeAll);
  }

  /** `isLate` tells that the client was closed before this call began. */
  run<T>(request: Request<T>, options: CallOptions | undefined, isLate: boolean): Promise<T> {
    return new Promise((resolve, reject) => {
      const { deadlineMs = this.settings.deadlineMs, signal, traceparent } = options ?? {};
      if (traceparent !== undefined && !/^[\da-f-]{55}$/.test(traceparent)) {
        throw invalid("traceparent", "must be a W3C trace context");
      }
      const now = performance.now();
      const { key } = request;
      const unanswered = this.#unanswered;
      const isResend = key !== undefined && !unanswered.isEmpty && unanswered.has(key(), now);
      const caller = {
        deadline: now + inRange("deadlineMs", deadlineMs, MAX_TIMEOUT_MS),
        signal,
        traceparent,
        isResend,
        marksAll: key !== undefined && Boolean(options?.finalRefusal),
        resolve(result: T): void {
          if (isResend) unanswered.delete(key());
          resolve(result);
        },
        reject(error: unknown, hasLostAttempt = false): void {
          const own = isSeatgridError(error) && error !== signal?.reason ? error : undefined;
          if (own !== undefined) own.id = request.id;
          const isInDoubt = own?.kind === "unknown" || own?.kind === "internal";
          // Only a new doubt extends the retention. Otherwise a command that gets no final refusal
          // would have an unknown outcome for as long as the application repeats it.
          const isNewDoubt = isInDoubt && (hasLostAttempt || own.kind === "internal");
          if (key !== undefined && isNewDoubt) unanswered.add(key(), performance.now());
          if (isResend && !isInDoubt) unanswered.delete(key());
          reject(error);
        },
      };
      const refusal = this.#refusal(isLate);
      if (refusal) return caller.reject(isResend ? unsettled(refusal.message) : refusal);
      this.#context.budget.deposit();
      new Call(this.#context, request, caller).start(now);
    });
  }

  isUnanswered(key: string): boolean {
    return this.#unanswered.has(key, performance.now());
  }

  /** Rejects all new calls, and waits for the others to finish. */
  drain(): Promise<void> {
    this.#isDraining = true;
    return this.#context.scheduler.drain();
  }

  #refusal(isLate: boolean): Error | undefined {
    if (isLate || this.#isDraining) return closedError();
    const { maxPendingCalls } = this.settings;
    if (this.#context.scheduler.size < maxPendingCalls) return undefined;
    const message = `the client has ${maxPendingCalls} unfinished calls`;
    return new OverloadedError(message, BACKOFF_CAP_MS);
  }
}
