// What reads return: trips, holds and changes. Times are Unix milliseconds of log time.

import * as pb from "../generated/seatgrid/v1/inventory.js";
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
import { saleRules, stop, type Channel, type SaleRules, type Stop } from "./definition.js";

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
}

export interface TripSummary {
  tripId: string;
  shard: number;
  /** False if the trip is passivated. */
  active: boolean;
}

/** A hold or booking. */
export interface Hold {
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
}

/** One change to a trip. A trip's versions are consecutive. */
export interface Change {
  version: bigint;
  position: Position;
  atMs: number;
  kind: ChangeKind;
  /** Empty if the change concerns the whole trip. */
  holdId: string;
  buyerId: string;
  legs: Legs;
  /** The numbers of the seats whose state changed. */
  seatNumbers: number[];
  /** Set for general admission only. */
  zone: string;
  quantity: number;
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

export interface SeatOwner {
  legs: Legs;
  state: SeatState;
  holdId: string;
  buyerId: string;
  fence: bigint;
  expiresAtMs: number | undefined;
  /** Set for blocks only. */
  reason: string;
}

export function trip(wire: pb.GetTripResponse): Trip {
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
    seats: wire.seats.map((seat) => ({
      ...seat,
      state: seatState(seat.state),
      attributes: attributeNames(seat.attributes),
    })),
    liveHolds: wire.liveHolds,
    channels: wire.channels.map((each) => ({ ...each, releaseAtMs: optionalMs(each.releaseAtMs) })),
    source: wire.source,
  };
}

export function hold(wire: pb.GetHoldResponse): Hold {
  return {
    ...wire,
    holdId: formatId(wire.holdId),
    state: holdState(wire.state),
    legs: legs(wire.legs),
    grantedAtMs: Number(wire.grantedAtMs),
    expiresAtMs: Number(wire.expiresAtMs),
    position: position(wire.position),
    entitlements: attributeNames(wire.entitlements),
  };
}

export function change({ seats, ...wire }: pb.Change): Change {
  return {
    ...wire,
    position: position(wire.position),
    atMs: Number(wire.atMs),
    kind: changeKind(wire.kind),
    holdId: formatId(wire.holdId),
    legs: legs(wire.legs),
    seatNumbers: seats,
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
