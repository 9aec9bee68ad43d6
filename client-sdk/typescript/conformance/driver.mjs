// The TypeScript SDK's driver for the suite in client-sdk/conformance, which has the protocol.

import { createInterface } from "node:readline";
import { setFlagsFromString } from "node:v8";
import { runInNewContext } from "node:vm";

import { Client, isSeatgridError, readLayout } from "seatgrid";

import {
  batch,
  bundle,
  departure,
  exchangeLinks,
  formatNames,
  legsPair,
  move,
  rebooking,
  ride,
  segments,
  snakeCaseKeys,
} from "./results.mjs";

setFlagsFromString("--expose-gc");
const collectGarbage = runInNewContext("gc");

const clients = new Map();
const guards = new Map();
const watches = new Map();
const tails = new Map();
const consumers = new Map();
const deliveries = new Map();

const big = (number) => (number === undefined ? undefined : BigInt(number));
const parseNames = (hex) => hex && BigInt(`0x${hex}`);

const legsOf = (pair) => pair && { from: pair[0], to: pair[1] };
const pair = ({ shard, index }) => [shard, index];
const callOptions = ({ after, deadline_ms, final_refusal }) => ({
  deadlineMs: deadline_ms,
  finalRefusal: final_refusal,
  after: after && { shard: after[0], index: BigInt(after[1]) },
});

function command(request) {
  return {
    tripId: request.trip,
    holdId: request.hold_id,
    commandId: request.command_id,
    buyerId: request.buyer,
    seats: request.seats,
    zone: request.zone,
    quantity: request.quantity,
    adjacent: request.adjacent,
    legs: legsOf(request.legs),
    ttlMs: request.ttl_ms,
    reference: request.reference,
    fence: big(request.fence),
    ifRevision: big(request.if_revision),
    give: request.give,
    take: request.take,
    fromStop: request.from_stop,
    toStop: request.to_stop,
    blockId: request.block_id,
    action: request.action,
    stops: request.stops,
    fareClass: request.fare_class,
    cheapestClass: request.cheapest_class,
    overrideRules: request.override_rules,
    splitSeats: request.split_seats,
    ifNames: parseNames(request.if_names),
    layout: request.fileLayout ?? (request.rows && layout(request)),
  };
}

function layout({ rows, standing, units = [] }) {
  const zones = [{ name: "Standard" }];
  if (standing !== undefined) zones.push({ name: "Standing", capacity: standing });
  const place = (seat) => ({ seat, unit: units.findIndex((unit) => unit.includes(seat)) + 1 });
  return { name: "conformance", zones, rows: rows.map((row) => ({ places: row.map(place) })) };
}

const call = (method, fields) => (request, client) =>
  client[method]({ ...command(request), ...fields?.(request) }, callOptions(request));

const counted = (method, fields) => async (request, client) => ({
  shortened: 0,
  ridesOver: 0,
  displaced: 0,
  seated: 0,
  blockId: "",
  ...(await call(method, fields)(request, client)),
});

// The scenarios compare a replay with the first result.
const newHold = (method) => async (request, client) => {
  const held = await client[method](command(request), callOptions(request));
  const { holdId, fence, expiresAtMs, seats, fareClass = "" } = held;
  const position = pair(held.position);
  return {
    holdId,
    fence,
    expiresAtMs,
    seats,
    fareClass,
    position,
    segments: segments(held.places),
  };
};

function update(request) {
  return {
    stops: request.stops?.map((name, at) => ({ name, departureMs: request.departures_ms?.[at] })),
    departedStops: request.departed_stops,
    keepPastDepartures: request.keep_past_departures,
    shortenRides: request.shorten_rides,
    stopPatches: request.stop_patches?.map((patch) => ({
      stop: patch.stop,
      index: patch.index,
      departureMs: patch.departure_ms,
      expectedDepartureMs: patch.expected_departure_ms,
      platform: patch.platform,
      noBoarding: patch.no_boarding,
    })),
    block: request.block && { ...request.block, legs: legsOf(request.block.legs) },
    unblock: request.unblock,
    otherZones: request.other_zones?.map(([oldZone, newZone]) => ({ oldZone, newZone })),
    displace: request.displace,
    force: request.force,
  };
}

