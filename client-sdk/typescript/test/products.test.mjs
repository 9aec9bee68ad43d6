// Fare classes, selection rules, split seats, bundles and seasons.

import assert from "node:assert/strict";
import { after, test } from "node:test";

import { manifestCsv, newId, parseLayout, SeatMapView } from "seatgrid";

import { collect, startNode } from "./node.mjs";
import { fixtures } from "./support.mjs";

const { client, endpoint, cli, stop } = await startNode();
after(stop);
const { openTrip, stateOf } = fixtures(client);

const [FIRST, SECOND] = [0, 1].map((from) => ({ from, to: from + 1 }));
const stops = ["Köln", "Bonn", "Mainz"];

function tables(...units) {
  const zones = [{ name: "Z" }, { name: "Y", seats: ["E"] }];
  return parseLayout(
    JSON.stringify({ name: "Diner", zones, zone: "Z", rows: [[..."ABCDE"]], units }),
  );
}

async function feedOf(tripId) {
  const { changes } = await client.readFeed({ shard: client.shardOf(tripId), from: "oldest" });
  return changes.filter((change) => change.tripId === tripId);
}

test("a class keeps the settings that an update omits", async () => {
  const tripId = await openTrip({ stops });
  const settings = { name: "Saver", limit: 2, rank: 3, nested: true, closesAtMs: 4e12 };
  await client.setClass({ tripId, ...settings });
  await client.setClass({ tripId, name: "Saver", limit: 0, legs: SECOND });
  const held = await client.hold({ tripId, seats: ["1A"], legs: FIRST, fareClass: "Saver" });
  const saver = { ...settings, zone: "", legLimits: [{ leg: 1, limit: 0 }], opensAtMs: undefined };
  const { classes } = await client.getTrip({ tripId, legs: FIRST });
  assert.deepEqual(classes, [{ ...saver, used: 1, available: 1 }]);
  const [updated, change] = (await feedOf(tripId)).slice(-2);
  assert.deepEqual([updated.definition.classes, change.fareClass], [[saver], "Saver"]);
  await client.confirm(held);

  const entry = await client.joinWaitlist({ tripId, quantity: 1, fareClass: "Saver" });
  assert.equal((await client.waitlistStatus(entry)).entry.fareClass, "Saver");
  await client.setClass({ tripId, name: "Saver", unlimited: true, closesAtMs: 0 });
  assert.equal((await client.waitlistStatus(entry)).hold.fareClass, "Saver");
  const party = { tripId, quantity: 1, cheapestClass: true };
  assert.equal((await client.joinWaitlist(party)).fareClass, "Saver");
  const [{ limit, closesAtMs }] = (await client.getTrip({ tripId })).classes;
  assert.deepEqual([limit, closesAtMs], [undefined, undefined]);
  await assert.rejects(client.joinWaitlist({ ...party, splitSeats: true }), {
    code: "NOT_SUPPORTED",
  });
});

test("selection rules and units survive an update of another rule", async () => {
  const layout = tables(["A", "B"], ["D", "C"]);
  const tripId = await openTrip({ layout, rules: { wholeUnits: true, noSingleGaps: true } });
  const before = await client.getTrip({ tripId });
  await client.updateTrip({ tripId, rules: { ...before.rules, maxSeatsPerHold: 4 } });
  const { rules, seats } = await client.getTrip({ tripId, seats: true });
  assert.deepEqual([rules.wholeUnits, rules.noSingleGaps, rules.maxSeatsPerHold], [true, true, 4]);
  assert.deepEqual(
    seats.map(({ unit }) => unit),
    [1, 1, 2, 2, undefined],
  );
  const view = new SeatMapView(tripId);
  for (const change of await feedOf(tripId)) view.apply(change);
  assert.deepEqual(view.seats(), seats);
});

test("a bad unit names its cause", async () => {
  const read = (...units) => client.readLayout(tables(...units));
  await assert.rejects(read(["A"], ["B", "A"]), /units\[1\]: seat "A" is already in a unit/);
  await assert.rejects(read(["D", "E"]), /"E" is not in the zone/);
  await assert.rejects(read(["F"]), /unknown seat F/);
  await assert.rejects(read([]), /seats in the unit: found 0/);
});

test("a split hold is guarded, listed and cancelled as one", async () => {
  const layout = { name: "Taxi", zones: [{ name: "Z" }], rows: [{ places: ["1A", "1B"] }] };
  const tripId = await openTrip({ layout, stops });
  await client.hold({ tripId, seats: ["1A"], legs: SECOND });
  await client.hold({ tripId, seats: ["1B"], legs: FIRST });
  const ride = { tripId, quantity: 1, splitSeats: true };
  const guard = client.guard(await client.holdBest(ride));
  await guard.extend(60_000);
  await guard[Symbol.asyncDispose]();
  const states = guard.held.places.segments.map(({ holdId }) => stateOf({ tripId, holdId }));
  assert.deepEqual(await Promise.all(states), ["RELEASED", "RELEASED"]);

  const held = await client.holdBest(ride);
  await client.confirm(held);
  assert.equal((await feedOf(tripId)).at(-1).splitOf, held.holdId);
  const { stdout } = await cli("--endpoints", endpoint, "trip", "manifest", tripId, "--csv");
  assert.match(stdout, /\n"1A; change to 1B at Bonn","",1,"Köln","Mainz"/);
  for (const legs of [undefined, FIRST, SECOND]) {
    assert.equal(manifestCsv(await client.manifest({ tripId, legs })), stdout);
  }
  const [booking] = (await client.manifest({ tripId })).bookings;
  assert.equal((await client.cancel(booking)).left, 0);
});

