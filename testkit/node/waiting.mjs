// Polling with a deadline.

import { setTimeout as sleep } from "node:timers/promises";

/** Returns the first truthy value of `probe`. The pauses between polls grow from 10 to 100 ms. */
export async function until(probe, { what = probe, timeoutMs = 60_000 } = {}) {
  const deadline = Date.now() + timeoutMs;
  for (let pause = 10; ; pause = Math.min(pause * 1.5, 100)) {
    const value = await probe();
    if (value) return value;
    if (Date.now() > deadline) throw new Error(`timed out waiting for ${what}`);
    await sleep(pause);
  }
}
