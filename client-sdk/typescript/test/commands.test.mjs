import assert from "node:assert/strict";
import { after, test } from "node:test";

import { idFromKey, newId, RefusedError } from "seatgrid";

import { COACH, collect, startNode } from "./node.mjs";

const { client, stop } = await startNode();
after(stop);

async function openTrip(fields) {
  const tripId = `trip-${newId()}`;
  await client.openTrip({ tripId, layout: COACH, ...fields });
  return tripId;
}

test("a hold is extended, paid, confirmed, swapped, transferred and cancelled", async () => {
  const tripId = await openTrip({ stops: ["A", "B", "C"] });
  const legs = { from: 1, to: 2 };
  const held = await client.hold({ tripId, seats: ["1A", "1B"], legs, reference: "Zürich-17" });
  assert.match(held.holdId, /^[\da-f]{8}-[\da-f]{4}-7[\da-f]{3}-[89ab][\da-f]{3}-[\da-f]{12}$/);
  assert.ok((await client.extend({ ...held, ttlMs: 1_200_000 })).expiresAtMs > held.expiresAtMs);
  assert.equal((await client.beginPayment(held)).state, "PAYING");
  assert.equal((await client.confirm(held)).replayed, false);
  assert.equal((await client.confirm(held)).replayed, true);
  const { fence } = await client.swap({ ...held, give: ["1B"], take: ["2B"] });
  await assert.rejects(client.confirm(held), { code: "HOLD_CONFIRMED", superseded: true });
  const transferred = await client.transfer({ ...held, fence, buyerId: "grace" });
  const booking = { ...held, fence: transferred.fence };
  assert.equal((await client.cancel({ ...booking, seats: ["1A"] })).left, 1);
  const hold = await client.getHold(held);
  assert.deepEqual(
    [hold.holdId, hold.state, hold.seats, hold.legs, hold.buyerId, hold.reference, hold.fence],
    [held.holdId, "CONFIRMED", ["2B"], legs, "grace", "Zürich-17", transferred.fence],
  );
  const { owners, history } = await client.explainSeat({ tripId, seat: "2B", legs });
  assert.deepEqual([owners[0].holdId, history[0].kind], [held.holdId, "HELD"]);
  assert.equal((await client.cancel({ tripId, holdId: held.holdId })).left, 0);
});

test("a refusal says what blocks", async () => {
  const tripId = await openTrip();
  const held = await client.holdBest({ tripId, quantity: 1, require: ["WINDOW"] });
  assert.match(held.seats[0], /A$/);
  const error = await client.hold({ tripId, seats: held.seats }).catch((error) => error);
  assert.ok(error instanceof RefusedError);
  assert.deepEqual([error.code, error.retryable], ["SEAT_TAKEN", false]);
  assert.equal(error.retryAtMs, held.expiresAtMs);
  assert.deepEqual(error.blocking, [
    { seat: held.seats[0], legs: { from: 0, to: 1 }, state: "HELD" },
  ]);
  await assert.rejects(client.holdQuantity({ tripId, zone: "Standing", quantity: 11 }), {
    code: "INSUFFICIENT_STOCK",
    available: 10n,
  });
});

test("a trip's definition and 64-bit values are read back unchanged", async () => {
  const source = 2n ** 64n - 3n;
  const rules = { maxSeatsPerBuyer: 4, closeOffsetMs: -300_000, entitlements: ["ACCESSIBLE"] };
  const stops = [{ name: "A", departureMs: 4_000_000_000_123 }, "B"];
  const tripId = await openTrip({ title: "Night coach", source, rules, stops });
  const trip = await client.getTrip({ tripId, seats: true });
  assert.deepEqual([trip.source, trip.stops[0].departureMs], [source, 4_000_000_000_123]);
  assert.deepEqual({ ...trip.rules, ...rules }, trip.rules);
  assert.deepEqual([trip.totals.free, trip.seats[0].attributes], [22, ["WINDOW"]]);
  const held = await client.hold({ tripId, seatNumbers: [trip.seats[2].number], buyerId: "ada" });
  assert.deepEqual((await client.getHold(held)).seats, ["1C"]);
  await assert.rejects(client.confirm({ ...held, fence: held.fence + 2n ** 60n }), {
    code: "HOLD_FENCED",
  });
});

