// Converts each request to its wire form, and its reply to a result.

import { ifNamesOf } from "../arguments/carried.js";
import { invalid, malformed } from "../errors.js";
import * as pb from "../generated/seatgrid/v1/inventory.js";
import { formatId, idFromKey, newId, parseId, parseOptionalId } from "../ids.js";
import {
  attributeBits,
  holdState,
  position,
  required,
  wireCount,
  wireEnum,
  wireLate,
  wireNames,
  wirePositiveMs,
  wireText,
  type Position,
} from "../model/basics.js";
import { AllPlaces, presentPlaces, type Part } from "../model/places.js";
import type * as api from "./types.js";

export type WireCommand = NonNullable<pb.PipelineCommand["command"]>;
/** A command for one trip. An enquiry has many, and is always a unary call. */
type TripCommand = Exclude<WireCommand, { $case: "enquire" }>;
export type WireReply = NonNullable<pb.PipelineReply["reply"]>;

export interface Command<Result> {
  /** The idempotency key, unless the node derives it from the request. */
  id: string | undefined;
  wire: TripCommand;
  /** The attempt timeout of a command that must get no early attempts. */
  timeoutMs?: number;
  result(reply: WireReply): Result;
}

type Builders = {
  [Type in keyof api.Commands]: (
    request: api.Commands[Type]["request"],
    generateId: () => string,
  ) => Command<api.Commands[Type]["result"]>;
};

export const builders: Builders = {
  hold(request, generateId) {
    const value = pb.HoldRequest.create();
    const id = setHoldFields(value, request, generateId);
    value.seats = wireNames("seats", request.seats);
    value.seatNumbers = request.seatNumbers?.slice() ?? value.seatNumbers;
    value.entitlements = attributeBits("entitlements", request.entitlements);
    return holdCommand(id, { $case: "hold", value }, isPrivate(request, generateId));
  },

  holdBest(request, generateId) {
    const { id, value } = wireHoldBest(request, generateId);
    return holdCommand(id, { $case: "holdBest", value }, isPrivate(request, generateId));
  },

  holdQuantity(request, generateId) {
    const value = pb.HoldQuantityRequest.create({
      zone: wireText("zone", request.zone),
      quantity: wireCount("quantity", request.quantity),
    });
    const id = setHoldFields(value, request, generateId);
    return holdCommand(id, { $case: "holdQuantity", value }, isPrivate(request, generateId));
  },

  extend(request, generateId) {
    const id = request.commandId ?? generateId();
    const ttlMs = wirePositiveMs("ttlMs", request.ttlMs);
    const value = pb.ExtendRequest.create({ ...target(request, id), ttlMs });
    return command(id, { $case: "extend", value }, "extended", (reply) => ({
      ...holdResult(reply),
      expiresAtMs: Number(reply.expiresAtMs),
    }));
  },

  beginPayment(request, generateId) {
    const id = request.commandId ?? generateId();
    const windowMs = wirePositiveMs("windowMs", request.windowMs);
    const value = pb.BeginPaymentRequest.create({ ...target(request, id), windowMs });
    return command(id, { $case: "beginPayment", value }, "paymentBegun", (reply) => ({
      ...holdResult(reply),
      pinnedUntilMs: Number(reply.pinnedUntilMs),
    }));
  },

  confirm(request) {
    const { commandId: id, fence, late } = request;
    const value = pb.ConfirmRequest.create({ ...target(request, id), fence, late: wireLate(late) });
    return command(id, { $case: "confirm", value }, "confirmed", (reply) => ({
      ...holdResult(reply),
      fence: reply.fence,
      reacquired: reply.reacquired,
    }));
  },

  release(request) {
    const value = pb.ReleaseRequest.create(target(request, request.commandId));
    return command(request.commandId, { $case: "release", value }, "released", holdResult);
  },

  cancel(request, generateId) {
    const selected = wireSelection(request.holdId, request);
    // A whole booking is cancelled only once, so that needs no id.
    const isWhole = selected.seats.length + selected.quantity === 0;
    const id = request.commandId ?? (isWhole ? undefined : generateId());
    const value = pb.CancelRequest.create({
      ...target(request, id),
      ...selected,
      fence: request.ifFence ?? BigInt(request.fence ?? 0),
      ifNames: ifNamesOf(request),
    });
    return command(id, { $case: "cancel", value }, "cancelled", reduced);
  },

  swap(request, generateId) {
    const id = request.commandId ?? generateId();
    const value = pb.SwapRequest.create({
      ...target(request, id),
      fence: request.fence,
      give: wireNames("give", request.give),
      take: wireNames("take", request.take),
      overrideRules: request.overrideRules,
      ifNames: ifNamesOf(request),
    });
    return command(id, { $case: "swap", value }, "swapped", (reply) => ({
      ...holdResult(reply),
      fence: reply.fence,
    }));
  },

  block(request, generateId) {
    const id = request.commandId ?? generateId();
    const value = pb.BlockRequest.create({
      tripId: request.tripId,
      commandId: parseId("commandId", id),
      seats: wireNames("seats", request.seats),
      zone: wireText("zone", request.zone),
      quantity: wireCount("quantity", request.quantity),
      legs: request.legs,
      reason: wireText("reason", request.reason),
      ifNames: ifNamesOf(request),
    });
    return command(id, { $case: "block", value }, "blocked", (reply) => ({
      ...done(reply),
      tripId: value.tripId,
      blockId: formatId(value.commandId),
    }));
  },

  unblock(request, generateId) {
    const id = request.commandId ?? generateId();
    const value = pb.UnblockRequest.create({
      tripId: request.tripId,
      blockId: parseId("blockId", request.blockId),
      commandId: parseId("commandId", id),
      ...wireSelection(request.blockId, request),
      ifNames: ifNamesOf(request),
    });
    return command(id, { $case: "unblock", value }, "unblocked", reduced);
  },

  setSale(request, generateId) {
    const id = request.commandId ?? generateId();
    const value = pb.SetSaleRequest.create({
      tripId: request.tripId,
      commandId: parseId("commandId", id),
      action: wireEnum("action", pb.SaleAction, request.action),
    });
    return command(id, { $case: "setSale", value }, "saleSet", done);
  },
};

