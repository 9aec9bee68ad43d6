// The seat map: layouts, legs, quantities and keyboard use.

import assert from "node:assert/strict";
import { readdirSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";

import { PHONE } from "./buyer.js";
import { useShop } from "./fixture.js";
import { ROOT, eventually, sampleLayout } from "./shop.js";

const { shop, visit } = useShop();

test("every seat of every sample layout is drawn once, in a place of its own", async (t) => {
  const buyer = await visit(t, "/");
  const { page } = buyer;
  // Only a part of the arena is drawn at a time; picker.test.js covers it.
  const files = readdirSync(join(ROOT, "samples/layouts"));
  for (const title of files.filter((name) => name !== "arena-50000.json")) {
    const show = await shop.newShow({ title, layout: await sampleLayout(title) });
    await page.goto(`/#/shows/${show.id}`);
    await page.getByRole("heading", { name: title, level: 1 }).waitFor();
    const drawn = page.locator("[data-seat]");
    await drawn.first().waitFor();
    const places = await drawn.evaluateAll((all) =>
      all.map((seat) => [seat.getAttribute("transform"), seat.dataset.seat]),
    );
    const { seats } = await shop.api(`/shows/${show.id}/seats`);
    assert.deepEqual(
      [...new Map(places).values()].sort(),
      seats.map(({ name }) => name).sort(),
      title,
    );
  }
});

test("a berth held for the first legs is on sale for the others", async (t) => {
  const show = await shop.show("night-7");
  await shop.hold(show, { seats: ["301-1L"], from_stop: 0, to_stop: 2 });
  const buyer = await visit(t, `/shows/${show.id}`);
  await buyer.seat("301-1L", { disabled: true }).waitFor();
  await buyer.page.getByLabel("From").selectOption({ value: "2" });
  await buyer.seat("301-1L, Sleeper, €109.00, lower berth").click();
  await buyer.audit("sleeper");
  await buyer.page.getByLabel("From").selectOption({ value: "1" });
  await buyer.assertSees("No longer available: Coach 301, row 1, seat L.");
});

test("a hall sells standing tickets by quantity", async (t) => {
  const show = await shop.show("concert-1");
  const buyer = await visit(t, `/shows/${show.id}`, { session: await shop.register() });
  await buyer.press("Zoom in");
  await buyer.seat("S-P40").click();
  await buyer.press("Zoom out");
  await buyer.page.getByRole("combobox", { name: "Section" }).selectOption({ index: 2 });
  await buyer.audit("hall");
  await buyer.press("Add a ticket: Standing");
  await buyer.assertSees("Your earlier selection was replaced");
  await buyer.press("Add a ticket: Standing");
  await buyer.press("Reserve");
  await buyer.pay();
  await buyer.assertSees("2 tickets · Standing");
  await buyer.assertSees("€50.00");
});

test("best available assigns seats in the zone, up to the ticket limit", async (t) => {
  const layout = await sampleLayout("double-deck-coach.json");
  const show = await shop.newShow({ layout, rules: { max_seats_per_buyer: 2 } });
  const buyer = await visit(t, `/shows/${show.id}`, { session: await shop.register() });
  for (let press = 0; press < 3; press++) await buyer.press("Add a ticket: Panorama");
  await buyer.assertSees("You can book up to 2 tickets");
  await buyer.audit("double-deck");
  await buyer.press("Reserve");
  await buyer.assertSees("Review your order");
  const order = await buyer.page.locator("main").innerText();
  assert.equal(new Set(order.match(/Upper deck, row 1, seat [A-D]/g)).size, 2, order);
});

test("a ticket can be bought with the keyboard alone", async (t) => {
  const show = await shop.newShow();
  const buyer = await visit(t, `/shows/${show.id}`, {
    session: await shop.register(),
    viewport: PHONE,
  });
  const focusAfter = async (key) => {
    await buyer.page.keyboard.press(key);
    return buyer.page.evaluate(() => {
      const element = document.activeElement.shadowRoot?.activeElement ?? document.activeElement;
      return element.ariaLabel ?? element.textContent;
    });
  };
  await buyer.seat("1A").waitFor();
  await buyer.page.getByLabel("A wheelchair place is needed").focus();
  const moves = [
    ["Tab", "1A"],
    ["End", "13B"],
    ["Home", "1A"],
    ["ArrowUp", "1A"],
    ["ArrowDown", "2A"],
    ["ArrowRight", "2B"],
    ["ArrowRight", "2C"],
    ["Space", "2C"],
  ];
  for (const [key, seat] of moves) assert.match(await focusAfter(key), RegExp(`^Seat ${seat},`));

  await shop.hold(show, { seats: ["2B"] });
  await buyer.seat("2B", { disabled: true }).waitFor();
  await focusAfter("ArrowLeft");
  assert.match(await focusAfter("Space"), /^Seat 2B, Standard, taken/);
  assert.doesNotMatch(await focusAfter("Tab"), /^Seat/);
  for (const label of ["Reserve", "Continue to payment", "Pay €20.00 (sandbox)"]) {
    await eventually(`the focus on ${label}`, async () => (await focusAfter("Tab")) === label);
    await buyer.page.keyboard.press("Enter");
  }
  await buyer.assertSees("Booking confirmed");
  assert.equal(await buyer.page.locator(":focus").textContent(), "Booking confirmed");
  await buyer.assertSees(/^2C$/);
});

test("the map follows other buyers and the sale's state from one stream", async (t) => {
  const show = await shop.newShow();
  const buyer = await visit(t, "/sign-in");
  const reads = [];
  buyer.page.on("request", (request) =>
    reads.push(
      ...(request.url().match(/(?<=\/api\/.*)(?:seating[\w/]*|availability|changes|plans)/) ?? []),
    ),
  );
  await buyer.page.goto(`/#/shows/${show.id}`);
  await buyer.seat("2A").click();
  await buyer.assertSees("50 left");
  const hold = await shop.hold(show, { seats: ["2A", "2B"] });
  await buyer.seat("2B", { disabled: true }).waitFor();
  await buyer.assertSees("No longer available: 2A.");
  await buyer.assertSees("48 left");
  await shop.api(`${hold}/release`, {});
  await buyer.seat("2B", { disabled: false }).click();
  await shop.api(`/trips/${show.trip_id}/sale`, { action: "freeze" });
  await buyer.assertSees("Sales are paused.");
  assert.deepEqual(reads, ["seating/stream", "plans"]);
});

test("a picker with `src` follows a show and only selects", async (t) => {
  const show = await shop.newShow();
  const buyer = await visit(t, "/sign-in");
  await buyer.page.getByRole("heading", { level: 1 }).waitFor();
  await buyer.page.evaluate(async (src) => {
    await import("/picker.js");
    const picker = document.createElement("seatgrid-picker");
    picker.setAttribute("src", src);
    document.querySelector("main").replaceChildren(picker);
  }, `/api/v1/shows/${show.id}/seating`);
  for (const name of ["2A", "2B"]) await buyer.seat(name).click();
  await shop.hold(show, { seats: ["2A"] });
  await buyer.assertSees("No longer available: Seat 2A.");
  assert.deepEqual(await buyer.page.locator("seatgrid-picker").evaluate((it) => it.selected), [
    "2B",
  ]);
  assert.equal(await buyer.page.getByRole("button", { name: "Reserve" }).count(), 0);
});

test("the map catches up after its stream could not connect", async (t) => {
  const show = await shop.newShow();
  const buyer = await visit(t, "/");
  await buyer.page.route("**/seating/stream*", (route) => route.abort());
  await buyer.page.goto(`/#/shows/${show.id}`);
  await buyer.assertSees("Reconnecting");
  await shop.hold(show, { seats: ["1A"] });
  await buyer.page.unrouteAll();
  await buyer.seat("1A", { disabled: true }).waitFor();
  await buyer.assertSees(/^Live$/);
});

test("an open page follows a vehicle swap", async (t) => {
  const show = await shop.newShow();
  const buyer = await visit(t, `/shows/${show.id}`);
  await buyer.seat("1A").click();
  const layout = { name: "Van", zones: [{ name: "Van" }], rows: [{ row: 70, pattern: "AB" }] };
  await shop.api(`/trips/${show.trip_id}/update`, { layout });
  await buyer.seat("70A, Van").waitFor();
  await buyer.assertSees("No longer available: 1A.");
});