const onBundle = (method) => (request, client) => {
  const { tripId, commandId, ttlMs } = command(request);
  return client[method]({ tripId, commandId, ttlMs, bundleId: request.bundle_id }).then(bundle);
};

const onExchange = (method) => (request, client) => {
  const parts = request.trips.map((tripId) => ({ type: "hold", tripId, seats: request.seats }));
  const { bundle_id: bundleId, take_blocked: takeBlocked } = request;
  const exchange = { bundleId, parts, replaces: request.replaces.map(command), takeBlocked };
  return client[method](exchange, callOptions(request)).then(bundle);
};

async function collect(items, pick) {
  const all = [];
  for await (const item of items) all.push(pick(item));
  return all;
}

async function next(subscription) {
  const { done, value } = await subscription.next();
  if (done) throw new Error("the subscription is closed");
  return value;
}

const operations = {
  async connect(request) {
    const { ca_file: caFile, cert_file: certFile, key_file: keyFile } = request;
    const client = await Client.connect(request.endpoints, {
      deadlineMs: request.deadline_ms,
      attemptTimeoutMs: request.attempt_timeout_ms,
      closeTimeoutMs: request.close_timeout_ms,
      window: request.window,
      tls: caFile === undefined ? undefined : { caFile, certFile, keyFile },
      token: request.token,
    });
    clients.set(request.client, client);
    return { shardCount: client.shardCount };
  },
  close: (_, client) => client.close(),
  discard({ client: name }) {
    clients.delete(name);
    collectGarbage();
  },
  shard_of: ({ trip }, client) => ({ shard: client.shardOf(trip) }),

  hold: newHold("hold"),
  hold_best: newHold("holdBest"),
  hold_quantity: newHold("holdQuantity"),
  extend: call("extend"),
  begin_payment: call("beginPayment"),
  async confirm(request, client) {
    const { fence, places, position } = await client.confirm(command(request));
    const result = { fence, position: pair(position), ride: ride(places?.ride) };
    if (places === undefined) return result;
    const { seats, legs, moved } = places;
    return { ...result, places: { seats, legs: legsPair(legs), moved } };
  },
  release: call("release"),
  cancel: call("cancel"),
  swap: call("swap"),
  transfer: call("transfer"),
  async load_bookings({ trip: tripId, hold_id: holdId, seats, buyer: buyerId }, client) {
    const [result] = await client.loadBookings({ tripId, bookings: [{ holdId, seats, buyerId }] });
    const { error, fence = 0n, existed = false } = result;
    return { loaded: error === undefined, fence, existed };
  },
  join_waitlist: call("joinWaitlist"),
  leave_waitlist: call("leaveWaitlist"),
  async batch(request, client) {
    const { holds = [], swaps = [] } = request;
    const commands = [
      ...holds.map((seats) => ({ type: "hold", seats })),
      ...swaps.map(({ hold_id: holdId, give, take }) => ({ type: "swap", holdId, give, take })),
    ];
    const { results } = await client.batch({ ...command(request), commands });
    return { fences: results.map(({ fence }) => fence) };
  },

  hold_bundle({ trips, seats, bundle_id: bundleId, if_names, final_refusal }, client) {
    const ifNames = parseNames(if_names);
    const parts = trips.map((tripId) => ({ type: "hold", tripId, seats, ifNames }));
    return client.holdBundle({ bundleId, parts }, { finalRefusal: final_refusal }).then(bundle);
  },
  extend_bundle: onBundle("extendBundle"),
  begin_bundle_payment: onBundle("beginBundlePayment"),
  confirm_bundle: onBundle("confirmBundle"),
  release_bundle: onBundle("releaseBundle"),
  cancel_bundle: onBundle("cancelBundle"),
  get_bundle: onBundle("getBundle"),

  hold_exchange: onExchange("holdExchange"),
  exchange: onExchange("exchange"),
  async rebook({ trip: tripId, to_trips, all, hold_ids, dry_run }, client) {
    const request = { tripId, toTripIds: to_trips, all, holdIds: hold_ids, dryRun: dry_run };
    const { bookings, suggestions, remaining } = await client.rebook(request);
    return {
      bookings: bookings.map(rebooking),
      suggestions: suggestions.map(departure),
      remaining,
    };
  },
  async list_departures({ from_stop, to_stop, after_ms, before_ms, prefix }, client) {
    const stops = { fromStop: from_stop, toStop: to_stop };
    const found = client.listDepartures({
      ...stops,
      afterMs: after_ms,
      beforeMs: before_ms,
      prefix,
    });
    return { departures: await collect(found, departure) };
  },

  set_season: ({ season, trips }, client) => client.setSeason({ name: season, tripIds: trips }),
  async extend_season({ season, trip }, client) {
    const { served, unserved } = await client.addSeasonTrip({ name: season, tripId: trip });
    return { served, unserved: unserved.map(({ code }) => code) };
  },
  delete_season: ({ season }, client) => client.deleteSeason({ name: season }),
  list_seasons: async ({ prefix }, client) => ({
    seasons: await collect(client.listSeasons({ prefix }), (season) => season.name),
  }),
  async get_season({ season }, client) {
    const { tripIds, freeSeats, namesId } = await client.getSeason({ name: season, seats: true });
    return { trips: tripIds, freeSeats, namesId: formatNames(namesId) };
  },
  hold_season({ season, seats, quantity, bundle_id: bundleId, if_names, final_refusal }, client) {
    const places = seats ? { type: "hold", seats } : { type: "holdBest", quantity };
    places.ifNames = parseNames(if_names);
    const options = { finalRefusal: final_refusal };
    return client.holdSeason({ name: season, bundleId, places }, options).then(bundle);
  },

  open_trip: call("openTrip", (request) => ({
    rules: { wholeUnits: request.whole_units, noSingleGaps: request.no_single_gaps },
  })),
  async read_layout(request, client) {
    const { name, zones, rows, warnings } = await client.readLayout(request.fileLayout);
    const seats = ({ places }) => places.flatMap((place) => place?.seat ?? []);
    return { name, zones: zones.map((zone) => zone.name), rows: rows.map(seats), warnings };
  },
  set_classes: call("setClasses", ({ names }) => ({
    changes: names.map((name) => ({ name, limit: 1 })),
  })),
  set_class: call("setClass", ({ name, limit, rank, nested }) => ({ name, limit, rank, nested })),
  update_trip: counted("updateTrip", update),
  async preview_update(request, client) {
    const plan = await call("previewUpdate", update)(request, client);
    return { ...plan, moves: plan.moves.map(move) };
  },
  cancel_trip: counted("cancelTrip", ({ not_departed, ran, displace }) => ({
    notDeparted: not_departed,
    ran,
    displace,
  })),
  delete_trip: call("deleteTrip"),
  block: call("block"),
  unblock: call("unblock"),
  set_sale: call("setSale"),
  set_channel: call("setChannel", ({ channel: name, seats }) => ({
    seats: undefined,
    channel: { name, seats },
  })),
  reset_group: ({ group, shard, start }, client) => client.resetGroup({ group, shard, to: start }),
  async delete_group({ group }, client) {
    await client.deleteGroup(group);
  },

  async get_trip(request, client) {
    const {
      version,
      totals,
      seats,
      classes = [],
      namesId,
      progress,
      displacedTotals: { bookings = 0, passengers = 0 } = {},
    } = await client.getTrip({ tripId: request.trip, seats: true }, callOptions(request));
    return {
      version,
      namesId: formatNames(namesId),
      departedStops: progress?.departedStops,
      displaced: [bookings, passengers],
      ...totals,
      seats: Object.fromEntries(seats.map(({ name, state }) => [name, state])),
      classes: Object.fromEntries(classes.map(({ name, available }) => [name, available])),
    };
  },
  async get_hold(request, client) {
    const hold = await client.getHold(command(request), callOptions(request));
    const absent = { fareClass: "", bookedToStop: "", formerPlaces: false, revision: 0 };
    return {
      ...absent,
      ...hold,
      buyer: hold.buyerId,
      segments: segments(hold),
      ride: ride(hold.ride),
      exchange: exchangeLinks(hold.exchange),
    };
  },
  async map_names(request, client) {
    const { tripId, legs, zone } = command(request);
    const mapping = await client.mapNames({ tripId, namesId: parseNames(request.names_id) });
    return {
      namesId: formatNames(mapping.namesId),
      legs: legsPair(mapping.legs(legs)),
      zone: mapping.zones.get(zone) ?? null,
    };
  },
  list_trips: async ({ prefix }, client) => ({
    trips: await collect(client.listTrips({ prefix }), (trip) => trip.tripId),
  }),
  list_holds: async ({ trip, displaced }, client) => ({
    holdIds: await collect(client.listHolds({ tripId: trip, displaced }), (hold) => hold.holdId),
  }),

  async guard_open(request, client) {
    const options = { autoExtendMs: request.auto_extend_ms };
    const guard = await client.holdGuarded(command(request), options);
    guards.set(request.guard, guard);
    return guard.held;
  },
  guard_begin_payment: ({ guard }) => guards.get(guard).beginPayment(),
  guard_extend: ({ guard, ttl_ms }) => guards.get(guard).extend(ttl_ms),
  guard_confirm(request) {
    const guard = guards.get(request.guard);
    return guard.confirm().finally(() => guard[Symbol.asyncDispose]());
  },
  guard_drop: ({ guard }) => guards.get(guard)[Symbol.asyncDispose](),
  close_in_guard: (request, client) =>
    client.withHold(command(request), async (guard) => {
      await client.close();
      return { holdId: guard.held.holdId };
    }),

  watch_open({ watch, trip, from_version, incarnation, max_outage_ms }, client) {
    const query = { tripId: trip, fromVersion: big(from_version), incarnation: big(incarnation) };
    watches.set(watch, client.watch(query, { maxOutageMs: max_outage_ms }));
  },
  async watch_next(request) {
    const watch = watches.get(request.watch);
    const event = await next(watch);
    const { kind = "SNAPSHOT", version, namesId } = event.change ?? event.trip;
    const details = { namesId: formatNames(namesId), ride: ride(event.change?.ride) };
    return { kind, version, incarnation: watch.incarnation, ...details };
  },
  watch_close: ({ watch }) => watches.get(watch).close(),

  async tail_open({ tail, start, offsets }, client) {
    const from = offsets?.map(([shard, offset]) => [shard, BigInt(offset)]);
    tails.set(tail, from ? client.resumeFeed(from) : await client.tailFeed(start));
  },
  async tail_next(request) {
    const tail = tails.get(request.tail);
    return { ...batch(await next(tail)), offsets: [...tail.offsets] };
  },
  tail_close: ({ tail }) => tails.get(tail).close(),

  async consumer_open({ consumer, group, start, lease_ms, max_changes }, client) {
    const options = { group, start, leaseMs: lease_ms, maxChanges: max_changes };
    consumers.set(consumer, await client.consumer(options));
  },
  async consumer_next({ consumer }) {
    const delivery = await next(consumers.get(consumer));
    deliveries.set(`${consumer}/${delivery.shard}`, delivery);
    return batch(delivery);
  },
  consumer_commit: ({ consumer, shard }) => deliveries.get(`${consumer}/${shard}`).commit(),
  consumer_abandon: ({ consumer, shard }) => deliveries.get(`${consumer}/${shard}`).abandon(),
  consumer_close: ({ consumer }) => consumers.get(consumer).close(),
};

function describe(error) {
  if (!isSeatgridError(error)) return { kind: "driver", code: "", message: String(error?.stack) };
  const { message, blocking, isFinal, nextClass = "", tripId = "" } = error;
  const seats = blocking?.map(({ seat }) => seat);
  return {
    ...error,
    ...(error.location && { line: 0, column: 0, path: "", ...error.location }),
    message,
    blocking: seats,
    is_final: isFinal,
    next_class: nextClass,
    trip: tripId,
  };
}

async function answer(request) {
  const response = { id: request.id };
  try {
    if (request.layout_file) request.fileLayout = await readLayout(request.layout_file);
    const result = await operations[request.op](request, clients.get(request.client));
    response.ok = snakeCaseKeys(result);
  } catch (error) {
    response.error = describe(error);
  }
  console.log(JSON.stringify(response, (_, v) => (typeof v === "bigint" ? Number(v) : v)));
}

for await (const line of createInterface({ input: process.stdin })) answer(JSON.parse(line));
// Nothing can end these guards any more, so closing must not wait for them.
for (const guard of guards.values()) guard.detach();
await Promise.all([...clients.values()].map((client) => client.close()));
