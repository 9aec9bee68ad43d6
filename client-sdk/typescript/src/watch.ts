// Streams a trip's changes in order and without gaps.

import type { Metadata } from "@grpc/grpc-js";

import { onAbort, sleep } from "./abort.js";
import type { Dispatcher } from "./dispatcher.js";
import { UnavailableError } from "./errors.js";
import { WatchRequest } from "./generated/seatgrid/v1/changes.js";
import { change, owners, removesTrip, trip, type Change, type Trip } from "./model/state.js";
import { inRange, MAX_TIMEOUT_MS } from "./options.js";
import { backoffMs } from "./retry/backoff.js";
import type { Route } from "./routing/router.js";
import { Subscription, type SubscriptionOptions } from "./subscription.js";
import { HISTORY_KEY } from "./transport/dialer.js";
import { encodeRequest } from "./transport/methods.js";
import { Liveness, PROGRESS_MS } from "./watch/liveness.js";
import { WatchStream, type WireEvent } from "./watch/stream.js";

/**
 * A snapshot comes first, after an update of the trip, and whenever missed changes are no longer
 * retained.
 */
export type WatchEvent = { type: "snapshot"; trip: Trip } | { type: "change"; change: Change };

export interface WatchQuery {
  tripId: string;
  /** The `version` and `incarnation` of an earlier watch, to continue from there. */
  fromVersion?: bigint;
  incarnation?: bigint;
  /** Adds every hold, booking and block to snapshots, as `SeatMapView` needs. */
  withOwners?: boolean;
}

export interface WatchOptions extends SubscriptionOptions {
  /** Fails as unavailable when no node has served the watch for this long. Default: never. */
  maxOutageMs?: number;
}

/** One trip's changes. Reconnects by itself, and resumes from the last version. */
export class Watch extends Subscription<WatchEvent> {
  readonly #dispatcher: Dispatcher;
  readonly #shard: number;
  readonly #maxOutageMs: number;
  /** Its `fromVersion` and `incarnation` follow the events. */
  readonly #request: WatchRequest;
  readonly #events = this.#follow();
  /** The history that the versions belong to, once a stream has been opened. */
  #history: bigint | undefined;
  #failures = 0;

  /** @internal */
  constructor(dispatcher: Dispatcher, query: WatchQuery, options: WatchOptions) {
    const shard = dispatcher.shardOf(query.tripId);
    const { maxOutageMs } = options;
    const limitMs =
      maxOutageMs === undefined ? Infinity : inRange("maxOutageMs", maxOutageMs, MAX_TIMEOUT_MS);
    super(dispatcher, options);
    this.#dispatcher = dispatcher;
    this.#shard = shard;
    this.#maxOutageMs = limitMs;
    const { tripId, fromVersion, incarnation, withOwners } = query;
    this.#request = WatchRequest.create({ tripId, fromVersion, incarnation, owners: withOwners });
    this.#request.progressMs = PROGRESS_MS;
  }

  /** The version of the last event. */
  get version(): bigint {
    return this.#request.fromVersion;
  }

  /** Distinguishes trips that had the same id at different times, or 0 if not yet known. */
  get incarnation(): bigint {
    return this.#request.incarnation;
  }

  protected async pull(): Promise<WatchEvent> {
    return (await this.#events.next()).value;
  }

  async *#follow(): AsyncGenerator<WatchEvent, never> {
    const { topology, router } = this.#dispatcher;
    const liveness = new Liveness(topology, this.#maxOutageMs);
    let route: Route | undefined;
    let { adoptions } = topology;
    for (let detour = false; ;) {
      if (topology.adoptions !== adoptions) this.#restart(undefined);
      adoptions = topology.adoptions;
      const leader = topology.leader(this.#shard);
      route = router.toLeader(this.#shard, detour, route?.node, performance.now());
      const stream = new WatchStream(route, liveness, (headers) => this.#continuesHistory(headers));
      yield* this.#read(stream);
      this.stopped.throwIfAborted();
      const { failure, channel } = stream;
      if (failure?.retryable === false) throw failure.toError();
      detour = failure !== undefined && router.recordFailure(route, channel, failure);
      topology.markStale();
      const delayMs = (failure?.retryAfterMs ?? 0) + backoffMs(this.#failures++);
      const { remainingMs } = liveness;
      await sleep(Math.max(Math.min(delayMs, remainingMs), 0), this.stopped);
      if (delayMs >= remainingMs) {
        const cause = failure === undefined ? "" : `; ${topology.explain(failure.message)}`;
        const outage = `no node has served the watch for ${this.#maxOutageMs} ms`;
        throw new UnavailableError(outage + cause);
      }
      detour &&= topology.leader(this.#shard) === leader;
    }
  }

  /** Reads one stream until it ends, fails or has a gap, or the shard has a new leader. */
  async *#read(stream: WatchStream): AsyncGenerator<WatchEvent, void> {
    const request = encodeRequest(WatchRequest, this.#request);
    const end = (): void => stream.end();
    onAbort(stream.ended, this.#dispatcher.topology.onNewLeader(this.#shard, end));
    onAbort(stream.ended, onAbort(this.stopped, end));
    for await (const event of stream.events(request)) {
      const step = sequence(this.#request, event);
      if (step === "resume") return;
      if (step === "skip") continue;
      this.#failures = 0;
      yield step;
    }
    if (stream.hasCaughtUp) this.#failures = 0;
  }

  /** In a later history, the watch starts again with a snapshot. */
  #continuesHistory(headers: Metadata): boolean {
    const header = String(headers.get(HISTORY_KEY)[0]);
    const history = /^\d+$/.test(header) ? BigInt(header) : 0n;
    const known = (this.#history ??= history);
    if (history > known) this.#restart(history);
    return history === known;
  }

  /** Forgets the versions, which mean nothing in another history. */
  #restart(history: bigint | undefined): void {
    this.#history = history;
    this.#request.fromVersion = 0n;
    this.#request.incarnation = 0n;
  }
}

/** Advances `cursor` past an event, unless that is a duplicate (skip) or follows a gap (resume). */
export function sequence(
  cursor: Pick<WatchRequest, "fromVersion" | "incarnation" | "owners">,
  event: WireEvent,
): WatchEvent | "skip" | "resume" {
  if (event.$case === "snapshot") {
    const { version, incarnation } = event.value;
    const isKnown = cursor.incarnation !== 0n && incarnation !== 0n;
    // A lagging replica has an earlier trip of this id, and would send its changes.
    if (isKnown && incarnation < cursor.incarnation) return "resume";
    const isReopened = isKnown && incarnation > cursor.incarnation;
    if (version < cursor.fromVersion && !isReopened) return "skip";
    [cursor.fromVersion, cursor.incarnation] = [version, incarnation];
    const snapshot = trip(event.value);
    if (cursor.owners) snapshot.owners = owners(event.value);
    return { type: "snapshot", trip: snapshot };
  }
  if (event.value.version <= cursor.fromVersion) return "skip";
  if (event.value.version > cursor.fromVersion + 1n) return "resume";
  const next = change(event.value);
  cursor.fromVersion = next.version;
  if (removesTrip(next)) cursor.incarnation = next.position.index;
  return { type: "change", change: next };
}
