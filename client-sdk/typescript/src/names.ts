// Translates the stops and zones of an earlier definition of a trip.

import type { Dispatcher } from "./dispatcher.js";
import type { Legs } from "./model/basics.js";
import type { CallOptions } from "./options.js";
import { methods } from "./transport/methods.js";

/** An earlier `Trip` is one. */
export interface NamesQuery {
  tripId: string;
  /** Required. It is optional only so that a `Trip` has this type. */
  namesId?: bigint;
}

/** Where earlier stops and zones are now. Seats are not mapped: read a hold to get its seats. */
export interface NameMapping {
  /** The trip's present id. Pass it as `ifNames` with the translated names. */
  namesId: bigint;
  /** The present index of each old stop, or undefined if it was removed. */
  stops: (number | undefined)[];
  /** The present name of each old zone that still exists. Merged zones have the same one. */
  zones: Map<string, string>;
  /** The same ride, if the trip still calls at both its stops in that order. */
  legs(legs: Legs): Legs | undefined;
}

export async function mapNames(
  dispatcher: Dispatcher,
  { tripId, namesId = 0n }: NamesQuery,
  options?: CallOptions,
): Promise<NameMapping> {
  const rpc = { shard: dispatcher.shardOf(tripId) };
  const reply = await dispatcher.call(methods.mapNames, { tripId, namesId }, rpc, options);
  const stops = reply.stops.map((stop) => (stop < 0 ? undefined : stop));
  return {
    namesId: reply.namesId,
    stops,
    zones: new Map(reply.zones.map(({ oldZone, newZone }) => [oldZone, newZone])),
    legs(old) {
      const [from, to] = [stops[old.from], stops[old.to]];
      return from !== undefined && to !== undefined && from < to ? { from, to } : undefined;
    },
  };
}
