// What reads return: trips, holds and changes. Times are Unix milliseconds of log time.

import * as pb from "../generated/seatgrid/v1/inventory.js";
import type { BlockInfo } from "../generated/seatgrid/v1/management.js";
import { formatId } from "../ids.js";
import {
  attributeNames,
  changeKind,
  holdState,
  legs,
  optionalMs,
  position,
  seatState,
  type ChangeKind,
  type HoldState,
  type Legs,
  type Position,
  type SeatAttribute,
  type SeatState,
} from "./basics.js";
import {
  channel,
  fareClass,
  saleRules,
  stop,
  type Channel,
  type FareClass,
  type SaleRules,
  type Stop,
  type Suspension,
} from "./definition.js";
import { geometry, type Geometry } from "./geometry.js";
import { exchangeLinks, type ExchangeLinks } from "./links.js";
import { AllPlaces, presentSegments, type ListsPlaces, type Segment } from "./places.js";
import { presentProgress, type TripProgress } from "./progress.js";
import { presentRide, type Ride } from "./ride.js";

export interface Trip {
  tripId: string;
  title: string;
  stops: Stop[];
  rules: SaleRules;
  /** The version of the latest change. */
  version: bigint;
  /** Changes when the trip is deleted and opened again, which restarts its versions. */
  incarnation: bigint;
  position: Position;
  frozen: boolean;
  closed: boolean;
  cancelled: boolean;
  /** Over the requested legs. Each seat is counted by its least available leg. */
  totals: Totals;
  zones: { zone: string; generalAdmission: boolean; totals: Totals }[];
  /** Empty unless requested. */
  seats: Seat[];
  /** The number of holds that are held or in payment. */
  liveHolds: number;
  /** `used` counts the places held or booked through the channel on the fullest leg. */
  channels: (Channel & { used: number })[];
  source: bigint;
  sourceKey?: string;
  /** What is off sale, if anything is. */
  suspensions?: Suspension[];
  /** Only in the snapshots of a watch that has `withOwners`. */
  owners?: Owner[];
  /**
   * Its fare classes, if it has any: by zone, then cheapest first. Over the requested legs, `used`
   * counts the places held or booked on the fullest leg, and `available` those still on sale. A
   * watch does not update the counts.
   */
  classes?: (FareClass & { used: number; available: number })[];
  /** A hash of the layout's geometry, if it has one. */
  geometryId?: bigint;
  /** Set if it was requested and the layout has one. */
  geometry?: Required<Geometry>;
  /**
   * Identifies what the seat names, zones and stop indexes mean. Pass it as `ifNames`.
   */
  namesId?: bigint;
  /** At the time of the read. */
  progress?: TripProgress;
  /**
   * Set if a booking lacks a place on any remaining leg, but not with `asOfMs`. A watch does not
   * update it.
   */
  displacedTotals?: DisplacedTotals;
}

export interface DisplacedTotals {
  bookings: number;
  /** The members of their parties who lack a place, each booking counted on its worst leg. */
  passengers: number;
}

export interface Totals {
  capacity: number;
  free: number;
  held: number;
  paying: number;
  sold: number;
  blocked: number;
}

export interface Seat {
  number: number;
  name: string;
  zone: string;
  state: SeatState;
  attributes: SeatAttribute[];
  /** The zero-based row, and the position in it, counting aisles. */
  row?: number;
  place: number;
  deck: number;
  rank: number;
  /** Its table or compartment, if it has one. */
  unit?: number;
}

export interface TripSummary {
  tripId: string;
  shard: number;
  /** False if the trip is passivated. */
  active: boolean;
}

/** What a hold belongs to. Each field is set only if it applies. */
export interface HoldLinks {
  fareClass?: string;
  /** For a later segment of a split booking: the id of the booking. */
  splitOf?: string;
  /** For a part of a bundle: the bundle's lead trip. The bundle has the same id as the hold. */
  bundleTripId?: string;
  /**
   * If it comes from an exchange, or an exchange has replaced any of its places. In the feed, only
   * the `CANCELLED` that an exchange has made has `replacedBy`: its buyer is owed no refund.
   */
  exchange?: ExchangeLinks;
}

/** What updates on the day of travel have done to a hold. Each field is set only if it applies. */
export interface RideChanges {
  /** If its ride ends at another stop than was sold: `Ride.toStop`. */
  bookedToStop?: string;
  /**
   * Its ride was over when an update took its places away. It has not ended, and takes no place in
   * the present layout. A hold's `seats` and `zone` are those that it had then. A change also
   * has this if its booking is displaced and has no place.
   */
  formerPlaces?: boolean;
}

