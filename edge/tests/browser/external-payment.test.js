// Paying on the page of an external provider, with the sample adapter.

import { spawn } from "node:child_process";
import { once } from "node:events";
import { join } from "node:path";
import { test } from "node:test";

import { freePort } from "../../../testkit/node/ports.mjs";
import { useShop } from "./fixture.js";
import { ROOT, eventually } from "./shop.js";

const SECRET = "a test secret of more than thirty-two bytes";
const port = await freePort();
const adapterUrl = `http://127.0.0.1:${port}`;
const { shop, visit } = useShop({
  SEATGRID_EDGE__PAYMENTS__PROVIDER: "external",
  SEATGRID_EDGE__EXTERNAL__URL: adapterUrl,
  SEATGRID_EDGE__EXTERNAL__SECRET: SECRET,
});

async function startAdapter(t) {
  const script = join(ROOT, "samples/payment-adapter/adapter.py");
  const adapter = spawn("python3", [script, `--shop-url=${shop.url}`, `--port=${port}`], {
    cwd: shop.dir,
    env: { PATH: process.env.PATH, ADAPTER_SECRET: SECRET },
    stdio: "ignore",
  });
  const closed = once(adapter, "close");
  t.after(() => {
    adapter.kill();
    return closed;
  });
  await eventually("the adapter", () => fetch(adapterUrl).catch(() => null));
}

test("a buyer returns from the provider's page after a decline and after paying", async (t) => {
  await startAdapter(t);
  const [show, session] = await Promise.all([shop.newShow(), shop.register()]);
  const request = { show_id: show.id, seats: ["1A"] };
  const { id } = await shop.api("/bookings/reserve", request, session.access_token);
  const buyer = await visit(t, `/bookings/${id}`, { session });
  await buyer.press("Continue to payment");
  await buyer.assertSees("You pay on our payment provider's page");
  await buyer.audit("external-payment");
  await buyer.follow("Pay €20.00");
  await buyer.press("decline");
  await buyer.assertSees("The demo bank declined.");

  await buyer.press("Try again");
  await buyer.follow("Pay €20.00");
  await buyer.press(/^pay$/);
  await buyer.assertSees("Booking confirmed");
  await buyer.page.waitForURL(new RegExp(`#/bookings/${id}$`));
});
