// Named sets of trips with one layout.

import { wireSeller, type Seller } from "./availability.js";
import { heldBundle, wirePart, type BundlePart, type HeldBundle } from "./bundles.js";
import type { Dispatcher } from "./dispatcher.js";
import { invalid } from "./errors.js";
import * as pb from "./generated/seatgrid/v1/seasons.js";
import { newId, parseId } from "./ids.js";
import { errorCode, required, wireNames, wireText, type ErrorCode } from "./model/basics.js";
import { hold, type Hold } from "./model/state.js";
import type { CallOptions } from "./options.js";
import { PAGE_SIZE } from "./queries.js";
import { methods } from "./transport/methods.js";

export interface Season {
  /** Has the syntax of a trip id. */
  name: string;
  /** 1 to 64 trips that have the same seats and zones. */
  tripIds: readonly string[];
}

export interface SeasonQuery extends Seller {
  name: string;
  /** Counts only these trips of the season. Default: those that are on sale. */
  onlyTripIds?: readonly string[];
  /** Whether to list the free seats. */
  seats?: boolean;
}

/** A season, and the places that are free on all legs of all its `countedTripIds`. */
export interface SeasonAvailability extends Season {
  countedTripIds: string[];
  /** `capacity` is the smallest on any counted trip. */
  zones: { zone: string; generalAdmission: boolean; capacity: number; free: number }[];
  /** In layout order. Empty unless requested. */
  freeSeats: string[];
  /** Pass it as `ifNames` of the `places` in `holdSeason`. See `Trip.namesId`. */
  namesId?: bigint;
}

type WithoutTrip<Part> = Part extends unknown ? Omit<Part, "tripId"> : never;

export interface HoldSeasonRequest {
  name: string;
  /** The bundle's id and idempotency key, a UUID. Default: a new one. */
  bundleId?: string;
  /** The request for each trip. It cannot name legs, stops or seat numbers. */
  places: WithoutTrip<BundlePart>;
  /** Holds only these trips of the season, such as its `countedTripIds`. Default: all. */
  onlyTripIds?: readonly string[];
}

/** A season ticket that could not get its places on a new date. */
export interface UnservedTicket {
  /** Its part on another date, with the bundle's id, the buyer and the places. */
  part: Hold;
  /** The reason, such as `SEAT_TAKEN`. */
  code: ErrorCode;
  message: string;
}

/** A season that has gained a date. */
export interface AddedSeasonTrip extends Season {
  /** The tickets that have places on the date, also from an earlier call. */
  served: number;
  unserved: UnservedTicket[];
}

export async function setSeason(
  dispatcher: Dispatcher,
  { name, tripIds }: Season,
  options?: CallOptions,
): Promise<void> {
  const request = { season: { name, tripIds: wireNames("tripIds", tripIds) } };
  const rpc = route(dispatcher, name);
  await dispatcher.call(methods.setSeason, request, rpc, options);
}

export async function addSeasonTrip(
  dispatcher: Dispatcher,
  { name, tripId }: { name: string; tripId: string },
  options?: CallOptions,
): Promise<AddedSeasonTrip> {
  const request = pb.AddSeasonTripRequest.create({ name, tripId });
  const rpc = route(dispatcher, tripId);
  const added: AddedSeasonTrip = { name, tripIds: [], served: 0, unserved: [] };
  do {
    const page = await dispatcher.call(methods.addSeasonTrip, request, rpc, options);
    added.tripIds = required("season", page.season).tripIds;
    added.served += page.served;
    for (const { part, code, message } of page.unserved) {
      added.unserved.push({ part: hold(required("part", part)), code: errorCode(code), message });
    }
    request.pageToken = page.nextPageToken;
  } while (request.pageToken !== "");
  return added;
}

export async function deleteSeason(
  dispatcher: Dispatcher,
  { name }: { name: string },
  options?: CallOptions,
): Promise<void> {
  const rpc = route(dispatcher, name);
  await dispatcher.call(methods.deleteSeason, { name }, rpc, options);
}

export async function* listSeasons(
  dispatcher: Dispatcher,
  { prefix }: { prefix?: string },
  options?: CallOptions,
): AsyncGenerator<Season, void> {
  const request = { prefix: wireText("prefix", prefix), pageSize: PAGE_SIZE, pageToken: "" };
  const rpc = { shard: 0, timeoutMs: dispatcher.longTimeoutMs };
  do {
    const page = await dispatcher.call(methods.listSeasons, request, rpc, options);
    yield* page.seasons;
    request.pageToken = page.nextPageToken;
  } while (request.pageToken !== "");
}

export async function getSeason(
  dispatcher: Dispatcher,
  { name, onlyTripIds, seats, ...seller }: SeasonQuery,
  options?: CallOptions,
): Promise<SeasonAvailability> {
  const request = pb.GetSeasonRequest.create({
    name,
    tripIds: only(onlyTripIds),
    seats,
    ...wireSeller(seller),
  });
  const rpc = route(dispatcher, name);
  const reply = await dispatcher.call(methods.getSeason, request, rpc, options);
  const { season, namesId, ...free } = reply;
  return { ...required("season", season), ...free, ...(namesId > 0 && { namesId }) };
}

export async function holdSeason(
  dispatcher: Dispatcher,
  { name, bundleId: id = newId(), places, onlyTripIds }: HoldSeasonRequest,
  options?: CallOptions,
): Promise<HeldBundle> {
  const request = {
    name,
    bundleId: parseId("bundleId", id),
    places: wirePart({ ...places, tripId: "" }),
    tripIds: only(onlyTripIds),
  };
  const rpc = { ...route(dispatcher, name), id };
  const { held } = await dispatcher.call(methods.holdSeason, request, rpc, options);
  return heldBundle(id, required("bundle", held));
}

/** Any node answers, and checks the name. Its hash spreads seasons over the leaders. */
function route(dispatcher: Dispatcher, name: string): { shard: number; timeoutMs: number } {
  return { shard: dispatcher.shardOf(dispatcher.hash(name)), timeoutMs: dispatcher.longTimeoutMs };
}

/** On the wire an empty list means all trips, which a computed empty selection never intends. */
function only(tripIds: readonly string[] | undefined): string[] {
  if (tripIds?.length === 0) throw invalid("onlyTripIds", "is empty; omit it to select all trips");
  return wireNames("onlyTripIds", tripIds);
}
