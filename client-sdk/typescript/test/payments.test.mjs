import assert from "node:assert/strict";
import { test } from "node:test";

import { newId } from "seatgrid";

import { observe, scripted, settle } from "./scripted.mjs";

/** Whether a guard goes on to release its hold after `end` has ended its client's payment. */
async function triesToRelease(t, end) {
  const script = await scripted(t);
  const { client, sent } = script;
  const guard = client.guard({ tripId: "t", holdId: newId(), seats: ["1A"] });
  observe(client.beginPayment(guard.held));
  await settle();
  await end(script);
  const before = sent.length;
  observe(guard[Symbol.asyncDispose]());
  await settle();
  return sent.length > before;
}

test("a guard keeps a hold whose payment has an unknown outcome", async (t) => {
  assert.equal(await triesToRelease(t, ({ advance }) => advance(6_000)), false);
});

test("a guard releases a hold whose payment was refused", async (t) => {
  assert.equal(await triesToRelease(t, ({ sent }) => sent[0].refuse("HOLD_CAP_REACHED")), true);
});
