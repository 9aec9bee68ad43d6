import assert from "node:assert/strict";
import { after, test } from "node:test";

import { Client, newId, UnknownOutcomeError } from "seatgrid";

import { COACH, collect, listen, PATIENT, run, startNode, until } from "./node.mjs";

const { client, endpoint, proxy, open, stop } = await startNode();
after(stop);

async function openTrip() {
  const tripId = `trip-${newId()}`;
  await client.openTrip({ tripId, layout: COACH });
  return tripId;
}

const stateOf = async (held) => (await client.getHold(held)).state;
const turn = () => new Promise((resolve) => setImmediate(resolve));

/** Fails if the script does not exit by itself. */
function runScript(body) {
  const script = `import { Client } from "seatgrid"; ${body}`;
  return run(process.execPath, ["--input-type=module", "-e", script], { timeout: 60_000 });
}

test("an abort before the command is sent rejects with the signal's reason", async () => {
  const tripId = await openTrip();
  const abort = new AbortController();
  const call = client.hold({ tripId, seats: ["1A"] }, { signal: abort.signal });
  abort.abort("changed my mind");
  await assert.rejects(call, (reason) => reason === "changed my mind");
  await client.hold({ tripId, seats: ["1A"] });
});

test("an abort after the command is sent is an unknown outcome with the id to resend", async () => {
  const tripId = await openTrip();
  const abort = new AbortController();
  proxy.dropReplies();
  const call = client.hold({ tripId, seats: ["1A"] }, { signal: abort.signal });
  await turn();
  abort.abort("too slow");
  const error = await call.catch((error) => error);
  proxy.reset();
  assert.ok(error instanceof UnknownOutcomeError);
  assert.equal(error.cause, "too slow");
  await client.hold({ tripId, seats: ["1A"], holdId: error.id });
  const holds = await collect(client.listHolds({ tripId }));
  assert.deepEqual([holds.length, holds[0].holdId], [1, error.id]);
});

test("calls past the limit are rejected, and closing waits for the others", async () => {
  const tripId = await openTrip();
  const small = await open({ window: 1, maxPendingCalls: 3 });
  const hold = () => small.holdBest({ tripId, quantity: 1 });
  const calls = [hold(), hold(), hold()];
  await assert.rejects(hold(), { kind: "overloaded", retryable: true });
  await small.close();
  assert.equal(new Set((await Promise.all(calls)).map(({ seats }) => seats[0])).size, 3);
  await assert.rejects(hold(), { kind: "invalid", message: "the client is closed" });
});

test("withHold releases after an error, and keeps a paying or confirmed hold", async () => {
  const request = { tripId: await openTrip(), seats: ["1A"] };
  let held;
  const fail = (isPaying) => async (guard) => {
    held = guard.held;
    if (isPaying) await guard.beginPayment();
    throw new Error("timed out");
  };
  await assert.rejects(client.withHold(request, fail(false)), /timed out/);
  assert.equal(await stateOf(held), "RELEASED");
  await assert.rejects(client.withHold({ ...request, seats: ["2A"] }, fail(true)), /timed out/);
  assert.equal(await stateOf(held), "PAYING");
  const confirm = (guard) => guard.confirm().then(() => guard.held);
  assert.equal(await stateOf(await client.withHold(request, confirm)), "CONFIRMED");
});

test("an aborted guarded hold is released before the client closes", async () => {
  const [own, abort] = [await open(), new AbortController()];
  const request = { tripId: await openTrip(), holdId: newId(), seats: ["1A"] };
  const call = own.holdGuarded(request, { signal: abort.signal });
  abort.abort();
  await assert.rejects(call, { name: "AbortError" });
  await own.close();
  assert.equal(await stateOf(request), "RELEASED");
});

