// Nodes whose release is too old for the client.

import assert from "node:assert/strict";
import { test } from "node:test";
import { promisify } from "node:util";

import { Metadata, Server, ServerCredentials, status } from "@grpc/grpc-js";
import { Client, newId, parseLayout } from "seatgrid";

import { GetTopologyResponse } from "../dist/generated/seatgrid/v1/cluster.js";
import {
  ListHoldsResponse,
  UpdateTripRequest,
  UpdateTripResponse,
} from "../dist/generated/seatgrid/v1/management.js";
import { Code, Problem } from "../dist/generated/seatgrid/v1/types.js";
import { methods } from "../dist/transport/methods.js";
import { PATIENT } from "./node.mjs";

/** The node has no uid, and only the methods that a test adds. It reports `leader` or itself. */
async function fakeNode(t, leader) {
  const server = new Server();
  const bind = promisify(server.bindAsync).bind(server);
  const endpoint = `127.0.0.1:${await bind("127.0.0.1:0", ServerCredentials.createInsecure())}`;
  t.after(() => server.forceShutdown());
  /** Returns a list that collects the encoded requests. */
  const answer = ({ path }, bytes = new Uint8Array()) => {
    const requests = [];
    const handle = ({ request }, reply) => {
      requests.push(request);
      reply(null, bytes);
    };
    server.register(path, handle, Buffer.from, Buffer.from, "unary");
    return requests;
  };
  const topology = GetTopologyResponse.create({
    clusterId: "fake",
    shardCount: 1,
    nodes: [{ nodeId: 1n, endpoint: leader ?? endpoint }],
    shards: [{ leader: 1n, term: 1n, voters: [1n] }],
  });
  answer(methods.getTopology, GetTopologyResponse.encode(topology).finish());
  const refuse = ({ path }, fields) => {
    const metadata = new Metadata();
    const problem = Problem.encode(Problem.create(fields)).finish();
    metadata.set("seatgrid-problem-bin", Buffer.from(problem));
    const handle = (_, reply) => reply({ code: status.INVALID_ARGUMENT, metadata });
    server.unregister(path);
    server.register(path, handle, Buffer.from, Buffer.from, "clientStream");
  };
  return { endpoint, answer, refuse };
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

test("a node that does not read layout files is named as the cause", async (t) => {
  const { endpoint, answer, refuse } = await fakeNode(t);
  answer(methods.enquire);
  const client = await Client.connect(endpoint, PATIENT);
  t.after(() => client.close());
  const request = { tripId: "coach", layout: parseLayout("name: Van\nzone: Z\n1A") };
  const tooOld = { kind: "invalid", message: /too old to read layout files; .* 0.6.0/ };
  await assert.rejects(client.readLayout(request.layout), tooOld);
  for (const call of ["openTripStream", "updateTrip", "previewUpdate"]) {
    refuse(methods[call], { code: Code.INVALID_LAYOUT, field: "layout" });
    await assert.rejects(client[call.replace("Stream", "")](request), tooOld);
  }
  refuse(methods.openTripStream, { code: Code.INVALID_ARGUMENT, field: "part" });
  await assert.rejects(client.openTrip(request), tooOld);
});

test("a node of 0.5.0 gets no update or filter that it would silently misread", async (t) => {
  const { endpoint, answer } = await fakeNode(t);
  const encoded = (type, fields) => type.encode(type.create(fields)).finish();
  answer(methods.enquire);
  const received = answer(methods.updateTrip, encoded(UpdateTripResponse, { receipt: {} }));
  const holds = [{ buyerId: "ada" }, { buyerId: "bob", ride: { displaced: true } }];
  answer(methods.listHolds, encoded(ListHoldsResponse, { holds }));
  const client = await Client.connect(endpoint, PATIENT);
  t.after(() => client.close());
  const tripId = "coach";
  for (const [fields, entitlements] of [
    [{ title: "Night coach" }, undefined],
    [{ stopPatches: [{ stop: "Ash", platform: "2" }] }, 2 ** 31],
    [{ block: { seats: ["1A"] } }, 2 ** 31],
    [{ unblock: [newId()] }, 2 ** 31],
    [{ otherZones: [{ newZone: "Deck" }], rules: { wholeUnits: true } }, 2 ** 31],
  ]) {
    await client.updateTrip({ tripId, ...fields, displace: true, force: true });
    const { update, displace, force } = UpdateTripRequest.decode(received.at(-1));
    assert.deepEqual([update.rules?.entitlements, displace, force], [entitlements, true, false]);
  }
  const listed = await Array.fromAsync(client.listHolds({ tripId, displaced: true }));
  assert.deepEqual(
    listed.map(({ buyerId }) => buyerId),
    ["bob"],
  );
});
