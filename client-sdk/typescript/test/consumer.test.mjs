// A consumer's check for lost changes, on a controlled clock.

import assert from "node:assert/strict";
import { test } from "node:test";

import * as pb from "../dist/generated/seatgrid/v1/feed.js";
import { FOLLOWER, LEADER, observe, problem, scripted, view } from "./scripted.mjs";

const LOST = problem("CURSOR_EXPIRED", { field: "history", available: 900n });
const FENCED = problem("GROUP_FENCED", { isFinal: true });

/** Returns a consumer that has delivered offset 18, and has then lost its only shard. */
async function formerOwner(t) {
  const script = await scripted(t);
  const { client, answers, advance } = script;
  const feed = { isFree: true, checked: [], check: pb.ReadFeedResponse.create() };
  const change = { offset: 18n, change: { position: {}, legs: {} } };
  answers.DescribeFeed = () => pb.DescribeFeedResponse.create({ shards: [{ shard: 0 }] });
  answers.UpdateGroup = () =>
    feed.isFree ? pb.UpdateGroupResponse.create({ group: { offset: 18n } }) : FENCED;
  answers.ReadFeed = (body) => {
    const { from, maxChanges, waitMs } = pb.ReadFeedRequest.decode(body);
    if (waitMs > 0) return pb.ReadFeedResponse.create({ changes: [change], nextOffset: 19n });
    feed.checked.push([from.at.value, maxChanges]);
    return feed.check;
  };
  const consumer = await client.consumer({ group: "billing", leaseMs: 4_000 });
  const { value: delivery } = await consumer.next();
  feed.isFree = false;
  await advance(3_000);
  assert.equal(delivery.revoked.aborted, true);
  feed.checked.length = 0;
  return { ...script, feed, consumer, next: observe(consumer.next()) };
}

test("a consumer that claims a shard reports a lost change instead of delivering", async (t) => {
  const { feed, next, advance } = await formerOwner(t);
  Object.assign(feed, { isFree: true, check: LOST });
  await advance(1_000);
  const { kind, lostHistory, firstOffset } = next.error;
  assert.deepEqual([kind, lostHistory, firstOffset], ["cursor_expired", true, 900n]);
  assert.deepEqual(feed.checked[0], [19n, 1]);
});

test("a consumer without a shard checks when the history id grows", async (t) => {
  const { client, feed, next, views, advance } = await formerOwner(t);
  feed.check = LOST;
  await advance(3_000);
  assert.deepEqual([next.isDone, feed.checked], [false, []]);
  views[LEADER] = views[FOLLOWER] = view({ history: 1n });
  await client.history();
  await advance(1_000);
  assert.equal(next.error.lostHistory, true);
});

test("an offset that is merely no longer retained is no loss", async (t) => {
  const { feed, next, advance } = await formerOwner(t);
  Object.assign(feed, { isFree: true, check: problem("CURSOR_EXPIRED") });
  await advance(1_000);
  assert.deepEqual([next.value.value.changes.length, feed.checked.length], [1, 1]);
});

test("nothing is delivered until a failed check has been repeated", async (t) => {
  const { feed, next, advance } = await formerOwner(t);
  Object.assign(feed, { isFree: true, check: problem("UNAVAILABLE") });
  await advance(12_000);
  assert.equal(next.isDone, false);
  feed.check = pb.ReadFeedResponse.create();
  await advance(1_000);
  assert.equal(next.value.value.changes.length, 1);
});

test("a consumer's claim is sent again after a lost attempt", async (t) => {
  const { client, sent, answers, advance } = await scripted(t);
  answers.DescribeFeed = () => pb.DescribeFeedResponse.create({ shards: [{ shard: 0 }] });
  observe(client.consumer({ group: "billing" }));
  await advance(0);
  await sent[0].lose();
  await advance(10);
  const attempts = sent.map(({ rpc, isMarked }) => `${rpc} ${isMarked}`);
  assert.deepEqual(attempts, ["UpdateGroup false", "UpdateGroup true"]);
});
