// Timetable changes, vehicle swaps, and the guards against them.

import assert from "node:assert/strict";
import { after, test } from "node:test";

import { manifestCsv, newId, parseLayout } from "seatgrid";

import { COACH, collect, startNode } from "./node.mjs";
import { BUS, fixtures } from "./support.mjs";

const { client, endpoint, proxy, cli, stop } = await startNode();
const { openTrip, book, stateOf } = fixtures(client);
after(stop);

const START_MS = 4_000_000_000_000;
const STOPS = ["a", "b", "c"].map((id, index) => ({
  id,
  name: id.toUpperCase(),
  station: `station-${id}`,
  arrivalMs: START_MS + index * 3_600_000,
  departureMs: START_MS + index * 3_600_000,
}));
const DELAYED = STOPS.with(0, { ...STOPS[0], platform: "2", expectedDepartureMs: START_MS + 500 });
const MISMATCH = { code: "VERSION_MISMATCH" };

test("stops keep their identity, and holds name them", async () => {
  const tripId = await openTrip({ stops: DELAYED, source: 1n, sourceKey: "line 7" });
  const { stops, sourceKey } = await client.getTrip({ tripId });
  assert.deepEqual([stops[0], sourceKey], [{ ...stops[0], ...DELAYED[0] }, "line 7"]);
  const ride = { tripId, fromStop: "b", toStop: "station-c" };
  const legs = { from: 1, to: 2 };
  const results = await Promise.all([
    client.hold({ ...ride, seats: ["3D"] }),
    client.holdBest({ ...ride, quantity: 1 }),
    client.holdQuantity({ ...ride, zone: "Standing", quantity: 1 }),
    client.joinWaitlist({ ...ride, quantity: 1 }),
  ]);
  for (const { places } of results) assert.deepEqual(places.legs, legs);
  await client.updateTrip({ tripId, stops: ["X", ...stops] });
  assert.deepEqual((await client.confirm(results[0])).places.legs, { from: 2, to: 3 });
  await assert.rejects(client.holdBest({ ...ride, legs, quantity: 1 }), MISMATCH);
});

test("replies and superseded replays have the places after a vehicle swap", async () => {
  const request = { tripId: await openTrip(), holdId: newId(), seats: ["1A"] };
  const held = await client.hold(request);
  assert.deepEqual(await client.hold(request), { ...held, replayed: true });
  await client.updateTrip({ tripId: request.tripId, layout: BUS });
  const { seats, legs } = await client.getHold(held);
  const places = { seats, zone: "", quantity: 0, legs, moved: true };
  await assert.rejects(client.hold(request), { superseded: true, places });
  for (const method of ["extend", "beginPayment", "confirm", "transfer"]) {
    assert.deepEqual((await client[method]({ ...held, buyerId: "ada" })).places, places, method);
  }
});

test("a trip that is passed on guards the command", async () => {
  const tripId = await openTrip();
  const trip = await client.getTrip({ tripId });
  await client.updateTrip({ tripId, layout: BUS });
  await assert.rejects(client.cancelTrip(trip), { code: "VERSION_MISMATCH" });
  await assert.rejects(client.holdBest({ ...trip, quantity: 1 }), { code: "NAMES_CHANGED" });
});

test("a fence keeps a former owner from cancelling", async () => {
  const held = await book({ tripId: await openTrip(), seats: ["1A"], buyerId: "ada" });
  const tail = await client.tailFeed("end");
  const { fence } = await client.transfer({ ...held, buyerId: "grace" });
  const [change] = (await tail.next()).value.changes;
  assert.deepEqual([change.previousBuyerId, change.after.fence], ["ada", fence]);
  await assert.rejects(client.cancel(held), { code: "HOLD_FENCED" });
  await assert.rejects(client.cancel({ ...held, ifFence: held.fence }), { code: "HOLD_FENCED" });
  assert.equal((await client.cancel({ ...held, ifFence: fence })).left, 0);
});

