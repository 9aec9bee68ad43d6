// The shop under the default rate limits.

import assert from "node:assert/strict";
import { test } from "node:test";

import { useShop } from "./fixture.js";
import { eventually } from "./shop.js";

const { shop, visit } = useShop({ SEATGRID_EDGE__RATE_LIMITS__SCALE: "1" });

test("a purchase stays within the limits", async (t) => {
  const buyer = await visit(t, "/", { session: await shop.register() });
  const statuses = [];
  buyer.page.on("response", (response) => statuses.push(response.status()));
  await buyer.follow("Coach 101");
  await buyer.seat("1A").click();
  await buyer.press("Reserve");
  await buyer.pay();
  assert.ok(!statuses.includes(429));
});

test("after too many sign-in attempts the page says how long to wait", async (t) => {
  const buyer = await visit(t, "/sign-in");
  const alert = buyer.page.getByRole("alert").filter({ hasText: /./ });
  await eventually("the rate limit", async () => {
    await buyer.signIn("unknown@example.com");
    return (await alert.textContent()).startsWith("Too many attempts");
  });
  await buyer.assertSees(/try again in \d+ seconds/);
});
