import assert from "node:assert/strict";
import { after, test } from "node:test";

import { newId } from "seatgrid";

import { COACH, startNode } from "./node.mjs";
import { BUS, fixtures } from "./support.mjs";

const { client, stop } = await startNode();
const { openTrip, stateOf } = fixtures(client);
after(stop);

const order = async () => ({ tripId: await openTrip(), holdId: newId(), seats: ["1A"] });
const leave = (guard) => guard[Symbol.asyncDispose]();

test("a duplicate request leaves the hold to the first one", async () => {
  const request = await order();
  const first = await client.holdGuarded(request);
  await leave(client.guard(await client.hold(request)));
  await first.beginPayment();
  await client.withHold(request, () => {});
  assert.equal(await stateOf(request), "PAYING");
  await leave(first);
  assert.equal(await stateOf(request), "PAYING");
  await first.release();
  assert.equal(await stateOf(request), "RELEASED");
});

test("the first request does not release a hold that its duplicate is paying for", async () => {
  const request = await order();
  const [first, duplicate] = [await client.holdGuarded(request), await client.holdGuarded(request)];
  await duplicate.beginPayment();
  await leave(first);
  assert.equal((await duplicate.confirm()).state, "CONFIRMED");
});

test("a guard follows a vehicle swap and its own seat swap", async () => {
  const request = await order();
  const guard = await client.holdGuarded(request);
  await client.updateTrip({ tripId: request.tripId, layout: BUS });
  await guard.extend(60_000);
  assert.deepEqual(guard.held.seats, (await client.getHold(request)).seats);
  await guard.swap({ give: guard.held.seats, take: ["3-4"] });
  const { places } = await guard.confirm();
  assert.deepEqual([places.moved, places.seats, guard.held.seats], [true, ["3-4"], ["3-4"]]);
  assert.equal((await guard.confirm()).replayed, true);
  await client.updateTrip({ tripId: request.tripId, layout: COACH });
  assert.equal((await client.cancel(guard.held)).left, 0);
});

test("a guard follows a hold that is moved back to its first seat", async () => {
  const request = await order();
  const moveTo = (seat) =>
    client.updateTrip({ tripId: request.tripId, layout: { ...COACH, rows: [{ places: [seat] }] } });
  const guard = await client.holdGuarded(request);
  await moveTo("X");
  await guard.beginPayment();
  assert.deepEqual(guard.held.seats, ["X"]);
  await moveTo("1A");
  await guard.confirm();
  assert.deepEqual(guard.held.seats, ["1A"]);
});
