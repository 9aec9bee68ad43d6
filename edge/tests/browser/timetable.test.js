// Selling an imported timetable, from the search to the confirmation e-mail.

import assert from "node:assert/strict";
import { existsSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";

import { useShop } from "./fixture.js";
import { PASSWORD, ROOT } from "./shop.js";

const { shop, visit } = useShop();
const NEXT_WEEK = new Date(Date.now() + 7 * 86_400_000).toISOString().slice(0, 10);

/** Imports next week's trips and returns one with intermediate stops. */
async function importTimetable(t) {
  let [feed, from] = [
    join(ROOT, "../shared/data/small-db-longdistance-2019/gtfs.zip"),
    "2019-04-04",
  ];
  if (!existsSync(feed)) {
    t.diagnostic(`using samples/gtfs, because the Deutsche Bahn feed is not at ${feed}`);
    [feed, from] = [join(ROOT, "samples/gtfs"), "2026-06-01"];
  }
  const layout = join(ROOT, "samples/layouts/train-ice-like.json");
  await shop.cli(["trip", "import", "gtfs", feed], {
    layout,
    from,
    days: 1,
    "shift-to": NEXT_WEEK,
  });
  await shop.publish(["--all"], { price: "19.90", "per-leg": "4", "zone-price": "First=39.90" });
  const shows = await shop.api(`/shows?starts_after=${NEXT_WEEK}T05:00:00Z`);
  return shows.find(
    ({ trip_id, stops }) => trip_id.includes("@") && stops.length > 2 && !stops[2].no_alighting,
  );
}

test("a buyer registers, reserves while another watches, pays and gets the e-mail", async (t) => {
  const show = await importTimetable(t);
  const buyer = await visit(t, "/");
  await buyer.assertSees("Sandbox shop");
  await buyer.audit("catalog");
  await buyer.submit("Search", { "Where to": show.title, Date: NEXT_WEEK });
  await buyer.page.locator(`a[href$="${show.id}"]`).click();
  await buyer.page.getByLabel("To", { exact: true }).selectOption({ value: "2" });
  await buyer.assertSees("Second · €27.90");
  await buyer.seat("21-11").click();
  await buyer.seat("21-12").click();
  await buyer.audit("train");
  const watcher = await visit(t, `/shows/${show.id}`);
  await watcher.seat("21-11", { disabled: false }).waitFor();

  await buyer.press("Reserve");
  await buyer.follow("Create an account");
  await buyer.assertSees("Already registered?");
  await buyer.audit("register");
  await buyer.submit("Create account", {
    "Full name": "Test Buyer",
    "E-mail address": "buyer@example.com",
    Password: PASSWORD,
  });
  await buyer.seat("21-12", { checked: true }).waitFor();
  await buyer.press("Reserve");
  await watcher.seat("21-11, Second, taken", { disabled: true }).waitFor();
  await buyer.assertSees("Review your order");
  await buyer.audit("review");
  await buyer.pay();
  await buyer.audit("confirmed");
  await watcher.seat("21-12, Second, taken", { disabled: true }).waitFor();

  const mail = await shop.mail("buyer@example.com", /Booking confirmed/);
  const seats = ["Coach 21, row 1, seat 11", "Coach 21, row 1, seat 12"];
  for (const text of [...seats, "55.80", show.stops[2].name]) {
    assert.ok(mail.text.includes(text), mail.text);
    await buyer.assertSees(text);
  }
  await watcher.page.goto(mail.link);
  await watcher.signIn("Buyer@Example.com");
  await watcher.assertSees("Booking confirmed");
});

test("search pages through one day in the shop's time zone", async (t) => {
  // In Berlin this day has 23 hours, from 23:00 to 22:00 UTC.
  const times = ["24T22:59", ...Array(10).fill("24T23:00"), "25T21:59", "25T22:00"];
  for (const time of times) {
    const stops = [{ name: "Quay", departure: `2040-03-${time}:00Z` }, { name: "Island" }];
    await shop.newShow({ title: "Shuttle", stops });
  }
  const buyer = await visit(t, "/");
  await buyer.submit("Search", { "Where to": "quay shuttle", Date: "2040-03-25" });
  await buyer.assertSees(/^11 results/);
  await buyer.assertSees("00:00");
  await buyer.follow("Next");
  await buyer.assertSees("Page 2 of 2");
  await buyer.assertSees("23:59");
  await buyer.submit("Search", { "Where to": "nowhere" });
  await buyer.assertSees("No trips or events found");
  await buyer.audit("no-results");
});

test("Swagger UI lists the routes without network access", async (t) => {
  const reader = await visit(t, "/");
  // Swagger UI resolves the whole document on the main thread, which is slow on a busy machine.
  reader.page.setDefaultTimeout(120_000);
  await reader.page.goto("/swagger");
  await reader.page.getByText("Hold seats, all or none").click();
  await reader.page.getByText("Idempotency-Key").waitFor();
  assert.equal(await reader.page.locator(".errors-wrapper").count(), 0);
});
