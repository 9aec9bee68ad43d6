// Addresses that lead to another cluster, or nowhere.

import assert from "node:assert/strict";
import dns from "node:dns";
import { once } from "node:events";
import { connect } from "node:net";
import { after, test } from "node:test";
import { Worker } from "node:worker_threads";

import { Client, newId } from "seatgrid";

import { Connection } from "../dist/transport/connection.js";
import { Dialer } from "../dist/transport/dialer.js";
import { methods } from "../dist/transport/methods.js";
import { PATIENT, startNode, until } from "./node.mjs";
import { fixtures } from "./support.mjs";

const production = await startNode({ id: "production" });
after(production.stop);

/** A new cluster serves calls shortly before it has a uid. */
async function awaitUid({ port }) {
  const timeoutMs = PATIENT.connectTimeoutMs;
  const connection = new Connection(`127.0.0.1:${port}`, new Dialer({}), timeoutMs);
  const ask = () => connection.call(methods.getTopology, [new Uint8Array()], { timeoutMs });
  await until(async () => (await ask()).clusterUid).finally(() => connection.close());
}

for (const id of ["staging", "production"]) {
  test(`nothing runs in another cluster at the advertised address of \`${id}\``, async (t) => {
    const own = await startNode({ id });
    t.after(own.stop);
    const tripId = await fixtures(production.client).openTrip();
    await fixtures(own.client).openTrip({ tripId });
    await Promise.all([awaitUid(own), awaitUid(production), own.client.close()]);
    own.proxy.redirect(production.port);
    const open = () => Client.connect(`127.0.0.1:${own.port}`, PATIENT);
    // Each new client sends its first call before it has asked that address for the topology.
    const [seller, watcher] = [await open(), await open()];
    t.after(() => Promise.all([seller.close(), watcher.close()]));
    await seller.hold({ tripId, seats: ["1A"] });
    assert.equal((await watcher.watch({ tripId }).next()).value.trip.totals.held, 1);
    assert.equal((await production.client.getTrip({ tripId })).totals.held, 0);
  });
}

test("only a new client uses a cluster that is created again", async (t) => {
  const node = await startNode();
  t.after(node.stop);
  await awaitUid(node);
  const old = await node.open();
  t.after(() => old.close());
  const tripId = await fixtures(old).openTrip();
  await old.hold({ tripId, seats: ["1A"] });

  await node.restore(undefined);
  await awaitUid(node);
  const client = await node.open();
  t.after(() => client.close());
  await fixtures(client).openTrip({ tripId });
  await assert.rejects(old.hold({ tripId, seats: ["1A"] }, { deadlineMs: 1_000 }));
  assert.equal((await client.getTrip({ tripId })).totals.held, 0);
});

test("a final refusal also refuses a delayed request of another process", async () => {
  const { client } = production;
  const seat = { tripId: await fixtures(client).openTrip(), seats: ["1A"] };
  const [blocker, order] = [await client.hold(seat), { ...seat, holdId: newId() }];
  const refusal = { code: "SEAT_TAKEN", isFinal: true };
  await assert.rejects(client.hold(order, { finalRefusal: true }), refusal);
  await client.release(blocker);
  await assert.rejects(client.hold(order), refusal);
});

/** Makes an address drop connection requests: its listener never accepts, and its queue is full. */
async function dropPackets(t, host, port) {
  const listener = `
    const { parentPort, workerData } = require("node:worker_threads");
    require("node:net").createServer().listen({ ...workerData, backlog: 1 }, () => {
      parentPort.postMessage("listening");
      Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0);
    });`;
  const worker = new Worker(listener, { eval: true, workerData: { host, port } });
  await once(worker, "message");
  const queued = [connect(port, host), connect(port, host)];
  await Promise.all(queued.map((socket) => once(socket, "connect")));
  const dropped = connect(port, host);
  t.after(() => {
    for (const socket of [...queued, dropped]) socket.destroy();
    return worker.terminate();
  });
  return dropped;
}

const LINUX = { skip: process.platform !== "linux" };

test("a name whose first address drops packets leads to the next one", LINUX, async (t) => {
  const port = production.proxy.port;
  const dropped = await dropPackets(t, "127.0.0.2", port);
  const addresses = ["127.0.0.2", "127.0.0.1"].map((address) => ({ address, family: 4 }));
  t.mock.method(dns, "lookup", (_name, _options, done) => process.nextTick(done, null, addresses));
  t.mock.method(dns.promises, "lookup", async () => addresses);
  const client = await Client.connect(`nodes.localhost:${port}`, PATIENT);
  t.after(() => client.close());
  assert.equal(client.clusterId, "production");
  assert.equal(dropped.connecting, true);
});
