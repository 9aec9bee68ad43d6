// Describes the places and the ride of a booking, in the words of the `seatgrid` command.

import { isDeepStrictEqual } from "node:util";

import type { Legs } from "./basics.js";
import type { Stop } from "./definition.js";
import type { Ride } from "./ride.js";
import type { Hold } from "./state.js";

export function stopName(stops: readonly Stop[], index: number): string {
  return stops[index]?.name ?? "";
}

/** Whether the whole party has seats, or places in one zone, on every leg that it travels. */
function hasPlainPlaces({ ride, segments = [] }: Hold): boolean {
  if (ride === undefined) return true;
  const seatsTheParty = segments.every(({ seats }) => seats.length === ride.quantity);
  return ride.legs !== undefined && ride.missing.length === 0 && seatsTheParty;
}

export function seatChanges(booking: Hold, stops: readonly Stop[]): string[] {
  const { segments = [] } = booking;
  if (!hasPlainPlaces(booking)) return [];
  return segments
    .filter(({ seats }, at) => at > 0 && !isDeepStrictEqual(seats, segments[at - 1]?.seats))
    .map(({ seats, legs }) => `change to ${seats.join(" ")} at ${stopName(stops, legs.from)}`);
}

export function placesText(booking: Hold, stops: readonly Stop[]): string {
  // The legs of former places may not be legs of the present trip.
  if (hasPlainPlaces(booking) || booking.formerPlaces) {
    return [booking.seats.join(" "), ...seatChanges(booking, stops)].join("; ");
  }
  return (booking.segments ?? [booking])
    .filter(({ seats, quantity = 0 }) => seats.length + quantity > 0)
    .map(({ seats, zone = "", quantity = 0, legs }) => {
      return `${seats.join(" ") || `${quantity} in ${zone}`} ${fromTo(legs, stops)}`;
    })
    .join("; ");
}

/** Empty if the booking has its ride and places as they were sold. */
export function noteOf(booking: Hold, stops: readonly Stop[]): string {
  const { ride, bookedToStop, formerPlaces } = booking;
  const parts: string[] = [];
  // Once a ride is over, the legs on which it has no place are of no interest.
  if (ride !== undefined && !formerPlaces) {
    const isWhole = ride.legs !== undefined && ride.missing.length === 0;
    if (isWhole && !hasPlainPlaces(booking)) parts.push("mixed places");
    return [...parts, ...rideNotes(ride, stops)].join("; ");
  }
  if (bookedToStop) parts.push(`shortened, booked to ${bookedToStop}`);
  if (formerPlaces) parts.push("places of an earlier vehicle");
  return parts.join("; ");
}

function rideNotes(ride: Ride, stops: readonly Stop[]): string[] {
  const parts = ride.displaced ? ["displaced"] : [];
  const booked = `booked from ${ride.fromStop} to ${ride.toStop}`;
  if (ride.legs === undefined) parts.push(`not served, ${booked}`);
  for (const { legs, quantity } of ride.missing) {
    parts.push(`no place for ${quantity} ${fromTo(legs, stops)}`);
  }
  if (ride.legs !== undefined && ride.shortened) {
    const beginsAsSold = stopName(stops, ride.legs.from) === ride.fromStop;
    parts.push(`shortened, ${beginsAsSold ? `booked to ${ride.toStop}` : booked}`);
  }
  if (ride.otherZones.length > 0) parts.push(`in another zone: ${ride.otherZones.join(", ")}`);
  return parts;
}

function fromTo({ from, to }: Legs, stops: readonly Stop[]): string {
  return `from ${stopName(stops, from)} to ${stopName(stops, to)}`;
}
