// The rules of the connection policy that need no node.

import assert from "node:assert/strict";
import { test } from "node:test";

import { Code, Problem } from "../dist/generated/seatgrid/v1/types.js";
import { Latency } from "../dist/retry/latency.js";
import { refusalError } from "../dist/retry/outcome.js";
import { Attempt } from "../dist/transport/attempt.js";
import { Failure } from "../dist/transport/failure.js";
import { Window } from "../dist/transport/window.js";

test("any refusal completes a call only if it is final or no other attempt can arrive", () => {
  const none = { isSent: true, isOtherOpen: false, maybeDone: false, mayResend: true };
  const others = { isOtherOpen: true, maybeDone: true };
  const cases = [
    [{}, {}, "refusal"],
    [{}, { mayResend: false }, "refusal"],
    [{}, { isOtherOpen: true }, undefined],
    [{}, { maybeDone: true }, undefined],
    [{}, { ...others, mayResend: false }, undefined],
    [{}, { maybeDone: true, mayResend: false }, "unknown"],
    [{ isFinal: true }, others, "refusal"],
    [{ replayed: true }, others, "refusal"],
    [{ isFinal: true }, { ...others, isSent: false }, undefined],
  ];
  for (const [name, code] of Object.entries(Code)) {
    for (const [flags, given, expected] of cases) {
      const refusal = Failure.fromProblem(Problem.create({ code, ...flags }));
      if (refusal.retryable) continue;
      const kind = expected === "refusal" ? refusal.toError().kind : expected;
      const error = refusalError(refusal, { ...none, ...given });
      assert.equal(error?.kind, kind, `${name} ${JSON.stringify([flags, given])}`);
    }
  }
});

test("the hedge delay follows the latency and doubles, up to the attempt timeout", () => {
  const latency = new Latency(1_000);
  const delays = () => [0, 1, 2, 5].map((earlier) => latency.hedgeDelayMs(earlier));
  assert.deepEqual(delays(), [100, 200, 400, 1_000]);
  latency.record(75);
  assert.deepEqual(delays(), [300, 600, 1_000, 1_000]);
  for (let call = 0; call < 100; call++) latency.record(1);
  assert.deepEqual(delays(), [100, 200, 400, 1_000]);
});

test("forwarded commands beyond the window wait, and a cancelled one is not sent", async () => {
  const replies = new Map();
  const send = (_, [name]) => new Promise((reply) => replies.set(name, reply));
  const window = new Window({ send }, 1);
  const attempts = [0, 1, 2].map(() => new Attempt({}, Infinity, 0));
  const results = attempts.map((attempt, name) => window.send(undefined, name, attempt));
  attempts[1].cancel();
  assert.ok((await results[1]) instanceof Failure);
  assert.deepEqual([...replies.keys()], [0]);
  replies.get(0)("first");
  assert.equal(await results[0], "first");
  assert.deepEqual([...replies.keys()], [0, 2]);
});
