// One call: sends overlapping attempts until a reply completes it, or the deadline.

import { onAbort } from "../abort.js";
import { UnknownOutcomeError } from "../errors.js";
import type { Route, Router } from "../routing/router.js";
import { POLL_INTERVAL_MS, type Leader, type Topology } from "../routing/topology.js";
import { Attempt } from "../transport/attempt.js";
import { Failure } from "../transport/failure.js";
import { backoffMs } from "./backoff.js";
import type { RetryBudget } from "./budget.js";
import type { Latency } from "./latency.js";
import { refusalError, timeoutError, unsettled } from "./outcome.js";
import type { Scheduled, Scheduler } from "./scheduler.js";

/** New leaders that a call follows at once and free of charge. Stale hints can form a loop. */
const MAX_MOVES = 8;

/** Marked attempts that may be refused without finality, before the call only waits. */
const MAX_MARKED_REFUSALS = 2;

/** A shorter attempt would time out, and turn a known outcome into an unknown one. */
const MIN_ATTEMPT_MS = 20;

/** How the attempts of a call are routed and timed. */
export interface Policy {
  shard: number;
  /** The attempt timeout of a call that is slow by nature. It gets no early attempts. */
  timeoutMs?: number;
  /** Whether any node can answer. */
  anyNode?: boolean;
  /** Whether to go to a new leader even though no attempt is overdue. */
  followsLeader?: boolean;
}

/** Makes one attempt. Calls `done` at most once, and only after it has returned. */
export type Send<T> = (route: Route, attempt: Attempt, done: (result: T | Failure) => void) => void;

export interface Request<T> {
  policy: Policy;
  /** The idempotency key, for errors. */
  id: string | undefined;
  /** Identifies a command across calls. Undefined for reads. */
  key: (() => string) | undefined;
  /** Whether a second copy would execute again, so that attempts must not overlap. */
  isOnce: boolean;
  send: Send<T>;
}

/** What the calls of a client share. */
export interface Context {
  topology: Topology;
  router: Router;
  budget: RetryBudget;
  latency: Latency;
  scheduler: Scheduler;
  attemptTimeoutMs: number;
}

export interface Caller<T> {
  deadline: number;
  signal: AbortSignal | undefined;
  traceparent: string | undefined;
  /** Whether an earlier call of the same command has an unknown outcome. */
  isResend: boolean;
  /** Whether to mark every attempt as resent, so that a node stores its refusal. */
  marksAll: boolean;
  resolve(result: T): void;
  /** `hasLostAttempt` tells whether this call leaves an attempt behind that can still arrive. */
  reject(error: unknown, hasLostAttempt: boolean): void;
}

export class Call<T> implements Scheduled {
  wakeAt = Infinity;
  slot = 0;
  /** The attempts that can still get a reply. Only the newest can be unsent. */
  readonly #open: Attempt[] = [];
  /** The newest attempt, its route and its hedge delay, and the leader at the time. */
  #newest: Attempt | undefined;
  #route: Route | undefined;
  #hedgeDelayMs = 0;
  #leader: Leader | undefined;
  /** Whether the newest attempt has been recorded as silent. */
  #wasSilent = false;
  /** Whether the failure of the newest attempt calls for a forwarded one. */
  #needsDetour = false;
  /** When the next attempt is due. */
  #nextAt = Infinity;
  /** Whether an attempt of this call has ended with an unknown outcome. */
  #hasLostAttempt = false;
  /** The latest refusal that did not complete the call. */
  #refusal: Failure | undefined;
  #markedRefusals = 0;
  #lastFailure: Failure | undefined;
  /** The latest failure that names a cause. The deadline often interrupts the attempt after it. */
  #namedCause: Failure | undefined;
  #attempts = 0;
  #backoffs = 0;
  #moves = 0;
  #unsubscribe: (() => void) | undefined;

  constructor(
    private readonly context: Context,
    private readonly request: Request<T>,
    private readonly caller: Caller<T>,
  ) {}

