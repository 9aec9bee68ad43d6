// The options of every method.

import type { AvailabilityQuery } from "../availability.js";
import type * as bundles from "../bundles.js";
import type * as api from "../commands/types.js";
import type { DepartureFilter } from "../departures.js";
import type { Enquiry, EnquiryQuery } from "../enquiries.js";
import type { ExchangeRequest, ReplacedBooking } from "../exchanges.js";
import type { GroupOptions } from "../feed/consumer.js";
import type { ResetGroupRequest } from "../feed/groups.js";
import type { FeedQuery } from "../feed/read.js";
import type { TailOptions } from "../feed/tail.js";
import type { GuardOptions } from "../guard.js";
import { fileOf } from "../layout/file.js";
import type * as loading from "../loading.js";
import type * as manage from "../management.js";
import type { ManifestQuery } from "../manifest.js";
import { wireEnum, type Legs, type Position } from "../model/basics.js";
import type * as definition from "../model/definition.js";
import type { Geometry, Section, Shape } from "../model/geometry.js";
import type { NewBlock, StopPatch } from "../model/patches.js";
import type { NamesQuery } from "../names.js";
import type { CallOptions, ClientOptions, TlsOptions } from "../options.js";
import type { HoldFilter, ReadOptions, SeatQuery, TripQuery } from "../queries.js";
import type { RebookRequest } from "../rebooking.js";
import type * as seasons from "../seasons.js";
import type { WaitlistFilter } from "../waitlist.js";
import type { WatchOptions, WatchQuery } from "../watch.js";
import {
  converted,
  count,
  flag,
  list,
  object,
  rule,
  text,
  textOr,
  uint64,
  type Check,
  type Rules,
} from "./checks.js";
import { FEED, inherits, READ, SALE, TRIP } from "./inherited.js";

/** Fields that their conversion to the wire form checks. */
function named<Name extends string>(...names: Name[]): Record<Name, Check> {
  return Object.fromEntries(names.map((name) => [name, converted])) as Record<Name, Check>;
}

/** For the fields that the same item has in a `Trip`. */
const ignoring = (...keys: string[]): Rules => ({ ignores: (key) => keys.includes(key) });

const names = list(text);
const stopIndex: Check = (name, value, lenient) => count(`legs.${name}`, value, lenient);
const legs = object<Legs>({ from: stopIndex, to: stopIndex });

const seat = textOr(
  object<definition.Place>(
    { ...named("seat", "zone"), attributes: names, rank: count, unit: count },
    ignoring("number", "name", "state", "row", "place", "deck"),
  ),
);
const place: Check = (name, value, lenient) => {
  if (value !== null) seat(name, value, lenient);
};
const zoneTotals = ignoring("zone", "generalAdmission", "totals");
const lengths = list(rule("32-bit integers", (it) => typeof it === "number" && (it | 0) === it));
const shape = object<Shape>(
  { kind: converted, points: lengths, label: text, color: text, zone: count, section: count },
  { required: ["points"] },
);
const geometry = object<Geometry>({
  x: lengths,
  y: lengths,
  seatSize: count,
  seatLabels: names,
  rowLabels: names,
  sections: list(object<Section>({ label: text, outline: lengths })),
  shapes: list(shape),
  zoneColors: names,
});
const builtLayout = object<definition.Layout>({
  name: text,
  zones: list(object<definition.Zone>({ name: text, capacity: count }, zoneTotals)),
  rows: list(object<definition.Row>({ deck: count, places: list(place) })),
  geometry,
  warnings: names,
});
const layout: Check = (name, value, lenient) => {
  if (fileOf(value) === undefined) builtLayout(name, value, lenient);
};
const stopDetails = {
  ...named("arrivalMs", "departureMs", "expectedArrivalMs", "expectedDepartureMs"),
  platform: text,
  noBoarding: flag,
  noAlighting: flag,
};
const stop = object<definition.Stop>({ ...stopDetails, name: text, id: text, station: text });
const rules = object<definition.SaleRules>({
  ...named("saleOpensAtMs", "saleClosesAtMs", "maxSeatsPerBuyer", "maxSeatsPerHold", "late"),
  ...named("minHoldTtlMs", "defaultHoldTtlMs", "maxHoldTtlMs", "maxPaymentWindowMs", "holdCapMs"),
  ...named("closeOffsetMs", "archiveAfterMs"),
  closeAtDeparture: flag,
  companionNeedsAccessible: flag,
  wholeUnits: flag,
  noSingleGaps: flag,
  entitlements: names,
});
const channel = object<definition.Channel>(
  named("name", "seats", "zone", "quota", "releaseAtMs"),
  ignoring("used"),
);

