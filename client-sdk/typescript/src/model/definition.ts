// What defines a trip: its layout, stops, sale rules and channels. Times are Unix milliseconds.

import { invalid } from "../errors.js";
import type { TripDefinition as WireDefinition } from "../generated/seatgrid/v1/feed.js";
import * as pb from "../generated/seatgrid/v1/types.js";
import { fileOf } from "../layout/file.js";
import {
  attributeBits,
  attributeNames,
  optionalMs,
  wireCount,
  wireLate,
  wireMs,
  wireNames,
  wireText,
  type LatePolicy,
  type SeatAttribute,
} from "./basics.js";
import { geometry, wireGeometry, type Geometry } from "./geometry.js";
import { presentProgress, type TripProgress } from "./progress.js";

/**
 * The seating plan of a coach, train or hall. The fields of a layout from `readLayout` or
 * `parseLayout` throw; `Client.readLayout` returns a layout that has them.
 */
export interface Layout {
  name: string;
  /** Fare or seat classes, at least one. */
  zones: readonly Zone[];
  /** Seat numbers are assigned in this order. */
  rows?: readonly Row[];
  geometry?: Geometry;
  /**
   * The columns and cells of a seat list that the node did not use or may have misread, each with
   * its lines. `Client.readLayout` sets them. Show them to the user.
   */
  warnings?: readonly string[];
}

export interface Zone {
  name: string;
  /** Makes this a general-admission zone, which has no seats. */
  capacity?: number;
}

export interface Row {
  /** Counted from 0 at the bottom. */
  deck?: number;
  /** From left to right: a seat, the name of a seat in the first zone, or null for an aisle. */
  places: readonly (Place | string | null)[];
}

export interface Place {
  seat: string;
  /** Default: the first zone. */
  zone?: string;
  attributes?: readonly SeatAttribute[];
  /** `holdBest` prefers lower ranks. Unranked seats come last. */
  rank?: number;
  /** Seats with the same number, from 1, form a table or compartment. */
  unit?: number;
}

export interface Stop {
  name: string;
  /** The planned times. */
  arrivalMs?: number;
  departureMs?: number;
  noBoarding?: boolean;
  noAlighting?: boolean;
  /** A stable id, such as a GTFS `stop_id`. */
  id?: string;
  /** The id of the station that the stop is part of. */
  station?: string;
  platform?: string;
  /** They replace the planned times in `closeAtDeparture` and `archiveAfterMs`. */
  expectedArrivalMs?: number;
  expectedDepartureMs?: number;
}

/** A zone of a trip's old layout, and the zone of the new layout that replaces it. */
export interface ZoneMapping {
  oldZone: string;
  newZone: string;
}

/** A trip after it was opened or updated. */
export interface TripDefinition {
  title: string;
  stops: Stop[];
  rules: SaleRules;
  /** Undefined if it is unchanged or omitted. Its name is empty. */
  layout: Layout | undefined;
  /** Whether there is a new layout that is sent only with `largeLayouts`. */
  layoutOmitted: boolean;
  /** The new index of each old stop, or -1 if it was removed. If empty, all keep their index. */
  stopMapping: number[];
  /** The zones whose name has changed. */
  zoneMapping: ZoneMapping[];
  /** The channels that were created or replaced. One without places was removed. */
  channels: Channel[];
  incarnation: bigint;
  source: bigint;
  sourceKey: string;
  /** All fare classes, if it has any. */
  classes?: FareClass[];
  /** At the time of the change. Undefined if the trip did not record it then. */
  progress?: TripProgress;
  /** What is off sale, if anything is. */
  suspensions?: Suspension[];
}

/** Refuses new holds with `TRIP_FROZEN` and the reason, until its owner is resumed. */
export interface Suspension {
  /** Who has suspended the sale. A trip has one suspension for each owner. */
  owner: string;
  reason: string;
  /** Only the rides that board or alight at these stop indexes are off sale. If empty, all are. */
  stops?: readonly number[];
}

export interface SaleRules {
  saleOpensAtMs?: number;
  saleClosesAtMs?: number;
  /** Held and booked seats combined. */
  maxSeatsPerBuyer?: number;
  maxSeatsPerHold?: number;
  /** Default: 1 second. */
  minHoldTtlMs?: number;
  /** Default: 10 minutes. */
  defaultHoldTtlMs?: number;
  /** Default: 60 minutes. */
  maxHoldTtlMs?: number;
  /** Default: 15 minutes. */
  maxPaymentWindowMs?: number;
  /** The maximum lifetime of a hold, including extensions and payments. Default: 2 hours. */
  holdCapMs?: number;
  /** Default: `REFUSE`. */
  late?: LatePolicy;
  /** Refuses a hold once its boarding stop has been left. */
  closeAtDeparture?: boolean;
  /** Added to the departure time: -300000 closes a stop five minutes early. */
  closeOffsetMs?: number;
  /** A hold of a seat with one of these attributes must state the entitlement. */
  entitlements?: readonly SeatAttribute[];
  /** Sells a companion seat only to the hold or buyer that has its accessible seat. */
  companionNeedsAccessible?: boolean;
  /** Archives the trip this long after the last time in its stops. */
  archiveAfterMs?: number;
  /** Sells the seats of a `Place.unit` only all together. */
  wholeUnits?: boolean;
  /** Refuses a choice that leaves a free seat without a free neighbour, if another would not. */
  noSingleGaps?: boolean;
}

