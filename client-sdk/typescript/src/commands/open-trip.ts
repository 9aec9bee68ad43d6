// Opens trips, streaming large layouts in chunks.

import type { Dispatcher } from "../dispatcher.js";
import * as pb from "../generated/seatgrid/v1/inventory.js";
import { Row } from "../generated/seatgrid/v1/types.js";
import { parseOptionalId } from "../ids.js";
import { required, wireText } from "../model/basics.js";
import { wireLayout, wireRules, wireStop } from "../model/definition.js";
import type { CallOptions } from "../options.js";
import { encode, methods } from "../transport/methods.js";
import { command, done } from "./build.js";
import type { Opened, OpenTripRequest } from "./types.js";

/** A larger request would delay the other commands of a pipeline, and may exceed the size limit. */
const CHUNK_BYTES = 256 << 10;

export async function openTrip(
  dispatcher: Dispatcher,
  request: OpenTripRequest,
  options: CallOptions | undefined,
): Promise<Opened> {
  const { tripId, commandId: id, sourceKey } = request;
  const value = pb.OpenTripRequest.create({
    tripId,
    commandId: parseOptionalId("commandId", id),
    title: wireText("title", request.title),
    stops: request.stops?.map(wireStop),
    rules: wireRules(request.rules ?? {}),
    source: request.source,
    sourceKey,
  });
  const layout = wireLayout(request.layout);
  value.layout = layout;
  if (encode(pb.OpenTripRequest, value).length <= CHUNK_BYTES) {
    const open = command(id, { $case: "openTrip", value }, "opened", opened);
    return dispatcher.execute(open, options);
  }
  const header = { ...value, layout: { ...layout, rows: [] } };
  const parts: pb.OpenTripStreamRequest[] = [
    { part: { $case: "header", value: header } },
    ...chunks(layout.rows).map((rows) => ({ part: { $case: "rows" as const, value: { rows } } })),
  ];
  const rpc = { shard: dispatcher.shardOf(tripId), id, timeoutMs: Infinity };
  const response = await dispatcher.call(methods.openTripStream, parts, rpc, options);
  return opened(required("result", response.opened));
}

function opened(reply: pb.OpenTripResponse): Opened {
  return { ...done(reply), places: reply.places, legs: reply.legs };
}

function chunks(rows: Row[]): Row[][] {
  const all: Row[][] = [];
  let chunk: Row[] = [];
  let bytes = Infinity;
  for (const row of rows) {
    const rowBytes = encode(Row, row).length;
    if (bytes + rowBytes > CHUNK_BYTES) {
      chunk = [];
      bytes = 0;
      all.push(chunk);
    }
    chunk.push(row);
    bytes += rowBytes;
  }
  return all;
}