test("a bundle that has ended promises nothing", async () => {
  const [first, lead] = [await openTrip(), await openTrip()].sort();
  const parts = [
    { type: "holdQuantity", tripId: first, zone: "Standing", quantity: 2 },
    { type: "holdBest", tripId: lead, quantity: 2 },
  ];
  const bundle = await client.holdBundle({ parts });
  const retry = () => client.holdBundle({ parts, bundleId: bundle.bundleId });
  assert.deepEqual([bundle.replayed, (await retry()).replayed], [false, true]);
  assert.deepEqual(
    bundle.parts.map((part) => part.bundleTripId),
    [lead, lead],
  );
  assert.equal((await feedOf(first)).at(-1).bundleTripId, lead);
  await assert.rejects(client.release(bundle), { kind: "invalid" });
  const payment = { ...bundle, commandId: newId() };
  assert.equal((await client.beginBundlePayment(payment)).state, "PAYING");
  assert.equal((await client.releaseBundle(bundle)).expiresAtMs, undefined);
  const released = { code: "HOLD_RELEASED" };
  await assert.rejects(retry(), released);
  await assert.rejects(client.beginBundlePayment(payment), released);
  await assert.rejects(client.confirmBundle(bundle), released);
  await assert.rejects(client.holdBundle({ parts: [] }), { field: "parts" });
  await assert.rejects(client.holdBundle({ parts: [{ type: "block" }] }), { field: "type" });
});

test("a season counts and holds the selected dates", async () => {
  const [name, tripIds] = [newId(), [await openTrip(), await openTrip(), await openTrip()]];
  await client.setSeason({ name, tripIds });
  assert.deepEqual(await collect(client.listSeasons({ prefix: name })), [{ name, tripIds }]);
  const places = { type: "hold", seats: ["1A"], buyerId: "ada" };
  const ticket = await client.holdSeason({ name, places, onlyTripIds: tripIds.slice(1) });
  assert.deepEqual(ticket.parts.map((part) => part.tripId).sort(), tripIds.slice(1).sort());
  await client.confirmBundle(ticket);
  await client.cancel(ticket.parts[0]);
  assert.equal((await client.getSeason({ name })).zones[0].free, 11);
  const onlyTripIds = [ticket.parts[0].tripId];
  const resold = await client.getSeason({ name, onlyTripIds, seats: true });
  assert.deepEqual([resold.countedTripIds, resold.freeSeats.length], [onlyTripIds, 12]);
  await assert.rejects(client.holdSeason({ name, places, tripIds }), /unknown option "tripIds"/);
  await assert.rejects(client.holdSeason({ name, places, onlyTripIds: [] }), { kind: "invalid" });
});

test("classes change together and count what a seller can hold", async () => {
  const tripId = await openTrip({ stops, rules: { noSingleGaps: true } });
  await client.setClasses({
    tripId,
    changes: [
      { name: "Saver", limit: 3 },
      { name: "Flex", rank: 9, closed: true },
    ],
  });
  await client.setClass({ tripId, name: "Flex", closed: false, legs: FIRST });
  await client.setChannel({ tripId, channel: { name: "agent", seats: ["1A", "1B"] } });
  const found = await client.getAvailability({
    tripId,
    channel: "agent",
    fareClass: "Saver",
    seats: true,
  });
  assert.deepEqual([found.zones[0].available, found.seats], [2, ["1A", "1B"]]);
  const [saver, flex] = found.classes;
  assert.deepEqual([saver.available, flex.available, flex.closedLegs], [2, 0, [1]]);
  await assert.rejects(client.setClasses({ tripId, replace: true }), { field: "changes" });

  const { holdId } = await client.hold({ tripId, seats: ["2A", "2B"] });
  const swap = { tripId, holdId, give: ["2A"], take: ["2C"] };
  await assert.rejects(client.swap(swap), { code: "SELECTION_RULE" });
  await client.swap({ ...swap, overrideRules: true });
  await client.updateTrip({ tripId, rules: { maxSeatsPerHold: 4 } });
  assert.equal((await client.getTrip({ tripId })).rules.noSingleGaps, true);
  await client.updateTrip({ tripId, rules: { noSingleGaps: false } });
  const { rules } = await client.getTrip({ tripId });
  assert.deepEqual([rules.maxSeatsPerHold, rules.noSingleGaps], [4, false]);
});
