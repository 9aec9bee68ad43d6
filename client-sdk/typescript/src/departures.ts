// Finds trips by stop and time.

import type { Dispatcher } from "./dispatcher.js";
import * as pb from "./generated/seatgrid/v1/inventory.js";
import { legs, optionalMs, wirePositiveMs, type Legs } from "./model/basics.js";
import type { CallOptions } from "./options.js";
import { PAGE_SIZE } from "./queries.js";
import { methods } from "./transport/methods.js";

export interface DepartureFilter {
  /** The boarding stop by id, station or name. */
  fromStop: string;
  /** Lists only trips that can then be left at this stop. */
  toStop?: string;
  /** The earliest departure. Default: now. */
  afterMs?: number;
  /** Lists only departures before this time. */
  beforeMs?: number;
  /** Lists only trips whose id starts with it. */
  prefix?: string;
}

/** A trip's first ride between the requested stops. Spread it into a hold to sell that ride. */
export interface Departure {
  tripId: string;
  title: string;
  /** From the boarding stop to the requested one, or else to the last. */
  legs: Legs;
  /** The names of these two stops. */
  fromStop: string;
  toStop: string;
  /** Their expected or else planned times. */
  departureMs: number;
  arrivalMs: number | undefined;
  /** See `Trip.namesId`. */
  namesId: bigint;
}

export async function* listDepartures(
  dispatcher: Dispatcher,
  { fromStop, toStop, afterMs, beforeMs, prefix }: DepartureFilter,
  options?: CallOptions,
): AsyncGenerator<Departure, void> {
  const request = pb.ListDeparturesRequest.create({
    fromStop,
    toStop,
    afterMs: wirePositiveMs("afterMs", afterMs),
    beforeMs: wirePositiveMs("beforeMs", beforeMs),
    prefix,
    pageSize: PAGE_SIZE,
  });
  const rpc = { shard: 0, timeoutMs: dispatcher.longTimeoutMs };
  do {
    const page = await dispatcher.call(methods.listDepartures, request, rpc, options);
    yield* page.departures.map(departure);
    request.pageToken = page.nextPageToken;
  } while (request.pageToken !== "");
}

export function departure(wire: pb.Departure): Departure {
  return {
    ...wire,
    legs: legs(wire.legs),
    departureMs: Number(wire.departureMs),
    arrivalMs: optionalMs(wire.arrivalMs),
  };
}
