import assert from "node:assert/strict";
import { test } from "node:test";

import { startNode, until } from "./node.mjs";
import { fixtures } from "./support.mjs";

test("a client that outlives a restore misses nothing silently", async (t) => {
  const { client, cli, endpoint, open, restore, stop } = await startNode();
  const pinned = await open({ history: await client.history() });
  t.after(() => pinned.close().then(stop));
  const tripId = await fixtures(client).openTrip();
  const shard = client.shardOf(tripId);
  await cli("--endpoints", endpoint, "--timeout", "60s", "backup", "create", "copy");
  for (const seat of ["1A", "1B"]) await pinned.hold({ tripId, seats: [seat] });
  const { nextOffset } = await client.readFeed({ shard, from: "end" });
  const events = client.watch({ tripId })[Symbol.asyncIterator]();
  const before = (await events.next()).value.trip.version;

  await restore("copy");
  await client.hold({ tripId, seats: ["1A"] });
  assert.ok((await client.history()) > 0n);
  await assert.rejects(pinned.hold({ tripId, seats: ["1B"] }), { code: "HISTORY_CHANGED" });
  const lost = client.readFeed({ shard, from: { offset: nextOffset } });
  await assert.rejects(lost, { code: "CURSOR_EXPIRED", lostHistory: true });
  assert.ok((await events.next()).value.trip.version < before);
});

test("a consumer learns of a lost change after an outage that outlasts its lease", async (t) => {
  const { client, cli, endpoint, restore, stop } = await startNode();
  t.after(stop);
  const tripId = await fixtures(client).openTrip();
  const consumer = await client.consumer({ group: "billing", start: "end", leaseMs: 2_000 });
  await cli("--endpoints", endpoint, "--timeout", "60s", "backup", "create", "copy");
  await client.hold({ tripId, seats: ["1A"] });
  const { revoked } = (await consumer.next()).value;

  await restore("copy", () => until(() => revoked.aborted));
  await client.hold({ tripId, seats: ["1B"] });
  async function consume() {
    for await (const delivery of consumer) {
      assert.deepEqual(delivery.changes[0].seats, ["1A"]);
      delivery.abandon();
    }
  }
  await assert.rejects(consume(), { code: "CURSOR_EXPIRED", lostHistory: true });
});
