// Loads bookings that a restore has lost or another system has sold.

import { ifNamesOf } from "./arguments/carried.js";
import type { HoldRef, NamesPlaces } from "./commands/types.js";
import type { Dispatcher } from "./dispatcher.js";
import { malformed, messageOf, UnknownOutcomeError, type AnyError } from "./errors.js";
import * as pb from "./generated/seatgrid/v1/management.js";
import { formatId, parseId } from "./ids.js";
import {
  attributeBits,
  wireCount,
  wireNames,
  wireText,
  type Legs,
  type SeatAttribute,
} from "./model/basics.js";
import type { CallOptions } from "./options.js";
import { Failure } from "./transport/failure.js";
import { methods } from "./transport/methods.js";

const MAX_BOOKINGS_PER_REQUEST = 1_000;

/** The seats of a split booking between two changes. */
export interface SegmentToLoad {
  seats: readonly string[];
  legs: Legs;
}

/** Set either `seats`, or `zone` and `quantity`, or `segments`. `NewHold` explains the rest. */
export interface BookingToLoad {
  /** The booking's id, a UUID. */
  holdId: string;
  seats?: readonly string[];
  zone?: string;
  quantity?: number;
  /** For a ride with seat changes: its segments in travel order, instead of legs or stops. */
  segments?: readonly SegmentToLoad[];
  buyerId?: string;
  reference?: string;
  legs?: Legs;
  fromStop?: string;
  toStop?: string;
  fareClass?: string;
  channel?: string;
  entitlements?: readonly SeatAttribute[];
}

/**
 * Bookings that a restore has lost, or that another system has sold. Sale windows, limits and
 * selection rules do not apply. Loading needs the role `inventory-admin`, and also runs while the
 * cluster is closed. Each 1,000 bookings get one deadline.
 */
export interface LoadBookingsRequest extends NamesPlaces {
  tripId: string;
  bookings: readonly BookingToLoad[];
}

export interface Loaded extends HoldRef {
  /** Store it in place of the fencing token that a restore has lost. */
  fence: bigint;
  /** Whether the trip had the booking already. */
  existed: boolean;
  error?: undefined;
}

export type LoadResult = Loaded | (HoldRef & { error: AnyError });

export async function loadBookings(
  dispatcher: Dispatcher,
  request: LoadBookingsRequest,
  options?: CallOptions,
): Promise<LoadResult[]> {
  const { tripId } = request;
  const ifNames = ifNamesOf(request) ?? 0n;
  // An invalid argument fails before the first booking is sent.
  const all = Array.from(request.bookings, wireBooking);
  const rpc = { shard: dispatcher.shardOf(tripId), timeoutMs: dispatcher.longTimeoutMs };
  const results: LoadResult[] = [];
  try {
    while (results.length < all.length) {
      const bookings = all.slice(results.length, results.length + MAX_BOOKINGS_PER_REQUEST);
      const wire = { tripId, bookings, ifNames };
      const reply = await dispatcher.call(methods.loadBookings, wire, rpc, options);
      if (reply.results.length !== bookings.length) throw malformed("wrong number of results");
      results.push(...reply.results.map((it, at) => loadResult(tripId, bookings[at]!, it)));
    }
  } catch (error) {
    if (results.length === 0 || error instanceof UnknownOutcomeError) throw error;
    // Any other error would say that nothing was loaded.
    const progress = `the load stopped after ${results.length} bookings, and can run again`;
    throw new UnknownOutcomeError(`${progress}: ${messageOf(error)}`, { cause: error });
  }
  return results;
}

function wireBooking(booking: BookingToLoad): pb.BookingToLoad {
  return pb.BookingToLoad.create({
    holdId: parseId("holdId", booking.holdId),
    buyerId: wireText("buyerId", booking.buyerId),
    reference: wireText("reference", booking.reference),
    seats: wireNames("seats", booking.seats),
    zone: wireText("zone", booking.zone),
    quantity: wireCount("quantity", booking.quantity),
    legs: booking.legs,
    fromStop: wireText("fromStop", booking.fromStop),
    toStop: wireText("toStop", booking.toStop),
    fareClass: wireText("fareClass", booking.fareClass),
    channel: wireText("channel", booking.channel),
    entitlements: attributeBits("entitlements", booking.entitlements),
    segments: booking.segments?.map((it) => ({
      seats: wireNames("seats", it.seats),
      legs: it.legs,
    })),
  });
}

function loadResult(tripId: string, booking: pb.BookingToLoad, result: pb.LoadResult): LoadResult {
  const holdId = formatId(booking.holdId);
  const { problem, fence, existed } = result;
  if (problem === undefined) return { tripId, holdId, fence, existed };
  return { tripId, holdId, error: Failure.fromProblem(problem).toError() };
}
