// The RPCs that the client calls, and the encoding of their requests.

import { BinaryReader, BinaryWriter, WireType } from "@bufbuild/protobuf/wire";

import { InvalidRequestError, messageOf } from "../errors.js";
import { BundlesDefinition as bundles } from "../generated/seatgrid/v1/bundles.js";
import { ChangesDefinition as changes } from "../generated/seatgrid/v1/changes.js";
import { ClusterDefinition as cluster } from "../generated/seatgrid/v1/cluster.js";
import { FeedDefinition as feed } from "../generated/seatgrid/v1/feed.js";
import { InventoryDefinition as inventory } from "../generated/seatgrid/v1/inventory.js";
import { ManagementDefinition as management } from "../generated/seatgrid/v1/management.js";
import { SeasonsDefinition as seasons } from "../generated/seatgrid/v1/seasons.js";
import { MethodSpec, MethodSpec_RetryClass as RetryClass } from "../generated/seatgrid/v1/types.js";
import { WaitlistDefinition as waitlist } from "../generated/seatgrid/v1/waitlist.js";

/** A node's limit of 4 MiB per message, less space for a pipelined command's envelope. */
const MAX_REQUEST_BYTES = (4 << 20) - 1_024;

/** The generated stubs keep the option `(method)` encoded, under its field number and wire type. */
const METHOD_OPTION_TAG = (73_519 << 3) | WireType.LengthDelimited;

interface Codec<Message> {
  encode(message: Message, writer?: BinaryWriter): BinaryWriter;
  decode(bytes: Uint8Array): Message;
}

/** An RPC whose request is already encoded. */
export interface Endpoint<Response> {
  path: string;
  decode: (bytes: Uint8Array) => Response;
}

export interface Method<Request, Response> extends Endpoint<Response> {
  request: Codec<Request>;
  /** What makes a retry safe. `ONCE` is never sent again while an attempt can still arrive. */
  retry: RetryClass;
}

interface Declaration {
  name: string;
  requestType: Codec<unknown>;
  responseType: Codec<unknown>;
  options: { _unknownFields: Record<number, readonly Uint8Array[]> };
}

type MessageOf<Type> = Type extends { decode(bytes: Uint8Array): infer Message } ? Message : never;

type Methods<Declarations extends Record<string, Declaration>> = {
  [Name in keyof Declarations]: Method<
    MessageOf<Declarations[Name]["requestType"]>,
    MessageOf<Declarations[Name]["responseType"]>
  >;
};

/** Makes the methods of a service from their declarations in its `.proto` file. */
function methodsOf<Declarations extends Record<string, Declaration>>(service: {
  fullName: string;
  methods: Declarations;
}): Methods<Declarations> {
  const method = (rpc: Declaration): Method<unknown, unknown> => {
    const [option] = rpc.options._unknownFields[METHOD_OPTION_TAG]!;
    const spec = MethodSpec.decode(new BinaryReader(option!).bytes());
    return {
      path: `/${service.fullName}/${rpc.name}`,
      request: rpc.requestType,
      decode: (bytes) => rpc.responseType.decode(bytes),
      retry: spec.retry ?? RetryClass.ONCE,
    };
  };
  const entries = Object.entries(service.methods).map(([name, rpc]) => [name, method(rpc)]);
  return Object.fromEntries(entries) as Methods<Declarations>;
}

export const methods = {
  ...methodsOf(bundles),
  ...methodsOf(changes),
  ...methodsOf(cluster),
  ...methodsOf(feed),
  ...methodsOf(inventory),
  ...methodsOf(management),
  ...methodsOf(seasons),
  ...methodsOf(waitlist),
};

/** `UpdateGroup` for a claim or a commit, whose preconditions are the lease and the epoch. */
export const updateLease = { ...methods.updateGroup, retry: RetryClass.PRECONDITION };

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