/** A hold or booking. */
export interface Hold extends ListsPlaces, HoldLinks, RideChanges {
  tripId: string;
  holdId: string;
  buyerId: string;
  state: HoldState;
  seats: string[];
  /** The zone and quantity of a general-admission hold. */
  zone: string;
  quantity: number;
  legs: Legs;
  fence: bigint;
  grantedAtMs: number;
  /** Has no effect once the hold is confirmed, released or cancelled. */
  expiresAtMs: number;
  position: Position;
  reference: string;
  channel: string;
  entitlements: SeatAttribute[];
  /** For a split booking: all segments in travel order. `seats` and `legs` are those of one. */
  segments?: Segment[];
  /**
   * Set if its places differ from what was sold. `seats`, `zone`, `quantity` and `legs` are then
   * those of one segment. A booking without any place has none of the first three.
   */
  ride?: Ride;
  /** Rises with each change of its state, buyer, places or ride. Pass it as `ifRevision`. */
  revision?: bigint;
}

/** Places that are withdrawn from sale. */
export interface Block extends ListsPlaces {
  tripId: string;
  blockId: string;
  seats: string[];
  /** Set for general admission only. */
  zone: string;
  quantity: number;
  legs: Legs;
  reason: string;
  createdAtMs: number;
}

interface OwnedPlaces extends ListsPlaces {
  /** The id of a hold, booking or block. Empty for a change that concerns the whole trip. */
  holdId: string;
  buyerId: string;
  legs: Legs;
  seatNumbers: number[];
  /** Set for general admission only. */
  zone: string;
  quantity: number;
}

export interface OwnerState {
  state: SeatState;
  fence: bigint;
  /** Undefined for a booking or block. An outage postpones deadlines without a change. */
  expiresAtMs: number | undefined;
  /** Set for blocks only. */
  reason: string;
}

/** A live hold, booking or block. */
export interface Owner extends OwnedPlaces, OwnerState {}

/** One change to a trip, with the places that it concerns. A trip's versions are consecutive. */
export interface Change extends OwnedPlaces {
  version: bigint;
  position: Position;
  atMs: number;
  kind: ChangeKind;
  /**
   * The state of these places and their owner after the change. Set in the feed and in watches.
   * `FREE` takes the places from the owner, `SWAPPED_IN` adds them, and any other change lists all
   * its places.
   */
  after?: OwnerState;
  /** For `TRANSFERRED`, unless that buyer was anonymous. */
  previousBuyerId?: string;
  /** See `Hold.ride`. A `SWAPPED_OUT` with places has the one before the swap. */
  ride?: Ride;
}

export interface SeatExplanation {
  seat: string;
  zone: string;
  /** The present owners by leg. */
  owners: SeatOwner[];
  /** Recent changes, oldest first. They are complete from `historyFromVersion` on. */
  history: Change[];
  historyFromVersion: bigint;
}

export interface SeatOwner extends OwnerState {
  legs: Legs;
  holdId: string;
  buyerId: string;
}

export function trip(wire: pb.GetTripResponse): Trip {
  const classes = wire.classes.map((each) => ({
    ...fareClass(each),
    used: each.used,
    available: each.available,
  }));
  return {
    tripId: wire.tripId,
    title: wire.title,
    stops: wire.stops.map(stop),
    rules: saleRules(wire.rules),
    version: wire.version,
    incarnation: wire.incarnation,
    position: position(wire.position),
    frozen: wire.frozen,
    closed: wire.closed,
    cancelled: wire.cancelled,
    totals: pb.Totals.create(wire.totals),
    zones: wire.zones.map((zone) => ({ ...zone, totals: pb.Totals.create(zone.totals) })),
    seats: wire.seats.map(seat),
    liveHolds: wire.liveHolds,
    channels: wire.channels.map((each) => ({ ...channel(each), used: each.used })),
    source: wire.source,
    ...(wire.sourceKey && { sourceKey: wire.sourceKey }),
    ...(wire.suspensions.length > 0 && { suspensions: wire.suspensions }),
    ...(classes.length > 0 && { classes }),
    ...(wire.geometryId > 0 && { geometryId: wire.geometryId }),
    ...(wire.geometry && { geometry: geometry(wire.geometry) }),
    ...(wire.namesId > 0 && { namesId: wire.namesId }),
    ...presentProgress(wire.progress),
    ...(wire.displaced && { displacedTotals: wire.displaced }),
  };
}

// A response can have many thousands of seats or holds. Their conversions name each field, because
// V8 copies an object with `...` or a rest pattern several times more slowly.

