// Reads one shard's feed, from its leader or from any replica that has the changes.

import { scoped, sleep } from "../abort.js";
import type { Dispatcher } from "../dispatcher.js";
import { CursorExpiredError, invalid, isRetryable, RefusedError } from "../errors.js";
import * as pb from "../generated/seatgrid/v1/feed.js";
import { required, wireCount, wireMs } from "../model/basics.js";
import { tripDefinition, type TripDefinition } from "../model/definition.js";
import { AllPlaces } from "../model/places.js";
import {
  change,
  holdLinks,
  rideChanges,
  type Change,
  type HoldLinks,
  type RideChanges,
} from "../model/state.js";
import type { CallOptions } from "../options.js";
import { BACKOFF_CAP_MS } from "../retry/backoff.js";
import { Failure } from "../transport/failure.js";
import { encodeRequest, methods } from "../transport/methods.js";

/** How long the leader waits for a change before it sends an empty response. */
const POLL_WAIT_MS = 2_000;

/** How long a poll waits for the leader before it also asks the other replicas. */
const HEDGE_DELAY_MS = 1_000;

/** The oldest retained change, the end of the feed, a log time, or an offset of one shard. */
export type FeedStart = "oldest" | "end" | { timeMs: number } | { offset: bigint };

/** Identified by its batch's `shard` and its `offset`. */
export interface FeedChange extends Change, HoldLinks, RideChanges {
  offset: bigint;
  tripId: string;
  /** The names of `seatNumbers` at the time. */
  seats: string[];
  reference: string;
  channel: string;
  /** For `OPENED` and `UPDATED`. */
  definition?: TripDefinition;
}

/** Consecutive changes of one shard, oldest first. */
export interface FeedBatch {
  shard: number;
  changes: FeedChange[];
  /** The offset to read next. */
  nextOffset: bigint;
  /** The end of the feed on the replica that answered. */
  endOffset: bigint;
}

export interface FeedQuery {
  shard: number;
  from: FeedStart;
  /** At most 10,000. Default: 1,000. */
  maxChanges?: number;
  /** How long to wait if there is no change yet, up to half of the deadline. Default: 0. */
  waitMs?: number;
  /** Also reads the layouts of more than 10,000 seats in `definition`. */
  largeLayouts?: boolean;
}

export async function readFeed(
  dispatcher: Dispatcher,
  query: FeedQuery,
  options?: CallOptions,
): Promise<FeedBatch> {
  const { deadlineMs, attemptTimeoutMs } = dispatcher.settings;
  const limit = (options?.deadlineMs ?? deadlineMs) / 2;
  const waitMs = Math.floor(Math.min(Number(wireMs("waitMs", query.waitMs)), limit));
  const readMs = query.largeLayouts ? dispatcher.longTimeoutMs : attemptTimeoutMs;
  const rpc = { shard: query.shard, timeoutMs: waitMs + readMs, followsLeader: true };
  const response = dispatcher.call(methods.readFeed, wireQuery(query, waitMs), rpc, options);
  return batch(query.shard, await withFeedErrors(query.shard, response));
}

/**
 * Waits for changes from `offset` on, retrying indefinitely during outages. The batch is empty if
 * it skips only other tenants' changes.
 */
export async function pollFeed(
  dispatcher: Dispatcher,
  { offset, ...filter }: Omit<FeedQuery, "from" | "waitMs"> & { offset: bigint },
  stopped: AbortSignal,
): Promise<FeedBatch> {
  const query = { ...filter, from: { offset }, waitMs: POLL_WAIT_MS };
  for (;;) {
    try {
      const read = await scoped([stopped], (signal) => hedgedRead(dispatcher, query, signal));
      if (read.changes.length > 0 || read.nextOffset > offset) return read;
    } catch (error) {
      stopped.throwIfAborted();
      if (!isRetryable(error)) {
        const read = await scoped([stopped], (signal) => readOthers(dispatcher, query, signal));
        if (read === undefined) throw error;
        return read;
      }
      dispatcher.settings.onBackgroundError(error);
      await sleep(BACKOFF_CAP_MS, stopped);
    }
  }
}

