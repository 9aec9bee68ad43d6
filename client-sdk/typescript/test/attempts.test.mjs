// When attempts are sent, and which reply completes a call. Time passes only in `advance`.

import assert from "node:assert/strict";
import { test } from "node:test";

import { newId, parseLayout } from "seatgrid";

import { HoldState, PipelineCommand } from "../dist/generated/seatgrid/v1/inventory.js";
import { Layout } from "../dist/generated/seatgrid/v1/types.js";
import { Failure } from "../dist/transport/failure.js";
import { FOLLOWER, LEADER, observe, problem, scripted, settle, view } from "./scripted.mjs";

const HOLD = { tripId: "coach", holdId: newId() };
const CANCELLED = { $case: "cancelled", value: { left: 0, position: { shard: 0, index: 1n } } };
const UNSETTLED = /hold not confirmed; an earlier attempt got no reply and can still run/;

const each = (sent, field) => sent.map((attempt) => attempt[field]);

/** Starts a cancel whose first attempt is open, and whose second one has just been forwarded. */
async function overlap(t) {
  const script = await scripted(t);
  const call = observe(script.client.cancel(HOLD));
  await script.advance(100);
  return { ...script, call };
}

/** Like `overlap`, after both marked attempts have been refused without finality. */
async function refusedTwice(t) {
  const script = await overlap(t);
  await script.sent[1].refuse("HOLD_NOT_CONFIRMED");
  await script.sent[2].refuse("HOLD_NOT_CONFIRMED");
  return script;
}

test("silent attempts are followed after a doubling delay, on alternating routes", async (t) => {
  const { client, sent, times, advance } = await scripted(t);
  const call = observe(client.cancel(HOLD));
  await advance(4_999);
  assert.deepEqual(times(), [0, 100, 300, 700, 1_500, 2_500, 3_500, 4_500]);
  assert.deepEqual(each(sent, "to").slice(0, 4), [LEADER, FOLLOWER, LEADER, FOLLOWER]);
  assert.deepEqual(each(sent, "isMarked"), [false, ...Array(7).fill(true)]);
  assert.equal(call.isDone, false);
  await advance(5);
  assert.equal(call.error.kind, "unknown");
});

test("a node that answers others gets the next attempt only after the attempt timeout", async (t) => {
  const { client, sent, times, advance } = await scripted(t);
  observe(client.cancel(HOLD));
  observe(client.cancel({ ...HOLD, holdId: newId() }));
  await advance(10);
  await sent[1].reply(CANCELLED);
  await advance(1_000);
  assert.deepEqual(times(), [0, 0, 1_000]);
});

test("a guarded hold gets no early attempt if its caller chose the id", async (t) => {
  const { client, times, advance } = await scripted(t);
  observe(client.holdGuarded({ ...HOLD, seats: ["1A"] }));
  await advance(1_000);
  assert.deepEqual(times(), [0, 1_000]);
});

test("early attempts stop when the retry budget is empty", async (t) => {
  const { client, sent, advance } = await scripted(t);
  for (let call = 0; call < 2_100; call++) observe(client.cancel({ ...HOLD, holdId: newId() }));
  await advance(100);
  assert.equal(sent.length, 2_100 + 2_048);
});

test("the only attempt's refusal completes the call", async (t) => {
  const { client, sent } = await scripted(t);
  const call = observe(client.cancel(HOLD));
  await sent[0].refuse("HOLD_NOT_CONFIRMED");
  assert.deepEqual([call.error.code, call.error.isFinal], ["HOLD_NOT_CONFIRMED", false]);
  assert.equal(sent.length, 1);
});

test("a final refusal completes the call although an attempt is open", async (t) => {
  const { call, sent } = await overlap(t);
  await sent[1].refuse("HOLD_RELEASED", { isFinal: true });
  assert.deepEqual([call.error.code, call.error.isFinal], ["HOLD_RELEASED", true]);
});

test("a refusal is final once it is replayed to the follow-up", async (t) => {
  const { call, sent } = await overlap(t);
  await sent[1].refuse("SEAT_TAKEN");
  assert.equal(call.isDone, false);
  await sent[2].refuse("SEAT_TAKEN", { replayed: true });
  assert.deepEqual([call.error.code, call.error.isFinal], ["SEAT_TAKEN", true]);
});

