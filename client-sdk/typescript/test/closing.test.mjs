// How closing treats open guards.

import assert from "node:assert/strict";
import { after, test } from "node:test";

import typescript from "typescript";

import { PATIENT, run, startNode } from "./node.mjs";
import { fixtures } from "./support.mjs";

const { client, endpoint, open, stop } = await startNode();
const { openTrip, stateOf } = fixtures(client);
after(stop);

/** Longer than any test, so that a close that waits in vain fails it. */
const UNLIMITED = { closeTimeoutMs: 2 ** 30 };
const LIMIT = { timeout: 60_000 };
const CLOSED = { message: "the client is closed" };

test("closing waits for a checkout, and accepts only its calls", LIMIT, async () => {
  const [own, tripId] = [await open(UNLIMITED), await openTrip()];
  const checkout = own.withHold({ tripId, seats: ["1A"] }, async (guard) => {
    await guard.extend(60_000);
    await guard.beginPayment();
    await assert.rejects(own.hold({ tripId, seats: ["1B"] }), CLOSED);
    await assert.rejects(own.holdGuarded({ tripId, seats: ["1B"] }), CLOSED);
    return guard.confirm();
  });
  await own.close();
  assert.equal((await checkout).state, "CONFIRMED");
});

test("every way to end a guard lets closing go on", LIMIT, async () => {
  const [own, tripId] = [await open(UNLIMITED), await openTrip()];
  const guard = async () => own.guard(await own.holdBest({ tripId, quantity: 1 }));
  const guards = [await guard(), await guard(), await guard(), await guard()];
  await assert.rejects(own.holdGuarded({ tripId, seats: ["none"] }), { kind: "refused" });
  const closing = own.close();
  await guards[0].confirm();
  await guards[1].release();
  guards[2].detach();
  await assert.rejects(guards[2].confirm(), CLOSED);
  await guards[3][Symbol.asyncDispose]();
  await closing;
  const states = await Promise.all(guards.map(({ held }) => stateOf(held)));
  assert.deepEqual(states, ["CONFIRMED", "RELEASED", "HELD", "RELEASED"]);
});

test("closing inside a guard's scope waits only for the other guards", LIMIT, async () => {
  const [own, tripId] = [await open(UNLIMITED), await openTrip()];
  const other = await own.holdGuarded({ tripId, seats: ["1A"] });
  let entered;
  const isClosing = new Promise((resolve) => (entered = resolve));
  const closing = own.withHold({ tripId, seats: ["1B"] }, () =>
    own.withHold({ tripId, seats: ["1C"] }, () => Promise.all([own.close(), entered()])),
  );
  await isClosing;
  await other.beginPayment();
  await other.confirm();
  await closing;
});

test("the block of `await using` is a guard's scope, and its caller is not", async () => {
  const options = JSON.stringify({ ...PATIENT, ...UNLIMITED });
  const source = `
    import { Client } from "seatgrid";
    const connect = () => Client.connect("${endpoint}", ${options});
    const request = (seat) => ({ tripId: "${await openTrip()}", seats: [seat] });
    const [first, second] = [await connect(), await connect()];
    let onPaying;
    const paying = new Promise((resolve) => (onPaying = resolve));
    async function checkout() {
      await using guard = await first.holdGuarded(request("1A"));
      onPaying();
      await guard.beginPayment();
      console.log((await guard.confirm()).state);
    }
    const sale = checkout();
    await paying;
    await Promise.all([first.close(), sale]);
    {
      await using guard = await second.holdGuarded(request("1B"));
      await second.close();
    }
    console.log("closed");`;
  const compilerOptions = { target: "ES2022", module: "ES2022" };
  const { outputText } = typescript.transpileModule(source, { compilerOptions });
  const args = ["--input-type=module", "-e", outputText];
  const { stdout } = await run(process.execPath, args, { timeout: 60_000 });
  assert.equal(stdout, "CONFIRMED\nclosed\n");
});