  /** Whether an attempt is lost, also one of an earlier call. */
  get #maybeDone(): boolean {
    return this.#hasLostAttempt || this.caller.isResend;
  }

  get #mayResend(): boolean {
    if (!this.request.isOnce) return this.#markedRefusals < MAX_MARKED_REFUSALS;
    // A node cannot store the refusal of such a command, so asking again would settle nothing.
    if (this.#refusal !== undefined) return false;
    return !this.#hasLostAttempt && !this.#hasOpenRequest();
  }

  start(now: number): void {
    const { signal } = this.caller;
    this.context.scheduler.add(this);
    if (signal?.aborted) return this.#abort();
    if (signal !== undefined) this.#unsubscribe = onAbort(signal, () => this.#abort());
    this.#send(now);
  }

  /** Sends the next attempt if it is due, and otherwise sets the time to check again. */
  advance(now: number): void {
    const { deadline } = this.caller;
    if (now >= deadline) return this.#timeOut();
    if (!this.#mayResend) return this.#sleepUntil(deadline);
    const newest = this.#newest!;
    if (newest.isOpen) this.#nextAt = this.#monitor(newest, now);
    const isStalled = this.#open.some((attempt) => attempt.isOverdue);
    if (isStalled) this.context.topology.markStale();
    if (now + MIN_ATTEMPT_MS < deadline) {
      const mayMove = isStalled || !newest.isOpen || this.request.policy.followsLeader;
      if (mayMove && this.#hasNewLeader() && this.#moves++ < MAX_MOVES) return this.#send(now);
      if (now >= this.#nextAt) {
        // The budget protects nodes, so it is not charged after an attempt that reached none.
        if (!newest.isSent || this.context.budget.withdraw(now)) return this.#send(now);
        this.#nextAt = now + backoffMs(this.#backoffs++);
      }
    }
    const hasTime = Math.max(now, this.#nextAt) + MIN_ATTEMPT_MS < deadline;
    if (!hasTime && this.#open.length === 0) return this.#timeOut();
    const pollAt = isStalled ? now + POLL_INTERVAL_MS : Infinity;
    this.#sleepUntil(Math.min(hasTime ? this.#nextAt : Infinity, pollAt));
  }

  /** Notices when an open attempt is overdue or silent. Returns when the next one is due. */
  #monitor(attempt: Attempt, now: number): number {
    const { attemptTimeoutMs, scheduler, router } = this.context;
    const slowMs = attempt.isSent ? this.request.policy.timeoutMs : undefined;
    // An unsent attempt keeps its place in the queue as long as the node answers others.
    const since = attempt.isSent
      ? attempt.startedAt
      : Math.max(attempt.startedAt, attempt.connection?.lastReplyAt ?? 0, scheduler.resumedAt);
    const timeoutAt = since + (slowMs ?? attemptTimeoutMs);
    const hedgeAt = Math.max(since, scheduler.resumedAt) + (slowMs ?? this.#hedgeDelayMs);
    const overdueAt = Math.min(hedgeAt, timeoutAt);
    attempt.isOverdue = now >= overdueAt;
    if (!attempt.isOverdue) return overdueAt;
    if (!attempt.isSilent) return timeoutAt;
    if (!this.#wasSilent) router.recordSilence(this.#route!, attempt.channel);
    this.#wasSilent = true;
    return now;
  }

  #hasNewLeader(): boolean {
    const leader = this.context.topology.leader(this.request.policy.shard);
    return leader !== undefined && leader !== this.#leader;
  }

  #send(now: number, route = this.#nextRoute(now)): void {
    const { deadline, traceparent, marksAll } = this.caller;
    const previous = this.#newest;
    this.#cancelUnsent();
    if (previous?.isOpen && this.#wasSilent && this.request.policy.timeoutMs !== undefined) {
      // A slow call has no time to find out whether this connection was dropped as well.
      route.node.connection.requireReplySince(previous.startedAt);
    }
    const overlaps = this.#maybeDone || this.#open.length > 0;
    const resent = overlaps || marksAll;
    const attempt = new Attempt({ forward: route.forward, resent, traceparent }, deadline, now);
    this.#open.push(attempt);
    this.#newest = attempt;
    this.#route = route;
    this.#leader = this.context.topology.leader(this.request.policy.shard);
    this.#hedgeDelayMs = this.context.latency.hedgeDelayMs(this.#attempts++);
    this.#wasSilent = false;
    this.#sleepUntil(now + (overlaps ? POLL_INTERVAL_MS : this.#hedgeDelayMs));
    this.request.send(route, attempt, (result) => this.#receive(route, attempt, result));
  }

  #cancelUnsent(): void {
    const newest = this.#newest;
    if (newest === undefined || !newest.isOpen || newest.isSent) return;
    newest.cancel();
    this.#open.pop();
  }

  #nextRoute(now: number): Route {
    const { router } = this.context;
    const { shard, anyNode } = this.request.policy;
    const previous = this.#route;
    if (anyNode) return router.toAnyNode(previous?.node);
    const hasFailed = this.#newest?.isOpen ? !previous?.forward : this.#needsDetour;
    return router.toLeader(shard, hasFailed && !this.#hasNewLeader(), previous?.node, now);
  }

  #receive(route: Route, attempt: Attempt, result: T | Failure): void {
    if (!attempt.isOpen) return;
    attempt.isOpen = false;
    if (result instanceof Failure) return this.#receiveFailure(route, attempt, result);
    route.node.breaker.success();
    this.#recordLatency(attempt);
    this.#end();
    this.caller.resolve(result);
  }

  #receiveFailure(route: Route, attempt: Attempt, failure: Failure): void {
    this.#open.splice(this.#open.indexOf(attempt), 1);
    this.#lastFailure = failure;
    if (failure.namesCause) this.#namedCause = failure;
    const needsDetour = this.context.router.recordFailure(route, attempt.channel, failure);
    if (attempt === this.#newest) this.#needsDetour = needsDetour;
    if (failure.retryable) this.#receiveRetryable(attempt, failure);
    else this.#receiveRefusal(route, attempt, failure);
  }

  #receiveRetryable(attempt: Attempt, failure: Failure): void {
    this.context.topology.markStale();
    this.#hasLostAttempt ||= failure.mayHaveExecuted;
    if (this.request.isOnce && failure.mayHaveExecuted) {
      // The transport can notice the deadline before the scheduler does.
      if (!failure.isReply) this.#replaceSilentConnection();
      return this.#fail(failure.toError());
    }
    const error = this.#refusal && this.#refusalError(this.#refusal, false);
    if (error !== undefined) return this.#fail(error);
    const now = performance.now();
    if (attempt !== this.#newest) return this.advance(now);
    if (failure.isOtherCluster && this.#moves < MAX_MOVES && this.#canSend(now)) {
      this.#moves++;
      return this.#send(now);
    }
    this.#nextAt = now + failure.retryAfterMs + backoffMs(this.#backoffs++);
    this.advance(now);
  }

  #receiveRefusal(route: Route, attempt: Attempt, refusal: Failure): void {
    this.#recordLatency(attempt);
    if (this.request.key === undefined) return this.#fail(refusal.toError());
    const isMarked = attempt.headers.resent === true;
    this.#refusal = refusal;
    if (isMarked) this.#markedRefusals++;
    const error = this.#refusalError(refusal, attempt.isSent);
    if (error !== undefined) return this.#fail(error);
    if (!this.#mayResend) this.#cancelUnsent();
    const now = performance.now();
    // An attempt that was sent after the unmarked one is marked, and serves as the follow-up.
    const hasFollowUp = !isMarked && this.#newest!.isOpen;
    if (hasFollowUp || !this.#canSend(now)) return this.advance(now);
    // This route has just worked, while the usual one may be the reason for the overlap.
    this.#send(now, route);
  }

  #refusalError(refusal: Failure, isSent: boolean): Error | undefined {
    return refusalError(refusal, {
      isSent,
      isOtherOpen: this.#hasOpenRequest(),
      maybeDone: this.#maybeDone,
      mayResend: this.#mayResend,
    });
  }

  #canSend(now: number): boolean {
    return this.#mayResend && now + MIN_ATTEMPT_MS < this.caller.deadline;
  }

  /** A command that is sent once has no later attempt to do this for the next call. */
  #replaceSilentConnection(): void {
    const attempt = this.#newest;
    if (attempt === undefined || !attempt.isSent || !attempt.isSilent) return;
    this.context.router.recordSilence(this.#route!, attempt.channel);
  }

  /** Whether a node may be working on an attempt. */
  #hasOpenRequest(): boolean {
    return this.#open.some((attempt) => attempt.isSent);
  }

  #recordLatency({ channel, startedAt }: Attempt): void {
    if (channel === undefined || this.request.policy.timeoutMs !== undefined) return;
    this.context.latency.record(Math.max(channel.lastReplyAt - startedAt, 0));
  }

  #sleepUntil(time: number): void {
    this.wakeAt = Math.min(time, this.caller.deadline);
    this.context.scheduler.wake(this.wakeAt);
  }

  #timeOut(): void {
    this.context.topology.markStale();
    if (this.#hasOpenRequest()) {
      this.#lastFailure = Failure.lost("request timed out");
      this.#hasLostAttempt = true;
    } else if (!this.#newest?.isBehindWindow) {
      this.#lastFailure ??= Failure.notSent(
        `no connection to ${this.#route?.node.address} in time`,
      );
    }
    // A refusal that has not completed the call means that another attempt can still arrive.
    if (this.#refusal !== undefined) return this.#fail(unsettled(this.#refusal.message));
    const last = this.#lastFailure?.after(this.#namedCause);
    this.#fail(timeoutError(last, this.#maybeDone, this.context.topology));
  }

  #abort(): void {
    const cause: unknown = this.caller.signal?.reason;
    const isInDoubt = this.request.key !== undefined && (this.#maybeDone || this.#hasOpenRequest());
    const message = "the call was aborted after it was sent";
    this.#fail(isInDoubt ? new UnknownOutcomeError(message, { cause }) : cause);
  }

  #fail(error: unknown): void {
    const isOpen = this.#hasOpenRequest();
    if (isOpen && this.request.isOnce) this.#replaceSilentConnection();
    this.#end();
    this.caller.reject(error, isOpen || this.#hasLostAttempt);
  }

  #end(): void {
    for (const attempt of this.#open) attempt.cancel();
    this.#unsubscribe?.();
    this.wakeAt = Infinity;
    this.context.scheduler.delete(this);
  }
}
