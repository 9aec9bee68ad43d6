// Makes the holds of one `seatgrid bench --driver` trial, through this SDK or a Redis client.

import { createRequire } from "node:module";
import { createInterface } from "node:readline";

import { Client, RefusedError } from "seatgrid";

const versionOf = (name) => createRequire(import.meta.url)(`${name}/package.json`).version;

/** Each target returns one `hold` function per caller, which resolves to the reply's kind. */
const targets = {
  async seatgrid({ endpoints, callers, ttl_ms: ttlMs }) {
    // The deadline matches the timeout of Redis's WAIT.
    const client = await Client.connect(endpoints, { deadlineMs: 10_000 });
    const hold = async (tripId, seat, buyerId) => {
      try {
        await client.hold({ tripId, seats: [seat], buyerId, ttlMs });
        return "held";
      } catch (error) {
        return error instanceof RefusedError && error.code === "SEAT_TAKEN" ? "taken" : "failed";
      }
    };
    const name = `seatgrid ${versionOf("seatgrid")}`;
    return { name, holds: Array(callers).fill(hold), close: () => client.close() };
  },

  // WAIT blocks its connection, so each caller has one.
  async redis({ endpoints, callers, ttl_ms, script_sha }) {
    const ttl = String(Math.ceil(ttl_ms / 1000));
    const { createClient } = await import("redis");
    // Without its per-command timer, node-redis is faster than ioredis.
    const options = { url: endpoints[0], commandOptions: { timeout: undefined } };
    const connect = () => createClient(options).connect();
    const connections = await Promise.all(Array.from({ length: callers }, connect));
    const holds = connections.map((redis) => async (trip, seat, buyer) => {
      // Commands of one tick share a write.
      const [held, replicas] = await Promise.all([
        redis.evalSha(script_sha, { keys: [`h:${trip}:${seat}`], arguments: [buyer, ttl] }),
        redis.wait(1, 10_000),
      ]);
      return replicas < 1 ? "failed" : held === 1 ? "held" : "taken";
    });
    const close = () => connections.forEach((redis) => redis.destroy());
    return { name: `node-redis ${versionOf("redis")}`, holds, close };
  },
};

async function measure(holds, { warmup_ms, duration_ms, trip_prefix, trips, seats }) {
  const counts = { held: 0, taken: 0, failed: 0, total: 0 };
  const latencies = [];
  const start = performance.now() + warmup_ms;
  const end = start + duration_ms;
  let next = 0;
  const caller = async (hold) => {
    for (let sent = performance.now(); sent < end && next < trips * seats;) {
      const n = next++;
      const seat = String(Math.floor(n / trips) + 1);
      const kind = await hold(trip_prefix + ((n * 7919) % trips), seat, String(n));
      const now = performance.now();
      counts.total++;
      if (now >= start && now < end) {
        counts[kind]++;
        latencies.push((now - sent) * 1000);
      }
      sent = now;
    }
  };
  await Promise.all(holds.map(caller));
  const elapsed_ms = Math.max(Math.min(performance.now(), end) - start, 0);
  const sorted = Float64Array.from(latencies).sort();
  const at = (share) => sorted[Math.ceil(sorted.length * share) - 1] ?? 0;
  return { ...counts, elapsed_ms, p50_us: at(0.5), p99_us: at(0.99), p999_us: at(0.999) };
}

const lines = createInterface({ input: process.stdin })[Symbol.asyncIterator]();
const trial = JSON.parse((await lines.next()).value);
const { name, holds, close } = await targets[trial.target](trial);
console.log("ready");
const result = await measure(holds, trial);
console.log(JSON.stringify({ ...result, client: `${name}, Node.js ${process.versions.node}` }));
// The benchmark reads this process's CPU time before it closes stdin.
while (!(await lines.next()).done);
await close();
