// Holds places on several trips, all or nothing.

import { builders } from "./commands/build.js";
import { supersededHold } from "./commands/superseded.js";
import type { Commands, HoldRef } from "./commands/types.js";
import type { Dispatcher, Rpc } from "./dispatcher.js";
import { invalid } from "./errors.js";
import * as pb from "./generated/seatgrid/v1/bundles.js";
import { formatId, newId, parseId } from "./ids.js";
import {
  holdState,
  optionalMs,
  required,
  wireLate,
  wirePositiveMs,
  type ErrorCode,
  type HoldState,
  type LatePolicy,
} from "./model/basics.js";
import { bookingLink } from "./model/links.js";
import { hold, type Hold } from "./model/state.js";
import type { CallOptions } from "./options.js";
import { methods, type Method } from "./transport/methods.js";

type HoldType = "hold" | "holdBest" | "holdQuantity";

/** A hold request with the name of its method as `type`. Its `holdId` is not used. */
export type BundlePart = {
  [Type in HoldType]: { type: Type } & Commands[Type]["request"];
}[HoldType];

export interface HoldBundleRequest {
  /** The bundle's id and idempotency key, a UUID. Default: a new one. */
  bundleId?: string;
  /** 1 to 64 parts, each on another trip. */
  parts: readonly BundlePart[];
}

/** Names a bundle by any of its trips. A `Bundle` is one. */
export interface BundleRef {
  tripId: string;
  bundleId: string;
}

export interface ExtendBundleRequest extends BundleRef {
  commandId?: string;
  /** The new time to live, from now. Default: that of each trip. */
  ttlMs?: number;
}

export interface BeginBundlePaymentRequest extends BundleRef {
  commandId?: string;
  /** Default: the maximum of each trip. */
  windowMs?: number;
}

export interface ConfirmBundleRequest extends BundleRef {
  /** Default: the policy of each trip. */
  late?: LatePolicy;
}

/** Its `tripId` is the lead trip. */
export interface Bundle extends BundleRef {
  /**
   * `CONFIRMED` until every part is cancelled. Before that, `EXPIRED` or `RELEASED` if any is.
   * `UNSPECIFIED` if a part is missing, or is released while another is held: release the bundle.
   */
  state: HoldState;
  /** In the order of the request. A part that no longer exists has the state `UNSPECIFIED`. */
  parts: Hold[];
  /** The first deadline of any part, while the bundle is held or paying. */
  expiresAtMs: number | undefined;
  /** For an exchange: the bookings that its confirm cancels. `parts` has only the new places. */
  replaces?: HoldRef[];
}

export interface HeldBundle extends Bundle {
  /** Whether an earlier attempt executed the command. */
  replayed: boolean;
}

const LIVE: readonly HoldState[] = ["HELD", "PAYING", "CONFIRMED"];

export async function holdBundle(
  dispatcher: Dispatcher,
  { bundleId: id = newId(), parts }: HoldBundleRequest,
  options?: CallOptions,
): Promise<HeldBundle> {
  const request = { bundleId: parseId("bundleId", id), parts: parts.map(wirePart) };
  const rpc = toLeadTrip(dispatcher, id, parts);
  return heldBundle(id, await dispatcher.call(methods.holdBundle, request, rpc, options));
}

/** The route of a new bundle. The trip with the greatest id leads it. */
export function toLeadTrip(dispatcher: Dispatcher, id: string, parts: readonly BundlePart[]): Rpc {
  if (parts.length === 0) throw invalid("parts", "must have at least one part");
  const leadTrip = parts.map(({ tripId }) => tripId).reduce((a, b) => (a > b ? a : b));
  return { shard: dispatcher.shardOf(leadTrip), id, timeoutMs: dispatcher.longTimeoutMs };
}

export async function extendBundle(
  dispatcher: Dispatcher,
  request: ExtendBundleRequest,
  options?: CallOptions,
): Promise<Bundle> {
  const { commandId: id = newId() } = request;
  const ttlMs = wirePositiveMs("ttlMs", request.ttlMs);
  const wire = { ...target(request), commandId: parseId("commandId", id), ttlMs };
  return live(id, await send(dispatcher, methods.extendBundle, wire, id, options));
}

