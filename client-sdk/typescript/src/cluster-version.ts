// Keeps options that need cluster version 7 from a cluster whose nodes could ignore them.

import type { Dispatcher } from "./dispatcher.js";
import { hasCode, invalid } from "./errors.js";
import { GetTripRequest } from "./generated/seatgrid/v1/inventory.js";
import type { CallOptions } from "./options.js";
import { methods } from "./transport/methods.js";

/** A cluster's version never falls, so each client asks only until it is high enough. */
const upgraded = new WeakSet<Dispatcher["topology"]>();

/** Fails before cluster version 7 with an error that names `option`. */
export async function requireVersion7(
  dispatcher: Dispatcher,
  tripId: string,
  option: string,
  options?: CallOptions,
): Promise<void> {
  if (upgraded.has(dispatcher.topology)) return;
  const request = GetTripRequest.create({ tripId });
  const rpc = { shard: dispatcher.shardOf(tripId) };
  let version: number;
  try {
    version = (await dispatcher.call(methods.getTrip, request, rpc, options)).clusterVersion;
  } catch (error) {
    // Only the reply to the request itself tells whether that refusal is final.
    if (hasCode(error, "TRIP_NOT_FOUND")) return;
    throw error;
  }
  if (version < 7) throw invalid(option, "needs cluster version 7");
  upgraded.add(dispatcher.topology);
}