test("a batch is atomic, and its id is enough to repeat it", async () => {
  const tripId = await openTrip();
  const holdId = idFromKey("order-1");
  const commands = [
    { type: "hold", holdId, seats: ["1A"] },
    { type: "confirm", holdId },
    { type: "holdBest", quantity: 2 },
  ];
  const request = { tripId, commandId: newId(), commands };
  const { results } = await client.batch(request);
  const again = await client.batch(request);
  assert.deepEqual([again.replayed, again.results[2].holdId], [true, results[2].holdId]);
  await client.release(results[2]);
  await assert.rejects(client.batch(request), { code: "HOLD_RELEASED", superseded: true });
  const clash = ["3D", "1A"].map((seat) => ({ type: "hold", seats: [seat] }));
  await assert.rejects(client.batch({ tripId, commands: clash }), { code: "SEAT_TAKEN" });
  assert.equal((await client.getTrip({ tripId })).totals.held, 0);
});

test("a batch that ends its own hold is not superseded", async () => {
  const holdId = newId();
  const commands = [
    { type: "hold", holdId, seats: ["1A"] },
    { type: "release", holdId },
  ];
  const request = { tripId: await openTrip(), commandId: newId(), commands };
  await client.batch(request);
  assert.equal((await client.batch(request)).replayed, true);
});

test("blocks, channels and the sale state restrict holds", async () => {
  const tripId = await openTrip();
  const block = { tripId, seats: ["1A", "1B"], commandId: newId() };
  const blocked = await client.block(block);
  assert.equal((await client.unblock({ ...blocked, seats: ["1A"] })).left, 1);
  await assert.rejects(client.block(block), { code: "UNKNOWN_BLOCK", superseded: true });
  await client.setChannel({ tripId, channel: { name: "office", seats: ["2A"] } });
  await assert.rejects(client.hold({ tripId, seats: ["2A"] }), { code: "WRONG_CHANNEL" });
  await client.hold({ tripId, seats: ["2A"], channel: "office" });
  await client.setSale({ tripId, action: "FREEZE" });
  await assert.rejects(client.hold({ tripId, seats: ["1A"] }), { code: "TRIP_FROZEN" });
});

test("a closed sale grants only holds with afterClose", async () => {
  const tripId = await openTrip();
  await client.setSale({ tripId, action: "CLOSE" });
  for (const [method, places] of [
    ["hold", { seats: ["1A"] }],
    ["holdBest", { quantity: 1 }],
    ["holdQuantity", { zone: "Standing", quantity: 1 }],
  ]) {
    await assert.rejects(client[method]({ tripId, ...places }), { code: "SALE_CLOSED" });
    await client.confirm(await client[method]({ tripId, ...places, afterClose: true }));
  }
  const party = { tripId, quantity: 1, afterClose: true };
  await assert.rejects(client.joinWaitlist(party), { code: "NOT_SUPPORTED" });
});

test("a buyer at the limit gets only holds with overrideBuyerLimit", async () => {
  const tripId = await openTrip({ rules: { maxSeatsPerBuyer: 1 } });
  await client.hold({ tripId, buyerId: "ada", seats: ["1B"] });
  for (const [method, places] of [
    ["hold", { seats: ["1A"] }],
    ["holdBest", { quantity: 1 }],
    ["holdQuantity", { zone: "Standing", quantity: 1 }],
  ]) {
    const request = { tripId, buyerId: "ada", ...places };
    await assert.rejects(client[method](request), { code: "MAX_PER_BUYER_EXCEEDED" });
    await client.confirm(await client[method]({ ...request, overrideBuyerLimit: true }));
  }
  const party = { tripId, buyerId: "ada", quantity: 1, overrideBuyerLimit: true };
  await assert.rejects(client.joinWaitlist(party), { code: "NOT_SUPPORTED" });
});

