// The parts of a trip update that change one stop or make one block.

import * as pb from "../generated/seatgrid/v1/management.js";
import { wireCount, wireMs, wireNames, wireText, type Legs } from "./basics.js";

/**
 * Changes one stop. Omitted fields keep their value, and a time of 0 removes it. An expected time
 * carries on to the later stops. One in the future also says that the trip has not left that stop.
 */
export interface StopPatch {
  /** Its id, station or name. If the trip calls there twice, also set `index`. */
  stop?: string;
  /** From 0. Without `stop`, it needs `ifNames` once an update has changed what indexes mean. */
  index?: number;
  arrivalMs?: number;
  departureMs?: number;
  expectedArrivalMs?: number;
  expectedDepartureMs?: number;
  platform?: string;
  noBoarding?: boolean;
  noAlighting?: boolean;
}

/** A block that may take sold places. Its names and legs are those after the update. */
export interface NewBlock {
  /** Set either these, or `zone` and `quantity`. */
  seats?: readonly string[];
  zone?: string;
  quantity?: number;
  /** Past legs are left out. */
  legs?: Legs;
  reason?: string;
}

const TIMES = ["arrivalMs", "departureMs", "expectedArrivalMs", "expectedDepartureMs"] as const;

export function wireStopPatch(patch: StopPatch): pb.StopPatch {
  const { stop, index, platform, noBoarding, noAlighting } = patch;
  const wire = pb.StopPatch.create({ stop, index, platform, noBoarding, noAlighting });
  for (const time of TIMES) {
    if (patch[time] !== undefined) wire[time] = wireMs(time, patch[time]);
  }
  return wire;
}

export function wireNewBlock(block: NewBlock): pb.NewBlock {
  return pb.NewBlock.create({
    seats: wireNames("seats", block.seats),
    zone: wireText("zone", block.zone),
    quantity: wireCount("quantity", block.quantity),
    legs: block.legs,
    reason: wireText("reason", block.reason),
  });
}
