// What exchanges and rebooking take from earlier results. The conformance suite has the rest.

import assert from "node:assert/strict";
import { after, test } from "node:test";

import { newId } from "seatgrid";

import { COACH, collect, startNode } from "./node.mjs";
import { fixtures } from "./support.mjs";

const { client, stop } = await startNode();
const { openTrip, book, stateOf } = fixtures(client);
after(stop);

const to = (tripId, seat, ...replaces) => ({
  parts: [{ type: "hold", tripId, seats: [seat] }],
  replaces,
});
const stored = (result) =>
  JSON.parse(JSON.stringify(result, (_, it) => (typeof it === "bigint" ? String(it) : it)));

test("an exchange sends the guards of its booking", async () => {
  const tripId = await openTrip();
  const held = await book({ tripId, seats: ["1A", "1B"] });
  await client.swap({ ...held, give: ["1A"], take: ["2A"] });
  await assert.rejects(client.exchange(to(tripId, "3A", held)), { code: "HOLD_FENCED" });

  const read = await client.getHold(held);
  await client.cancel({ ...read, seats: ["1B"] });
  for (const booking of [read, stored(read)]) {
    await assert.rejects(client.exchange(to(tripId, "3A", booking)), { code: "VERSION_MISMATCH" });
  }
  // The seats of a result select nothing, so it does not matter that one of them is gone.
  const booked = await client.exchange(to(tripId, "3A", { ...read, ifRevision: 0n }));
  assert.deepEqual(
    [await stateOf(held), await stateOf(booked.parts[0])],
    ["CANCELLED", "CONFIRMED"],
  );
});

test("the parts of a bundle can be replaced, and links name their bookings", async () => {
  const tripId = await openTrip();
  const held = await client.holdBundle({ parts: to(tripId, "1A").parts });
  await client.confirmBundle(held);
  const first = await client.exchange(to(tripId, "2A", ...held.parts));
  const second = await client.exchange(to(tripId, "3A", ...first.parts));
  const { exchange } = await client.getHold(second.replaces[0]);
  assert.equal(await stateOf(exchange.replaces[0]), "CANCELLED");
  assert.equal(await stateOf(exchange.replacedBy[0]), "CONFIRMED");
});

test("a listed segment stands for its booking", async () => {
  const layout = { ...COACH, rows: [{ places: ["1A", "1B"] }] };
  const tripId = await openTrip({ layout, stops: ["x", "y", "z"] });
  const { blockId } = await client.block({ tripId, seats: ["1A"], legs: { from: 1, to: 2 } });
  await client.block({ tripId, seats: ["1B"], legs: { from: 0, to: 1 } });
  const split = await client.holdBest({ tripId, quantity: 1, splitSeats: true });
  await client.confirm(split);
  await client.unblock({ tripId, blockId });
  const later = (await collect(client.listHolds({ tripId }))).find((it) => it.splitOf);
  await client.exchange(to(tripId, "1A", later));
  assert.equal(await stateOf(split), "CANCELLED");
});

test("a replay says that the changed booking stands", async () => {
  const tripId = await openTrip();
  const request = { ...to(tripId, "2A", await book({ tripId, seats: ["1A"] })), bundleId: newId() };
  const { parts } = await client.exchange(request);
  await client.swap({ ...parts[0], give: ["2A"], take: ["3A"] });
  await assert.rejects(client.exchange(request), { code: "HOLD_CONFIRMED", superseded: true });
});

test("a departure can be spread into a hold", async () => {
  const departureMs = Date.UTC(2100, 0);
  const tripId = await openTrip({ stops: ["Bonn", { name: "Mainz", departureMs }, "Ulm"] });
  const [departure] = await collect(client.listDepartures({ fromStop: "Mainz" }));
  const held = await client.holdBest({ ...departure, quantity: 1 });
  assert.deepEqual((await client.getHold(held)).legs, { from: 1, to: 2 });
  await assert.rejects(client.updateTrip({ tripId, departureMs }), { field: "departureMs" });
});

test("an empty selection does not stand for everything", async () => {
  const tripId = "trip";
  const none = { tripId, holdId: newId(), seats: [] };
  await assert.rejects(client.exchange(to(tripId, "1A")), { field: "replaces" });
  await assert.rejects(client.exchange(to(tripId, "1A", none)), { field: "seats" });
  await assert.rejects(client.rebook({ tripId, holdIds: [] }), { field: "hold_ids" });
});