test("after two marked refusals the call sends nothing, and the open attempt decides", async (t) => {
  const { call, sent, times, advance } = await refusedTwice(t);
  await advance(4_000);
  assert.deepEqual(times(), [0, 100, 100]);
  assert.deepEqual(each(sent, "to"), [LEADER, FOLLOWER, FOLLOWER]);
  assert.deepEqual(each(sent, "isMarked"), [false, true, true]);
  await sent[0].reply(CANCELLED);
  assert.equal(call.value.left, 0);
});

test("a remembered refusal ends the call when the open attempt has not run", async (t) => {
  const { call, sent } = await refusedTwice(t);
  await sent[0].refuse("NOT_LEADER");
  assert.equal(call.error.code, "HOLD_NOT_CONFIRMED");
});

test("a remembered refusal is an unknown outcome when the open attempt is lost", async (t) => {
  const { call, sent } = await refusedTwice(t);
  await sent[0].lose();
  assert.equal(call.error.kind, "unknown");
  assert.match(call.error.message, UNSETTLED);
});

test("a remembered refusal is an unknown outcome at the deadline", async (t) => {
  const { call, advance } = await refusedTwice(t);
  await advance(4_900);
  assert.match(call.error.message, UNSETTLED);
});

test("a lost attempt also counts for later calls, but not for ever", async (t) => {
  const { client, sent, answers, advance } = await refusedTwice(t);
  await sent[0].lose();
  answers.Pipeline = t.mock.fn(() => problem("HOLD_NOT_CONFIRMED"));
  const kinds = [];
  for (let call = 0; call < 5; call++) {
    kinds.push(await client.cancel(HOLD).catch((error) => error.kind));
    await advance(200_000);
  }
  assert.deepEqual(kinds, ["unknown", "unknown", "unknown", "unknown", "unknown"]);
  assert.equal(answers.Pipeline.mock.callCount(), 10);
  await assert.rejects(client.cancel(HOLD), { kind: "refused" });
});

test("an update stays in doubt if its resend cannot have its large file read", async (t) => {
  const { client, answers, advance } = await scripted(t);
  const request = { tripId: "coach", commandId: newId(), layout: parseLayout("x".repeat(4 << 20)) };
  const kindWith = async (read) => {
    answers.ReadLayout = () => read;
    const call = observe(client.updateTrip(request));
    await advance(5_000);
    return call.error.kind;
  };
  assert.equal(await kindWith(problem("UNAVAILABLE")), "unavailable");
  assert.equal(await kindWith({ layout: Layout.create() }), "unknown");
  assert.equal(await kindWith(problem("UNAVAILABLE")), "unknown");
});

test("any refusal completes a read", async (t) => {
  const { client, sent, advance } = await scripted(t);
  const call = observe(client.getHold(HOLD, { finalRefusal: true }));
  assert.equal(sent[0].isMarked, false);
  await advance(100);
  await sent[1].refuse("UNKNOWN_HOLD");
  assert.equal(call.error.code, "UNKNOWN_HOLD");
});

test("finalRefusal marks the first attempt, which does not count as lost", async (t) => {
  const { client, sent } = await scripted(t);
  const options = { finalRefusal: true };
  const part = { type: "holdBest", quantity: 1 };
  const calls = [
    client.hold({ ...HOLD, seats: ["1A"] }, options),
    client.holdBest({ ...HOLD, quantity: 1 }, options),
    client.holdQuantity({ ...HOLD, zone: "Standing", quantity: 1 }, options),
    client.holdGuarded({ ...HOLD, seats: ["1A"] }, options),
    client.joinWaitlist({ ...HOLD, quantity: 1 }, options),
    client.holdBundle({ bundleId: newId(), parts: [{ ...part, tripId: "coach" }] }, options),
    client.holdSeason({ name: "opera", bundleId: newId(), places: part }, options),
  ].map(observe);
  for (const attempt of [...sent]) await attempt.refuse("TRIP_NOT_FOUND");
  assert.deepEqual(each(sent, "isMarked"), Array(calls.length).fill(true));
  for (const { error } of calls) assert.deepEqual([error.kind, error.isFinal], ["refused", false]);
});

const ONCE = {
  setSeason: { name: "opera", tripIds: ["coach"] },
  addSeasonTrip: { name: "opera", tripId: "coach" },
  deleteSeason: { name: "opera" },
  resetGroup: { group: "billing", shard: 0, to: "end" },
  deleteGroup: "billing",
};