/** Seats or a quota reserved for a box office or agent. */
export interface Channel {
  name: string;
  /** Set either these, or `zone` and `quota`. */
  seats?: readonly string[];
  zone?: string;
  quota?: number;
  /** When unsold places go on general sale. */
  releaseAtMs?: number;
}

/** A limit on the places that are sold at one fare. */
export interface FareClass {
  name: string;
  /** Empty if it counts all zones together. */
  zone: string;
  /** Places per leg. Undefined for no limit. */
  limit: number | undefined;
  /** The legs that have another limit. Leg n starts at stop n. */
  legLimits: { leg: number; limit: number }[];
  /** Lower is cheaper. */
  rank: number;
  /** Whether it may also sell the places of cheaper nested classes. */
  nested: boolean;
  opensAtMs: number | undefined;
  closesAtMs: number | undefined;
  /** Set if it takes no new holds. */
  closed?: boolean;
  /** Set if it is closed on single legs. */
  closedLegs?: number[];
}

export function wireLayout(layout: Layout): pb.Layout {
  const file = fileOf(layout);
  if (file !== undefined) return pb.Layout.create({ file });
  if (!Array.isArray((layout as Partial<Layout> | undefined)?.zones)) {
    throw invalid("layout", "must have a list of zones");
  }
  const zones = new Map(layout.zones.map((zone, index) => [zone.name, index]));
  const place = (given: Place | string | null): pb.Place => {
    const { seat, zone, attributes, rank, unit }: Place =
      typeof given === "string" || given === null ? { seat: given ?? "" } : given;
    const index = zone === undefined ? 0 : zones.get(zone);
    if (index === undefined) throw invalid("layout", `has no zone ${JSON.stringify(zone)}`);
    if (typeof seat !== "string") throw invalid("layout", "has a place without a seat name");
    const bits = attributeBits("attributes", attributes);
    return pb.Place.create({ seat, zone: index, attributes: bits, rank, unit });
  };
  const row = ({ deck, places }: Partial<Row>): Partial<pb.Row> => {
    if (places === undefined) throw invalid("layout", "has a row without places");
    return { deck, places: places.map(place) };
  };
  return pb.Layout.create({
    name: wireText("name", layout.name),
    zones: layout.zones.map((zone) => ({
      name: zone.name,
      generalAdmissionCapacity: zone.capacity,
    })),
    rows: layout.rows?.map(row),
    geometry: layout.geometry && wireGeometry(layout.geometry),
  });
}

export function layout(wire: pb.Layout): Layout {
  const { name, zones, rows } = wire;
  const place = ({ seat, zone, attributes, rank, unit }: pb.Place): Place | null =>
    seat === ""
      ? null
      : {
          seat,
          zone: zones[zone]?.name,
          attributes: attributeNames(attributes),
          rank,
          ...(unit > 0 && { unit }),
        };
  return {
    name,
    zones: zones.map((zone) => ({ name: zone.name, capacity: zone.generalAdmissionCapacity })),
    rows: rows.map(({ deck, places }) => ({ deck, places: places.map(place) })),
    ...(wire.geometry && { geometry: geometry(wire.geometry) }),
  };
}

export function wireStop(given: Stop | string): pb.Stop {
  const stop = typeof given === "string" ? { name: given } : given;
  return pb.Stop.create({
    ...stop,
    arrivalMs: wireMs("arrivalMs", stop.arrivalMs),
    departureMs: wireMs("departureMs", stop.departureMs),
    expectedArrivalMs: wireMs("expectedArrivalMs", stop.expectedArrivalMs),
    expectedDepartureMs: wireMs("expectedDepartureMs", stop.expectedDepartureMs),
  });
}

export function stop(wire: pb.Stop): Stop {
  const { id, station, platform, expectedArrivalMs, expectedDepartureMs, ...planned } = wire;
  return {
    ...planned,
    arrivalMs: optionalMs(wire.arrivalMs),
    departureMs: optionalMs(wire.departureMs),
    ...(id && { id }),
    ...(station && { station }),
    ...(platform && { platform }),
    ...(expectedArrivalMs > 0 && { expectedArrivalMs: Number(expectedArrivalMs) }),
    ...(expectedDepartureMs > 0 && { expectedDepartureMs: Number(expectedDepartureMs) }),
  };
}