export function buildBatch<List extends readonly api.BatchCommand[]>(
  request: api.BatchRequest<List>,
): Command<api.Batched<List>> {
  const { tripId, commandId: id = newId() } = request;
  const commandId = parseId("commandId", id);
  const parts = request.commands.map((part, index) => {
    const build = builders[part.type] as (
      request: api.BatchCommand,
      generateId: () => string,
    ) => Command<unknown>;
    // A resent batch must have the same body, so its commands cannot get random ids.
    const generateId = (): string => idFromKey(`${formatId(commandId)}/${index}`);
    const ifNames = ifNamesOf(part) ?? ifNamesOf(request);
    const whole = { ...part, tripId: part.tripId ?? tripId, ifNames };
    return build(whole, generateId);
  });
  const commands = parts.map((part, tag) => ({ tag, command: part.wire }));
  const value = pb.BatchRequest.create({ tripId, commandId, commands });
  return command(id, { $case: "batch", value }, "batch", (reply) => ({
    ...done(reply),
    results: parts.map((part, index) =>
      part.result(required("reply for a command", reply.replies[index]?.reply)),
    ) as api.Batched<List>["results"],
  }));
}

export type ReplyOf<Case extends WireReply["$case"]> = Extract<WireReply, { $case: Case }>["value"];

export function command<Case extends WireReply["$case"], Result>(
  id: string | undefined,
  wire: TripCommand,
  expected: Case,
  convert: (reply: ReplyOf<Case>) => Result,
): Command<Result> {
  return { id, wire, result: (reply) => convert(unwrap(expected, reply)) };
}

function unwrap<Case extends WireReply["$case"]>(expected: Case, reply: WireReply): ReplyOf<Case> {
  if (reply.$case !== expected) throw malformed(`expected ${expected}, got ${reply.$case}`);
  return reply.value as ReplyOf<Case>;
}

export function wireHoldBest(
  request: api.HoldBestRequest,
  generateId: () => string,
): { id: string; value: pb.HoldBestRequest } {
  const value = pb.HoldBestRequest.create({
    quantity: wireCount("quantity", request.quantity),
    zone: wireText("zone", request.zone),
    require: attributeBits("require", request.require),
    avoid: attributeBits("avoid", request.avoid),
    prefer: attributeBits("prefer", request.prefer),
    adjacent: request.adjacent,
    splitSeats: request.splitSeats,
    entitlements: attributeBits("entitlements", request.entitlements),
  });
  const id = setHoldFields(value, request, generateId);
  return { id, value };
}