const trip = named("tripId");
const tripCommand = named("tripId", "commandId");
const holdCommand = named("tripId", "commandId", "holdId");
const changesHold = { ...holdCommand, ifRevision: uint64 };
const ifNames = uint64;
/** A result that was stored as JSON has its fence as a string. */
const storedFence: Check = (name, value, lenient) => {
  const isDecimal = typeof value === "string" && /^\d+$/.test(value);
  uint64(name, isDecimal ? BigInt(value) : value, lenient);
};
const part = { ...named("seats", "quantity"), ifNames };
const tripFields = {
  ...trip,
  title: text,
  layout,
  stops: list(textOr(stop)),
  rules,
  source: uint64,
  sourceKey: text,
};
const zoneMapping = list(object<definition.ZoneMapping>({ oldZone: text, newZone: text }));
const update = {
  ...tripFields,
  renameStops: flag,
  keepSeats: flag,
  departedStops: count,
  keepPastDepartures: flag,
  shortenRides: flag,
  capacities: list(object({ zone: text, capacity: count }, zoneTotals)),
  zoneMapping,
  stopPatches: list(object<StopPatch>({ ...stopDetails, stop: text, index: count })),
  block: object<NewBlock>({ ...named("seats", "zone", "quantity", "reason"), legs }),
  unblock: names,
  otherZones: zoneMapping,
  suspend: list(object<definition.Suspension>({ owner: text, reason: text, stops: list(count) })),
  resume: names,
};
const classChange = {
  ...named("opensAtMs", "closesAtMs"),
  name: text,
  zone: text,
  limit: count,
  legs,
  unlimited: flag,
  rank: count,
  nested: flag,
  remove: flag,
  closed: flag,
};
const seller = { channel: text, entitlements: names, fareClass: text, cheapestClass: flag };
const after = object<Position>({ shard: count, index: uint64 }, { required: ["shard", "index"] });
const enquiry = object<Enquiry>(
  { ...seller, tripId: text, legs, fromStop: text, toStop: text, partySize: count, after },
  { required: ["tripId"] },
);
const newHold = {
  ...named("tripId", "holdId", "buyerId", "ttlMs", "reference", "channel", "fromStop", "toStop"),
  afterDeparture: flag,
  afterClose: flag,
  overrideBuyerLimit: flag,
  fareClass: converted,
  cheapestClass: flag,
  overrideRules: flag,
  legs,
  ifNames,
};

const sale = inherits(SALE);
const read = inherits(READ);
const holding = inherits(SALE, { commandId: ["holdId"], expiresAtMs: [] });
const selection = ["seats", "quantity"];
/** Ignoring another way to select places would select all of them. */
const reducing = inherits(SALE, {
  seatNumbers: [],
  give: [],
  take: [],
  legs: selection,
  zone: selection,
  fromStop: selection,
  toStop: selection,
});

