// Runs a real client on a clock that the test advances. The test answers each of its attempts.

import { setImmediate as turn } from "node:timers/promises";

import { Client } from "seatgrid";

import { GetTopologyResponse } from "../dist/generated/seatgrid/v1/cluster.js";
import { Code, Problem } from "../dist/generated/seatgrid/v1/types.js";
import { Connection } from "../dist/transport/connection.js";
import { Failure } from "../dist/transport/failure.js";
import { Pipeline } from "../dist/transport/pipeline.js";

export const [LEADER, FOLLOWER] = ["leader:1", "follower:1"];

/** Lets the client finish all that needs no time. A timer's work takes two turns. */
export async function settle() {
  for (let turns = 0; turns < 3; turns++) await turn();
}

/** Replaces the timers and the monotonic clock. Backoffs take half of their maximum. */
function controlTime(t) {
  const timers = new Set();
  const start = 1_000_000;
  let now = start;
  t.mock.method(Math, "random", () => 0.5);
  t.mock.method(performance, "now", () => now);
  t.mock.method(globalThis, "clearTimeout", (timer) => timers.delete(timer));
  t.mock.method(globalThis, "setTimeout", (run, ms) => {
    const timer = { run, at: now + ms, ref: () => timer, unref: () => timer };
    timers.add(timer);
    return timer;
  });
  async function advance(ms) {
    const end = now + ms;
    for (;;) {
      await settle();
      const [next] = [...timers].sort((a, b) => a.at - b.at);
      if (next === undefined || next.at > end) break;
      timers.delete(next);
      now = Math.max(now, next.at);
      next.run();
    }
    now = end;
  }
  return { advance, elapsed: () => now - start };
}

export const problem = (code, fields) =>
  Failure.fromProblem(Problem.create({ code: Code[code], ...fields }));

export const view = (fields) =>
  GetTopologyResponse.create({
    clusterId: "staging",
    clusterUid: "first",
    shardCount: 1,
    nodes: [LEADER, FOLLOWER].map((endpoint, index) => ({ nodeId: BigInt(index + 1), endpoint })),
    shards: [{ leader: 1n, term: 5n }],
    ...fields,
  });

/** Records how a promise has settled so far, in `value` or `error`. */
export function observe(promise) {
  const result = { isDone: false };
  promise.then(
    (value) => Object.assign(result, { isDone: true, value }),
    (error) => Object.assign(result, { isDone: true, error }),
  );
  return result;
}

/**
 * Connects through the follower. `sent` lists the attempts. `views` has each address's answer to
 * topology requests, and `answers` has a function for each RPC that is answered at once.
 */
export async function scripted(t, options, first = view()) {
  const clock = controlTime(t);
  const sent = [];
  const views = { [LEADER]: first, [FOLLOWER]: first };
  const answers = {};
  const channels = new WeakMap();
  const transmit = (connection, rpc, body, attempt, done) => {
    if (connection.refusal) return queueMicrotask(() => done(connection.refusal));
    if (!channels.has(connection)) channels.set(connection, { lastReplyAt: 0, retire() {} });
    const channel = channels.get(connection);
    attempt.markSent(channel, performance.now());
    const end = (result) => {
      if (!(result instanceof Failure) || result.isReply) channel.lastReplyAt = performance.now();
      done(result);
      return settle();
    };
    if (rpc in answers) return queueMicrotask(() => end(answers[rpc](body)));
    const metadata = connection.dialer.metadata(attempt.headers);
    sent.push({
      rpc,
      channel,
      to: connection.address,
      at: clock.elapsed(),
      isMarked: metadata.get("seatgrid-resent").length > 0,
      isWhileClosed: metadata.get("seatgrid-while-closed").length > 0,
      cluster: String(metadata.get("seatgrid-cluster-bin")),
      reply: end,
      refuse: (code, fields) => end(problem(code, fields)),
      lose: () => end(Failure.lost("connection lost")),
    });
  };
  t.mock.method(Connection.prototype, "send", function ({ path }, [body], attempt, isTopology) {
    if (isTopology) return Promise.resolve(views[this.address]);
    return new Promise((done) => transmit(this, path.split("/")[2], body, attempt, done));
  });
  t.mock.method(Pipeline.prototype, "submit", function (body, attempt, done) {
    transmit(this.connection, "Pipeline", body, attempt, done);
  });
  const client = await Client.connect(FOLLOWER, options);
  // The first poll asks the advertised nodes.
  await clock.advance(1_000);
  const origin = clock.elapsed();
  const times = () => sent.map(({ at }) => at - origin);
  return { client, sent, times, views, answers, advance: clock.advance };
}
