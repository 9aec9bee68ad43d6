// The guards that a request carries because it is made from a result: `cancelTrip(trip)`,
// `hold({ ...trip, seats })`. An explicit option replaces each of them.

import type { Hold } from "../model/state.js";

type Fields = Record<string, unknown>;

function bigintOf(request: object, field: string): bigint | undefined {
  const value = (request as Fields)[field];
  return typeof value === "bigint" ? value : undefined;
}

/** A record of the application can have a `version` too. Only a `Trip` also has `incarnation`. */
function ofTrip(request: object, field: "version" | "incarnation"): bigint | undefined {
  const isTrip = bigintOf(request, "incarnation") !== undefined;
  return isTrip ? bigintOf(request, field) : undefined;
}

export function ifNamesOf(request: object & { ifNames?: bigint }): bigint | undefined {
  return request.ifNames ?? bigintOf(request, "namesId");
}

export function ifPlanOf(request: { ifPlan?: bigint }): bigint | undefined {
  return request.ifPlan ?? bigintOf(request, "planId");
}

export function ifVersionOf(request: { ifVersion?: bigint }): bigint | undefined {
  return request.ifVersion ?? ofTrip(request, "version");
}

export function ifIncarnationOf(request: { ifIncarnation?: bigint }): bigint | undefined {
  return request.ifIncarnation ?? ofTrip(request, "incarnation");
}

/** A record of the application can have a `revision` too. Only a `Hold` also has `grantedAtMs`. */
export function ifRevisionOf(booking: { ifRevision?: bigint }): bigint | undefined {
  const { grantedAtMs, state, revision } = booking as Partial<Hold>;
  // A revision from before the confirm could never match, because the confirm raises it.
  const isConfirmedHold = grantedAtMs !== undefined && state === "CONFIRMED";
  // A `Hold` that was stored as JSON has its revision as a string.
  return booking.ifRevision ?? (isConfirmedHold ? BigInt(revision ?? 0) : undefined);
}

/** A listed segment stands for its booking. */
export function bookingIdOf(booking: { holdId: string; splitOf?: string }): string {
  return booking.splitOf ?? booking.holdId;
}