/** A paused leader does not answer. */
function hedgedRead(
  dispatcher: Dispatcher,
  query: FeedQuery,
  signal: AbortSignal,
): Promise<FeedBatch> {
  const leader = readFeed(dispatcher, query, { signal });
  const hedge = async (): Promise<FeedBatch> => {
    await sleep(Math.min(HEDGE_DELAY_MS, dispatcher.settings.deadlineMs / 4), signal);
    if (signal.aborted) return leader;
    return (await readOthers(dispatcher, query, signal)) ?? leader;
  };
  return Promise.race([leader, hedge()]);
}

/** Returns the first response of another replica that has changes. */
async function readOthers(
  { topology, settings }: Dispatcher,
  query: FeedQuery,
  signal: AbortSignal,
): Promise<FeedBatch | undefined> {
  const request = [encodeRequest(pb.ReadFeedRequest, wireQuery(query, 0))];
  const attempt = { timeoutMs: settings.deadlineMs, signal };
  const others = topology.nodes.filter((node) => node !== topology.leader(query.shard)?.node);
  const response = await new Promise<pb.ReadFeedResponse | undefined>((resolve, reject) => {
    const reads = others.map(async (node) => {
      const read = await node.connection.call(methods.readFeed, request, attempt);
      if (read instanceof Failure) topology.recordFailure(node, read);
      else if (read.changes.length > 0) resolve(read);
    });
    Promise.all(reads).then(() => resolve(undefined), reject);
  });
  if (response !== undefined) topology.markStale();
  return response && batch(query.shard, response);
}

/** Turns a `CURSOR_EXPIRED` refusal into the error that names the shard. */
export async function withFeedErrors<T>(shard: number, call: Promise<T>): Promise<T> {
  try {
    return await call;
  } catch (error) {
    const hasExpired = error instanceof RefusedError && error.code === "CURSOR_EXPIRED";
    if (!hasExpired) throw error;
    throw new CursorExpiredError(shard, error.available, error.field === "history");
  }
}

export function wireCursor(start: FeedStart): pb.FeedCursor {
  if (start === "oldest") return { at: undefined };
  if (start === "end") return { at: { $case: "end", value: true } };
  const { offset, timeMs } = start as { offset?: bigint; timeMs?: number };
  if (offset !== undefined) return { at: { $case: "offset", value: offset } };
  if (timeMs !== undefined) return { at: { $case: "timeMs", value: wireMs("timeMs", timeMs) } };
  throw invalid("start", 'must be "oldest", "end", { timeMs } or { offset }');
}

function wireQuery(
  { shard, from, maxChanges, largeLayouts }: FeedQuery,
  waitMs: number,
): pb.ReadFeedRequest {
  return pb.ReadFeedRequest.create({
    shard,
    from: wireCursor(from),
    maxChanges: wireCount("maxChanges", maxChanges),
    waitMs,
    largeLayouts,
  });
}

function batch(shard: number, response: pb.ReadFeedResponse): FeedBatch {
  const changes = response.changes.map(feedChange);
  return { shard, changes, nextOffset: response.nextOffset, endOffset: response.endOffset };
}

function feedChange(wire: pb.FeedChange): FeedChange {
  const { offset, tripId, seatNames: seats, reference, channel, definition } = wire;
  const common = change(required("change", wire.change));
  return AllPlaces.bind({
    ...common,
    offset,
    tripId,
    seats,
    reference,
    channel,
    allPlaces: new AllPlaces(common.holdId, seats, common.quantity),
    ...holdLinks(wire),
    ...rideChanges(wire),
    ...(definition && { definition: tripDefinition(definition) }),
  });
}
