// The places that one seller can hold on a trip.

import type { Dispatcher } from "./dispatcher.js";
import * as pb from "./generated/seatgrid/v1/inventory.js";
import { attributeBits, required, type Legs, type SeatAttribute } from "./model/basics.js";
import { fareClass, type FareClass } from "./model/definition.js";
import type { CallOptions } from "./options.js";
import { methods } from "./transport/methods.js";

/** The fields of a hold that decide which places it can get. Default: general sale. */
export interface Seller {
  channel?: string;
  entitlements?: readonly SeatAttribute[];
  fareClass?: string;
  cheapestClass?: boolean;
}

export interface AvailabilityQuery extends Seller {
  tripId: string;
  legs?: Legs;
  /** Whether to list the seats to choose from. */
  seats?: boolean;
}

/** What a hold can get under channels, fare classes, entitlements and whole units together. */
export interface Availability {
  version: bigint;
  zones: { zone: string; available: number }[];
  /** Counted for the channel and entitlements. */
  classes: (FareClass & { used: number; available: number })[];
  /** A quota or class can allow fewer places than are listed. */
  seats: string[];
  /** See `Trip.namesId`. */
  namesId?: bigint;
}

export function wireSeller({ channel, entitlements, fareClass, cheapestClass }: Seller): pb.Seller {
  const bits = attributeBits("entitlements", entitlements);
  return pb.Seller.create({ channel, entitlements: bits, fareClass, cheapestClass });
}

export async function getAvailability(
  dispatcher: Dispatcher,
  query: AvailabilityQuery,
  options?: CallOptions,
): Promise<Availability> {
  const { tripId, legs, seats } = query;
  const request = pb.GetTripRequest.create({ tripId, legs, seats, seller: wireSeller(query) });
  const timeoutMs = seats ? dispatcher.settings.attemptTimeoutMs : undefined;
  const rpc = { shard: dispatcher.shardOf(tripId), timeoutMs };
  const trip = await dispatcher.call(methods.getTrip, request, rpc, options);
  const classes = trip.classes.map((it) => ({
    ...fareClass(it),
    used: it.used,
    available: it.available,
  }));
  return {
    version: trip.version,
    classes,
    ...required("availability", trip.availability),
    ...(trip.namesId > 0 && { namesId: trip.namesId }),
  };
}
