// Changes trips that are on sale.

import { ifIncarnationOf, ifNamesOf, ifPlanOf, ifVersionOf } from "./arguments/carried.js";
import { done } from "./commands/build.js";
import { supersededHold } from "./commands/superseded.js";
import type { ChangesHold, Done, NamesPlaces, TripCommand } from "./commands/types.js";
import type { Dispatcher, Rpc } from "./dispatcher.js";
import { invalid, isRetryable, messageOf } from "./errors.js";
import * as pb from "./generated/seatgrid/v1/management.js";
import { SaleRules } from "./generated/seatgrid/v1/types.js";
import { formatId, newId, parseId } from "./ids.js";
import { explainFileRefusal, fitUpdate } from "./layout/upload.js";
import {
  attributeBits,
  required,
  wireMs,
  wireText,
  type Legs,
  type SeatAttribute,
} from "./model/basics.js";
import * as definition from "./model/definition.js";
import { wireNewBlock, wireStopPatch, type NewBlock, type StopPatch } from "./model/patches.js";
import { presentPlaces, type HoldPlaces } from "./model/places.js";
import type { CallOptions } from "./options.js";
import { unsettled } from "./retry/outcome.js";
import { methods, type Method } from "./transport/methods.js";

/** The bit of `entitlements` that makes a node of 0.5.0 refuse an update with newer fields. */
const NEWER_FIELDS = 2 ** 31;

/** Omitted fields keep their value. */
export interface TripUpdate {
  tripId: string;
  title?: string;
  /** All stops. They match the old ones by id, station or name, or by index with `renameStops`. */
  stops?: readonly (definition.Stop | string)[];
  renameStops?: boolean;
  /** The rules to change. The others keep their value, and 0 restores a default. */
  rules?: definition.SaleRules;
  /** New capacities of general-admission zones. */
  capacities?: readonly { zone: string; capacity: number }[];
  /** The new vehicle. */
  layout?: definition.Layout;
  source?: bigint;
  sourceKey?: string;
  /** Where zones go in `layout`. Others are matched by name, or to their only replacement. */
  zoneMapping?: readonly definition.ZoneMapping[];
  /**
   * Whether bookings keep seats that `layout` has in another zone. By default they do only in an
   * edited hall.
   */
  keepSeats?: boolean;
  /** Corrects how many of the new stops the trip has left; 0 if it has not departed. */
  departedStops?: number;
  /**
   * Treats new planned times as a delay, which leaves past departures alone. That is the default
   * while the trip is under way.
   */
  keepPastDepartures?: boolean;
  /** Consents to shorter rides for those who lose a stop, but not to taking a place. */
  shortenRides?: boolean;
  /** Changes single stops. Cannot be combined with `stops`. */
  stopPatches?: readonly StopPatch[];
  /** Blocks places, also sold ones. Their owners get other places, or do not fit. */
  block?: NewBlock;
  /** The ids of blocks to lift. */
  unblock?: readonly string[];
  /**
   * The zones that bookings which lack a place may use, in order of preference. `oldZone` is the
   * zone that was sold; omit it for any. The bookings remember this for places that become free.
   */
  otherZones?: readonly { oldZone?: string; newZone: string }[];
  /** Takes rides off sale. Each replaces the suspension of its owner. */
  suspend?: readonly definition.Suspension[];
  /** The owners whose suspensions end. */
  resume?: readonly string[];
}

export interface UpdateTripRequest extends TripUpdate, TripCommand, NamesPlaces {
  /**
   * Accepts the losses that a preview counts as `unfit` and `shrunk`. Bookings that lose places
   * stay valid, and get those that become free. Unpaid holds and blocks that do not fit end.
   */
  displace?: boolean;
  /** Like `displace`, but without that it ends the bookings that have `Move.endsIfForced`. */
  force?: boolean;
  /** Fails with `VERSION_MISMATCH` unless the trip has this version. Default: a spread `Trip`'s. */
  ifVersion?: bigint;
  /** The `planId` of a preview. Any other plan fails with `VERSION_MISMATCH`. */
  ifPlan?: bigint;
}

export interface CancelTripRequest extends TripCommand {
  /** Fails with `VERSION_MISMATCH` unless the trip has these. Default: those of a passed `Trip`. */
  ifVersion?: bigint;
  ifIncarnation?: bigint;
  /**
   * The trip never left, so no ride counts as over. It also applies to a trip that is cancelled
   * already.
   */
  notDeparted?: boolean;
  /**
   * The trip has run. Once all its times have passed, a trip with bookings needs this or
   * `notDeparted`.
   */
  ran?: boolean;
  /** Keeps the bookings and payments, without places on the remaining legs. */
  displace?: boolean;
}

export interface DeleteTripRequest extends TripCommand {
  /** Reports bookings to the change feed as archived instead of cancelled. */
  archive?: boolean;
  /** Without it, a trip that has holds or bookings fails with `BOOKINGS_AFFECTED`. */
  force?: boolean;
}