const commands: Record<keyof api.Commands, Check> = {
  hold: object<api.HoldRequest>(
    { ...newHold, seats: converted, seatNumbers: list(count), entitlements: names },
    holding,
  ),
  holdBest: object<api.HoldBestRequest>(
    {
      ...newHold,
      ...named("quantity", "zone"),
      require: names,
      avoid: names,
      prefer: names,
      entitlements: names,
      adjacent: flag,
      splitSeats: flag,
    },
    holding,
  ),
  holdQuantity: object<api.HoldQuantityRequest>(
    { ...newHold, ...named("quantity", "zone") },
    holding,
  ),
  extend: object<api.ExtendRequest>(
    { ...changesHold, ttlMs: converted },
    inherits(SALE, { windowMs: ["ttlMs"], expiresAtMs: ["ttlMs"] }),
  ),
  beginPayment: object<api.BeginPaymentRequest>(
    { ...changesHold, windowMs: converted },
    inherits(SALE, { ttlMs: ["windowMs", "seatNumbers", ...selection] }),
  ),
  confirm: object<api.ConfirmRequest>({ ...changesHold, fence: uint64, late: converted }, sale),
  release: object<api.ChangesHold>(changesHold, sale),
  cancel: object<api.CancelRequest>(
    { ...changesHold, ...part, fence: storedFence, ifFence: uint64 },
    reducing,
  ),
  swap: object<api.SwapRequest>(
    { ...changesHold, ...named("give", "take"), fence: uint64, overrideRules: flag, ifNames },
    sale,
  ),
  block: object<api.BlockRequest>(
    { ...tripCommand, ...part, ...named("zone", "reason"), legs },
    inherits(SALE, { seatNumbers: [], fromStop: ["legs"], toStop: ["legs"] }),
  ),
  unblock: object<api.UnblockRequest>({ ...tripCommand, ...part, blockId: converted }, reducing),
  setSale: object<api.SetSaleRequest>(
    { ...tripCommand, action: converted },
    inherits(`${TRIP} type`),
  ),
};

/** For a request that has the name of its method as `type`. */
function typed(checks: Record<string, Check>): Check {
  return (name, value, lenient) => {
    const type = (value as { type: string } | null)?.type;
    wireEnum("type", checks, type!)(name, value, lenient);
  };
}

const batchCommand = typed(commands);
const { hold, holdBest, holdQuantity } = commands;
const bundlePart = typed({ hold, holdBest, holdQuantity });
const bundle = named("tripId", "bundleId");
const ofBundle = ignoring("state", "parts", "expiresAtMs", "replayed", "replaces");
const bundleRef = object<bundles.BundleRef>(bundle, ofBundle);
const replaced = object<ReplacedBooking>(
  {
    ...named("holdId", "seats", "quantity"),
    tripId: text,
    fence: storedFence,
    ifFence: uint64,
    ifRevision: uint64,
  },
  { ...reducing, required: ["tripId", "holdId"] },
);
const exchange = object<ExchangeRequest>(
  { bundleId: converted, parts: list(bundlePart), replaces: list(replaced), takeBlocked: flag },
  { required: ["parts", "replaces"] },
);
const ofSeason = {
  ...ignoring("tripIds", "countedTripIds", "zones", "freeSeats", "namesId", "served", "unserved"),
  required: ["name"],
};

const segmentToLoad = object<loading.SegmentToLoad>(
  { seats: names, legs },
  { ...ignoring("holdId"), required: ["seats", "legs"] },
);
const bookingToLoad = object<loading.BookingToLoad>(
  {
    ...named("holdId", "seats", "zone", "quantity", "buyerId", "reference"),
    ...named("fromStop", "toStop", "fareClass", "channel"),
    segments: list(segmentToLoad),
    legs,
    entitlements: names,
  },
  { required: ["holdId"] },
);

const start = textOr(object({ offset: uint64, timeMs: converted }, inherits(FEED)));
const call = {
  ...named("deadlineMs", "traceparent"),
  finalRefusal: flag,
  signal: rule("an AbortSignal", (value) => "aborted" in Object(value)),
};
const holdRef = object<api.HoldRef>(named("tripId", "holdId"), read);

