// The unary form of each pipelined command. Only that form can be forwarded.

import { BinaryReader } from "@bufbuild/protobuf/wire";

import type { ReplyOf, WireCommand, WireReply } from "../commands/build.js";
import { InventoryDefinition, type HoldResponse } from "../generated/seatgrid/v1/inventory.js";
import { required } from "../model/basics.js";
import type { Endpoint } from "./methods.js";

interface Rpc<Response> {
  name: string;
  responseType: { decode(bytes: Uint8Array): Response };
}

function unary<Case extends WireReply["$case"]>(
  rpc: Rpc<ReplyOf<Case>>,
  $case: Case,
): Endpoint<WireReply> {
  return {
    path: `/${InventoryDefinition.fullName}/${rpc.name}`,
    decode: (bytes) => ({ $case, value: rpc.responseType.decode(bytes) }) as WireReply,
  };
}

/** For an RPC whose response wraps that of `Hold`. */
function unaryHold({ name, responseType }: Rpc<{ held?: HoldResponse }>): Endpoint<WireReply> {
  const decode = (bytes: Uint8Array): HoldResponse =>
    required("hold", responseType.decode(bytes).held);
  return unary({ name, responseType: { decode } }, "held");
}

const { methods } = InventoryDefinition;

export const unaryCommands: Record<WireCommand["$case"], Endpoint<WireReply>> = {
  hold: unary(methods.hold, "held"),
  holdBest: unaryHold(methods.holdBest),
  holdQuantity: unaryHold(methods.holdQuantity),
  extend: unary(methods.extend, "extended"),
  beginPayment: unary(methods.beginPayment, "paymentBegun"),
  confirm: unary(methods.confirm, "confirmed"),
  release: unary(methods.release, "released"),
  cancel: unary(methods.cancel, "cancelled"),
  swap: unary(methods.swap, "swapped"),
  block: unary(methods.block, "blocked"),
  unblock: unary(methods.unblock, "unblocked"),
  setSale: unary(methods.setSale, "saleSet"),
  openTrip: unary(methods.openTrip, "opened"),
  batch: unary(methods.batch, "batch"),
  getHold: unary(methods.getHold, "hold"),
  enquire: unary(methods.enquire, "enquired"),
};

/** Returns the request in an encoded `PipelineCommand` that has only its `command` set. */
export function unaryRequest(envelope: Uint8Array): Uint8Array {
  const reader = new BinaryReader(envelope);
  reader.tag();
  return reader.bytes();
}
