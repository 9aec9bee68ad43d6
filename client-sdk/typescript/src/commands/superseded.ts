// Refuses a replayed result whose places have since been lost or changed.

import { RefusedError } from "../errors.js";
import type * as pb from "../generated/seatgrid/v1/inventory.js";
import { formatId } from "../ids.js";
import { holdState, type ErrorCode, type HoldState, type Position } from "../model/basics.js";
import { presentPlaces } from "../model/places.js";
import type { WireCommand, WireReply } from "./build.js";

export function supersededError(command: WireCommand, reply: WireReply): RefusedError | undefined {
  switch (reply.$case) {
    case "held":
    case "extended":
    case "paymentBegun":
    case "swapped":
      return supersededHold(reply.value, "HOLD_FENCED");
    case "confirmed":
      // The booking stands, and callers refund the payment on any other code.
      return supersededHold(reply.value, "HOLD_CONFIRMED");
    case "blocked": {
      const reason = "places of the block have been unblocked or moved";
      const { superseded, position } = reply.value;
      return superseded ? refusal("UNKNOWN_BLOCK", reason, { position }) : undefined;
    }
    case "batch":
      return command.$case === "batch" ? supersededBatch(command.value, reply.value) : undefined;
    default:
      return undefined;
  }
}

/** `ifLive` is the code for a hold that has changed but not ended. */
export function supersededHold(
  reply: { superseded: boolean; state: number; position?: Position; places?: pb.HoldPlaces },
  ifLive: ErrorCode,
): RefusedError | undefined {
  if (!reply.superseded) return undefined;
  const state = holdState(reply.state);
  const outcomes: Record<HoldState, [ErrorCode, string]> = {
    CANCELLED: ["HOLD_CANCELLED", "the booking has been cancelled"],
    RELEASED: ["HOLD_RELEASED", "the hold has been released"],
    EXPIRED: ["HOLD_EXPIRED", "the hold has expired"],
    CONFIRMED: [ifLive, "the booking's places or buyer have changed"],
    HELD: [ifLive, "the hold's places have changed"],
    PAYING: [ifLive, "the hold's places have changed"],
    UNSPECIFIED: ["UNKNOWN_HOLD", "the hold has ended"],
  };
  return refusal(...outcomes[state], {
    ...presentPlaces(reply),
    position: reply.position,
    state: state === "UNSPECIFIED" ? undefined : state,
  });
}

/** A batch is superseded if one of its commands is, unless the batch itself ended that hold. */
function supersededBatch(
  request: pb.BatchRequest,
  response: pb.BatchResponse,
): RefusedError | undefined {
  const ended = new Set<string>();
  let earliest: RefusedError | undefined;
  for (let index = request.commands.length - 1; index >= 0; index--) {
    const command = request.commands[index]?.command;
    const reply = response.replies[index]?.reply;
    if (command === undefined || reply === undefined) continue;
    if (endsSubject(reply)) ended.add(subject(command));
    else if (!ended.has(subject(command))) earliest = supersededError(command, reply) ?? earliest;
  }
  return earliest;
}

function endsSubject(reply: WireReply): boolean {
  if (reply.$case === "cancelled" || reply.$case === "unblocked") return reply.value.left === 0;
  return reply.$case === "released";
}

/** The id of the hold or block that a command acts on. */
function subject({ value }: WireCommand): string {
  if ("holdId" in value) return formatId(value.holdId);
  if ("blockId" in value) return formatId(value.blockId);
  return "commandId" in value ? formatId(value.commandId) : "";
}

function refusal(
  code: ErrorCode,
  reason: string,
  details: Partial<Pick<RefusedError, "position" | "state" | "places">>,
): RefusedError {
  const message = `the command succeeded earlier, but ${reason} since`;
  return new RefusedError(code, message, {
    replayed: true,
    isFinal: true,
    superseded: true,
    ...details,
  });
}
