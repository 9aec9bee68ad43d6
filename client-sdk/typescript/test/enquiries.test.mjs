// Enquiries about many rides in one call.

import assert from "node:assert/strict";
import { after, test } from "node:test";

import { startNode } from "./node.mjs";
import { fixtures } from "./support.mjs";

const { client, stop } = await startNode();
const { openTrip } = fixtures(client);
after(stop);

const counts = ({ zones }) => zones.map((it) => [it.zone, it.available, it.together]);

test("each item has its own answer or error", async () => {
  const tripId = await openTrip({ stops: ["Bonn", "Mainz", "Ulm"] });
  const held = await client.hold({ tripId, seats: ["1A"], legs: { from: 0, to: 1 } });
  const items = [
    { tripId, partySize: 3, after: held.position },
    { tripId: "missing" },
    { tripId, fromStop: "Mainz" },
  ];
  for (const maxStalenessMs of [undefined, 1_000]) {
    const [whole, missing, later] = await client.enquire({ items, maxStalenessMs });
    assert.equal(whole.answer.sale, "OPEN");
    assert.deepEqual(counts(whole.answer), [
      ["Standard", 11, false],
      ["Standing", 10, true],
    ]);
    assert.deepEqual([missing.tripId, missing.error.code], ["missing", "TRIP_NOT_FOUND"]);
    assert.deepEqual(later.answer.legs, { from: 1, to: 2 });
    assert.deepEqual(counts(later.answer)[0], ["Standard", 12, undefined]);
  }
});

test("bad calls fail as a whole", async () => {
  assert.deepEqual(await client.enquire({ items: [] }), []);
  await assert.rejects(client.enquire({}), { kind: "invalid", field: "items" });
  const items = Array.from({ length: 257 }, () => ({ tripId: "trip" }));
  await assert.rejects(client.enquire({ items }), /at most 256/);
  await assert.rejects(client.enquire({ items: [{ tripId: "trip", party: 2 }] }), /unknown option/);
});
