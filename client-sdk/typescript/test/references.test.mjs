// Earlier results passed as requests, and options that a method does not have.

import assert from "node:assert/strict";
import { after, test } from "node:test";

import { Client, idFromKey, newId } from "seatgrid";

import { COACH, collect, startNode } from "./node.mjs";
import { BUS, fixtures } from "./support.mjs";

const { client, open, stop } = await startNode();
const { openTrip, book, stateOf } = fixtures(client);
after(stop);

const stored = (result) =>
  JSON.parse(
    JSON.stringify(result, (_, value) => (typeof value === "bigint" ? `${value}` : value)),
  );

test("an earlier result cancels the whole booking after reseating", async () => {
  const references = [
    (held) => held,
    (held) => ({ ...held, commandId: newId() }),
    (held) => structuredClone(held),
    stored,
    (held) => client.getHold(held),
    async ({ tripId }) => (await client.manifest({ tripId })).bookings[0],
  ];
  const selections = [
    { seats: ["1B", "1A"] },
    { seatNumbers: [0, 1] },
    { zone: "Standing", quantity: 3 },
  ];
  for (const referTo of references) {
    for (const places of selections) {
      const tripId = await openTrip();
      const reference = await referTo(await book({ tripId, ...places }));
      await client.updateTrip({ tripId, layout: BUS });
      assert.equal((await client.cancel(reference)).left, 0);
      assert.equal((await client.cancel(reference)).replayed, true);
    }
  }
});

test("a selection beside a result cancels a part, and the outdated result the rest", async () => {
  const tripId = await openTrip();
  const seated = await book({ tripId, seats: ["1A", "1B"] });
  const standing = await client.getHold(await book({ tripId, zone: "Standing", quantity: 3 }));
  const numbered = await book({ tripId, seatNumbers: [5] });
  for (const booking of [seated, standing, numbered]) {
    await assert.rejects(client.cancel({ ...booking, seats: [] }), { field: "seats" });
  }
  assert.deepEqual((await client.cancel({ ...seated, seats: ["1A"] })).places.seats, ["1B"]);
  assert.equal((await client.cancel({ ...standing, quantity: 1 })).left, 2);
  const commands = [seated, standing].map((booking) => ({ type: "cancel", ...booking }));
  await client.batch({ tripId, commands });
  assert.equal((await client.getTrip({ tripId })).totals.sold, 1);
});

test("a change, a waitlist entry and a listed block refer to all present places", async () => {
  const tripId = await openTrip();
  const held = await book({ tripId, seats: ["1A", "1B"] });
  await client.block({ tripId, seats: ["2A", "2B"], reason: "broken" });
  const joined = await client.joinWaitlist({ tripId, quantity: 9 });
  const { entry } = await client.waitlistStatus(joined);
  const tail = await client.tailFeed("end");
  await client.swap({ ...held, give: ["1B"], take: ["3B"] });
  assert.equal((await client.cancel((await tail.next()).value.changes[1])).left, 0);
  await client.confirm(entry);
  assert.equal((await client.cancel(entry)).left, 0);
  const [block] = await collect(client.listBlocks({ tripId }));
  assert.deepEqual([block.seats, block.reason], [["2A", "2B"], "broken"]);
  assert.equal((await client.unblock({ ...block, seats: ["2A"] })).left, 1);
  assert.equal((await client.unblock(block)).left, 0);
});

test("a misspelt selection cancels nothing", async () => {
  const held = await book({ tripId: await openTrip(), seats: ["1A", "1B"] });
  const reference = { tripId: held.tripId, holdId: held.holdId };
  for (const base of [held, reference]) {
    await assert.rejects(client.cancel({ ...base, seat: "1A" }), {
      kind: "invalid",
      message: 'unknown option "seat" in cancel; did you mean `seats`?',
    });
    await assert.rejects(client.cancel({ ...base, seatNumbers: [0] }), { field: "seatNumbers" });
    await assert.rejects(client.cancel(base, { seats: ["1A"] }), { field: "seats" });
    await assert.rejects(client.cancel(base, ["1A"]), { field: "options" });
  }
  const firstLeg = { ...reference, legs: { from: 0, to: 1 } };
  await assert.rejects(client.cancel(firstLeg), { field: "legs" });
  assert.deepEqual((await client.getHold(held)).seats, ["1A", "1B"]);
});

