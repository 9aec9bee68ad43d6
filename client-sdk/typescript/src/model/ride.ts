// What was sold to a booking whose places differ from that.

import type * as pb from "../generated/seatgrid/v1/inventory.js";
import { attributeNames, legs, type Legs, type SeatAttribute } from "./basics.js";

/** The places of such a booking are its segments, which can leave gaps and differ in size. */
export interface Ride {
  /** The names of the stops that were sold. The trip may no longer have them. */
  fromStop: string;
  toStop: string;
  /** The part that the trip serves, if any. */
  legs: Legs | undefined;
  /** `legs` do not begin at `fromStop`, or do not end at `toStop`. */
  shortened: boolean;
  /** The size of the party. */
  quantity: number;
  groups: RideGroup[];
  /** In travel order. Past legs stay listed. */
  missing: MissingPlaces[];
  /** The ride is not over, and it lacks a place on a remaining leg or has no `legs`. */
  displaced: boolean;
  /** The zones in which it has places, if these were not sold to it. */
  otherZones: string[];
}

/** The members of a party who were sold the same kind of place. */
export interface RideGroup {
  /** The layout may no longer have it. */
  zone: string;
  quantity: number;
  /** The accessible, companion and women-only attributes of their seats. */
  needs: SeatAttribute[];
}

export interface MissingPlaces {
  legs: Legs;
  /** How many of the party have no place on each of these legs. */
  quantity: number;
}

export function ride(wire: pb.Ride): Ride {
  return {
    ...wire,
    legs: wire.legs,
    groups: wire.groups.map((group) => ({ ...group, needs: attributeNames(group.needs) })),
    missing: wire.missing.map((gap) => ({ ...gap, legs: legs(gap.legs) })),
  };
}

/** Returns the `ride` property of a result, or no property if its places are as sold. */
export function presentRide(wire: pb.Ride | undefined): { ride?: Ride } {
  return wire === undefined ? {} : { ride: ride(wire) };
}
