// Joins, leaves and reads the waitlists of trips.

import { wireHoldBest } from "./commands/build.js";
import { supersededHold } from "./commands/superseded.js";
import type { HoldBestRequest, HoldCommand, HoldRef } from "./commands/types.js";
import type { Dispatcher } from "./dispatcher.js";
import { RefusedError } from "./errors.js";
import * as pb from "./generated/seatgrid/v1/waitlist.js";
import { formatId, newId, parseId } from "./ids.js";
import { receipt, sendCommand, type Receipt } from "./management.js";
import { attributeNames, optionalMs, required, wireText } from "./model/basics.js";
import { AllPlaces, presentPlaces, type HoldPlaces, type ListsPlaces } from "./model/places.js";
import { hold, type Hold } from "./model/state.js";
import type { CallOptions } from "./options.js";
import { PAGE_SIZE } from "./queries.js";
import { methods } from "./transport/methods.js";

/** Its `holdId` identifies the entry and its offer. */
export interface Joined extends Receipt, HoldRef {
  /** The position in the queue at the time, from 1. Undefined if the places were held at once. */
  queuePosition: number | undefined;
  /** The places of the offer, if there is one. */
  places?: HoldPlaces;
  /** The class of the offer, if it has one. */
  fareClass?: string;
}

/** A waiting party, with the fields of its request. */
export interface WaitlistEntry extends HoldBestRequest, ListsPlaces {
  holdId: string;
  /** From 1. A later entry is served first if the free places fit only that one. */
  queuePosition: number;
  joinedAtMs: number;
}

/** An offer is an ordinary hold, which may have been confirmed or ended since. */
export type WaitlistStatus =
  { type: "waiting"; entry: WaitlistEntry } | { type: "offered"; hold: Hold };

export interface WaitlistFilter {
  tripId: string;
  buyerId?: string;
}

export async function joinWaitlist(
  dispatcher: Dispatcher,
  request: HoldBestRequest,
  options?: CallOptions,
): Promise<Joined> {
  const { id, value } = wireHoldBest(request, newId);
  const unsupported = ["splitSeats", "overrideRules", "afterClose", "overrideBuyerLimit"] as const;
  for (const option of unsupported) {
    if (value[option]) {
      throw new RefusedError("NOT_SUPPORTED", `a waitlist entry cannot have ${option}`);
    }
  }
  const rpc = {
    shard: dispatcher.shardOf(value.tripId),
    timeoutMs: dispatcher.settings.attemptTimeoutMs,
    id,
  };
  const wire = pb.JoinWaitlistRequest.create(value);
  const reply = await dispatcher.call(methods.joinWaitlist, wire, rpc, options);
  const result = receipt(reply);
  const refusal = supersededHold({ ...reply, position: result.position }, "HOLD_FENCED");
  if (refusal !== undefined) throw refusal;
  const queuePosition = reply.queuePosition || undefined;
  const offer = { ...presentPlaces(reply), ...(reply.fareClass && { fareClass: reply.fareClass }) };
  return { ...result, ...offer, tripId: value.tripId, holdId: id, queuePosition };
}

export async function leaveWaitlist(
  dispatcher: Dispatcher,
  request: HoldCommand,
  options?: CallOptions,
): Promise<Receipt> {
  const wire = pb.LeaveWaitlistRequest.create({ holdId: parseId("holdId", request.holdId) });
  return receipt(await sendCommand(dispatcher, methods.leaveWaitlist, request, wire, options));
}

export async function waitlistStatus(
  dispatcher: Dispatcher,
  { tripId, holdId }: HoldRef,
  options?: CallOptions,
): Promise<WaitlistStatus> {
  const request = pb.GetWaitlistEntryRequest.create({ tripId, holdId: parseId("holdId", holdId) });
  const rpc = {
    shard: dispatcher.shardOf(tripId),
    timeoutMs: dispatcher.settings.attemptTimeoutMs,
  };
  const reply = await dispatcher.call(methods.getWaitlistEntry, request, rpc, options);
  const status = required("entry or offer", reply.status);
  return status.$case === "waiting"
    ? { type: "waiting", entry: entry(tripId, status.value) }
    : { type: "offered", hold: hold(status.value) };
}

export async function* listWaitlist(
  dispatcher: Dispatcher,
  { tripId, buyerId }: WaitlistFilter,
  options?: CallOptions,
): AsyncGenerator<WaitlistEntry, void> {
  const request = pb.ListWaitlistRequest.create({
    tripId,
    buyerId: wireText("buyerId", buyerId),
    pageSize: PAGE_SIZE,
  });
  const rpc = {
    shard: dispatcher.shardOf(tripId),
    timeoutMs: dispatcher.settings.attemptTimeoutMs,
  };
  do {
    const page = await dispatcher.call(methods.listWaitlist, request, rpc, options);
    yield* page.entries.map((wire) => entry(tripId, wire));
    request.pageToken = page.nextPageToken;
  } while (request.pageToken !== "");
}

function entry(tripId: string, wire: pb.WaitlistEntry): WaitlistEntry {
  const holdId = formatId(wire.holdId);
  return {
    ...wire,
    tripId,
    holdId,
    allPlaces: new AllPlaces(holdId, undefined, wire.quantity),
    require: attributeNames(wire.require),
    avoid: attributeNames(wire.avoid),
    prefer: attributeNames(wire.prefer),
    entitlements: attributeNames(wire.entitlements),
    ttlMs: optionalMs(wire.ttlMs),
    joinedAtMs: Number(wire.joinedAtMs),
  };
}