export async function beginBundlePayment(
  dispatcher: Dispatcher,
  request: BeginBundlePaymentRequest,
  options?: CallOptions,
): Promise<Bundle> {
  const { commandId: id = newId() } = request;
  const windowMs = wirePositiveMs("windowMs", request.windowMs);
  const wire = { ...target(request), commandId: parseId("commandId", id), windowMs };
  return live(id, await send(dispatcher, methods.beginBundlePayment, wire, id, options));
}

export async function confirmBundle(
  dispatcher: Dispatcher,
  request: ConfirmBundleRequest,
  options?: CallOptions,
): Promise<Bundle> {
  const id = request.bundleId;
  const wire = pb.ConfirmBundleRequest.create({ ...target(request), late: wireLate(request.late) });
  return live(id, await send(dispatcher, methods.confirmBundle, wire, id, options));
}

export async function releaseBundle(
  dispatcher: Dispatcher,
  request: BundleRef,
  options?: CallOptions,
): Promise<Bundle> {
  const id = request.bundleId;
  return bundle(await send(dispatcher, methods.releaseBundle, target(request), id, options));
}

export async function cancelBundle(
  dispatcher: Dispatcher,
  request: BundleRef,
  options?: CallOptions,
): Promise<Bundle> {
  const id = request.bundleId;
  return bundle(await send(dispatcher, methods.cancelBundle, target(request), id, options));
}

export async function getBundle(
  dispatcher: Dispatcher,
  request: BundleRef,
  options?: CallOptions,
): Promise<Bundle> {
  return bundle(await send(dispatcher, methods.getBundle, target(request), undefined, options));
}

/** Without a hold id, so that a request that is built again has the same body. */
export function wirePart(part: BundlePart): pb.BundlePart {
  const build = builders[part.type] as (typeof builders)["hold"];
  const { wire } = build(part as Commands["hold"]["request"], newId);
  const holdId = new Uint8Array();
  switch (wire.$case) {
    case "hold":
      return { hold: { $case: "seats", value: { ...wire.value, holdId } } };
    case "holdBest":
      return { hold: { $case: "best", value: { ...wire.value, holdId } } };
    case "holdQuantity":
      return { hold: { $case: "quantity", value: { ...wire.value, holdId } } };
    default:
      throw invalid("type", "must be one of hold, holdBest, holdQuantity");
  }
}

/** `ifLive` is the code for a replay whose places have changed since. */
export function heldBundle(
  id: string,
  response: pb.HoldBundleResponse,
  ifLive?: ErrorCode,
): HeldBundle {
  const wire = required("bundle", response.bundle);
  checkCurrent(id, wire, response.superseded, ifLive);
  return { ...bundle(wire), replayed: response.replayed };
}

/** For a command that promises the bundle's places. */
function live(id: string, wire: pb.Bundle): Bundle {
  checkCurrent(id, wire, !LIVE.includes(holdState(wire.state)));
  return bundle(wire);
}

function checkCurrent(
  id: string,
  { state }: pb.Bundle,
  superseded: boolean,
  ifLive: ErrorCode = "HOLD_FENCED",
): void {
  const refusal = supersededHold({ state, superseded }, ifLive);
  if (refusal === undefined) return;
  refusal.id = id;
  throw refusal;
}

function target({ tripId, bundleId }: BundleRef): pb.GetBundleRequest {
  return { tripId, bundleId: parseId("bundleId", bundleId) };
}

async function send<Request extends pb.GetBundleRequest>(
  dispatcher: Dispatcher,
  method: Method<Request, pb.GetBundleResponse>,
  request: Request,
  id: string | undefined,
  options: CallOptions | undefined,
): Promise<pb.Bundle> {
  const shard = dispatcher.shardOf(request.tripId);
  const rpc = { shard, id, timeoutMs: dispatcher.longTimeoutMs };
  return required("bundle", (await dispatcher.call(method, request, rpc, options)).bundle);
}

function bundle(wire: pb.Bundle): Bundle {
  return {
    tripId: wire.leadTripId,
    bundleId: formatId(wire.bundleId),
    state: holdState(wire.state),
    parts: wire.parts.map(hold),
    expiresAtMs: optionalMs(wire.expiresAtMs),
    ...(wire.replaces.length > 0 && { replaces: wire.replaces.map(bookingLink) }),
  };
}
