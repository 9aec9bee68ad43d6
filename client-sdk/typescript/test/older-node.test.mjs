import assert from "node:assert/strict";
import { test } from "node:test";
import { promisify } from "node:util";

import { Server, ServerCredentials } from "@grpc/grpc-js";
import { Client, newId } from "seatgrid";

import { GetTopologyResponse } from "../dist/generated/seatgrid/v1/cluster.js";
import { GetTripResponse } from "../dist/generated/seatgrid/v1/inventory.js";
import { methods } from "../dist/transport/methods.js";
import { COACH, PATIENT } from "./node.mjs";

/** The node implements nothing but discovery, so any request that reaches it fails as internal. */
async function olderNode(t) {
  const server = new Server();
  const port = await promisify(server.bindAsync).call(
    server,
    "127.0.0.1:0",
    ServerCredentials.createInsecure(),
  );
  const endpoint = `127.0.0.1:${port}`;
  const topology = GetTopologyResponse.create({
    clusterId: "older",
    shardCount: 1,
    nodes: [{ nodeId: 1n, endpoint }],
    shards: [{ leader: 1n, term: 1n, voters: [1n] }],
  });
  const answer = (_, reply) => reply(null, GetTopologyResponse.encode(topology).finish());
  server.register(methods.getTopology.path, answer, Buffer.from, Buffer.from, "unary");
  const client = await Client.connect(endpoint, PATIENT);
  t.after(() => client.close().then(() => server.forceShutdown()));
  return { server, client };
}

test("an option is not sent to a node that would ignore it", async (t) => {
  const { client } = await olderNode(t);
  const [tripId, holdId] = ["coach", newId()];
  const calls = {
    fromStop: client.hold({ tripId, seats: ["1A"], fromStop: "B" }),
    toStop: client.joinWaitlist({ tripId, quantity: 1, toStop: "B" }),
    fareClass: client.hold({ tripId, seats: ["1A"], fareClass: "Saver" }),
    splitSeats: client.holdBest({ tripId, quantity: 1, splitSeats: true }),
    noSingleGaps: client.updateTrip({ tripId, rules: { noSingleGaps: true } }),
    ifFence: client.batch({ tripId, commands: [{ type: "cancel", holdId, ifFence: 1n }] }),
    ifPlan: client.updateTrip({ tripId, force: true, ifPlan: 1n }),
    ifVersion: client.cancelTrip({ tripId, ifVersion: 1n }),
    zoneMapping: client.previewUpdate({ tripId, zoneMapping: [{ oldZone: "A", newZone: "B" }] }),
    "stops.id": client.openTrip({ tripId, layout: COACH, stops: ["A", { name: "B", id: "b" }] }),
  };
  const isRefused = ([option, call]) =>
    assert.rejects(call, {
      kind: "invalid",
      message: RegExp(`^${option} needs cluster version 4`),
    });
  await Promise.all(Object.entries(calls).map(isRefused));
});

test("the options for a trip under way are not sent before cluster version 7", async (t) => {
  const { server, client } = await olderNode(t);
  const trip = GetTripResponse.encode(GetTripResponse.create({ clusterVersion: 6 })).finish();
  const answer = (_, reply) => reply(null, trip);
  server.register(methods.getTrip.path, answer, Buffer.from, Buffer.from, "unary");
  const tripId = "coach";
  const calls = {
    departedStops: () => client.updateTrip({ tripId, departedStops: 0 }),
    keepPastDepartures: () => client.updateTrip({ tripId, keepPastDepartures: true }),
    shortenRides: () => client.previewUpdate({ tripId, shortenRides: true }),
    notDeparted: () => client.cancelTrip({ tripId, notDeparted: true }),
  };
  for (const [option, call] of Object.entries(calls)) {
    await assert.rejects(call, { kind: "invalid", message: `${option} needs cluster version 7` });
  }
});
