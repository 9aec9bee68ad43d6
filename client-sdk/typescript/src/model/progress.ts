// How far a trip has come.

import type { TripProgress as WireProgress } from "../generated/seatgrid/v1/types.js";

/** How far a trip has come. The option `departedStops` of an update corrects it. */
export interface TripProgress {
  /**
   * How many stops the trip has left. The last stop counts as left on arrival. A ride has begun if
   * `legs.from` is below this number, and is over if `legs.to` is.
   */
  departedStops: number;
  /** The index of the last stop left. Undefined before the departure. */
  lastStopLeft: number | undefined;
  /**
   * When each stop counts as left. The last stops are missing if no time tells. Only a change of
   * the trip alters these times.
   */
  leftAtMs: number[];
  /** Whether a caller has corrected the progress. */
  corrected: boolean;
}

export function presentProgress(wire: WireProgress | undefined): { progress?: TripProgress } {
  if (wire === undefined) return {};
  const { departedStops, leftAtMs, corrected } = wire;
  const lastStopLeft = departedStops > 0 ? departedStops - 1 : undefined;
  return { progress: { departedStops, lastStopLeft, leftAtMs: leftAtMs.map(Number), corrected } };
}
