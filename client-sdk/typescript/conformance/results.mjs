// The results of the TypeScript SDK, in the form of the driver protocol.

export const formatNames = (id) => id?.toString(16).padStart(16, "0");
export const legsPair = (legs) => (legs ? [legs.from, legs.to] : null);

export function snakeCaseKeys(result = {}) {
  const rename = (key) => key.replace(/[A-Z]/g, (letter) => `_${letter.toLowerCase()}`);
  return Object.fromEntries(Object.entries(result).map(([key, value]) => [rename(key), value]));
}

export function segments({ segments = [] } = {}) {
  return segments.map(({ seats, legs, zone, quantity }) => ({
    seats,
    legs: legsPair(legs),
    zone,
    quantity,
  }));
}

export function ride(sold) {
  if (sold === undefined) return null;
  return snakeCaseKeys({
    ...sold,
    legs: legsPair(sold.legs),
    groups: sold.groups.map(({ zone, quantity }) => [zone, quantity]),
    missing: sold.missing.map(({ legs, quantity }) => [legsPair(legs), quantity]),
  });
}

export function move({ hold, isKept = false, endsIfForced = false, newRide, newSegments }) {
  const places = { newRide: ride(newRide), newSegments: segments({ segments: newSegments }) };
  return snakeCaseKeys({ holdId: hold.holdId, isKept, endsIfForced, ...places });
}

export function bundle({ bundleId, state, expiresAtMs = 0, parts, replaces = [] }) {
  const seats = Object.fromEntries(parts.map((part) => [part.tripId, part.seats]));
  return { bundleId, state, expiresAtMs, parts: seats, replaces: replaces.map(link) };
}

export function batch({ shard, changes }) {
  const convert = (change) => ({
    ...change,
    trip: change.tripId,
    ride: ride(change.ride),
    exchange: exchangeLinks(change.exchange),
  });
  return { shard, changes: changes.map(convert) };
}

function link({ tripId, holdId }) {
  return { trip: tripId, hold_id: holdId };
}

export function exchangeLinks(links) {
  if (links === undefined) return null;
  const { replaces, replacedBy, rebooked } = links;
  return { replaces: replaces.map(link), replaced_by: replacedBy.map(link), rebooked };
}

export function departure({ tripId: trip, legs, arrivalMs = 0, namesId, ...same }) {
  return snakeCaseKeys({
    ...same,
    trip,
    legs: legsPair(legs),
    arrivalMs,
    namesId: formatNames(namesId),
  });
}

export function rebooking({ booking, buyerId: buyer, left = null, newRide: moved, ...same }) {
  const outcome = { left, newRide: moved ? newRide(moved) : null };
  return snakeCaseKeys({ ...same, holdId: booking.holdId, buyer, ...outcome });
}

function newRide({ tripId, booking, places, otherZones, missedTripIds, ...times }) {
  const { departureMs = 0, arrivalMs = 0, laterByMs = null } = times;
  const booked = { trip: tripId, holdId: booking?.holdId ?? null, seats: places.seats, otherZones };
  return snakeCaseKeys({
    ...booked,
    departureMs,
    arrivalMs,
    laterByMs,
    missedTrips: missedTripIds,
  });
}
