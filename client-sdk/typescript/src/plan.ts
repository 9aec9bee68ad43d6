// Reads what an update would do to a trip's bookings and allocations.

import type { Dispatcher } from "./dispatcher.js";
import { hasCode, RefusedError } from "./errors.js";
import * as pb from "./generated/seatgrid/v1/management.js";
import { formatId } from "./ids.js";
import { explainFileRefusal, fitUpdate } from "./layout/upload.js";
import { wireUpdate, type TripUpdate } from "./management.js";
import {
  attributeNames,
  optionalMs,
  required,
  type Legs,
  type SeatAttribute,
} from "./model/basics.js";
import {
  fareClass,
  stop,
  type FareClass,
  type Stop,
  type ZoneMapping,
} from "./model/definition.js";
import { segment, type Segment } from "./model/places.js";
import { presentProgress, type TripProgress } from "./model/progress.js";
import { ride, type Ride } from "./model/ride.js";
import { hold, type Hold } from "./model/state.js";
import type { CallOptions } from "./options.js";
import { READ_ATTEMPTS } from "./queries.js";
import { methods } from "./transport/methods.js";

export interface UpdatePlan {
  version: bigint;
  /** The numbers of holds, bookings and blocks that keep their places, move, and do not fit. */
  kept: number;
  moved: number;
  unfit: number;
  moves: Move[];
}

export interface UpdatePreview extends UpdatePlan {
  /** Pass it as `ifPlan`. Unlike `version`, it survives sales that the update would leave alone. */
  planId: bigint;
  /** The number of `retimings`. */
  retimed: number;
  /** The `allocations` that lose places and the items with `needsForce`. They need consent. */
  shrunk: number;
  /** The number of items of `waitlist` that are dropped. */
  waitlistDropped: number;
  allocations: AllocationChange[];
  retimings: Retiming[];
  /** The zones whose name would change. */
  zoneMapping: ZoneMapping[];
  classes?: ClassCarryOver[];
  units?: UnitChange[];
  waitlist?: WaitlistChange[];
  /** The progress after the update. */
  progress?: TripProgress;
  /** As they will be stored. */
  stops?: Stop[];
  /** How many of the first stops keep their times, because the trip has left them. */
  keptDepartures?: number;
  /** The indexes in `stops` of those that the trip has left, and will not have left afterwards. */
  reopenedStops?: number[];
  /** The parts of `moved` that have `Move.shortened` and `Move.rideOver`. */
  shortened?: number;
  ridesOver?: number;
  /** See `Receipt`. `displaced` is the number with `displace`. */
  displaced?: number;
  seated?: number;
  /** The part of `unfit` that has `Move.endsIfForced`. */
  endsIfForced?: number;
  /** The part of `unfit` that needs no more consent than `shortenRides`. */
  onlyShortened?: number;
}

export interface Move {
  hold: Hold;
  /** With `newRide`, those of its first segment. */
  newSeats: string[];
  /** Empty if it fits. Otherwise the update needs consent, and ends it unless it has `isKept`. */
  unfitReason: string;
  /** The companion or women-only kinds of seat that it gives up for ordinary ones. */
  lostAttributes?: SeatAttribute[];
  /** Among the new stops. Undefined if it does not fit or is joined. */
  newLegs?: Legs | undefined;
  /** The zones of its places before and after the update. */
  zones?: string[];
  newZones?: string[];
  /** It is a segment that its split booking no longer needs. */
  joined?: boolean;
  /**
   * What to show for `hold.seats` and `newSeats`, such as "Stalls, row C, seat 12". Empty if the
   * seats have no labels.
   */
  seatLabels?: string[];
  newSeatLabels?: string[];
  /** It stays on its seats. Only their names, zones or attributes change. */
  sameSeats?: boolean;
  /** It loses a stop of its ride; see `newRide`. */
  shortened?: boolean;
  /** Its ride is over, and its places are gone or needed. It gets no others, and does not end. */
  rideOver?: boolean;
  /** It stands for the whole booking, which `displace` keeps. Only then are the next fields set. */
  isKept?: boolean;
  /** Undefined if its new places are again what was sold. */
  newRide?: Ride;
  /** All its places after the update. */
  newSegments?: Segment[];
  /** It gets no place and is not on board, so `force` ends it. */
  endsIfForced?: boolean;
}

/** The entry of a fare class that gets another zone or other limits, or ends with its zone. */
export interface ClassCarryOver {
  oldClass: FareClass;
  newClass: FareClass | undefined;
  /** It ends, or loses a limit or its sale window in a merge of zones. */
  needsForce: boolean;
}

/** A party whose new seats break the rule `wholeUnits`. */
export interface UnitChange {
  hold: Hold;
  /** It had a table or compartment to itself, and gets open or shared seats instead. */
  needsForce: boolean;
  /** The free seats of its new units. */
  unsellableSeats: string[];
  /** See `Move.seatLabels`. */
  seatLabels?: string[];
  unsellableSeatLabels?: string[];
}

/** A party that leaves the waitlist. */
export interface WaitlistChange {
  holdId: string;
  buyerId: string;
  quantity: number;
  /** Empty if it gets an offer. */
  dropReason: string;
  /** The trip could still serve it, but its waitlist is too long. */
  needsForce: boolean;
}