/** Returns the hold's id in its canonical form. Assigning is much faster than an object spread. */
function setHoldFields(
  wire: pb.HoldRequest | pb.HoldBestRequest | pb.HoldQuantityRequest,
  request: api.NewHold,
  generateId: () => string,
): string {
  const id = request.holdId ?? generateId();
  wire.tripId = request.tripId;
  wire.holdId = parseId("holdId", id);
  wire.buyerId = wireText("buyerId", request.buyerId);
  // A guard can resend the command after the caller has changed its request.
  wire.legs = request.legs && { from: request.legs.from, to: request.legs.to };
  wire.fromStop = wireText("fromStop", request.fromStop);
  wire.toStop = wireText("toStop", request.toStop);
  wire.ttlMs = wirePositiveMs("ttlMs", request.ttlMs);
  wire.reference = wireText("reference", request.reference);
  wire.channel = wireText("channel", request.channel);
  wire.afterDeparture = request.afterDeparture ?? false;
  wire.afterClose = request.afterClose ?? false;
  wire.overrideBuyerLimit = request.overrideBuyerLimit ?? false;
  wire.fareClass = wireText("fareClass", request.fareClass);
  wire.cheapestClass = request.cheapestClass ?? false;
  wire.overrideRules = request.overrideRules ?? false;
  wire.ifNames = ifNamesOf(request) ?? 0n;
  return request.holdId === undefined ? id : formatId(wire.holdId);
}

function holdCommand(
  id: string,
  wire: Extract<WireCommand, { $case: "hold" | "holdBest" | "holdQuantity" }>,
  isPrivateId: boolean,
): Command<api.Held> {
  const result = (answer: WireReply): api.Held => {
    const reply = unwrap("held", answer);
    const seats =
      reply.seats.length === 0 && wire.$case === "hold" ? wire.value.seats : reply.seats;
    const held: api.Held = {
      tripId: wire.value.tripId,
      holdId: id,
      fence: reply.fence,
      expiresAtMs: Number(reply.expiresAtMs),
      seats,
      allPlaces: new AllPlaces(id, seats, undefined, isPrivateId),
      state: holdState(reply.state),
      position: position(reply.position),
      replayed: reply.replayed,
    };
    if (reply.fareClass !== "") held.fareClass = reply.fareClass;
    return reply.places === undefined ? held : { ...held, ...presentPlaces(reply) };
  };
  return { id, wire, result };
}

/** The ids in a batch are derived, so a duplicate of the batch has them too. */
function isPrivate(request: api.NewHold, generateId: () => string): boolean {
  return !request.holdId && generateId === newId;
}

function target(request: api.ChangesHold, id: string | undefined): Partial<pb.ReleaseRequest> {
  return {
    tripId: request.tripId,
    holdId: parseId("holdId", request.holdId),
    commandId: parseOptionalId("commandId", id),
    ifRevision: request.ifRevision,
  };
}

/** On the wire an empty part means everything, which a computed empty selection never intends. */
export function wireSelection(id: string, request: Part): { seats: string[]; quantity: number } {
  const { seats, quantity } = AllPlaces.selection(id, request);
  const wire = { seats: wireNames("seats", seats), quantity: wireCount("quantity", quantity) };
  const isEmpty = wire.seats.length === 0 && wire.quantity === 0;
  if (isEmpty && (seats !== undefined || quantity !== undefined)) {
    const field = seats === undefined ? "quantity" : "seats";
    throw invalid(field, "selects nothing; omit it to select all places");
  }
  return wire;
}

interface WireDone {
  position?: Position;
  replayed: boolean;
}

export function done(reply: WireDone): api.Done {
  return { position: position(reply.position), replayed: reply.replayed };
}

function holdResult(reply: WireDone & { state: number; places?: pb.HoldPlaces }): api.HoldResult {
  return { ...done(reply), ...presentPlaces(reply), state: holdState(reply.state) };
}

function reduced(reply: WireDone & { left: number; places?: pb.HoldPlaces }): api.Reduced {
  return { ...done(reply), ...presentPlaces(reply), left: reply.left };
}