/** Most are named after the method whose first argument they check. */
const schemas = {
  ...commands,
  batch: object<api.BatchRequest<[]>>(
    { ...tripCommand, commands: list(batchCommand) },
    { ...inherits(SALE, { ifNames: [] }), required: ["commands"] },
  ),
  layout,
  openTrip: object<api.OpenTripRequest>({ ...tripFields, ...tripCommand }, inherits(TRIP)),
  updateTrip: object<manage.UpdateTripRequest>(
    {
      ...update,
      ...tripCommand,
      displace: flag,
      force: flag,
      ifVersion: uint64,
      ifPlan: uint64,
      ifNames,
    },
    inherits(TRIP),
  ),
  previewUpdate: object<manage.TripUpdate>(
    update,
    inherits(`${TRIP} displace ifVersion ifPlan ifNames`),
  ),
  cancelTrip: object<manage.CancelTripRequest>(
    {
      ...tripCommand,
      ifVersion: uint64,
      ifIncarnation: uint64,
      notDeparted: flag,
      ran: flag,
      displace: flag,
    },
    // It could be mistaken for `notDeparted`.
    inherits(TRIP, { departedStops: [] }),
  ),
  deleteTrip: object<manage.DeleteTripRequest>(
    { ...tripCommand, archive: flag, force: flag },
    inherits(TRIP),
  ),
  setChannel: object<manage.SetChannelRequest>(
    { ...tripCommand, channel, ifNames },
    { ...inherits(TRIP), required: ["channel"] },
  ),
  setClass: object<manage.SetClassRequest>(
    { ...tripCommand, ...classChange, ifNames },
    { required: ["name"] },
  ),
  setClasses: object<manage.SetClassesRequest>({
    ...tripCommand,
    changes: list(object<manage.ClassChange>(classChange, { required: ["name"] })),
    replace: flag,
    ifNames,
  }),
  holdBundle: object<bundles.HoldBundleRequest>(
    { bundleId: converted, parts: list(bundlePart) },
    { required: ["parts"] },
  ),
  extendBundle: object<bundles.ExtendBundleRequest>(
    { ...bundle, ...named("commandId", "ttlMs") },
    ofBundle,
  ),
  beginBundlePayment: object<bundles.BeginBundlePaymentRequest>(
    { ...bundle, ...named("commandId", "windowMs") },
    ofBundle,
  ),
  confirmBundle: object<bundles.ConfirmBundleRequest>({ ...bundle, late: converted }, ofBundle),
  releaseBundle: bundleRef,
  cancelBundle: bundleRef,
  getBundle: bundleRef,
  holdExchange: exchange,
  exchange,
  rebook: object<RebookRequest>(
    { ...named("toTripIds", "holdIds"), tripId: text, all: flag, dryRun: flag },
    { ...inherits(TRIP), required: ["tripId"] },
  ),
  setSeason: object<seasons.Season>({ name: text, tripIds: converted }, ofSeason),
  addSeasonTrip: object({ name: text, tripId: text }, { ...ofSeason, required: [] }),
  deleteSeason: object({ name: text }, ofSeason),
  listSeasons: object(named("prefix")),
  getSeason: object<seasons.SeasonQuery>(
    { name: text, onlyTripIds: converted, seats: flag, ...seller },
    { required: ["name"] },
  ),
  holdSeason: object<seasons.HoldSeasonRequest>(
    { ...named("bundleId", "onlyTripIds"), name: text, places: bundlePart },
    { required: ["name", "places"] },
  ),
  transfer: object<manage.TransferRequest>(
    { ...changesHold, buyerId: converted, fence: uint64, entitlements: names },
    sale,
  ),
  loadBookings: object<loading.LoadBookingsRequest>(
    { tripId: text, bookings: list(bookingToLoad), ifNames },
    { required: ["tripId", "bookings"] },
  ),
  joinWaitlist: commands.holdBest,
  leaveWaitlist: object<api.HoldCommand>(holdCommand, sale),
  waitlistStatus: holdRef,
  listWaitlist: object<WaitlistFilter>(named("tripId", "buyerId"), read),
  getTrip: object<TripQuery>(
    { ...named("tripId", "seats", "asOfMs", "geometry"), legs, stale: flag },
    inherits(READ, { seat: ["seats"], fromStop: ["legs"], toStop: ["legs"] }),
  ),
  getAvailability: object<AvailabilityQuery>({ ...seller, tripId: converted, legs, seats: flag }),
  enquire: object<EnquiryQuery>({ items: list(enquiry), maxStalenessMs: converted }),
  getHold: holdRef,
  explainSeat: object<SeatQuery>({ ...named("tripId", "seat"), legs }, read),
  mapNames: object<NamesQuery>({ ...trip, namesId: uint64 }, read),
  listTrips: object(named("prefix")),
  listDepartures: object<DepartureFilter>(
    { ...named("afterMs", "beforeMs"), fromStop: text, toStop: text, prefix: text },
    { required: ["fromStop"] },
  ),
  listHolds: object<HoldFilter>(
    {
      ...named("tripId", "tripPrefix", "buyerId", "reference"),
      states: names,
      legs,
      displaced: flag,
    },
    inherits(READ, { state: [], seat: [] }),
  ),
  listBlocks: object(trip, read),
  manifest: object<ManifestQuery>({ ...trip, legs }, inherits(TRIP)),
  watch: object<WatchQuery>(
    { ...trip, fromVersion: uint64, incarnation: uint64, withOwners: flag },
    read,
  ),
  consumer: object<GroupOptions>(
    { ...named("group", "leaseMs", "maxChanges"), start, largeLayouts: flag },
    inherits(FEED, { from: ["start"] }),
  ),
  readFeed: object<FeedQuery>(
    { ...named("maxChanges", "waitMs"), shard: count, from: start, largeLayouts: flag },
    { ...inherits(FEED), required: ["from"] },
  ),
  resetGroup: object<ResetGroupRequest>(
    { group: text, shard: count, to: start },
    { ...inherits(FEED), required: ["to"] },
  ),
  start,
  offsets: list(
    rule(
      "pairs of a shard and a bigint",
      (pair) => Array.isArray(pair) && typeof pair[1] === "bigint",
    ),
  ),
  guard: object<api.HoldRef>(named("tripId", "holdId"), { ...sale, required: ["holdId"] }),
  group: text,
  connect: object<ClientOptions>({
    ...named("deadlineMs", "attemptTimeoutMs", "connectTimeoutMs", "window", "maxPendingCalls"),
    closeTimeoutMs: converted,
    tls: object<TlsOptions>(named("ca", "caFile", "cert", "certFile", "key", "keyFile")),
    token: text,
    whileClosed: flag,
    history: rule("a bigint history id", (value) => typeof value === "bigint" && value >= 0n),
    onBackgroundError: rule("a function", (value) => typeof value === "function"),
    ignoreUnknownOptions: flag,
  }),
  /** Programs share one such object between calls, guards and subscriptions. */
  options: object<ReadOptions & GuardOptions & WatchOptions>({
    ...call,
    ...named("autoExtendMs", "maxOutageMs"),
    after,
  }),
  "tail options": object<CallOptions & TailOptions>({ ...call, largeLayouts: flag }),
} satisfies Record<string, Check>;

export type SchemaName = keyof typeof schemas;

/** Checks the argument that `name` describes, and the options of its call. */
export function checkArguments(
  { ignoreUnknownOptions: lenient = false }: ClientOptions,
  name: SchemaName,
  argument: unknown,
  options?: unknown,
): void {
  schemas[name](name, argument, lenient);
  if (options !== undefined && options !== null) schemas.options("options", options, lenient);
}
