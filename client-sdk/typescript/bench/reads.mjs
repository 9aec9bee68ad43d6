// Times reads for `benches/tools/sdk-reads`. An argument names the folder of another built SDK.

import { createRequire } from "node:module";
import { createInterface } from "node:readline";

const { Client } = createRequire(import.meta.url)(process.argv[2] ?? "seatgrid");

const PAGE = 1_000;

const lines = createInterface({ input: process.stdin })[Symbol.asyncIterator]();
const { endpoints, api, key } = JSON.parse((await lines.next()).value);
const client = await Client.connect(endpoints.split(","));
const headers = {
  authorization: `Bearer ${key}`,
  "content-type": "application/json",
  "accept-encoding": "identity",
};

async function firstPage(list) {
  const items = [];
  for await (const item of list) {
    if (items.push(item) === PAGE) break;
  }
  return items;
}

const calls = {
  enquire: ({ trips }) =>
    client.enquire({ items: trips.map((tripId) => ({ tripId, legs: { from: 2, to: 9 } })) }),
  seat_map: ({ trips: [tripId] }) => client.getTrip({ tripId, seats: true }),
  manifest: ({ trips: [tripId] }) => client.manifest({ tripId }),
  feed: ({ shard }) => client.readFeed({ shard, from: "oldest" }),
  list_trips: () => firstPage(client.listTrips()),
  list_holds: ({ trips: [tripId] }) => firstPage(client.listHolds({ tripId })),
};

async function fetchOk({ path, body }) {
  const response = await fetch(api + path, { headers, ...(body && { method: "POST", body }) });
  if (!response.ok) throw new Error(`${path}: ${await response.text()}`);
  return response;
}

// Results are plain objects, so reading them takes no further conversion.
const ways = {
  call: (request) => calls[request.call](request),
  json: async (request) => (await fetchOk(request)).json(),
};

// The first calls of a process are several times slower, until V8 has compiled them.
const WARM_UP_MS = 400;
const warm = new Set();

async function repeat(request, durationMs) {
  const times = [];
  const end = performance.now() + durationMs;
  for (let start = performance.now(); start < end; start = performance.now()) {
    await ways[request.way](request);
    times.push(performance.now() - start);
  }
  return times;
}

console.log(JSON.stringify(Object.keys(ways)));
for await (const line of lines) {
  const request = JSON.parse(line);
  const kind = `${request.way} ${request.call}`;
  if (!warm.has(kind)) await repeat(request, WARM_UP_MS);
  warm.add(kind);
  console.log(JSON.stringify(await repeat(request, request.seconds * 1_000)));
}
await client.close();