export interface SetChannelRequest extends TripCommand, NamesPlaces {
  /** A channel with only a name is removed. */
  channel: definition.Channel;
}

/** Omitted fields keep their value. A new class has no limit or window, and is the dearest. */
export interface ClassChange {
  name: string;
  /** Default: the class counts all zones together. */
  zone?: string;
  /** Places per leg, on `legs` or else on all. */
  limit?: number;
  legs?: Legs;
  /** Removes the limits of all legs. */
  unlimited?: boolean;
  /** Lower is cheaper. */
  rank?: number;
  /** Whether it may also sell the places of cheaper nested classes. */
  nested?: boolean;
  /** The sale window. 0 removes a bound. */
  opensAtMs?: number;
  closesAtMs?: number;
  /** Removes the class. Its holds and bookings stay. */
  remove?: boolean;
  /** Stops or resumes new holds, on `legs` or else on all. */
  closed?: boolean;
}

export interface SetClassRequest extends TripCommand, ClassChange, NamesPlaces {}

export interface SetClassesRequest extends TripCommand, NamesPlaces {
  /** Applied in this order. */
  changes: readonly ClassChange[];
  /** Removes all classes first. */
  replace?: boolean;
}

export interface TransferRequest extends ChangesHold {
  /** The new buyer. */
  buyerId: string;
  /** The expected fencing token. Default: no check. */
  fence?: bigint;
  entitlements?: readonly SeatAttribute[];
}

export interface Receipt extends Done {
  /** The trip's version after the command. */
  version: bigint;
  /** The numbers of holds, bookings and blocks that got other places, and that ended. */
  moved: number;
  ended: number;
  /** The part of `moved` whose ride was shortened. Undefined if there is none. */
  shortened?: number;
  /**
   * For an update: the part of `moved` that has `Move.rideOver`. For a cancellation: the bookings
   * of `ended` whose ride was over. Undefined if there is none.
   */
  ridesOver?: number;
  /** The trip's displaced bookings afterwards, including earlier ones. Undefined for none. */
  displaced?: number;
  /** The displaced bookings that an update has given all their places. Undefined for none. */
  seated?: number;
  /** The block that an update has made. */
  blockId?: string;
}

export interface Transferred extends Receipt {
  /** The booking's new fencing token. */
  fence: bigint;
  places?: HoldPlaces;
}

export async function updateTrip(
  dispatcher: Dispatcher,
  request: UpdateTripRequest,
  options?: CallOptions,
): Promise<Receipt> {
  const { displace } = request;
  // A node of 0.5.0 would ignore `displace`, and end the bookings.
  const force = displace ? false : request.force;
  const ifVersion = ifVersionOf(request);
  const ifPlan = ifPlanOf(request);
  const ifNames = ifNamesOf(request);
  // On the wire, 0 would skip the check that the caller has asked for.
  if (ifPlan === 0n) throw invalid("ifPlan", "must be the planId of a preview");
  const command = { tripId: request.tripId, commandId: request.commandId ?? newId() };
  let update = wireUpdate(request);
  try {
    update = await fitUpdate(dispatcher, update, options);
  } catch (error) {
    // This call has sent no command, but that does not settle an earlier one with its id.
    const { commandId: id } = command;
    if (!isRetryable(error) || !dispatcher.isUnanswered(methods.updateTrip, id)) throw error;
    throw Object.assign(unsettled(messageOf(error)), { id });
  }
  const conditions = { displace, force, ifVersion, ifPlan, ifNames };
  const wire = { ...pb.UpdateTripRequest.create(conditions), update };
  const explain = update.layout?.file && explainFileRefusal;
  const reply = await sendCommand(dispatcher, methods.updateTrip, command, wire, options, explain);
  return receipt(reply);
}

export async function cancelTrip(
  dispatcher: Dispatcher,
  request: CancelTripRequest,
  options?: CallOptions,
): Promise<Receipt> {
  const wire = pb.CancelTripRequest.create({
    ifVersion: ifVersionOf(request),
    ifIncarnation: ifIncarnationOf(request),
    notDeparted: request.notDeparted,
    ran: request.ran,
  });
  const method = request.displace ? methods.displaceTrip : methods.cancelTrip;
  return receipt(await sendCommand(dispatcher, method, request, wire, options));
}

export async function deleteTrip(
  dispatcher: Dispatcher,
  request: DeleteTripRequest,
  options?: CallOptions,
): Promise<Receipt> {
  const wire = pb.DeleteTripRequest.create({ archive: request.archive, force: request.force });
  return receipt(await sendCommand(dispatcher, methods.deleteTrip, request, wire, options));
}

export async function setChannel(
  dispatcher: Dispatcher,
  request: SetChannelRequest,
  options?: CallOptions,
): Promise<Receipt> {
  const channel = definition.wireChannel(request.channel);
  const wire = pb.SetChannelRequest.create({ channel, ifNames: ifNamesOf(request) });
  return receipt(await sendCommand(dispatcher, methods.setChannel, request, wire, options));
}

