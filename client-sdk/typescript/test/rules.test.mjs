// Rules that must match the Rust code, and that a cluster cannot be made to show on demand.

import assert from "node:assert/strict";
import { readFile } from "node:fs/promises";
import { test } from "node:test";

import { Change, GetTripResponse } from "../dist/generated/seatgrid/v1/inventory.js";
import {
  Code,
  MethodSpec_RetryClass as RetryClass,
  Problem,
} from "../dist/generated/seatgrid/v1/types.js";
import { formatId, idFromKey, newId, parseId } from "../dist/ids.js";
import { RetryBudget } from "../dist/retry/budget.js";
import { Unanswered } from "../dist/retry/unanswered.js";
import { loadHash, Ring } from "../dist/routing/ring.js";
import { Failure } from "../dist/transport/failure.js";
import { methods } from "../dist/transport/methods.js";
import { unaryCommands } from "../dist/transport/unary-commands.js";
import { sequence } from "../dist/watch.js";

test("every error code is retried and classified as in the Rust table", async () => {
  const source = await readFile(new URL("../../../proto/src/code.rs", import.meta.url), "utf8");
  const rows = [...source.matchAll(/^ +\w+ +"(\w+)" +(\w+) +\d+ (\w+) +(\w+);$/gm)];
  assert.equal(rows.length, Object.keys(Code).length - 1);
  for (const [, name, status, retry, actor] of rows) {
    const failure = Failure.fromProblem(Problem.create({ code: Code[name] }));
    assert.equal(failure.retryable, retry === "SameId", name);
    if (failure.retryable) continue;
    const isInvalid = ["InvalidArgument", "PermissionDenied", "Unauthenticated"].includes(status);
    const kind = { Us: "internal", Caller: isInvalid ? "invalid" : "refused", Buyer: "refused" };
    assert.equal(failure.toError().kind, kind[actor], name);
  }
  assert.equal(Failure.fromProblem(Problem.create({ code: 999 })).toError().kind, "internal");
});

test("a method has the retry class that its declaration gives", () => {
  const { getTrip, updateTrip, setSeason, updateGroup } = methods;
  const classes = [getTrip, updateTrip, setSeason, updateGroup].map(({ retry }) => retry);
  assert.deepEqual(classes, [RetryClass.READ, RetryClass.ID, RetryClass.ONCE, RetryClass.ONCE]);
  // The dispatcher resends any command of a pipeline.
  for (const name of Object.keys(unaryCommands)) {
    assert.ok([RetryClass.READ, RetryClass.ID].includes(methods[name].retry), name);
  }
});

test("a future code is a refusal only in the reserved ranges", () => {
  const kind = (code) => Failure.fromProblem(Problem.create({ code })).toError().kind;
  assert.deepEqual([59, 499].map(kind), ["refused", "refused"]);
  assert.deepEqual([0, 99, 500].map(kind), ["internal", "internal", "internal"]);
});

test("trips map to the shards of the Rust golden test", async () => {
  const ring = new Ring(await loadHash(), 8);
  const shards = Array.from({ length: 12 }, (_, n) => ring.shardOf(`trip-${n}`));
  assert.deepEqual(shards, [2, 0, 5, 4, 1, 5, 0, 7, 5, 6, 5, 6]);
});

test("ids survive the wire in every spelling, and derived ids never change", () => {
  for (let round = 0; round < 1_000; round++) {
    const id = newId();
    assert.match(id, /^.{14}7.{4}[89ab]/);
    for (const text of [id, id.toUpperCase(), id.replaceAll("-", "")]) {
      assert.equal(formatId(parseId("holdId", text)), id);
    }
    const at = round % id.length;
    const damaged = `${id.slice(0, at)}g${id.slice(at + 1)}`;
    assert.throws(() => parseId("holdId", damaged), { field: "hold_id" });
  }
  assert.equal(idFromKey("abc"), "ba7816bf-8f01-8fea-8141-40de5dae2223");
});

test("a watch skips duplicates and resumes after gaps and outdated trips", () => {
  const cursor = { fromVersion: 5n, incarnation: 20n };
  const change = (version) =>
    sequence(cursor, { $case: "change", value: Change.create({ version }) });
  const snapshot = (version, incarnation) =>
    sequence(cursor, {
      $case: "snapshot",
      value: GetTripResponse.create({ version, incarnation }),
    });
  assert.deepEqual([change(5n), change(7n), change(6n).type], ["skip", "resume", "change"]);
  assert.deepEqual([snapshot(4n, 20n), snapshot(9n, 10n)], ["skip", "resume"]);
  assert.equal(snapshot(1n, 30n).type, "snapshot");
  assert.deepEqual(cursor, { fromVersion: 1n, incarnation: 30n });
});

test("the retry budget is bounded, and refills with calls and time", () => {
  const budget = new RetryBudget();
  const drain = (now) => Array.from({ length: 5_000 }).filter(() => budget.withdraw(now)).length;
  assert.equal(drain(1_000), 2_048);
  for (let call = 0; call < 25; call++) budget.deposit();
  assert.deepEqual([drain(1_000), drain(2_000)], [2, 100]);
});

test("unanswered commands are kept for five minutes, within a bound", () => {
  const unanswered = new Unanswered();
  unanswered.add("first", 1);
  assert.ok(unanswered.has("first", 300_001));
  for (let key = 0; key <= 65_536; key++) unanswered.add(`${key}`, 300_002);
  assert.deepEqual([unanswered.has("first", 300_003), unanswered.has("0", 300_003)], [false, true]);
});
