// Nodes whose release is too old for the client.

import assert from "node:assert/strict";
import { test } from "node:test";
import { promisify } from "node:util";

import { Server, ServerCredentials } from "@grpc/grpc-js";
import { Client } from "seatgrid";

import { GetTopologyResponse } from "../dist/generated/seatgrid/v1/cluster.js";
import { methods } from "../dist/transport/methods.js";
import { PATIENT } from "./node.mjs";

/** The node has no uid, and only the methods that `answer` adds. It reports `leader` or itself. */
async function fakeNode(t, leader) {
  const server = new Server();
  const bind = promisify(server.bindAsync).bind(server);
  const endpoint = `127.0.0.1:${await bind("127.0.0.1:0", ServerCredentials.createInsecure())}`;
  t.after(() => server.forceShutdown());
  const answer = ({ path }, bytes = new Uint8Array()) =>
    server.register(path, (_, reply) => reply(null, bytes), Buffer.from, Buffer.from, "unary");
  const topology = GetTopologyResponse.create({
    clusterId: "fake",
    shardCount: 1,
    nodes: [{ nodeId: 1n, endpoint: leader ?? endpoint }],
    shards: [{ leader: 1n, term: 1n, voters: [1n] }],
  });
  answer(methods.getTopology, GetTopologyResponse.encode(topology).finish());
  return { endpoint, answer };
}

test("a node that is too old is refused with the oldest release that works", async (t) => {
  const { endpoint } = await fakeNode(t);
  await assert.rejects(Client.connect(endpoint, PATIENT), {
    kind: "invalid",
    field: "endpoints",
    message: RegExp(`${endpoint} is too old for this client; upgrade it to Seatgrid 0.5.0 or`),
  });
});

test("a starting node is accepted, and a leader that is too old gets no call", async (t) => {
  const old = await fakeNode(t);
  const starting = await fakeNode(t, old.endpoint);
  starting.answer(methods.enquire);
  starting.answer(methods.listTrips);
  const client = await Client.connect(starting.endpoint, PATIENT);
  t.after(() => client.close());
  await client.history();
  // The leader would fail this call, because it lacks the method.
  assert.equal((await client.listTrips().next()).done, true);
});
