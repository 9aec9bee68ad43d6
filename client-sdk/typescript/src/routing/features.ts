// Keeps requests that need cluster version 4 from older nodes, which would ignore their new fields.

import { scoped, sleep } from "../abort.js";
import { ReadMode } from "../generated/seatgrid/v1/inventory.js";
import { ListBlocksRequest } from "../generated/seatgrid/v1/management.js";
import { Code, Problem } from "../generated/seatgrid/v1/types.js";
import type { Attempt } from "../transport/connection.js";
import { Failure } from "../transport/failure.js";
import { encodeRequest, methods } from "../transport/methods.js";
import type { Node } from "./node.js";

/** The nodes that know the new fields, and the probes in flight. */
const upgraded = new WeakSet<Node>();
const probes = new WeakMap<Node, Promise<unknown>>();

/** An option of a request that needs cluster version 4. */
export interface Feature {
  tripId: string;
  option: string;
}

/** Returns the first of `options` that is in use. */
export function feature(tripId: string, options: Record<string, unknown>): Feature | undefined {
  const option = Object.keys(options).find((name) => options[name]);
  return option === undefined ? undefined : { tripId, option };
}

/**
 * Returns a failure unless the node knows the new fields, in which case it checks the cluster
 * version itself.
 */
export async function checkFeature(
  node: Node,
  needs: Feature,
  attempt: Attempt,
): Promise<Failure | undefined> {
  if (upgraded.has(node)) return undefined;
  const running = probes.get(node);
  if (running === undefined) {
    const own = probe(node, needs, attempt).finally(() => probes.delete(node));
    probes.set(node, own);
    return own;
  }
  // Only a success is shared, because a failure can be specific to the other call's trip.
  const end = performance.now() + attempt.timeoutMs;
  await scoped([attempt.signal], (signal) =>
    Promise.race([running, sleep(attempt.timeoutMs, signal)]),
  );
  if (upgraded.has(node)) return undefined;
  return probe(node, needs, { ...attempt, timeoutMs: Math.max(end - performance.now(), 0) });
}

/** `ListBlocks` was added with the new fields, and needs only read access. */
async function probe(
  node: Node,
  { tripId, option }: Feature,
  attempt: Attempt,
): Promise<Failure | undefined> {
  const request = ListBlocksRequest.create({ tripId, pageSize: 1, mode: ReadMode.STALE });
  const body = [encodeRequest(ListBlocksRequest, request)];
  const result = await node.connection.call(methods.listBlocks, body, attempt);
  if (!(result instanceof Failure) || result.code === "TRIP_NOT_FOUND") {
    upgraded.add(node);
    return undefined;
  }
  if (result.problem === undefined && !attempt.signal?.aborted) node.breaker.failure();
  if (result.mayHaveExecuted) return Failure.notSent(result.message);
  if (result.code !== "INTERNAL") return result;
  const message = `${option} needs cluster version 4; upgrade the node at ${node.address}`;
  return Failure.fromProblem(Problem.create({ code: Code.INVALID_ARGUMENT, message }));
}