function seat(wire: pb.SeatInfo): Seat {
  return {
    number: wire.number,
    name: wire.name,
    zone: wire.zone,
    state: seatState(wire.state),
    attributes: attributeNames(wire.attributes),
    row: wire.row,
    place: wire.place,
    deck: wire.deck,
    rank: wire.rank,
    ...(wire.unit > 0 && { unit: wire.unit }),
  };
}

export function hold(wire: pb.GetHoldResponse): Hold {
  const holdId = formatId(wire.holdId);
  return AllPlaces.bind({
    holdId,
    buyerId: wire.buyerId,
    state: holdState(wire.state),
    seats: wire.seats,
    zone: wire.zone,
    quantity: wire.quantity,
    legs: legs(wire.legs),
    fence: wire.fence,
    expiresAtMs: Number(wire.expiresAtMs),
    position: position(wire.position),
    reference: wire.reference,
    channel: wire.channel,
    entitlements: attributeNames(wire.entitlements),
    tripId: wire.tripId,
    grantedAtMs: Number(wire.grantedAtMs),
    allPlaces: new AllPlaces(holdId, wire.seats, wire.quantity),
    ...holdLinks(wire),
    ...presentSegments(wire.segments),
    ...rideChanges(wire),
    ...presentRide(wire.ride),
    ...(wire.revision > 0 && { revision: wire.revision }),
  });
}

export function holdLinks({
  fareClass,
  splitOf,
  bundleTripId,
  exchange,
}: Pick<pb.GetHoldResponse, keyof HoldLinks>): HoldLinks {
  return {
    ...(fareClass && { fareClass }),
    ...(splitOf.length > 0 && { splitOf: formatId(splitOf) }),
    ...(bundleTripId && { bundleTripId }),
    ...(exchange && { exchange: exchangeLinks(exchange) }),
  };
}

export function rideChanges({ bookedToStop, formerPlaces }: Required<RideChanges>): RideChanges {
  return { ...(bookedToStop && { bookedToStop }), ...(formerPlaces && { formerPlaces }) };
}

export function change(wire: pb.Change): Change {
  const { version, previousBuyerId } = wire;
  return {
    version,
    position: position(wire.position),
    atMs: Number(wire.atMs),
    kind: changeKind(wire.kind),
    ...ownedPlaces(wire),
    ...(seatState(wire.state) !== "UNSPECIFIED" && { after: ownerState(wire) }),
    ...(previousBuyerId && { previousBuyerId }),
    ...presentRide(wire.ride),
  };
}

/** Returns undefined for the snapshot of a node that predates owners. */
export function owners({ owners, totals }: pb.GetTripResponse): Owner[] | undefined {
  if (owners.length === 0 && totals?.free !== totals?.capacity) return undefined;
  return owners.map((owner) => ({ ...ownedPlaces(owner), ...ownerState(owner) }));
}

function ownedPlaces(wire: pb.Owner): OwnedPlaces {
  const { buyerId, seats: seatNumbers, zone, quantity } = wire;
  const holdId = formatId(wire.holdId);
  const places = { holdId, buyerId, legs: legs(wire.legs), seatNumbers, zone, quantity };
  return { ...places, allPlaces: new AllPlaces(holdId, undefined, quantity) };
}

function ownerState({ state, fence, expiresAtMs, reason }: pb.Owner): OwnerState {
  return { state: seatState(state), fence, expiresAtMs: optionalMs(expiresAtMs), reason };
}

export function block(tripId: string, wire: BlockInfo): Block {
  const blockId = formatId(wire.blockId);
  return {
    ...wire,
    tripId,
    blockId,
    legs: legs(wire.legs),
    createdAtMs: Number(wire.createdAtMs),
    allPlaces: new AllPlaces(blockId, wire.seats, wire.quantity),
  };
}

/** Whether this is a trip's last change. */
export function removesTrip({ kind, holdId }: Change): boolean {
  return (kind === "DELETED" || kind === "ARCHIVED") && holdId === "";
}

export function seatExplanation(wire: pb.ExplainSeatResponse): SeatExplanation {
  return {
    seat: wire.seat,
    zone: wire.zone,
    owners: wire.owners.map((owner) => ({
      ...owner,
      legs: legs(owner.legs),
      state: seatState(owner.state),
      holdId: formatId(owner.holdId),
      expiresAtMs: optionalMs(owner.expiresAtMs),
    })),
    history: wire.story.map(change),
    historyFromVersion: wire.storyFromVersion,
  };
}