test("a suspended stop is off sale until its owner is resumed", async () => {
  const tripId = await openTrip({ stops: STOPS });
  const suspension = { owner: "works", reason: "the platform is closed", stops: [1] };
  await client.updateTrip({ tripId, suspend: [suspension] });
  assert.deepEqual((await client.getTrip({ tripId })).suspensions, [suspension]);
  const ride = { tripId, seats: ["1A"], legs: { from: 0, to: 1 } };
  await assert.rejects(client.hold(ride), { code: "TRIP_FROZEN", message: /platform is closed/ });
  await client.updateTrip({ tripId, resume: ["works"] });
  assert.deepEqual((await client.hold(ride)).seats, ["1A"]);
});

test("a plan lists its losses, and only that plan is applied", async () => {
  const reserved = { places: [{ seat: "W", attributes: ["WOMEN_ONLY"] }] };
  const tripId = await openTrip({
    stops: STOPS,
    layout: { ...COACH, rows: [reserved, ...COACH.rows] },
  });
  await book({ tripId, seats: ["W"] });
  await client.setChannel({ tripId, channel: { name: "office", seats: ["2A", "2B", "2C"] } });
  const zones = [{ name: "Economy" }, { name: "First" }, COACH.zones[1]];
  const layout = {
    name: "Van",
    zones,
    rows: [{ places: ["1", "2", { seat: "3", zone: "First" }] }],
  };
  const zoneMapping = [{ oldZone: "Standard", newZone: "Economy" }];
  const update = { tripId, layout, zoneMapping, stops: DELAYED };
  const plan = await client.previewUpdate(update);
  assert.deepEqual([plan.zoneMapping, plan.moves[0].lostAttributes], [zoneMapping, ["WOMEN_ONLY"]]);
  assert.deepEqual([plan.shrunk, plan.allocations[0].channel], [1, "office"]);
  assert.deepEqual([plan.retimed, plan.retimings[0].newDepartureMs], [1, START_MS + 500]);
  await assert.rejects(client.updateTrip(update), { code: "BOOKINGS_AFFECTED" });
  const apply = (ifPlan) => client.updateTrip({ ...update, force: true, ifPlan });
  const late = await book({ tripId, seats: ["3A", "3B", "3C"] });
  await assert.rejects(apply(plan.planId), MISMATCH);
  await assert.rejects(apply(0n), { field: "if_plan" });
  await client.cancel(late);
  assert.equal((await apply(plan.planId)).moved, 1);
});

test("plans and lists of blocks span several pages", async () => {
  const layout = { name: "Ferry", zones: [{ name: "Deck", capacity: 3_000 }] };
  const tripId = await openTrip({ layout, stops: STOPS });
  const place = { tripId, zone: "Deck", quantity: 1 };
  const both = () => Promise.all([client.holdQuantity(place), client.block(place)]);
  await Promise.all(Array.from({ length: 1_100 }, both));
  const { retimings } = await client.previewUpdate({ tripId, stops: DELAYED });
  const blocks = await collect(client.listBlocks({ tripId }));
  assert.equal(new Set(retimings.map(({ hold }) => hold.holdId)).size, 1_100);
  assert.equal(new Set(blocks.map(({ blockId }) => blockId)).size, 1_100);
});

test("a guarded cancellation of a trip ends no booking that came later", async () => {
  const tripId = await openTrip();
  const { version, incarnation } = await client.getTrip({ tripId });
  await client.deleteTrip({ tripId });
  const held = await book({ tripId: await openTrip({ tripId }), seats: ["1A"] });
  await assert.rejects(client.cancelTrip({ tripId, ifVersion: version }), MISMATCH);
  await assert.rejects(client.cancelTrip({ tripId, ifIncarnation: incarnation }), MISMATCH);
  assert.equal(await stateOf(held), "CONFIRMED");
});

test("an interrupted unary command is resent with its id and executes once", async () => {
  const tripId = await openTrip();
  const held = await book({ tripId, seats: ["1A"] });
  const calls = [
    ["transfer", "commandId", { ...held, buyerId: "grace" }],
    ["joinWaitlist", "holdId", { tripId, quantity: 12 }],
    ["updateTrip", "commandId", { tripId, title: "Night coach" }],
  ];
  for (const [method, idField, request] of calls) {
    const { version } = await client.getTrip({ tripId });
    const abort = new AbortController();
    proxy.dropReplies();
    setImmediate(() => abort.abort());
    const error = await client[method](request, { signal: abort.signal }).catch((error) => error);
    proxy.reset();
    assert.equal(error.kind, "unknown");
    await client[method]({ ...request, [idField]: error.id });
    assert.equal((await client.getTrip({ tripId })).version, version + 1n);
  }
});