test("every method refuses an unknown option by name", async () => {
  const [unknown, refusal] = [{ colour: "red" }, { kind: "invalid", field: "colour" }];
  const withoutOptions = ["constructor", "clusterId", "shardCount", "shardOf", "history", "close"];
  const valid = {
    batch: [{ commands: [] }],
    setChannel: [{ channel: {} }],
    setClass: [{ name: "Saver" }],
    holdBundle: [{ parts: [] }],
    holdExchange: [{ parts: [], replaces: [] }],
    exchange: [{ parts: [], replaces: [] }],
    rebook: [{ tripId: "trip" }],
    listDepartures: [{ fromStop: "Bonn" }],
    loadBookings: [{ tripId: "trip", bookings: [] }],
    setSeason: [{ name: "opera" }],
    deleteSeason: [{ name: "opera" }],
    getSeason: [{ name: "opera" }],
    holdSeason: [{ name: "opera", places: { type: "hold" } }],
    readFeed: [{ from: "end" }],
    resetGroup: [{ to: "end" }],
    guard: [{ holdId: newId() }],
    withHold: [{}, () => {}],
    describeFeed: [],
    deleteGroup: ["group"],
    resumeFeed: [[]],
  };
  for (const method of Object.getOwnPropertyNames(Client.prototype)) {
    if (withoutOptions.includes(method)) continue;
    const call = async (...args) => (await client[method](...args)).next();
    const args = valid[method] ?? [{}];
    await assert.rejects(call(...args, unknown), refusal, method);
    if (args[0]?.constructor === Object) await assert.rejects(call(unknown), refusal, method);
  }
  const tripId = await openTrip();
  const guard = await client.holdGuarded({ tripId, seats: ["1A"] });
  const update = (fields) => client.updateTrip({ tripId, ...fields });
  const calls = [
    ...["confirm", "beginPayment", "swap", "release"].map((method) => guard[method](unknown)),
    guard.extend(60_000, unknown),
    open(unknown),
    open({ tls: unknown }),
    client.batch({ tripId, commands: [{ type: "cancel", ...unknown }] }),
    client.getTrip({ tripId, legs: unknown }),
    client.setChannel({ tripId, channel: unknown }),
    ...["stops", "capacities", "zoneMapping"].map((list) => update({ [list]: [unknown] })),
    update({ rules: unknown }),
    update({ layout: { ...COACH, rows: [{ places: [unknown] }] } }),
  ];
  await Promise.all(calls.map((call) => assert.rejects(call, refusal)));
});

test("results, related requests and an application's records are accepted", async () => {
  const opening = { tripId: `trip-${newId()}`, layout: COACH, stops: ["A", "B"] };
  const { tripId } = opening;
  const tail = await client.tailFeed("end");
  await client.openTrip(opening);
  await client.setChannel({ tripId, channel: { name: "office", seats: ["3A"] } });
  const request = { tripId, holdId: newId(), seats: ["1A"], buyerId: "ada", ttlMs: 60_000 };
  const held = await client.hold({ ...opening, ...request, colour: undefined });
  const trip = await client.getTrip(held);
  const { owners, history } = await client.explainSeat({ ...held, seat: "1A" });
  const results = [
    await client.extend(request),
    await client.beginPayment({ ...request, ...held }),
    await client.confirm(request),
    await client.transfer({ ...(await client.getHold(request)), buyerId: "grace" }),
    await client.setChannel({ ...trip, channel: trip.channels[0] }),
    await client.previewUpdate({ ...opening, force: true, ifVersion: 1n }),
    await client.updateTrip({ ...(await client.getTrip(held)), title: "Night coach" }),
    (await client.watch({ ...trip, withOwners: true }).next()).value.trip,
    (await client.listTrips().next()).value,
    (await tail.next()).value.changes[0],
    owners[0],
    history[0],
  ];
  const reference = { tripId, holdId: held.holdId };
  for (const result of results) {
    await assert.rejects(client.release({ ...result, ...reference }), { code: "HOLD_CONFIRMED" });
  }
  const order = { ...reference, price: 17 };
  assert.equal(await stateOf(Object.assign(new (class Order {})(), order)), "CONFIRMED");
  const lenient = await open({ ignoreUnknownOptions: true });
  assert.equal((await lenient.getHold(order)).buyerId, "grace");
  await lenient.close();
});

test("a value of the wrong type is refused with its field", async () => {
  const tripId = await openTrip();
  const held = await client.hold({ tripId, seats: ["1A"] });
  const calls = {
    release: client.release(held.holdId),
    fence: client.confirm(stored(held)),
    buyer_id: client.hold({ tripId, seats: ["2A"], buyerId: 17 }),
    legs: client.hold({ tripId, seats: ["2A"], legs: [0, 1] }),
    from_stop: client.hold({ tripId, seats: ["2A"], fromStop: 0 }),
    seat_numbers: client.hold({ tripId, seatNumbers: ["2A"] }),
    require: client.holdBest({ tripId, quantity: 1, require: "WINDOW" }),
    force: client.deleteTrip({ tripId, force: "false" }),
    stops: client.updateTrip({ tripId, stops: ["A", null] }),
    channel: client.setChannel({ tripId }),
    commands: client.batch({ tripId }),
    type: client.batch({ tripId, commands: [null] }),
    from: client.readFeed({ shard: 0 }),
    offset: client.tailFeed({ offset: 17 }),
    signal: client.getHold(held, { signal: new AbortController() }),
  };
  await Promise.all(
    Object.entries(calls).map(([field, call]) => assert.rejects(call, { kind: "invalid", field })),
  );
  assert.throws(() => idFromKey(17), { field: "key" });
});