const RULE_TIMES = [
  "saleOpensAtMs",
  "saleClosesAtMs",
  "minHoldTtlMs",
  "defaultHoldTtlMs",
  "maxHoldTtlMs",
  "maxPaymentWindowMs",
  "holdCapMs",
  "archiveAfterMs",
] as const;

export function wireRules(rules: SaleRules): pb.SaleRules {
  const { closeOffsetMs = 0 } = rules;
  if (!Number.isInteger(closeOffsetMs)) throw invalid("closeOffsetMs", "must be an integer");
  const wire = pb.SaleRules.create({
    maxSeatsPerBuyer: wireCount("maxSeatsPerBuyer", rules.maxSeatsPerBuyer),
    maxSeatsPerHold: wireCount("maxSeatsPerHold", rules.maxSeatsPerHold),
    late: wireLate(rules.late),
    closeAtDeparture: rules.closeAtDeparture,
    closeOffsetMs: BigInt(closeOffsetMs),
    entitlements: attributeBits("entitlements", rules.entitlements),
    companionNeedsAccessible: rules.companionNeedsAccessible,
    wholeUnits: rules.wholeUnits,
    noSingleGaps: rules.noSingleGaps,
  });
  for (const name of RULE_TIMES) wire[name] = wireMs(name, rules[name]);
  return wire;
}

/** The `rules` and `ruleFields` of an update. */
export function wireRuleChanges(changes: SaleRules): { rules: pb.SaleRules; ruleFields: string[] } {
  const rules = wireRules(changes);
  const { minHoldTtlMs, defaultHoldTtlMs, maxHoldTtlMs, maxPaymentWindowMs, holdCapMs } = changes;
  const durations = [minHoldTtlMs, defaultHoldTtlMs, maxHoldTtlMs, maxPaymentWindowMs, holdCapMs];
  // A copy of a trip's rules replaces them all, because `undefined` means no limit there.
  const isCopy = durations.every(Boolean) && "late" in changes && "saleOpensAtMs" in changes;
  if (isCopy) return { rules, ruleFields: [] };

  const ruleFields = Object.keys(rules)
    .filter((name) => changes[name as keyof SaleRules] !== undefined)
    .map((name) => name.replace(/[A-Z]/g, (letter) => `_${letter.toLowerCase()}`));
  return { rules, ruleFields };
}

export function saleRules(wire: pb.SaleRules = pb.SaleRules.create()): SaleRules {
  const rules: SaleRules = {
    maxSeatsPerBuyer: wire.maxSeatsPerBuyer || undefined,
    maxSeatsPerHold: wire.maxSeatsPerHold || undefined,
    late: wire.late === pb.LatePolicy.REACQUIRE ? "REACQUIRE" : "REFUSE",
    closeAtDeparture: wire.closeAtDeparture,
    closeOffsetMs: Number(wire.closeOffsetMs),
    entitlements: attributeNames(wire.entitlements),
    companionNeedsAccessible: wire.companionNeedsAccessible,
    wholeUnits: wire.wholeUnits,
    noSingleGaps: wire.noSingleGaps,
  };
  for (const name of RULE_TIMES) rules[name] = optionalMs(wire[name]);
  return rules;
}

export function wireChannel(channel: Channel): pb.Channel {
  return pb.Channel.create({
    name: wireText("name", channel.name),
    seats: wireNames("seats", channel.seats),
    zone: wireText("zone", channel.zone),
    quota: wireCount("quota", channel.quota),
    releaseAtMs: wireMs("releaseAtMs", channel.releaseAtMs),
  });
}

export function channel({ name, seats, zone, quota, releaseAtMs }: pb.Channel): Channel {
  return { name, seats, zone, quota, releaseAtMs: optionalMs(releaseAtMs) };
}

export function fareClass(wire: pb.FareClass): FareClass {
  const { name, zone, limit, legLimits, rank, nested, closed, closedLegs } = wire;
  const [opensAtMs, closesAtMs] = [wire.opensAtMs, wire.closesAtMs].map(optionalMs);
  const closures = { ...(closed && { closed }), ...(closedLegs.length > 0 && { closedLegs }) };
  return { name, zone, limit, legLimits, rank, nested, opensAtMs, closesAtMs, ...closures };
}

export function tripDefinition(definition: WireDefinition): TripDefinition {
  const { classes, progress, suspensions, ...wire } = definition;
  return {
    ...wire,
    stops: wire.stops.map(stop),
    rules: saleRules(wire.rules),
    layout: wire.layout && layout(wire.layout),
    channels: wire.channels.map(channel),
    ...(classes.length > 0 && { classes: classes.map(fareClass) }),
    ...presentProgress(progress),
    ...(suspensions.length > 0 && { suspensions }),
  };
}
