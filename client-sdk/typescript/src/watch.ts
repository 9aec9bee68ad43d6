// Streams a trip's changes in order and without gaps.

import type { Metadata, ServiceError } from "@grpc/grpc-js";

import { onAbort, sleep, unlessAborted } from "./abort.js";
import type { Dispatcher } from "./dispatcher.js";
import { WatchRequest, type WatchResponse } from "./generated/seatgrid/v1/changes.js";
import { change, owners, removesTrip, trip, type Change, type Trip } from "./model/state.js";
import { backoffMs } from "./retry/backoff.js";
import type { Node } from "./routing/node.js";
import { Subscription, type SubscriptionOptions } from "./subscription.js";
import { isReady } from "./transport/connection.js";
import { HISTORY_KEY } from "./transport/dialer.js";
import { Failure } from "./transport/failure.js";
import { asBuffer, encodeRequest, methods } from "./transport/methods.js";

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

/** One trip's changes. Reconnects by itself, and resumes from the last version. */
export class Watch extends Subscription<WatchEvent> {
  readonly #dispatcher: Dispatcher;
  readonly #shard: number;
  /** Its `fromVersion` and `incarnation` follow the events. */
  readonly #request: WatchRequest;
  readonly #events = this.#follow();
  /** The history that the versions belong to, once a stream has been opened. */
  #history: bigint | undefined;
  #failures = 0;

  /** @internal */
  constructor(dispatcher: Dispatcher, query: WatchQuery, options: SubscriptionOptions) {
    const shard = dispatcher.shardOf(query.tripId);
    super(dispatcher, options);
    this.#dispatcher = dispatcher;
    this.#shard = shard;
    const { tripId, fromVersion, incarnation, withOwners } = query;
    this.#request = WatchRequest.create({ tripId, fromVersion, incarnation, owners: withOwners });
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
    const { topology } = this.#dispatcher;
    for (;;) {
      const node = topology.route(this.#shard);
      const failure = node && (yield* this.#stream(node));
      this.stopped.throwIfAborted();
      if (failure?.retryable === false) throw failure.toError();
      if (failure !== undefined && failure.problem === undefined) node?.breaker.failure();
      const known = topology.leader(this.#shard);
      topology.learn(failure?.problem?.leader);
      const isRedirect = topology.leader(this.#shard) !== known && this.#failures === 0;
      const delay = (failure?.retryAfterMs ?? 0) + backoffMs(this.#failures++);
      topology.markStale();
      if (!isRedirect) await sleep(delay, this.stopped);
    }
  }

  /** In a later history, the watch starts again with a snapshot. */
  #continuesHistory(headers: Metadata): boolean {
    const header = String(headers.get(HISTORY_KEY)[0]);
    const history = /^\d+$/.test(header) ? BigInt(header) : 0n;
    const known = (this.#history ??= history);
    if (history > known) {
      [this.#history, this.#request.fromVersion, this.#request.incarnation] = [history, 0n, 0n];
    }
    return history === known;
  }

  /** Reads one gRPC stream until it ends, fails or has a gap. */
  async *#stream(node: Node): AsyncGenerator<WatchEvent, Failure | undefined> {
    const request = encodeRequest(WatchRequest, this.#request);
    const client = await unlessAborted(node.connection.ready(), this.stopped);
    if (client instanceof Failure) return client;
    if (client === undefined || !isReady(client)) return undefined;
    const { path, decode } = methods.watch;
    const metadata = node.connection.dialer.metadata();
    const stream = client.makeServerStreamRequest(path, asBuffer, decode, request, metadata);
    const unsubscribe = onAbort(this.stopped, () => stream.cancel());
    const { attemptTimeoutMs, connectTimeoutMs } = this.#dispatcher.settings;
    const opening = setTimeout(() => stream.cancel(), attemptTimeoutMs + connectTimeoutMs).unref();
    const outdated = new AbortController();
    stream.on("metadata", (headers: Metadata) => {
      clearTimeout(opening);
      node.breaker.success();
      if (this.#continuesHistory(headers)) return;
      outdated.abort();
      stream.cancel();
    });
    // The cancellation below emits an error after the loop has stopped listening.
    stream.on("error", () => undefined);
    try {
      for await (const { event } of stream as AsyncIterable<WatchResponse>) {
        if (outdated.signal.aborted) break;
        const step = event === undefined ? "skip" : sequence(this.#request, event);
        if (step === "resume") break;
        if (step === "skip") continue;
        this.#failures = 0;
        yield step;
      }
      return undefined;
    } catch (error) {
      if (!(error instanceof Error && "metadata" in error)) throw error;
      return Failure.fromStatus(error as ServiceError);
    } finally {
      clearTimeout(opening);
      unsubscribe();
      stream.cancel();
    }
  }
}

/** Advances `cursor` past an event, unless that is a duplicate (skip) or follows a gap (resume). */
export function sequence(
  cursor: Pick<WatchRequest, "fromVersion" | "incarnation" | "owners">,
  event: NonNullable<WatchResponse["event"]>,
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