/** A channel that gets other or fewer places, or a block that loses some of its seats. */
export interface AllocationChange {
  /** One of these two is empty. */
  channel: string;
  blockId: string;
  /** The number of places before and after. A channel without places is removed. */
  places: number;
  newPlaces: number;
  /** Its seats after the update, or the zone of its quota. */
  newSeats: string[];
  newZone: string;
  /** See `Move.seatLabels`. */
  newSeatLabels?: string[];
}

/** A hold or booking that departs or arrives at another time: expected if known, else planned. */
export interface Retiming {
  hold: Hold;
  departureMs: number | undefined;
  newDepartureMs: number | undefined;
  arrivalMs: number | undefined;
  newArrivalMs: number | undefined;
}

export async function previewUpdate(
  dispatcher: Dispatcher,
  update: TripUpdate,
  options?: CallOptions,
): Promise<UpdatePreview> {
  const { tripId } = update;
  const wire = await fitUpdate(dispatcher, wireUpdate(update), options);
  for (let attempt = 0; attempt < READ_ATTEMPTS; attempt++) {
    const pages = await readPages(dispatcher, tripId, wire, options);
    if (pages !== undefined) return preview(pages);
  }
  const message = "the trip changed during the preview; freeze its sale first";
  throw new RefusedError("VERSION_MISMATCH", message);
}

/** Returns undefined if the plan changed between two pages. */
async function readPages(
  dispatcher: Dispatcher,
  tripId: string,
  update: pb.TripUpdate,
  options?: CallOptions,
): Promise<pb.PreviewUpdateResponse[] | undefined> {
  const request = pb.PreviewUpdateRequest.create({ tripId, update });
  const shard = dispatcher.shardOf(tripId);
  const explain = update.layout?.file && explainFileRefusal;
  const rpc = { shard, timeoutMs: dispatcher.longTimeoutMs, explain };
  const pages: pb.PreviewUpdateResponse[] = [];
  try {
    do {
      const page = await dispatcher.call(methods.previewUpdate, request, rpc, options);
      if (page.planId !== (pages[0] ?? page).planId) return undefined;
      pages.push(page);
      request.pageToken = page.nextPageToken;
    } while (request.pageToken !== "");
  } catch (error) {
    if (hasCode(error, "VERSION_MISMATCH")) return undefined;
    throw error;
  }
  return pages;
}

function preview(pages: pb.PreviewUpdateResponse[]): UpdatePreview {
  const { version, kept, moved, unfit, planId, retimed, shrunk, waitlistDropped, zoneMapping } =
    pages.at(-1)!;
  return {
    version,
    kept,
    moved,
    unfit,
    planId,
    retimed,
    shrunk,
    waitlistDropped,
    zoneMapping,
    moves: pages.flatMap((page) => page.moves.map(move)),
    allocations: pages.flatMap((page) =>
      page.allocations.map((each) => ({ ...each, blockId: formatId(each.blockId) })),
    ),
    retimings: pages.flatMap((page) => page.retimings.map(retiming)),
    classes: pages.flatMap((page) => page.classes.map(classCarryOver)),
    units: pages.flatMap((page) =>
      page.units.map((each) => ({ ...each, hold: hold(required("hold", each.hold)) })),
    ),
    waitlist: pages.flatMap((page) =>
      page.waitlist.map((each) => ({ ...each, holdId: formatId(each.holdId) })),
    ),
    ...travel(pages[0]!),
  };
}

/** The parts of a plan about the trip's progress and rides. They are the same on every page. */
function travel(page: pb.PreviewUpdateResponse): Partial<UpdatePreview> {
  const { progress, stops, keptDepartures, reopenedStops, shortened, ridesOver } = page;
  if (progress === undefined) return {};
  const { displaced, seated, endsIfForced, onlyShortened } = page;
  const rides = { shortened, ridesOver, displaced, seated, endsIfForced, onlyShortened };
  const departures = { stops: stops.map(stop), keptDepartures, reopenedStops };
  return { ...presentProgress(progress), ...departures, ...rides };
}

function move({ isKept, newRide, newSegments, endsIfForced, ...wire }: pb.Move): Move {
  return {
    ...wire,
    hold: hold(required("hold", wire.hold)),
    lostAttributes: attributeNames(wire.lostAttributes),
    ...(isKept && { isKept, newSegments: newSegments.map(segment), endsIfForced }),
    ...(newRide && { newRide: ride(newRide) }),
  };
}

function classCarryOver({ oldClass, newClass, needsForce }: pb.ClassCarryOver): ClassCarryOver {
  return {
    oldClass: fareClass(required("old_class", oldClass)),
    newClass: newClass && fareClass(newClass),
    needsForce,
  };
}

function retiming(wire: pb.Retiming): Retiming {
  return {
    hold: hold(required("hold", wire.hold)),
    departureMs: optionalMs(wire.departureMs),
    newDepartureMs: optionalMs(wire.newDepartureMs),
    arrivalMs: optionalMs(wire.arrivalMs),
    newArrivalMs: optionalMs(wire.newArrivalMs),
  };
}
