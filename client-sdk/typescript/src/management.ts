// Changes trips that are on sale.

import { done } from "./commands/build.js";
import { supersededHold } from "./commands/superseded.js";
import type { Done, HoldCommand, TripCommand } from "./commands/types.js";
import type { Dispatcher } from "./dispatcher.js";
import { hasCode, RefusedError } from "./errors.js";
import * as pb from "./generated/seatgrid/v1/management.js";
import { newId, parseId } from "./ids.js";
import { attributeBits, required, wireText, type SeatAttribute } from "./model/basics.js";
import * as definition from "./model/definition.js";
import { hold, type Hold } from "./model/state.js";
import type { CallOptions } from "./options.js";
import { methods, type Method } from "./transport/methods.js";

/** Times that a preview starts before it gives up on a trip that keeps changing. */
const PREVIEW_ATTEMPTS = 3;

/** Omitted fields keep their value. */
export interface TripUpdate {
  tripId: string;
  title?: string;
  /** All stops. They are matched to the old ones by name, or by index with `renameStops`. */
  stops?: readonly (definition.Stop | string)[];
  renameStops?: boolean;
  /** Replaces all rules. */
  rules?: definition.SaleRules;
  /** New capacities of general-admission zones. */
  capacities?: readonly { zone: string; capacity: number }[];
  /** The new vehicle. */
  layout?: definition.Layout;
  source?: bigint;
}

export interface UpdateTripRequest extends TripUpdate, TripCommand {
  /** Ends the holds, bookings and blocks that do not fit, instead of failing. */
  force?: boolean;
  /** The `version` of a preview, so that exactly its plan is applied. */
  ifVersion?: bigint;
}

export interface DeleteTripRequest extends TripCommand {
  /** Reports bookings to the change feed as archived instead of cancelled. */
  archive?: boolean;
  /** Without it, a trip that has holds or bookings fails with `BOOKINGS_AFFECTED`. */
  force?: boolean;
}

export interface SetChannelRequest extends TripCommand {
  /** A channel with only a name is removed. */
  channel: definition.Channel;
}

export interface TransferRequest extends HoldCommand {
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
}

export interface Transferred extends Receipt {
  /** The booking's new fencing token. */
  fence: bigint;
}

export interface UpdatePlan {
  version: bigint;
  /** The numbers of holds, bookings and blocks that keep their places, move, and do not fit. */
  kept: number;
  moved: number;
  unfit: number;
  /** `unfitReason` is empty for those that move. */
  moves: { hold: Hold; newSeats: string[]; unfitReason: string }[];
}

export async function updateTrip(
  dispatcher: Dispatcher,
  request: UpdateTripRequest,
  options?: CallOptions,
): Promise<Receipt> {
  const { force, ifVersion } = request;
  const wire = pb.UpdateTripRequest.create({ update: wireUpdate(request), force, ifVersion });
  return receipt(await sendCommand(dispatcher, methods.updateTrip, request, wire, options));
}

export async function cancelTrip(
  dispatcher: Dispatcher,
  request: TripCommand,
  options?: CallOptions,
): Promise<Receipt> {
  const wire = pb.CancelTripRequest.create();
  return receipt(await sendCommand(dispatcher, methods.cancelTrip, request, wire, options));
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
  const wire = pb.SetChannelRequest.create({ channel: definition.wireChannel(request.channel) });
  return receipt(await sendCommand(dispatcher, methods.setChannel, request, wire, options));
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
    entitlements: attributeBits("entitlements", request.entitlements),
  });
  const reply = await sendCommand(dispatcher, methods.transfer, request, wire, options);
  const result = { ...receipt(reply), fence: reply.fence };
  const refusal = supersededHold({ ...reply, position: result.position }, "HOLD_FENCED");
  if (refusal !== undefined) throw refusal;
  return result;
}

export async function previewUpdate(
  dispatcher: Dispatcher,
  update: TripUpdate,
  options?: CallOptions,
): Promise<UpdatePlan> {
  for (let attempt = 0; attempt < PREVIEW_ATTEMPTS; attempt++) {
    const plan = await readPlan(dispatcher, update, options);
    if (plan !== undefined) return plan;
  }
  const message = "the trip changed during the preview; freeze its sale first";
  throw new RefusedError("VERSION_MISMATCH", message);
}

/** Returns undefined if the trip changed between two pages. */
async function readPlan(
  dispatcher: Dispatcher,
  update: TripUpdate,
  options?: CallOptions,
): Promise<UpdatePlan | undefined> {
  const { tripId } = update;
  const request = pb.PreviewUpdateRequest.create({ tripId, update: wireUpdate(update) });
  const rpc = { shard: dispatcher.shardOf(tripId), timeoutMs: dispatcher.longTimeoutMs };
  let plan: UpdatePlan | undefined;
  try {
    do {
      const page = await dispatcher.call(methods.previewUpdate, request, rpc, options);
      const { version, kept, moved, unfit } = page;
      plan ??= { version, kept, moved, unfit, moves: [] };
      if (version !== plan.version) return undefined;
      for (const move of page.moves) {
        plan.moves.push({ ...move, hold: hold(required("hold", move.hold)) });
      }
      request.pageToken = page.nextPageToken;
    } while (request.pageToken !== "");
  } catch (error) {
    if (hasCode(error, "VERSION_MISMATCH")) return undefined;
    throw error;
  }
  return plan;
}

/** Sends a unary command, after setting its trip and id. */
export function sendCommand<Request extends { tripId: string; commandId: Uint8Array }, Response>(
  dispatcher: Dispatcher,
  method: Method<Request, Response>,
  { tripId, commandId: id = newId() }: TripCommand,
  fields: Request,
  options: CallOptions | undefined,
): Promise<Response> {
  const request = { ...fields, tripId, commandId: parseId("commandId", id) };
  const shard = dispatcher.shardOf(tripId);
  const rpc = { shard, write: { id }, timeoutMs: dispatcher.longTimeoutMs };
  return dispatcher.call(method, request, rpc, options);
}

function wireUpdate(update: TripUpdate): pb.TripUpdate {
  return pb.TripUpdate.create({
    title: update.title,
    stops: update.stops?.map(definition.wireStop),
    renameStops: update.renameStops,
    rules: update.rules && definition.wireRules(update.rules),
    capacities: update.capacities?.slice(),
    layout: update.layout && definition.wireLayout(update.layout),
    source: update.source,
  });
}

export function receipt(response: { receipt?: pb.Receipt }): Receipt {
  const wire = required("receipt", response.receipt);
  return { ...wire, ...done(wire) };
}