for (const [method, request] of Object.entries(ONCE)) {
  test(`${method} is not sent again while its attempt is open`, async (t) => {
    const { client, sent, views, advance } = await scripted(t);
    const call = observe(client[method](request));
    views[FOLLOWER] = view({ shards: [{ leader: 2n, term: 6n }] });
    await client.history();
    await advance(5_000);
    assert.deepEqual([call.error.kind, sent.length], ["unknown", 1]);
    assert.equal(sent[0].channel.isSuspect, true);
  });

  test(`${method} is repeated only after an attempt that has not run`, async (t) => {
    const { client, sent, advance } = await scripted(t);
    const call = observe(client[method](request));
    const unexecuted = ["NOT_LEADER", "OVERLOADED", "UNAVAILABLE", "SHUTTING_DOWN"];
    for (const failure of [
      Failure.notSent("connection refused"),
      ...unexecuted.map((code) => problem(code)),
    ]) {
      await sent.at(-1).reply(failure);
      await advance(250);
    }
    await sent.at(-1).lose();
    assert.deepEqual([call.error.kind, sent.length], ["unknown", 6]);
  });
}

test("a repeated call without an id or precondition gets no follow-up", async (t) => {
  const { client, sent } = await scripted(t);
  observe(client.setSeason(ONCE.setSeason));
  await sent[0].lose();
  const again = observe(client.setSeason(ONCE.setSeason));
  await sent[1].refuse("TRIP_NOT_FOUND");
  assert.deepEqual([again.error.kind, sent.length], ["unknown", 2]);
});

test("a guard does not repeat its background release once a payment has begun", async (t) => {
  const { client, answers, advance } = await scripted(t, { deadlineMs: 50 });
  const position = { shard: 0, index: 1n };
  const held = (state) => ({ $case: "held", value: { state, position, seats: [] } });
  let state = HoldState.HELD;
  let releases = 0;
  answers.Pipeline = (body) => {
    if (!guard.isDone) return problem("UNKNOWN_OUTCOME");
    if (PipelineCommand.decode(body).command.$case === "hold") return held(state);
    releases++;
    return problem("OVERLOADED");
  };
  const guard = observe(client.holdGuarded({ tripId: "coach", seats: ["1A"] }));
  await advance(5_000);
  const before = releases;
  assert.ok(before > 0);
  state = HoldState.PAYING;
  await advance(10_000);
  assert.equal(releases, before);
});

test("a call moves at once from an address of another cluster, and does not return", async (t) => {
  const { client, sent, times, views, advance } = await scripted(t);
  const call = observe(client.cancel(HOLD));
  views[LEADER] = view({ clusterId: "production" });
  await sent[0].refuse("UNAVAILABLE", { otherCluster: true });
  await sent[1].reply(CANCELLED);
  assert.deepEqual([call.isDone, times()], [true, [0, 0]]);
  await advance(20_000);
  observe(client.cancel(HOLD));
  await sent[2].reply(CANCELLED);
  views[LEADER] = view();
  await advance(250);
  observe(client.cancel(HOLD));
  assert.deepEqual(each(sent, "to"), [LEADER, FOLLOWER, FOLLOWER, LEADER]);
  assert.deepEqual(each(sent, "cluster"), Array(4).fill("first/staging"));
});

test("a call that only other clusters could serve names both", async (t) => {
  const { client, sent, views, advance } = await scripted(t);
  views[LEADER] = views[FOLLOWER] = view({ clusterId: "production" });
  await assert.rejects(client.history(), { kind: "unavailable" });
  const call = observe(client.cancel(HOLD));
  await advance(5_000);
  assert.deepEqual([call.error.kind, sent.length], ["unavailable", 0]);
  assert.match(call.error.message, /`staging`, but (leader|follower):1 .* `production`/);
});

test("an idle client learns a new cluster's uid soon, but only from an endpoint", async (t) => {
  const { client, sent, views, advance } = await scripted(t, {}, view({ clusterUid: "" }));
  views[LEADER] = view({ clusterUid: "other" });
  await advance(1_000);
  observe(client.cancel(HOLD));
  await sent[0].reply(CANCELLED);
  views[FOLLOWER] = view();
  await advance(2_000);
  observe(client.cancel(HOLD));
  assert.deepEqual(each(sent, "cluster"), ["/staging", "first/staging"]);
  assert.equal(sent[1].to, FOLLOWER);
});

