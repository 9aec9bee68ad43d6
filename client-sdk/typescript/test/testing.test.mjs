// "seatgrid/testing". `.ci/packages` tests it with the binary's npm package.

import assert from "node:assert/strict";
import { once } from "node:events";
import { existsSync, readFileSync } from "node:fs";
import { mkdtemp, rm, symlink } from "node:fs/promises";
import { get } from "node:https";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { json } from "node:stream/consumers";
import { after, afterEach, test } from "node:test";

import { InvalidRequestError } from "seatgrid";
import { ClusterError, findBinary, TestCluster } from "seatgrid/testing";

import { COACH, run, startNode } from "./node.mjs";

process.env.SEATGRID_BIN = process.env.SEATGRID;
const original = { ...process.env };
afterEach(() => {
  for (const name of Object.keys(process.env)) if (!(name in original)) delete process.env[name];
  Object.assign(process.env, original);
});

const scratch = await mkdtemp(join(tmpdir(), "seatgrid-testing-"));
after(() => rm(scratch, { recursive: true }));

test("advancing expires holds, whatever the shell points to", async (t) => {
  const other = await startNode();
  t.after(other.stop);
  process.env.SEATGRID_ENDPOINTS = other.endpoint;
  process.env.SEATGRID_AUTH_TOKEN = "for-another-cluster";
  process.env.SEATGRID_TLS_CA = process.env.SEATGRID_CONFIG = join(scratch, "missing");

  const cluster = await TestCluster.start();
  assert.deepEqual([cluster.endpoints.length, cluster.trips, cluster.shop], [1, [], undefined]);
  const client = await cluster.client();
  await client.openTrip({ tripId: "coach", layout: COACH });
  const held = await client.hold({ tripId: "coach", seats: ["1A"], ttlMs: 600_000 });
  await cluster.advance(300_000);
  assert.equal((await client.getHold(held)).state, "HELD");
  await cluster.advance(300_000);
  assert.equal((await client.getHold(held)).state, "EXPIRED");

  for (const wrong of [-1, NaN, Infinity, "10m", undefined]) {
    await assert.rejects(cluster.advance(wrong), InvalidRequestError);
  }
  await assert.rejects(cluster.run("trip", "show", "ferry"), /trip show ferry` exited .*error/s);
  await cluster.stop();
  assert.ok(!existsSync(cluster.directory));
  await cluster.stop();
});

test("every option reaches the cluster", async (t) => {
  const options = { nodes: 2, edge: true, samples: true, faults: true, secure: true };
  const cluster = await TestCluster.start(options);
  t.after(() => cluster.stop());
  assert.match(cluster.endpoints.join(" "), /^https:\S+ https:\S+$/);
  const [client, [tripId]] = [await cluster.client(), cluster.trips];
  const held = await client.hold({ tripId, seats: ["1A"], ttlMs: 600_000 });
  await cluster.advance(600_000);
  assert.equal((await client.getHold(held)).state, "EXPIRED");
  await cluster.run("fault", "list");
  const headers = { Authorization: `Bearer ${cluster.shop.apiKey}` };
  const ca = readFileSync(cluster.tls.caFile);
  const request = get(`${cluster.shop.url}/api/v1/trips/${tripId}`, { headers, ca, agent: false });
  const [reply] = await once(request, "response");
  assert.equal((await json(reply)).data.trip_id, tripId);
});

test("a cluster that is not stopped does not keep the process alive", async () => {
  const script = `require("seatgrid/testing").TestCluster.start().then(() => console.log("up"))`;
  const options = { cwd: new URL("..", import.meta.url), timeout: 120_000 };
  assert.equal((await run(process.execPath, ["-e", script], options)).stdout, "up\n");
});

test("a failed start names its cause", async () => {
  await assert.rejects(
    TestCluster.start({ nodes: 0 }),
    /with 2:\n.*invalid value '0' for '--nodes/,
  );
  await assert.rejects(TestCluster.start({ fault: true }), /fault is not one of nodes/);
  process.env.SEATGRID_BIN = "echo";
  await assert.rejects(TestCluster.start(), /printed 'dev --ephemeral .* instead of its addresses/);
});

test("the variable comes before the path", async () => {
  Object.assign(process.env, { PATH: scratch, SEATGRID_BIN: "" });
  assert.throws(findBinary, /install the package seatgrid-bin-linux-\w+, .* SEATGRID_BIN/);
  await symlink(process.env.SEATGRID, join(scratch, "seatgrid"));
  assert.equal(findBinary(), join(scratch, "seatgrid"));
  process.env.SEATGRID_BIN = scratch;
  assert.throws(findBinary, ClusterError);
});
