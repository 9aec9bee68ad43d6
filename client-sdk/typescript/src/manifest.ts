// A trip's passenger list.

import { isDeepStrictEqual } from "node:util";

import type { Dispatcher } from "./dispatcher.js";
import { RefusedError } from "./errors.js";
import type { Legs } from "./model/basics.js";
import { noteOf, placesText, seatChanges, stopName } from "./model/ride-text.js";
import type { Hold, Trip } from "./model/state.js";
import type { CallOptions } from "./options.js";
import { getHold, getTrip, listHolds, READ_ATTEMPTS, type TripQuery } from "./queries.js";

/** Excel needs the byte order mark to read UTF-8. */
const CSV_HEADER =
  "\ufeffseats,zone,quantity,origin,destination,buyer_id,reference,channel,hold_id,class";

/** The words that a spreadsheet accepts in a date, time or boolean. */
const VALUE_WORDS = new Set(
  `am pm true false jan january feb february mar march apr april may jun june jul july aug august
  sep sept september oct october nov november dec december`.split(/\s+/),
);

export interface ManifestQuery {
  tripId: string;
  /** Lists only the bookings that overlap these legs. */
  legs?: Legs;
}

/** The confirmed bookings of a trip. */
export interface Manifest {
  /** The trip, without its seats. */
  trip: Trip;
  /**
   * With the names of their stops. Ordered by boarding stop, then by time of sale. A split booking
   * is one entry, whose `seatChanges` read like `change to 4B at Bonn`. So is a displaced booking,
   * whose `note` reads like `displaced; no place for 1 from Köln to Bonn`.
   */
  bookings: (Hold & {
    origin: string;
    destination: string;
    seatChanges?: string[];
    note?: string;
  })[];
}

export async function manifest(
  dispatcher: Dispatcher,
  { tripId, legs }: ManifestQuery,
  given?: CallOptions,
): Promise<Manifest> {
  // Options can be shared with other reads, but the comparison below needs the leader's state.
  const options = { ...given, after: undefined };
  const readTrip = (query: Partial<TripQuery> = {}): Promise<Trip> =>
    getTrip(dispatcher, { tripId, ...query }, options);
  for (let attempt = 0; attempt < READ_ATTEMPTS; attempt++) {
    // The read refuses legs that the trip does not have.
    const before = await readTrip({ legs });
    const holds = await readBookings(dispatcher, { tripId }, options);
    // The legs on which a booking has no place count too, which a listing by legs may not see.
    const bookings = holds
      .filter((booking) => !legs || travelsOn(booking, legs))
      .map((booking) => addStops(booking, before));
    const trip = await readTrip();
    if (!isDeepStrictEqual(placeNames(before), placeNames(trip))) continue;
    const boardsAt = (booking: Hold): number => legsOf(booking)?.from ?? -1;
    bookings.sort((a, b) => boardsAt(a) - boardsAt(b) || a.grantedAtMs - b.grantedAtMs);
    return { trip, bookings };
  }
  throw new RefusedError("VERSION_MISMATCH", "the trip changed while its manifest was read");
}

async function readBookings(
  dispatcher: Dispatcher,
  query: ManifestQuery,
  options?: CallOptions,
): Promise<Hold[]> {
  const bookings = new Map<string, Hold>();
  const split = new Set<string>();
  for await (const hold of listHolds(dispatcher, { ...query, states: ["CONFIRMED"] }, options)) {
    if (hold.splitOf === undefined) bookings.set(hold.holdId, hold);
    else split.add(hold.splitOf);
  }
  // A split booking that was confirmed between two pages may lack its first segment.
  for (const holdId of [...split].filter((id) => !bookings.has(id))) {
    const booking = await getHold(dispatcher, { tripId: query.tripId, holdId }, options);
    if (booking.state === "CONFIRMED") bookings.set(holdId, booking);
  }
  return [...bookings.values()];
}

/** Undefined if the trip serves no part of its ride. */
function legsOf({ ride, legs, segments }: Hold): Legs | undefined {
  return ride ? ride.legs : { from: legs.from, to: (segments?.at(-1)?.legs ?? legs).to };
}

function travelsOn(booking: Hold, { from, to }: Legs): boolean {
  const legs = legsOf(booking);
  return legs !== undefined && legs.from < to && from < legs.to;
}

/** Extends the booking in place, which is several times faster than copying it. */
function addStops(booking: Hold, { stops }: Trip): Manifest["bookings"][number] {
  const [legs, note] = [legsOf(booking), noteOf(booking, stops)];
  return Object.assign(booking, {
    origin: legs ? stopName(stops, legs.from) : booking.ride!.fromStop,
    destination: legs ? stopName(stops, legs.to) : booking.ride!.toStop,
    ...(booking.segments && { seatChanges: seatChanges(booking, stops) }),
    ...(note && { note }),
  });
}

/** What the legs and places of a booking refer to. */
function placeNames({ incarnation, stops, zones, namesId }: Trip): unknown {
  return [incarnation, stops, zones.map(({ zone }) => zone), namesId];
}

/**
 * Renders one row per booking. Text that a spreadsheet would evaluate or convert starts with an
 * apostrophe. If a booking has a `note`, that is a last column.
 */
export function manifestCsv({ trip, bookings }: Manifest): string {
  const hasNotes = bookings.some(({ note }) => note !== undefined);
  const rows = bookings.map((booking) => {
    const { seats, zone, quantity, origin, destination, buyerId, reference, channel } = booking;
    const cells = [
      ...[placesText(booking, trip.stops), zone].map(textCell),
      booking.ride?.quantity ?? Math.max(seats.length, quantity),
      ...[origin, destination, buyerId, reference, channel].map(textCell),
      `"${booking.holdId}"`,
      textCell(booking.fareClass ?? ""),
      ...(hasNotes ? [textCell(booking.note ?? "")] : []),
    ];
    return `${cells.join(",")}\n`;
  });
  return `${CSV_HEADER}${hasNotes ? ",note" : ""}\n${rows.join("")}`;
}

function textCell(text: string): string {
  const lower = text.trim().toLowerCase();
  const isFormula = /^[=+\-@'＝＋－＠]/.test(lower);
  // Between digits, these letters mark an exponent and the time of an ISO date.
  const isValueWord = (word: string): boolean =>
    VALUE_WORDS.has(word) || (/^[et]$/.test(word) && /^\d.*\d$/.test(lower));
  const isValue = lower !== "" && (lower.match(/\p{Alphabetic}+/gu) ?? []).every(isValueWord);
  return `"${isFormula || isValue ? "'" : ""}${text.replaceAll('"', '""')}"`;
}