test("a manifest has the bookings by boarding stop, and the command line's CSV", async () => {
  const tripId = await openTrip({ stops: ['Köln "Hbf", Nord', "=B", "C"] });
  const standing = { tripId, zone: "Standing", quantity: 1, legs: { from: 1, to: 2 } };
  for (const reference of ["=A1", "007", "1E5", "12E", "MAR1", "TRUE", "'x", "a@example.com"]) {
    await book({ ...standing, reference });
  }
  await book({ tripId, seats: ["1A", "1B"], buyerId: "ada" });
  await client.hold({ tripId, seats: ["2A"] });
  const manifest = await client.manifest({ tripId });
  assert.deepEqual([manifest.bookings.length, manifest.bookings[0].buyerId], [9, "ada"]);
  const { stdout } = await cli("--endpoints", endpoint, "trip", "manifest", tripId, "--csv");
  assert.equal(manifestCsv(manifest), stdout);
  assert.equal((await client.manifest({ tripId, legs: { from: 0, to: 1 } })).bookings.length, 1);
});

test("a plan lists zones, classes, units and waiting parties", async () => {
  const file = { name: "T", zones: [{ name: "Box" }], rows: [["A", "B"]], units: [["A", "B"]] };
  const tripId = await openTrip({
    layout: parseLayout(JSON.stringify(file)),
    rules: { wholeUnits: true },
  });
  await client.setClass({ tripId, name: "Saver", zone: "Box", limit: 1 });
  const booked = await book({ tripId, seats: ["A", "B"] });
  const waiting = await client.joinWaitlist({ tripId, quantity: 2 });
  const layout = parseLayout("name: H\nzone: Front\nA B C\nzone: Back\nD E");
  const { moves, classes, units, waitlist, shrunk } = await client.previewUpdate({
    tripId,
    layout,
    keepSeats: true,
  });
  assert.deepEqual([moves[0].zones, moves[0].newZones, shrunk], [["Box"], ["Front"], 2]);
  assert.deepEqual([classes[0].oldClass.name, classes[0].newClass], ["Saver", undefined]);
  assert.deepEqual([units[0].hold.holdId, units[0].needsForce], [booked.holdId, true]);
  assert.deepEqual([waitlist[0].holdId, waitlist[0].dropReason], [waiting.holdId, ""]);
});

test("plans, reads and the feed show how far a trip has come", async () => {
  const times = [-2, -1, 1, 2].map((hours) => Date.now() + hours * 3_600_000);
  const stops = times.map((departureMs, index) => ({ name: "ABCD"[index], departureMs }));
  const tripId = await openTrip({ stops });
  const held = await client.hold({ tripId, seats: ["1A"] });
  await client.confirm(held);
  const trip = await client.getTrip({ tripId });
  const progress = { departedStops: 2, lastStopLeft: 1, leftAtMs: times, corrected: false };
  assert.deepEqual(trip.progress, progress);

  const late = stops.map((it) => ({ ...it, expectedDepartureMs: it.departureMs + 10_800_000 }));
  const delay = await client.previewUpdate({ tripId, stops: late });
  assert.deepEqual([delay.keptDepartures, delay.stops[0]], [2, trip.stops[0]]);
  const overdue = await client.previewUpdate({ tripId, stops: late, departedStops: 0 });
  assert.deepEqual([overdue.reopenedStops, overdue.progress.lastStopLeft], [[0, 1], undefined]);

  const end = { ...trip, stops: stops.slice(0, 3), shortenRides: true };
  const plan = await client.previewUpdate(end);
  assert.deepEqual([plan.shortened, plan.moves[0].shortened], [1, true]);
  await client.updateTrip(end);
  const shard = client.shardOf(tripId);
  const { changes } = await client.readFeed({ shard, from: "oldest", maxChanges: 10_000 });
  const [updated, swappedIn] = changes.filter((it) => it.tripId === tripId).slice(-2);
  assert.deepEqual([updated.definition.progress.departedStops, swappedIn.bookedToStop], [2, "D"]);
  // A result can be passed on as a request.
  assert.equal((await client.getHold(await client.getHold(held))).bookedToStop, "D");
});