export async function setClass(
  dispatcher: Dispatcher,
  request: SetClassRequest,
  options?: CallOptions,
): Promise<Receipt> {
  const wire = { ...wireClass(request), ifNames: ifNamesOf(request) ?? 0n };
  return receipt(await sendCommand(dispatcher, methods.setClass, request, wire, options));
}

export async function setClasses(
  dispatcher: Dispatcher,
  request: SetClassesRequest,
  options?: CallOptions,
): Promise<Receipt> {
  const { changes, replace }: Partial<SetClassesRequest> = request;
  const ifNames = ifNamesOf(request);
  if (!changes) throw invalid("changes", "is required");
  const wire = pb.SetClassesRequest.create({ changes: changes.map(wireClass), replace, ifNames });
  return receipt(await sendCommand(dispatcher, methods.setClasses, request, wire, options));
}

function wireClass(request: ClassChange): pb.SetClassRequest {
  const { name, zone, limit, legs, unlimited, rank, nested, remove, closed } = request;
  const wire = pb.SetClassRequest.create({
    name,
    zone,
    limit,
    legs,
    unlimited,
    rank,
    nested,
    remove,
    closed,
  });
  for (const bound of ["opensAtMs", "closesAtMs"] as const) {
    if (request[bound] !== undefined) wire[bound] = wireMs(bound, request[bound]);
  }
  return wire;
}

export async function transfer(
  dispatcher: Dispatcher,
  request: TransferRequest,
  options?: CallOptions,
): Promise<Transferred> {
  const wire = pb.TransferRequest.create({
    holdId: parseId("holdId", request.holdId),
    buyerId: wireText("buyerId", request.buyerId),
    fence: request.fence,
    ifRevision: request.ifRevision,
    entitlements: attributeBits("entitlements", request.entitlements),
  });
  const reply = await sendCommand(dispatcher, methods.transfer, request, wire, options);
  const result = { ...receipt(reply), ...presentPlaces(reply), fence: reply.fence };
  const refusal = supersededHold({ ...reply, position: result.position }, "HOLD_FENCED");
  if (refusal !== undefined) throw refusal;
  return result;
}

/** Sends a unary command, after setting its trip and id. */
export function sendCommand<Request extends { tripId: string; commandId: Uint8Array }, Response>(
  dispatcher: Dispatcher,
  method: Method<Request, Response>,
  { tripId, commandId: id = newId() }: TripCommand,
  fields: Request,
  options: CallOptions | undefined,
  explain?: Rpc["explain"],
): Promise<Response> {
  const request = { ...fields, tripId, commandId: parseId("commandId", id) };
  const shard = dispatcher.shardOf(tripId);
  const rpc = { shard, id, timeoutMs: dispatcher.longTimeoutMs, explain };
  return dispatcher.call(method, request, rpc, options);
}

export function wireUpdate(update: TripUpdate): pb.TripUpdate {
  const wire = pb.TripUpdate.create({
    title: update.title,
    stops: update.stops?.map(definition.wireStop),
    renameStops: update.renameStops,
    keepSeats: update.keepSeats,
    ...(update.rules && definition.wireRuleChanges(update.rules)),
    knowsSelectionRules: true,
    capacities: update.capacities?.slice(),
    layout: update.layout && definition.wireLayout(update.layout),
    source: update.source,
    sourceKey: update.sourceKey,
    zoneMapping: update.zoneMapping?.slice(),
    departedStops: update.departedStops,
    keepPastDepartures: update.keepPastDepartures,
    shortenRides: update.shortenRides,
    stopPatches: update.stopPatches?.map(wireStopPatch),
    block: update.block && wireNewBlock(update.block),
    unblock: update.unblock?.map((id) => parseId("unblock", id)),
    otherZones: update.otherZones?.slice(),
    suspend: update.suspend?.map((each) => ({ ...each, stops: each.stops?.slice() })),
    resume: update.resume?.slice(),
  });
  const { ruleFields, stopPatches, unblock, otherZones, suspend, resume } = wire;
  const newerLists = [ruleFields, stopPatches, unblock, otherZones, suspend, resume];
  if (newerLists.some((list) => list.length > 0) || wire.block !== undefined) {
    (wire.rules ??= SaleRules.create()).entitlements += NEWER_FIELDS;
  }
  return wire;
}

export function receipt(response: { receipt?: pb.Receipt }): Receipt {
  const all = required("receipt", response.receipt);
  const { shortened, ridesOver, displaced, seated, blockId, ...wire } = all;
  return {
    ...wire,
    ...done(wire),
    ...(shortened > 0 && { shortened }),
    ...(ridesOver > 0 && { ridesOver }),
    ...(displaced > 0 && { displaced }),
    ...(seated > 0 && { seated }),
    ...(blockId.length > 0 && { blockId: formatId(blockId) }),
  };
}