test("another uid is adopted only from an endpoint, when no node has the known one", async (t) => {
  const { client, sent, views } = await scripted(t);
  const [down, own] = [Failure.notSent("connection refused"), view({ history: 7n })];
  const restore = { clusterUid: "second", originUid: "first", history: 8n };
  const restored = view({ ...restore, shards: [{ leader: 2n, term: 1n }] });
  const adopts = async (leader, endpoint) => {
    Object.assign(views, { [LEADER]: leader, [FOLLOWER]: endpoint });
    return (await client.history().catch(() => 7n)) === 8n;
  };
  assert.equal(await adopts(own, { ...restored, clusterUid: "third" }), false);
  assert.equal(await adopts(restored, down), false);
  assert.equal(await adopts(down, { ...restored, shardCount: 2 }), false);
  assert.equal(await adopts(down, { ...restored, clusterId: "production" }), false);
  assert.equal(await adopts(down, restored), true);
  observe(client.cancel(HOLD));
  await settle();
  assert.deepEqual([sent[0].to, sent[0].cluster], [FOLLOWER, "second/staging"]);
});

for (const [kind, fields, isFollowed, startsOnDrill = false] of [
  ["a restore of its backup", { originUid: "first", history: 6n }, true],
  ["another restore of its origin", { originUid: "origin", history: 6n }, true],
  ["an earlier restore", { originUid: "origin", history: 4n }, false],
  ["a new cluster", {}, false],
  ["a backup without an identity", { history: 6n }, false],
  ["a restore of another cluster", { originUid: "other", history: 6n }, false],
  ["a drill", { originUid: "origin", history: 6n, drill: true }, false],
  ["a drill that is starting", { clusterUid: "", history: 6n, drill: true }, false],
  ["the live cluster after a drill", { originUid: "origin", history: 6n }, false, true],
]) {
  test(`a client ${isFollowed ? "follows" : "does not follow"} ${kind}`, async (t) => {
    const own = view({ originUid: "origin", history: 5n, drill: startsOnDrill });
    const { client, sent, views, advance } = await scripted(t, undefined, own);
    views[LEADER] = views[FOLLOWER] = view({ clusterUid: "second", ...fields });
    if (!isFollowed) {
      await assert.rejects(client.history(), { message: /create a new client/ });
      views[LEADER] = views[FOLLOWER] = own;
    }
    // This has one periodic poll.
    await advance(11_000);
    observe(client.cancel(HOLD));
    await settle();
    assert.equal(sent[0].cluster, isFollowed ? "second/staging" : "first/staging");
  });
}

test("a restore is followed although it reported its history before its uid", async (t) => {
  const { client, sent, views } = await scripted(t);
  for (const clusterUid of ["", "second"]) {
    views[LEADER] = views[FOLLOWER] = view({ clusterUid, originUid: "first", history: 6n });
    assert.equal(await client.history(), 6n);
  }
  observe(client.cancel(HOLD));
  await settle();
  assert.equal(sent[0].cluster, "second/staging");
});

for (const closeTimeoutMs of [undefined, 200]) {
  const waitMs = closeTimeoutMs ?? 30_000;
  test(`closing gives up on an open guard after ${waitMs} ms`, async (t) => {
    const { client, advance } = await scripted(t, { closeTimeoutMs });
    const guard = client.guard(HOLD);
    const closing = observe(client.close());
    await advance(waitMs - 1);
    assert.equal(closing.isDone, false);
    await advance(1);
    assert.equal(closing.isDone, true);
    await assert.rejects(guard.confirm(), { message: "the client is closed" });
  });
}

test("a rebooking is sent once, and has a minute unless the call says otherwise", async (t) => {
  const { client, sent, advance } = await scripted(t);
  const request = { tripId: "trip", toTripIds: ["later"] };
  const calls = [client.rebook(request, { deadlineMs: 2_000 }), client.rebook(request)];
  const [short, long] = calls.map(observe);
  await advance(59_000);
  assert.deepEqual([short.error.kind, long.isDone], ["unknown", false]);
  await advance(1_000);
  assert.deepEqual([long.error.kind, sent.length], ["unknown", 2]);
});
