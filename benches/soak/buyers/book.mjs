// Like book.py, with the SDK whose path is the first argument.
import { argv, stdout } from "node:process";
import { setTimeout } from "node:timers/promises";

const [sdk, endpoint, ...trips] = argv.slice(2);
const { Client } = await import(sdk);
const client = await Client.connect(endpoint);
for (;;) {
  for (const tripId of trips) {
    const began = Date.now() / 1000;
    const held = await client.holdBest({ tripId, quantity: 1 });
    await client.confirm(held);
    stdout.write(`${tripId} ${held.holdId} ${began} ${Date.now() / 1000}\n`);
    await setTimeout(10);
  }
}
