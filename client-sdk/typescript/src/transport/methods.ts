// The RPCs that the client calls, and the encoding of their requests.

import { BinaryWriter } from "@bufbuild/protobuf/wire";

import { InvalidRequestError, messageOf } from "../errors.js";
import { BundlesDefinition as bundles } from "../generated/seatgrid/v1/bundles.js";
import { ChangesDefinition as changes } from "../generated/seatgrid/v1/changes.js";
import { ClusterDefinition as cluster } from "../generated/seatgrid/v1/cluster.js";
import { FeedDefinition as feed } from "../generated/seatgrid/v1/feed.js";
import { InventoryDefinition as inventory } from "../generated/seatgrid/v1/inventory.js";
import { ManagementDefinition as management } from "../generated/seatgrid/v1/management.js";
import { SeasonsDefinition as seasons } from "../generated/seatgrid/v1/seasons.js";
import { WaitlistDefinition as waitlist } from "../generated/seatgrid/v1/waitlist.js";

/** A node's limit of 4 MiB per message, less space for a pipelined command's envelope. */
const MAX_REQUEST_BYTES = (4 << 20) - 1_024;

interface Codec<Message> {
  encode(message: Message, writer?: BinaryWriter): BinaryWriter;
  decode(bytes: Uint8Array): Message;
}

/** An RPC whose request is already encoded. */
export interface Endpoint<Response> {
  path: string;
  decode: (bytes: Uint8Array) => Response;
}

/**
 * What makes a retry safe, as in the table in `proto/src/methods.rs`. A `Read` changes nothing. A
 * node recognises a second copy by its `Id`, or rejects it by its `Precondition`. Nothing protects
 * a call of the class `Once`, so it is never sent again while an attempt can still arrive.
 */
export type MethodClass = "Read" | "Id" | "Precondition" | "Once";

export interface Method<Request, Response> extends Endpoint<Response> {
  request: Codec<Request>;
  class: MethodClass;
}

function method<Request, Response>(
  service: { fullName: string },
  rpc: { name: string; requestType: Codec<Request>; responseType: Codec<Response> },
  methodClass: MethodClass,
): Method<Request, Response> {
  const decode = (bytes: Uint8Array): Response => rpc.responseType.decode(bytes);
  const path = `/${service.fullName}/${rpc.name}`;
  return { path, request: rpc.requestType, decode, class: methodClass };
}

export const methods = {
  getTopology: method(cluster, cluster.methods.getTopology, "Read"),
  pipeline: method(inventory, inventory.methods.pipeline, "Id"),
  openTripStream: method(inventory, inventory.methods.openTripStream, "Id"),
  getTrip: method(inventory, inventory.methods.getTrip, "Read"),
  getHold: method(inventory, inventory.methods.getHold, "Read"),
  enquire: method(inventory, inventory.methods.enquire, "Read"),
  listTrips: method(inventory, inventory.methods.listTrips, "Read"),
  explainSeat: method(inventory, inventory.methods.explainSeat, "Read"),
  mapNames: method(inventory, inventory.methods.mapNames, "Read"),
  updateTrip: method(management, management.methods.updateTrip, "Id"),
  previewUpdate: method(management, management.methods.previewUpdate, "Read"),
  cancelTrip: method(management, management.methods.cancelTrip, "Id"),
  deleteTrip: method(management, management.methods.deleteTrip, "Id"),
  setChannel: method(management, management.methods.setChannel, "Id"),
  setClass: method(management, management.methods.setClass, "Id"),
  setClasses: method(management, management.methods.setClasses, "Id"),
  transfer: method(management, management.methods.transfer, "Id"),
  listHolds: method(management, management.methods.listHolds, "Read"),
  listBlocks: method(management, management.methods.listBlocks, "Read"),
  joinWaitlist: method(waitlist, waitlist.methods.joinWaitlist, "Id"),
  leaveWaitlist: method(waitlist, waitlist.methods.leaveWaitlist, "Id"),
  getWaitlistEntry: method(waitlist, waitlist.methods.getWaitlistEntry, "Read"),
  listWaitlist: method(waitlist, waitlist.methods.listWaitlist, "Read"),
  holdBundle: method(bundles, bundles.methods.holdBundle, "Id"),
  extendBundle: method(bundles, bundles.methods.extendBundle, "Id"),
  beginBundlePayment: method(bundles, bundles.methods.beginBundlePayment, "Id"),
  confirmBundle: method(bundles, bundles.methods.confirmBundle, "Id"),
  releaseBundle: method(bundles, bundles.methods.releaseBundle, "Id"),
  cancelBundle: method(bundles, bundles.methods.cancelBundle, "Id"),
  getBundle: method(bundles, bundles.methods.getBundle, "Read"),
  setSeason: method(seasons, seasons.methods.setSeason, "Once"),
  addSeasonTrip: method(seasons, seasons.methods.addSeasonTrip, "Once"),
  deleteSeason: method(seasons, seasons.methods.deleteSeason, "Once"),
  listSeasons: method(seasons, seasons.methods.listSeasons, "Read"),
  getSeason: method(seasons, seasons.methods.getSeason, "Read"),
  holdSeason: method(seasons, seasons.methods.holdSeason, "Id"),
  watch: method(changes, changes.methods.watch, "Read"),
  readFeed: method(feed, feed.methods.readFeed, "Read"),
  /** The actions CLAIM and COMMIT. */
  updateGroup: method(feed, feed.methods.updateGroup, "Precondition"),
  /** The actions RESET and DELETE. */
  overwriteGroup: method(feed, feed.methods.updateGroup, "Once"),
  describeFeed: method(feed, feed.methods.describeFeed, "Read"),
};

/** Reusing a writer saves an allocation per command. It is replaced once it has grown large. */
let writer = new BinaryWriter();
const MAX_REUSED_BYTES = 64 << 10;

/** Throws `InvalidRequestError` if a field has the wrong type or range. */
export function encode<Message>(codec: Codec<Message>, message: Message): Uint8Array {
  try {
    const bytes = codec.encode(message, writer).finish();
    if (bytes.length > MAX_REUSED_BYTES) writer = new BinaryWriter();
    return bytes;
  } catch (error) {
    writer = new BinaryWriter();
    const reason = `the request has an invalid field: ${messageOf(error)}`;
    throw new InvalidRequestError("INVALID_ARGUMENT", reason);
  }
}

/** Like `encode`, and checks the size limit. */
export function encodeRequest<Message>(codec: Codec<Message>, message: Message): Uint8Array {
  const bytes = encode(codec, message);
  if (bytes.length > MAX_REQUEST_BYTES) {
    const reason = `the request is ${bytes.length} bytes; the limit is ${MAX_REQUEST_BYTES}`;
    throw new InvalidRequestError("TOO_LARGE", reason);
  }
  return bytes;
}

/** The serializer for grpc-js, which gets requests that are already encoded. */
export function asBuffer(bytes: Uint8Array): Buffer {
  return Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length);
}