test("a watch ends on break, close and abort, also while it waits", async () => {
  const tripId = await openTrip();
  const first = client.watch({ tripId });
  for await (const event of first) {
    if (event.type === "change") break;
    await client.hold({ tripId, seats: ["1A"] });
  }
  assert.equal((await first.next()).done, true);
  const query = { tripId, fromVersion: first.version, incarnation: first.incarnation };
  const abort = new AbortController();
  const [closed, aborted] = [client.watch(query), client.watch(query, { signal: abort.signal })];
  await client.hold({ tripId, seats: ["1B"] });
  for (const watch of [closed, aborted]) {
    assert.deepEqual((await watch.next()).value.change.seatNumbers, [1]);
  }
  const waiting = [closed.next(), aborted.next()];
  await turn();
  abort.abort();
  await Promise.all([assert.rejects(waiting[1], { name: "AbortError" }), closed.close()]);
  assert.equal((await waiting[0]).done, true);
});

test("a consumer redelivers what is not committed, and hands over on close", async () => {
  const tripId = await openTrip();
  const own = await open();
  const consumer = await own.consumer({ group: "billing", start: "end", leaseMs: 600_000 });
  const commands = ["1A", "1B"].map((seat) => ({ type: "hold", seats: [seat] }));
  await client.batch({ tripId, commands });
  const next = async () => (await consumer.next()).value;
  (await next()).abandon();
  const whole = await next();
  assert.equal(whole.changes.length, 2);
  await whole.commit(1);
  const rest = await next();
  assert.deepEqual([rest.changes[0].tripId, rest.changes[0].seats], [tripId, ["1B"]]);
  await own.close();
  assert.ok(rest.revoked.aborted);
  await assert.rejects(rest.commit(), { code: "GROUP_FENCED" });
  for await (const delivery of await client.consumer({ group: "billing" })) {
    assert.equal(delivery.changes[0].offset, rest.changes[0].offset);
    break;
  }
  const reset = await client.resetGroup({ group: "billing", shard: rest.shard, to: "end" });
  assert.equal(reset.offset, (await client.describeFeed())[rest.shard].endOffset);
  assert.equal(await client.deleteGroup("billing"), true);
});

test("an idle client with an extending guard lets the process exit, without warnings", async () => {
  const tripId = await openTrip();
  const { stderr } = await runScript(`
    const client = await Client.connect("${endpoint}", ${JSON.stringify(PATIENT)});
    await client.holdGuarded({ tripId: "${tripId}", seats: ["1A"] }, { autoExtendMs: 600000 });
    const { signal } = new AbortController();
    const read = () => client.getTrip({ tripId: "${tripId}" }, { signal });
    await Promise.all(Array.from({ length: 20 }, read));`);
  assert.equal(stderr, "");
  assert.equal((await client.getTrip({ tripId })).totals.held, 1);
});

test("closing a client ends its subscriptions and lets the process exit", async () => {
  const { stdout } = await runScript(`
    const client = await Client.connect("${endpoint}", ${JSON.stringify(PATIENT)});
    const watch = client.watch({ tripId: "${await openTrip()}" });
    await watch.next();
    const consumer = await client.consumer({ group: "exit", start: "end" });
    const waiting = [watch, consumer, await client.tailFeed("end")].map((each) => each.next());
    await client.close();
    console.log((await Promise.all(waiting)).every(({ done }) => done));`);
  assert.equal(stdout, "true\n");
});

test("connecting to a node that never answers fails and leaves no socket", async (t) => {
  const sockets = [];
  const { server, port } = await listen((socket) => sockets.push(socket.resume()));
  t.after(() => server.close());
  for (const tls of [undefined, {}]) {
    const options = { tls, deadlineMs: 200, connectTimeoutMs: 200 };
    await assert.rejects(Client.connect(`127.0.0.1:${port}`, options), { kind: "unavailable" });
  }
  await until(() => sockets.length > 0 && sockets.every((socket) => socket.destroyed));
});

test("calls that time out unsent do not exhaust the retry budget", async () => {
  const layout = { name: "Field", zones: [{ name: "Standing", capacity: 10_000 }] };
  const tripId = "field";
  await client.openTrip({ tripId, layout });
  const own = await open({ attemptTimeoutMs: 2_000, window: 100 });
  const hold = () => own.holdQuantity({ tripId, zone: "Standing", quantity: 1 });
  const calls = Array.from({ length: 10_000 }, hold);
  // Blocks the event loop past the attempt timeout, before the pipeline has connected.
  Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 2_000);
  await Promise.all(calls);
  await own.close();
  assert.equal((await client.getTrip({ tripId })).totals.held, 10_000);
});
