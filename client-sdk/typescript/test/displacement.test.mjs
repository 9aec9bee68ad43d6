// Displaced bookings as references and in manifests. The conformance suite covers their commands.

import assert from "node:assert/strict";
import { after, test } from "node:test";

import { manifestCsv } from "seatgrid";

import { collect, startNode } from "./node.mjs";
import { fixtures } from "./support.mjs";

const { client, endpoint, cli, stop } = await startNode();
const { openTrip, book } = fixtures(client);
after(stop);

const STOPS = ["Ash", "Birch", "Cedar", "Dale", "Elm"];
const VAN = {
  name: "Van",
  zones: [{ name: "Standard" }, { name: "Deck", capacity: 3 }],
  rows: [{ places: [{ seat: "W", attributes: ["ACCESSIBLE"] }, "1A", "1B"] }],
};
const openVan = () => openTrip({ layout: VAN, stops: STOPS });

test("results about a displaced booking can be passed on", async () => {
  const tripId = await openVan();
  const held = await book({ tripId, seats: ["W"] });
  const update = { tripId, block: { seats: ["W"] }, displace: true };
  const plan = await client.previewUpdate(update);
  const receipt = await client.updateTrip({ ...update, ifPlan: plan.planId });
  const trip = await client.getTrip(update);
  assert.deepEqual(trip.displacedTotals, { bookings: 1, passengers: 1 });
  const [booking] = await collect(client.listHolds({ ...trip, displaced: true }));
  assert.deepEqual(booking.ride.groups, [{ zone: "Standard", quantity: 1, needs: ["ACCESSIBLE"] }]);
  for (const result of [plan, receipt, (await client.manifest({ tripId })).bookings[0]]) {
    assert.equal((await client.getHold({ ...result, ...held })).revision, booking.revision);
  }
  await client.unblock({ ...receipt, tripId });
  // The booking has changed, but a result sends no revision unasked.
  assert.equal((await client.cancel(booking)).left, 0);
});

test("selecting the only places of a larger party does not cancel all of it", async () => {
  const cases = [
    [{ seats: ["1A", "1B"] }, { seats: ["1B", "W"] }, { seats: ["1A"] }],
    [{ zone: "Deck", quantity: 2 }, { zone: "Deck", quantity: 2 }, { quantity: 1 }],
  ];
  for (const [places, block, selection] of cases) {
    const tripId = await openVan();
    const held = await book({ tripId, ...places });
    await client.updateTrip({ tripId, block, displace: true });
    const booking = await client.getHold(held);
    await assert.rejects(client.cancel({ ...booking, ...selection }), {
      kind: "invalid",
      field: Object.keys(selection)[0],
    });
    assert.equal((await client.getHold(held)).ride.quantity, 2);
    assert.equal((await client.cancel(booking)).left, 0);
  }
});

test("a manifest describes rides as the command does", async () => {
  const tripId = await openVan();
  const notesAfter = async (fields) => {
    await client.updateTrip({ tripId, displace: true, ...fields });
    const manifest = await client.manifest({ tripId });
    const { stdout } = await cli("--endpoints", endpoint, "trip", "manifest", tripId, "--csv");
    assert.equal(manifestCsv(manifest), stdout);
    return manifest.bookings.map(({ note }) => note);
  };
  await book({ tripId, seats: ["1A", "1B"] });
  await book({ tripId, seats: ["W"], legs: { from: 3, to: 4 } });
  const legs = { from: 1, to: 2 };
  assert.deepEqual(await notesAfter({ block: { seats: ["1A", "1B", "W"], legs } }), [
    "displaced; no place for 2 from Birch to Cedar",
    undefined,
  ]);
  assert.equal((await client.manifest({ tripId, legs })).bookings.length, 1);
  const [mixed] = await notesAfter({ otherZones: [{ newZone: "Deck" }] });
  assert.equal(mixed, "mixed places; in another zone: Deck");
  const [unserved, shortened] = await notesAfter({ stops: STOPS.slice(1, 4) });
  assert.equal(unserved, "displaced; not served, booked from Dale to Elm");
  assert.match(shortened, /shortened, booked from Ash to Elm/);
});

test("a consent or a revision is refused where it would have no effect", async () => {
  const held = await book({ tripId: await openVan(), seats: ["1A"] });
  const { tripId } = held;
  await assert.rejects(client.deleteTrip({ tripId, force: true, displace: true }), {
    field: "displace",
  });
  await assert.rejects(client.leaveWaitlist({ ...held, ifRevision: 1n }), { field: "ifRevision" });
  const stopPatches = [{ name: "Ash", platform: "2" }];
  await assert.rejects(client.updateTrip({ tripId, stopPatches }), { field: "name" });
});
