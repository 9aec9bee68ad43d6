// Opens trips, streaming layout files and large layouts in chunks.

import type { Dispatcher, Rpc } from "../dispatcher.js";
import * as pb from "../generated/seatgrid/v1/inventory.js";
import { Layout, Row, type LayoutFile } from "../generated/seatgrid/v1/types.js";
import { parseOptionalId } from "../ids.js";
import { fileChunks, uploadPolicy } from "../layout/upload.js";
import { required, wireText } from "../model/basics.js";
import { wireLayout, wireRules, wireStop } from "../model/definition.js";
import type { CallOptions } from "../options.js";
import { encode, methods } from "../transport/methods.js";
import { command, done } from "./build.js";
import type { Opened, OpenTripRequest } from "./types.js";

/** A larger request would delay the other commands of a pipeline, and may exceed the size limit. */
const CHUNK_BYTES = 256 << 10;

type Part = pb.OpenTripStreamRequest["part"];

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
  const stream = async (parts: Part[], policy: Partial<Rpc>): Promise<Opened> => {
    const rpc = { shard: dispatcher.shardOf(tripId), id, ...policy };
    const requests = parts.map((part) => ({ part }));
    const response = await dispatcher.call(methods.openTripStream, requests, rpc, options);
    return opened(required("result", response.opened));
  };
  // A pipeline takes no file of any size, because reading it would delay the other commands.
  if (layout.file !== undefined) {
    return stream(fileParts(value, layout.file), uploadPolicy(dispatcher, layout.file));
  }
  if (encode(pb.OpenTripRequest, value).length > CHUNK_BYTES) {
    return stream(rowParts(value, layout), { timeoutMs: Infinity });
  }
  return dispatcher.execute(command(id, { $case: "openTrip", value }, "opened", opened), options);
}

function fileParts(request: pb.OpenTripRequest, file: LayoutFile): Part[] {
  const [content, ...rest] = fileChunks(file);
  const header = { ...request, layout: Layout.create({ file: { ...file, content } }) };
  const parts = rest.map((value): Part => ({ $case: "fileContent", value }));
  return [{ $case: "header", value: header }, ...parts];
}

function rowParts(request: pb.OpenTripRequest, layout: Layout): Part[] {
  const header = { ...request, layout: { ...layout, rows: [] } };
  const parts = chunks(layout.rows).map((rows): Part => ({ $case: "rows", value: { rows } }));
  return [{ $case: "header", value: header }, ...parts];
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
