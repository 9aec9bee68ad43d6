// The fields that a request may carry without using them, because programs pass results and earlier
// requests on: `confirm(held)`, `getHold(request)`, `updateTrip({ ...trip, title })`.

import type { Given, Rules } from "./checks.js";

const words = (list: string): Set<string> => new Set(list.split(/\s+/));

const PLACES = "tripId holdId buyerId seats zone quantity legs allPlaces";
const LINKS = "fareClass splitOf bundleTripId bookedToStop formerPlaces ride exchange";
const OUTCOME = `tripId holdId blockId seats allPlaces places position replayed state fence left
  expiresAtMs pinnedUntilMs reacquired results version moved ended queuePosition fareClass
  shortened ridesOver displaced seated`;
const OWNER = words(`${PLACES} seatNumbers state fence expiresAtMs reason`);
const DEPARTURE = words("title departureMs arrivalMs namesId");

/** The fields of each kind of result, and of `openTrip`, by a field that identifies the kind. */
const RESULTS = Object.entries({
  // A program may have dropped some fields of a result to store it.
  allPlaces: OUTCOME,
  replayed: OUTCOME,
  position: OUTCOME,
  grantedAtMs: `${PLACES} position state fence expiresAtMs reference channel entitlements origin
    destination segments seatChanges revision note ${LINKS}`,
  joinedAtMs: `${PLACES} queuePosition require avoid prefer adjacent ttlMs reference channel
    entitlements fareClass cheapestClass`,
  createdAtMs: `${PLACES} blockId reason`,
  atMs: `${PLACES} version position kind seatNumbers after previousBuyerId offset reference channel
    definition ${LINKS}`,
  liveHolds: `tripId title stops rules version incarnation position frozen closed cancelled totals
    zones seats channels source sourceKey owners classes geometryId geometry namesId progress
    displacedTotals suspensions`,
  layout: "title stops rules source sourceKey",
  active: "tripId shard",
  existed: "tripId holdId fence",
  moves: `version kept moved unfit planId retimed shrunk allocations retimings zoneMapping
    waitlistDropped classes units waitlist progress stops keptDepartures reopenedStops shortened
    ridesOver displaced seated endsIfForced onlyShortened`,
  history: "seat zone owners historyFromVersion",
  endOffset: "shard changes nextOffset firstOffset bytes groups revoked commit abandon",
  epoch: "name offset consumer leaseUntilMs skippedOffsets",
}).map(([kind, fields]) => ({ kind, fields: words(`${kind} ${fields}`) }));

/** The options of related requests, which programs build from one object. */
export const SALE = `tripId commandId holdId blockId buyerId legs fromStop toStop ttlMs reference
  channel entitlements seats seatNumbers zone quantity require avoid prefer adjacent windowMs fence
  late give take reason type expiresAtMs state fareClass cheapestClass overrideRules splitSeats
  ifNames`;
export const TRIP = `tripId commandId title layout stops renameStops rules capacities source
  sourceKey zoneMapping keepSeats force archive departedStops keepPastDepartures shortenRides`;
export const READ = `${SALE} ${TRIP} ifVersion ifPlan ifFence ifIncarnation action commands seat
  stale fromVersion incarnation withOwners states notDeparted ran displace ifRevision stopPatches
  block unblock otherZones suspend resume`;
export const FEED = "group shard start from to leaseMs maxChanges waitMs largeLayouts";

/**
 * Ignores the fields of results and the `related` options. A related option in `mistakable` looks
 * as if it had an effect, and is ignored only beside one of the fields listed for it.
 */
export function inherits(related: string, mistakable: Record<string, string[]> = {}): Rules {
  const names = words(related);
  const isRelated = (key: string, given: Given): boolean =>
    names.has(key) && (mistakable[key]?.some((other) => given[other] !== undefined) ?? true);
  return {
    ignores: (key, given) =>
      isRelated(key, given) ||
      isOwnerField(key, given) ||
      isDepartureField(key, given) ||
      RESULTS.some(({ kind, fields }) => given[kind] !== undefined && fields.has(key)),
  };
}

/** The owners of a seat and of a snapshot have no field that other results lack. */
function isOwnerField(key: string, { state, reason }: Given): boolean {
  return state !== undefined && reason !== undefined && OWNER.has(key);
}

/** Without `namesId`, a `departureMs` is more likely a mistaken option than a `Departure`. */
function isDepartureField(key: string, { departureMs, namesId }: Given): boolean {
  return departureMs !== undefined && namesId !== undefined && DEPARTURE.has(key);
}
