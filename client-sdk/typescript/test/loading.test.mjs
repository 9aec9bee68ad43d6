import assert from "node:assert/strict";
import { test } from "node:test";

import { newId } from "seatgrid";

import { LoadBookingsRequest } from "../dist/generated/seatgrid/v1/management.js";
import { Code, Problem } from "../dist/generated/seatgrid/v1/types.js";
import { observe, problem, scripted, settle } from "./scripted.mjs";

const bookings = Array.from({ length: 1_001 }, (_, at) => ({ holdId: newId(), seats: [`${at}`] }));
const loaded = (count) => ({ results: Array(count).fill({ fence: 7n, existed: false }) });

test("a load is sent in parts, and has a result for each booking", async (t) => {
  const { client, answers } = await scripted(t);
  const taken = { results: [{ problem: Problem.create({ code: Code.SEAT_TAKEN }) }] };
  answers.LoadBookings = (body) =>
    LoadBookingsRequest.decode(body).bookings.length === 1_000 ? loaded(1_000) : taken;
  const results = await client.loadBookings({ tripId: "t", bookings });
  assert.deepEqual(
    results.map(({ holdId }) => holdId),
    bookings.map(({ holdId }) => holdId),
  );
  assert.deepEqual([results[0].fence, results[1_000].error.code], [7n, "SEAT_TAKEN"]);
});

test("a load that stops halfway does not report that nothing ran", async (t) => {
  const { client, answers } = await scripted(t);
  const replies = [loaded(1_000), problem("PERMISSION_DENIED")];
  answers.LoadBookings = () => replies.shift();
  await assert.rejects(client.loadBookings({ tripId: "t", bookings }), { kind: "unknown" });
});

for (const whileClosed of [false, true]) {
  test(`a closed cluster is a refusal, with whileClosed: ${whileClosed}`, async (t) => {
    const { client, sent } = await scripted(t, { whileClosed });
    const call = observe(client.hold({ tripId: "t", seats: ["1A"] }));
    await settle();
    assert.equal(sent[0].isWhileClosed, whileClosed);
    await sent[0].refuse("CLUSTER_CLOSED");
    assert.deepEqual([call.error.kind, call.error.code], ["refused", "CLUSTER_CLOSED"]);
  });
}
