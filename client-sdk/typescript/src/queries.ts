// Queries for trips, holds and seat history.

import type { HoldRef } from "./commands/types.js";
import type { Dispatcher, Rpc } from "./dispatcher.js";
import { invalid } from "./errors.js";
import * as pb from "./generated/seatgrid/v1/inventory.js";
import { ListBlocksRequest, ListHoldsRequest } from "./generated/seatgrid/v1/management.js";
import { parseId } from "./ids.js";
import {
  wireEnum,
  wirePositiveMs,
  wireText,
  type HoldState,
  type Legs,
  type Position,
} from "./model/basics.js";
import * as state from "./model/state.js";
import type { CallOptions } from "./options.js";
import { methods } from "./transport/methods.js";

export const PAGE_SIZE = 1_000;

/** Times that a read of several pages starts before it gives up on a trip that keeps changing. */
export const READ_ATTEMPTS = 3;

export interface ReadOptions extends CallOptions {
  /**
   * The `position` of a command on the trip's shard. The read includes that command, and any
   * replica that has applied it may answer. Later commands can be missing.
   */
  after?: Position;
}

export interface TripQuery {
  tripId: string;
  /** Whether to list every seat. */
  seats?: boolean;
  /** The legs to report availability for. Default: the whole trip. */
  legs?: Legs;
  /** Allows reading a replica's local state, with no bound on staleness. */
  stale?: boolean;
  /** Shows the trip as it was at this time, without its channels. */
  asOfMs?: number;
  /** Whether to include the positions, labels and shapes of the layout. */
  geometry?: boolean;
}

export interface SeatQuery {
  tripId: string;
  seat: string;
  legs?: Legs;
}

/** Omitted filters match everything. */
export interface HoldFilter {
  /** Without it, the trips that start with `tripPrefix` are searched. */
  tripId?: string;
  tripPrefix?: string;
  buyerId?: string;
  reference?: string;
  /** Default: `HELD`, `PAYING` and `CONFIRMED`. */
  states?: readonly HoldState[];
  /** Lists only holds that overlap these legs. */
  legs?: Legs;
  /** Lists only displaced bookings, each once. */
  displaced?: boolean;
}

export async function getTrip(
  dispatcher: Dispatcher,
  query: TripQuery,
  options?: ReadOptions,
): Promise<state.Trip> {
  const after = options?.after;
  const request = pb.GetTripRequest.create({
    tripId: query.tripId,
    mode: query.stale && !after ? pb.ReadMode.STALE : pb.ReadMode.LINEARIZABLE,
    minPosition: after?.index,
    seats: query.seats,
    geometry: Boolean(query.geometry),
    legs: query.legs,
    asOfMs: wirePositiveMs("asOfMs", query.asOfMs),
  });
  const rpc = readOf(dispatcher, query.tripId, after);
  if (query.seats || query.geometry) rpc.timeoutMs = dispatcher.settings.attemptTimeoutMs;
  // Going back in time reads the feed from disk.
  if (query.asOfMs !== undefined) rpc.timeoutMs = Infinity;
  return state.trip(await dispatcher.call(methods.getTrip, request, rpc, options));
}

export async function getHold(
  dispatcher: Dispatcher,
  { tripId, holdId }: HoldRef,
  options?: ReadOptions,
): Promise<state.Hold> {
  const request = pb.GetHoldRequest.create({
    tripId,
    holdId: parseId("holdId", holdId),
    minPosition: options?.after?.index,
  });
  const rpc = readOf(dispatcher, tripId, options?.after);
  return state.hold(await dispatcher.call(methods.getHold, request, rpc, options));
}

export function readOf(dispatcher: Dispatcher, tripId: string, after: Position | undefined): Rpc {
  const shard = dispatcher.shardOf(tripId);
  if (after && after.shard !== shard) {
    throw invalid(
      "after",
      `is a position of shard ${after.shard}, but the trip is on shard ${shard}`,
    );
  }
  return { shard, anyNode: Boolean(after) };
}

export async function explainSeat(
  dispatcher: Dispatcher,
  { tripId, seat, legs }: SeatQuery,
  options?: CallOptions,
): Promise<state.SeatExplanation> {
  const request = pb.ExplainSeatRequest.create({ tripId, seat: wireText("seat", seat), legs });
  const rpc = { shard: dispatcher.shardOf(tripId) };
  return state.seatExplanation(await dispatcher.call(methods.explainSeat, request, rpc, options));
}

export async function* listTrips(
  dispatcher: Dispatcher,
  { prefix }: { prefix?: string },
  options?: CallOptions,
): AsyncGenerator<state.TripSummary, void> {
  const request = pb.ListTripsRequest.create({
    prefix: wireText("prefix", prefix),
    pageSize: PAGE_SIZE,
  });
  // Any node can search all trips. A leader is known to be in touch with the cluster.
  const rpc = { shard: 0, timeoutMs: dispatcher.longTimeoutMs };
  do {
    const page = await dispatcher.call(methods.listTrips, request, rpc, options);
    yield* page.trips;
    request.pageToken = page.nextPageToken;
  } while (request.pageToken !== "");
}

export async function* listHolds(
  dispatcher: Dispatcher,
  filter: HoldFilter,
  options?: CallOptions,
): AsyncGenerator<state.Hold, void> {
  const request = ListHoldsRequest.create({
    tripId: filter.tripId,
    tripPrefix: wireText("tripPrefix", filter.tripPrefix),
    buyerId: wireText("buyerId", filter.buyerId),
    reference: wireText("reference", filter.reference),
    states: filter.states?.map((name) => wireEnum("states", pb.HoldState, name)),
    legs: filter.legs,
    displaced: filter.displaced,
    pageSize: PAGE_SIZE,
  });
  const shard = filter.tripId === undefined ? 0 : dispatcher.shardOf(filter.tripId);
  const rpc = { shard, timeoutMs: dispatcher.longTimeoutMs };
  do {
    const page = await dispatcher.call(methods.listHolds, request, rpc, options);
    // A node of 0.5.0 ignores the filter.
    const holds = page.holds.filter(({ ride }) => !request.displaced || ride?.displaced);
    yield* holds.map(state.hold);
    request.pageToken = page.nextPageToken;
  } while (request.pageToken !== "");
}

export async function* listBlocks(
  dispatcher: Dispatcher,
  { tripId }: { tripId: string },
  options?: CallOptions,
): AsyncGenerator<state.Block, void> {
  const request = ListBlocksRequest.create({ tripId, pageSize: PAGE_SIZE });
  const rpc = { shard: dispatcher.shardOf(tripId), timeoutMs: dispatcher.longTimeoutMs };
  do {
    const page = await dispatcher.call(methods.listBlocks, request, rpc, options);
    yield* page.blocks.map((wire) => state.block(tripId, wire));
    request.pageToken = page.nextPageToken;
  } while (request.pageToken !== "");
}