test("a trip is moved to a smaller vehicle, cancelled and deleted", async () => {
  const tripId = await openTrip();
  const held = await client.hold({ tripId, seats: ["3B"] });
  const update = { tripId, layout: { ...COACH, rows: COACH.rows.slice(0, 1) } };
  const { version, moves } = await client.previewUpdate(update);
  assert.equal((await client.updateTrip({ ...update, ifVersion: version })).moved, 1);
  assert.deepEqual((await client.getHold(held)).seats, moves[0].newSeats);
  assert.equal((await client.cancelTrip({ tripId })).ended, 1);
  await client.deleteTrip({ tripId });
  await assert.rejects(client.getTrip({ tripId }), { code: "TRIP_NOT_FOUND" });
});

test("a large layout is streamed, and lists span several pages", async () => {
  const row = (_, row) => ({
    places: Array.from({ length: 100 }, (_, place) => `grandstand-north-${row}-${place}`),
  });
  const layout = { ...COACH, rows: Array.from({ length: 150 }, row) };
  const tripId = await openTrip({ layout });
  const seats = layout.rows.flatMap(({ places }) => places).slice(-1_100);
  const held = await Promise.all(seats.map((seat) => client.hold({ tripId, seats: [seat] })));
  const listed = await collect(client.listHolds({ tripId, states: ["HELD"] }));
  const ids = (holds) => holds.map(({ holdId }) => holdId);
  assert.deepEqual(ids(listed), ids(held).sort());
  const [summary] = await collect(client.listTrips({ prefix: tripId }));
  assert.equal(summary.shard, client.shardOf(tripId));
});

test("a bad request is rejected by field, and does not affect its neighbours", async () => {
  const tripId = await openTrip();
  const booking = await client.hold({ tripId, seats: ["1A"] });
  await client.confirm(booking);
  const hold = (fields) => client.hold({ tripId, seats: ["2A"], ...fields });
  const bad = [
    [hold({ seats: "2A" }), { field: "seats" }],
    [hold({ tripId: undefined }), { field: "trip_id" }],
    [hold({ holdId: "order-17" }), { field: "hold_id" }],
    [hold({ ttlMs: NaN }), { field: "ttl_ms" }],
    [hold({ ttlMs: 0 }), { code: "INVALID_TTL" }],
    [hold({ legs: { from: -1, to: 1 } }), { message: /-1/ }],
    [hold({ entitlements: ["wheelchair"] }), { message: /ACCESSIBLE/ }],
    [hold({ reference: "x".repeat(5 << 20) }), { code: "TOO_LARGE" }],
    [client.cancel({ ...booking, seats: [] }), { field: "seats" }],
    [client.cancel({ tripId, holdId: booking.holdId, quantity: 0 }), { field: "quantity" }],
    [client.openTrip({ tripId }), { field: "layout" }],
  ];
  const good = hold();
  await Promise.all(
    bad.map(([call, error]) => assert.rejects(call, { kind: "invalid", ...error })),
  );
  assert.deepEqual((await good).seats, ["2A"]);
  assert.equal((await client.getHold(booking)).state, "CONFIRMED");
});

test("a waiting party is offered released places", async () => {
  const party = { tripId: await openTrip(), zone: "Standing", quantity: 6 };
  const first = await client.joinWaitlist(party);
  assert.equal(first.queuePosition, undefined);
  const second = await client.joinWaitlist({ ...party, buyerId: "ada" });
  const third = await client.joinWaitlist(party);
  const { type, entry } = await client.waitlistStatus(second);
  assert.deepEqual([type, entry.queuePosition, entry.buyerId], ["waiting", 1, "ada"]);
  const waiting = await collect(client.listWaitlist({ tripId: party.tripId }));
  assert.deepEqual(
    waiting.map(({ holdId }) => holdId),
    [second.holdId, third.holdId],
  );
  assert.equal((await client.leaveWaitlist(third)).ended, 0);
  await assert.rejects(client.joinWaitlist({ ...party, holdId: third.holdId }), {
    superseded: true,
  });
  await client.release(first);
  const { hold } = await client.waitlistStatus(second);
  assert.equal((await client.confirm(hold)).state, "CONFIRMED");
});
