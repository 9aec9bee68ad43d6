// The sample site, as it is now and as it was released.

import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { mkdtemp, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { test } from "node:test";

import { Buyer } from "./buyer.js";
import { useShop } from "./fixture.js";
import { VAN, assertLines, openTrip, reserve, startSample, tripPath } from "./picker-site.js";
import { ROOT } from "./shop.js";

const RELEASE = "6334dc4";
const { shop, visit } = useShop({}, { gatewayOnly: true });

async function soldSeats(trip) {
  const { bookings } = await shop.api(`${tripPath(trip)}/manifest`);
  return bookings.flatMap(({ seats }) => seats).sort();
}

test("the released site sells a seat and standing places", async (t) => {
  assert.equal((await fetch(shop.url)).status, 404);
  const directory = await mkdtemp(join(tmpdir(), "seatgrid-sample-"));
  t.after(() => rm(directory, { recursive: true }));
  for (const name of ["index.html", "server.mjs"]) {
    const file = execFileSync("git", ["show", `${RELEASE}:samples/picker/${name}`], { cwd: ROOT });
    await writeFile(join(directory, name), file);
  }
  const trip = await openTrip(shop, "curved-theatre.json");
  const buyer = await visit(t, await startSample(t, shop, trip, directory));
  await buyer.seat("S-C12, Stalls, row C, seat 12, Premium, €25.00").click();
  await buyer.page.locator(".standing").click();
  await buyer.press("Add a ticket: Standing");
  await buyer.assertSees("€75.00");
  await reserve(buyer);
  await buyer.assertSees(/^Time left: \d+:\d\d$/);
  await buyer.press("Buy");
  await buyer.assertSees(/^Booked: (S-C12, 2 × Standing|2 × Standing, S-C12)$/);
  assert.deepEqual(await soldSeats(trip), ["S-C12"]);
});

test("the site keeps its cart over a reload and Back from the checkout", async (t) => {
  const trip = await openTrip(shop, "curved-theatre.json");
  const buyer = await visit(t, await startSample(t, shop, trip));
  const { page } = buyer;
  for (const name of ["S-C12", "S-C13"]) await buyer.seat(name).click();
  await page.getByLabel("Ticket type: Stalls, row C, seat 13").selectOption("child");
  await buyer.press("Add a ticket: Standing");
  await reserve(buyer);
  await page.reload();
  await buyer.seat("S-C12, reserved for you").waitFor();
  await buyer.audit("picker-sample");
  await buyer.press("Buy");
  await buyer.assertSees("Pay €65.00");
  await buyer.audit("picker-sample-checkout");

  await page.goBack();
  await buyer.press("Remove Stalls, row C, seat 12");
  await buyer.seat("S-C12", { checked: false }).waitFor();
  await buyer.press("Buy");
  await buyer.press("Pay €40.00");
  await buyer.assertSees("Booked");
  await buyer.assertSees("Stalls, row C, seat 13");
  assert.deepEqual(await soldSeats(trip), ["S-C13"]);
  await buyer.follow("Buy more tickets");
  await buyer.seat("S-C13, taken").waitFor();
});

test("the site's tabs share the cart, and an outdated checkout is refused", async (t) => {
  const trip = await openTrip(shop, VAN);
  const url = await startSample(t, shop, trip);
  const first = await visit(t, url);
  await first.seat("1A").click();
  await reserve(first);
  await first.press("Buy");
  await first.assertSees("Pay €25.00");
  const second = await Buyer.open(first.page.context(), url);
  await second.seat("1B").click();
  await reserve(second);

  await first.press("Pay €25.00");
  await first.assertSees("Your reservation has changed.");
  const lines = ["Seat 1A €25.00", "Seat 1B €25.00", "Total €50.00"];
  await assertLines(first.page, "Reserved for you", ...lines);
  assert.deepEqual(await soldSeats(trip), []);

  // The page renews a token that the edge refuses.
  const [{ value: id }] = await first.page.context().cookies();
  await shop.request("DELETE", `/picker-tokens/${id}`);
  const renewal = first.page.waitForResponse("**/token");
  await first.page.locator("seatgrid-picker").evaluate((picker) => picker.refresh());
  await renewal;
  await first.press("Buy");
  await first.press("Pay €50.00");
  await first.assertSees("Booked");
  assert.deepEqual(await soldSeats(trip), ["1A", "1B"]);
});
