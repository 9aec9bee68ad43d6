// Moves a trip's passengers to other trips.

import type { HoldRef } from "./commands/types.js";
import { departure, type Departure } from "./departures.js";
import type { Dispatcher } from "./dispatcher.js";
import { invalid } from "./errors.js";
import * as pb from "./generated/seatgrid/v1/bundles.js";
import { parseId } from "./ids.js";
import { enumNames, optionalMs, required, wireNames } from "./model/basics.js";
import { bookingLink } from "./model/links.js";
import { holdPlaces, type HoldPlaces } from "./model/places.js";
import type { CallOptions } from "./options.js";
import { methods } from "./transport/methods.js";

/** It replaces a shorter deadline of the client, because one call moves thousands of bookings. */
const MIN_DEADLINE_MS = 60_000;

export interface RebookRequest {
  /** The trip whose passengers move. */
  tripId: string;
  /** At most 16 other trips. Without any, nothing moves and the result has `suggestions`. */
  toTripIds?: readonly string[];
  /** Moves every booking whose ride is not over, and not only the displaced ones. */
  all?: boolean;
  /** Moves only these bookings, whether or not they are displaced. */
  holdIds?: readonly string[];
  /** Only plans. The targets stay on sale, so a later call can give other places. */
  dryRun?: boolean;
}

export interface Rebooked {
  /** Those that the call has moved or left, oldest first. */
  bookings: Rebooking[];
  /** Without `toTripIds`: the next departures that serve the rides, earliest first. */
  suggestions: Departure[];
  /** The bookings beyond the 5,000 that one call handles. Call again for them. */
  remaining: number;
}

/** What becomes of one booking. Exactly one of `newRide` and `left` is set. */
export interface Rebooking {
  /** The old booking. */
  booking: HoldRef;
  buyerId: string;
  reference: string;
  /** The size of its party. */
  quantity: number;
  /** The names of the stops between which it has still to travel. */
  fromStop: string;
  toStop: string;
  newRide?: NewRide;
  /** Why it stays on its trip. Call again after `TRY_AGAIN`, or later after `NOT_CONFIRMED`. */
  left?: LeftReason;
}

/** `UNSPECIFIED` stands for a reason that this version of the SDK does not know. */
export type LeftReason = keyof typeof pb.LeftReason;

export interface NewRide {
  tripId: string;
  /** It has the buyer and the reference of the old one. Undefined in a dry run. */
  booking: HoldRef | undefined;
  places: HoldPlaces;
  /** The zones of the places that were not sold to the party. */
  otherZones: string[];
  /** The expected or else planned times. */
  departureMs: number | undefined;
  arrivalMs: number | undefined;
  /** The new arrival minus the one that was planned, if both are known. It can be negative. */
  laterByMs: number | undefined;
  /** The other trips of the party's bundle that this ride no longer connects with. */
  missedTripIds: string[];
}

const leftReason = enumNames<LeftReason>(pb.LeftReason);

export async function rebook(
  dispatcher: Dispatcher,
  { tripId, toTripIds, all, holdIds, dryRun }: RebookRequest,
  options?: CallOptions,
): Promise<Rebooked> {
  if (holdIds?.length === 0) {
    throw invalid("holdIds", "is empty; omit it to select the displaced bookings");
  }
  const request = {
    tripId,
    toTripIds: wireNames("toTripIds", toTripIds),
    all: Boolean(all),
    holdIds: wireNames("holdIds", holdIds).map((id) => parseId("holdIds", id)),
    dryRun: Boolean(dryRun),
  };
  const deadlineMs =
    options?.deadlineMs ?? Math.max(dispatcher.settings.deadlineMs, MIN_DEADLINE_MS);
  const rpc = { shard: dispatcher.shardOf(tripId), timeoutMs: deadlineMs / 2 };
  const response = await dispatcher.call(methods.rebook, request, rpc, { ...options, deadlineMs });
  return {
    bookings: response.bookings.map((wire) => rebooking(tripId, wire)),
    suggestions: response.suggestions.map(departure),
    remaining: response.remaining,
  };
}

function rebooking(tripId: string, wire: pb.Rebooking): Rebooking {
  const { holdId, buyerId, reference, quantity, fromStop, toStop } = wire;
  const isMoved = wire.left === pb.LeftReason.UNSPECIFIED;
  const outcome = isMoved ? { newRide: newRide(wire) } : { left: leftReason(wire.left) };
  const booking = bookingLink({ tripId, holdId });
  return { booking, buyerId, reference, quantity, fromStop, toStop, ...outcome };
}

function newRide({ toTripId: tripId, newHoldId: holdId, ...wire }: pb.Rebooking): NewRide {
  return {
    tripId,
    booking: holdId.length > 0 ? bookingLink({ tripId, holdId }) : undefined,
    places: holdPlaces(required("places", wire.places)),
    otherZones: wire.otherZones,
    departureMs: optionalMs(wire.departureMs),
    arrivalMs: optionalMs(wire.arrivalMs),
    laterByMs: wire.laterByMs === undefined ? undefined : Number(wire.laterByMs),
    missedTripIds: wire.missedTripIds,
  };
}
