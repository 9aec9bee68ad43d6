// Sends layout files to a node, and has it return their layout.

import type { Dispatcher, Rpc } from "../dispatcher.js";
import type { ReadLayoutResponse, TripUpdate } from "../generated/seatgrid/v1/management.js";
import { Code, Problem, type LayoutFile } from "../generated/seatgrid/v1/types.js";
import { required } from "../model/basics.js";
import * as definition from "../model/definition.js";
import type { CallOptions } from "../options.js";
import { Failure } from "../transport/failure.js";
import { methods } from "../transport/methods.js";
import { fileOf } from "./file.js";

const CHUNK_BYTES = 1 << 20;

/** The largest file in an update, which is one message. A retry by any SDK must decide alike. */
const MAX_UPDATE_FILE_BYTES = 3 << 20;

export async function parsedLayout(
  dispatcher: Dispatcher,
  layout: definition.Layout,
  options?: CallOptions,
): Promise<definition.Layout> {
  const file = fileOf(layout);
  if (file === undefined) return layout;
  const response = await readOnNode(dispatcher, file, options);
  return { ...definition.layout(required("layout", response.layout)), warnings: response.warnings };
}

/** Replaces a file that does not fit the update's request with the layout that a node reads. */
export async function fitUpdate(
  dispatcher: Dispatcher,
  update: TripUpdate,
  options?: CallOptions,
): Promise<TripUpdate> {
  const file = update.layout?.file;
  if (file === undefined || file.content.length <= MAX_UPDATE_FILE_BYTES) return update;
  const { layout } = await readOnNode(dispatcher, file, options);
  return { ...update, layout: required("layout", layout) };
}

function readOnNode(
  dispatcher: Dispatcher,
  file: LayoutFile,
  options?: CallOptions,
): Promise<ReadLayoutResponse> {
  const [first, ...rest] = fileChunks(file);
  const later = rest.map((content) => ({ name: "", columns: "", content }));
  const parts = [{ ...file, content: first }, ...later];
  const rpc = { shard: 0, anyNode: true, ...uploadPolicy(dispatcher, file) };
  const requests = parts.map((part) => ({ file: part }));
  return dispatcher.call(methods.readLayout, requests, rpc, options);
}

/** An empty file has one chunk too. */
export function fileChunks({ content }: LayoutFile): [Uint8Array, ...Uint8Array[]] {
  const rest: Uint8Array[] = [];
  for (let start = CHUNK_BYTES; start < content.length; start += CHUNK_BYTES) {
    rest.push(content.subarray(start, start + CHUNK_BYTES));
  }
  return [content.subarray(0, CHUNK_BYTES), ...rest];
}

/** A second upload of a large file would only compete with the first. */
export function uploadPolicy(dispatcher: Dispatcher, file: LayoutFile): Partial<Rpc> {
  const timeoutMs = file.content.length > CHUNK_BYTES ? Infinity : dispatcher.longTimeoutMs;
  return { timeoutMs, explain: explainFileRefusal };
}

/** Names the cause if the node's release does not read files, which its own reply cannot. */
export function explainFileRefusal(failure: Failure): Failure {
  const { code, problem, isUnimplemented } = failure;
  // A node that reads files locates every error in them.
  const sawEmptyLayout = code === "INVALID_LAYOUT" && problem?.layoutFile === undefined;
  const sawEmptyChunk = code === "INVALID_ARGUMENT" && problem?.field === "part";
  if (!(isUnimplemented || sawEmptyLayout || sawEmptyChunk)) return failure;
  const message = "the node is too old to read layout files; upgrade the cluster to 0.6.0 or later";
  const cause = { code: Code.INVALID_ARGUMENT, field: "layout.file", message };
  return Failure.fromProblem(Problem.create({ ...problem, ...cause }));
}
