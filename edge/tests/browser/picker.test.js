// The picker on another origin than the edge, which runs without the shop.

import assert from "node:assert/strict";
import { test } from "node:test";

import { PHONE } from "./buyer.js";
import { useShop } from "./fixture.js";
import { assertLines, reserve, useSite } from "./picker-site.js";
import { eventually, sampleLayout } from "./shop.js";

const { shop, visit } = useShop({}, { gatewayOnly: true });
const { newTrip, open } = useSite({ shop, visit });

async function focusAfter(page, key) {
  await page.keyboard.press(key);
  return page.evaluate(() => document.activeElement.shadowRoot.activeElement.ariaLabel);
}

test("the map follows other buyers, also after a lost connection", async (t) => {
  const trip = await newTrip("coach-50.json");
  const { buyer, page, show } = await open(t, trip, { attributes: { vehicle: "", theme: "auto" } });
  await buyer.seat("2A").click();
  const hold = await shop.hold(trip, { seats: ["2A"] });
  await buyer.assertSees("No longer available: Seat 2A.");
  await buyer.seat("2A, Standard, taken", { disabled: true, checked: false }).waitFor();
  await shop.api(`${hold}/release`, {});
  await buyer.seat("2A", { disabled: false }).waitFor();

  await page.route("**/stream*", (route) => route.abort());
  await page.reload();
  await show();
  await buyer.assertSees("Reconnecting…");
  await shop.hold(trip, { seats: ["3A"] });
  await page.unrouteAll();
  await page.getByText("Reconnecting…").waitFor({ state: "hidden" });
  await buyer.seat("3A", { disabled: true }).waitFor();

  const layout = { name: "Van", zones: [{ name: "Van" }], rows: [{ row: 70, pattern: "AB" }] };
  await shop.api(`/trips/${encodeURIComponent(trip.trip_id)}/update`, { layout });
  await buyer.seat("70B, Van").waitFor();
});

test("a table is chosen whole, and a refusal offers a valid choice", async (t) => {
  const rules = { whole_units: true, no_single_gaps: true };
  const { buyer, held } = await open(t, await newTrip("curved-theatre.json", { rules }));
  await buyer.seat("T1-2").click();
  await buyer.assertSees("These 6 seats are sold together.");
  await buyer.seat("S-A7").click();
  await buyer.assertSees("The most you can choose is 6.");
  await buyer.seat("T1-5", { checked: true }).click();
  await buyer.assertSees("Nothing selected yet.");

  await buyer.seat("S-A7").click();
  await buyer.press(/^Reserve$/);
  await buyer.assertSees("would leave a single empty seat");
  assert.deepEqual(await held(), []);
  await buyer.press(/^Choose Stalls, row A, seat [68] instead$/);
  await buyer.assertSees("Time left");
  assert.match(`${await held()}`, /^S-A[68]$/);
});

test("holds add up on the chosen legs, survive a reload and are released", async (t) => {
  const stops = ["Aix", "Bern", "Chur"].map((name) => ({ name }));
  const trip = await newTrip("double-deck-coach.json", { stops });
  await shop.hold(trip, { seats: ["U2A"], from_stop: 0, to_stop: 1 });
  const { buyer, page, holds, held, show } = await open(t, trip, { attributes: { vehicle: "" } });
  await buyer.seat("U2A", { disabled: true }).waitFor();
  await buyer.seat("U2B, Standard, €30.00").waitFor();
  await page.getByLabel("From").selectOption("Bern");
  await buyer.seat("U2A, Standard, €25.00").click();
  await reserve(buyer);
  for (let press = 0; press < 2; press++) await buyer.press("Add a ticket: Panorama");
  await reserve(buyer);
  assert.match(`${await held()}`, /^U1[A-D],U1[A-D],U2A$/);
  assert.deepEqual([...new Set((await holds()).map((hold) => hold.from_stop))], [1]);

  await page.reload();
  await show();
  await buyer.seat("U2A, Standard, reserved for you", { checked: true }).waitFor();
  assert.equal(await page.getByLabel("From").inputValue(), "1");
  await buyer.press("Release");
  await buyer.seat("U2A", { disabled: false, checked: false }).waitFor();
  assert.deepEqual(await held(), []);
  const counts = await page.evaluate(() => window.events.map(({ holds }) => holds.length > 0));
  assert.deepEqual(counts, [true, false]);
});

test("the buyer and the page are told when a hold has ended", async (t) => {
  const trip = await newTrip("coach-50.json");
  const { buyer, page, holds } = await open(t, trip);
  await buyer.seat("2A").click();
  await reserve(buyer);
  const [{ hold_id }] = await holds();
  await shop.api(`/trips/${encodeURIComponent(trip.trip_id)}/holds/${hold_id}/release`, {});
  await buyer.assertSees("Your reservation has ended.");
  await buyer.seat("2A", { disabled: false, checked: false }).waitFor();
  const types = await page.evaluate(() => window.events.map(({ type }) => type));
  assert.deepEqual(types, ["hold", "expire", "hold"]);
});

test("the buyer is told of a new price, new seats and a deleted trip", async (t) => {
  const layout = { name: "Van", zones: [{ name: "Van" }], rows: [{ row: 1, pattern: "ABCD" }] };
  const trip = await newTrip(layout);
  const path = `/trips/${encodeURIComponent(trip.trip_id)}`;
  await shop.request("PUT", `${path}/classes/saver`, { limit: 2, rank: 1 });
  await shop.request("PUT", `${path}/classes/flex`, { rank: 2 });
  const prices = [{ class: "saver", amount: 1000 }, { amount: 3000 }];
  const grant = { trips: [{ trip_id: trip.trip_id, prices }], cheapest_class: true };
  const { buyer, page, holds, held } = await open(t, trip, { grant });
  const notice = (hasText) => page.getByRole("status").filter({ hasText }).waitFor();
  const events = () => page.evaluate(() => window.events.splice(0));
  await buyer.seat("1A").click();
  await reserve(buyer);
  assert.equal(await page.getByRole("status", { includeHidden: true }).textContent(), "");
  await buyer.seat("1B").click();
  // The class shrinks while the request is under way.
  const overtake = async (route) => {
    await shop.request("PUT", `${path}/classes/saver`, { limit: 1 });
    await route.continue();
  };
  await page.route("**/cart", overtake, { times: 1 });
  await reserve(buyer);
  await notice("Your reservation costs €40.00 instead of €20.00.");
  await buyer.seat("1C").click();
  await reserve(buyer);

  await events();
  await shop.api(`${path}/update`, { layout: { ...layout, rows: [{ row: 7, pattern: "ABC" }] } });
  await notice(/You now have: .*7.*A; .*7.*B; .*7.*C\.$/);
  const [{ type, holds: reseated }] = await events();
  assert.deepEqual([type, reseated.flatMap(({ seats }) => seats).sort()], ["hold", await held()]);

  await shop.request("DELETE", `${path}?force=true`);
  await notice("These tickets are no longer available.");
  await page.getByRole("timer").waitFor({ state: "hidden" });
  await newTrip(layout, trip);
  await notice("Your reservation has ended.");
  assert.deepEqual((await events()).map(({ type }) => type).sort(), ["error", "expire", "hold"]);
  await buyer.seat("1A").click();
  await reserve(buyer);
  await page.getByRole("timer").waitFor();
  await shop.api(`${path}/holds/${(await holds())[0].hold_id}/confirm`, {});
  await page.locator("seatgrid-picker").evaluate((picker) => picker.refresh());
  await page.getByRole("timer").waitFor({ state: "hidden" });
  await buyer.seat("1A, Van, reserved for you").waitFor();
});

test("a selection is priced in the class that has room for all of it", async (t) => {
  const zones = [{ name: "Van" }, { name: "Aisle", capacity: 5 }];
  const trip = await newTrip({ name: "Van", zones, rows: [{ row: 1, pattern: "ABCDE" }] });
  const path = `/trips/${encodeURIComponent(trip.trip_id)}`;
  await shop.request("PUT", `${path}/classes/saver`, { limit: 3, rank: 1 });
  await shop.request("PUT", `${path}/classes/flex`, { rank: 2 });
  const prices = [{ class: "saver", amount: 1000 }, { amount: 3000 }];
  const trips = [{ trip_id: trip.trip_id, prices }];
  const { buyer, page, holds } = await open(t, trip, { grant: { trips, cheapest_class: true } });
  const shows = (name, ...lines) => assertLines(page, name, ...lines);
  for (const name of ["1A", "1B", "1C"]) await buyer.seat(name).click();
  const seats = (price, ...names) => names.map((name) => `Seat ${name} ${price}`);
  await shows("Your selection", ...seats("€10.00", "1A", "1B", "1C"), "Total €30.00");
  await shop.hold(trip, { seats: ["1E"], fare_class: "saver" });
  await shows("Your selection", ...seats("€30.00", "1A", "1B", "1C"), "Total €90.00");

  // The seats use the class up before the standing place is held.
  await buyer.seat("1C").click();
  await buyer.press("Add a ticket: Aisle");
  const cheap = [...seats("€10.00", "1A", "1B"), "1 × Aisle €30.00", "Total €50.00"];
  await shows("Your selection", ...cheap);
  await reserve(buyer);
  assert.deepEqual((await holds()).map((it) => it.fare_class).sort(), ["flex", "saver"]);

  // A third seat leaves the held places in their classes.
  await buyer.seat("1C").click();
  await shows("Your selection", "Seat 1C €30.00");
  await reserve(buyer);
  await buyer.assertSees("€80.00");
  assert.equal(await page.getByRole("status", { includeHidden: true }).textContent(), "");

  const fixed = await open(t, trip, { grant: { trips, fare_class: "flex" } });
  await fixed.buyer.seat("1D, Van, €30.00").waitFor();
});

test("the countdown ends with the hold", async (t) => {
  const rules = { min_hold_ttl_ms: 1000, default_hold_ttl_ms: 5000 };
  const { buyer, page } = await open(t, await newTrip("coach-50.json", { rules }));
  await buyer.seat("2A").click();
  await reserve(buyer);
  await buyer.assertSees("Your reservation has ended.");
  await page.getByRole("timer").waitFor({ state: "hidden" });
});

test("an arena is used by keyboard and by touch, with few seats in the DOM", async (t) => {
  // Eight stands of 500 seats are a large plan too. bench/picker.js opens the whole arena.
  const arena = JSON.parse(await sampleLayout("arena-50000.json"));
  const [sections, zones] = [arena.sections.slice(0, 8), arena.zones.slice(0, 1)];
  const trip = await newTrip({ ...arena, sections, zones });
  const { buyer, page, held } = await open(t, trip, { viewport: PHONE, hasTouch: true });
  const seats = page.locator("[data-seat]");
  const section = page.getByRole("button", { name: "Section 101, 500 free, €25.00" });
  await section.waitFor();
  assert.equal(await seats.count(), 0);
  await page.getByRole("button", { name: "Show the whole plan" }).focus();
  assert.match(await focusAfter(page, "Tab"), /^Section \d+, 500 free/);
  assert.match(await focusAfter(page, "Home"), /^Section 101,/);
  assert.match(await focusAfter(page, "ArrowLeft"), /^Section 102,/);
  assert.match(await focusAfter(page, "Enter"), /^Section 102, row 1, seat 1, Sideline, €25.00/);
  assert.match(await focusAfter(page, "End"), /^Section 102, row 20, seat 25,/);
  assert.match(await focusAfter(page, "ArrowUp"), /^Section 102, row 19, seat 25,/);
  await page.keyboard.press("Space");
  assert.ok((await seats.count()) < 600);
  assert.match(await focusAfter(page, "Escape"), /^Section 102, 500 free/);

  await section.tap();
  await buyer.seat("101-10-13").tap();
  const width = async () => (await buyer.seat("101-10-13").boundingBox()).width;
  const before = await width();
  assert.ok(before >= 24, `${before} px`);
  await pinch(page, await buyer.seat("101-10-13").boundingBox());
  await eventually("the pinch to zoom in", async () => (await width()) > before * 1.5);
  await reserve(buyer);
  assert.deepEqual(await held(), ["101-10-13", "102-19-25"]);
  await buyer.press("Show the whole plan");
  await page.getByRole("button", { name: "Section 101, 499 free" }).waitFor();
  await buyer.audit("picker-arena");
});

async function pinch(page, { x, y }) {
  const devtools = await page.context().newCDPSession(page);
  const send = (type, reach) => {
    const touchPoints = reach ? [x - reach, x + reach].map((x, id) => ({ x, y, id })) : [];
    return devtools.send("Input.dispatchTouchEvent", { type, touchPoints });
  };
  await send("touchStart", 40);
  for (const reach of [60, 80]) await send("touchMove", reach);
  await send("touchEnd");
}

test("the wheel zooms, and a drag pans without selecting", async (t) => {
  const { buyer, page } = await open(t, await newTrip("curved-theatre.json"));
  const seat = buyer.seat("S-F12");
  await seat.click();
  const start = await seat.boundingBox();
  for (let turn = 0; turn < 3; turn++) await page.mouse.wheel(0, -150);
  await eventually("the zoom", async () => (await seat.boundingBox()).width > start.width * 3);
  await seat.hover();
  const box = await seat.boundingBox();
  await page.mouse.down();
  await page.mouse.move(box.x + box.width / 2 - 100, box.y + box.height / 2, { steps: 3 });
  await page.mouse.up();
  assert.ok(Math.abs((await seat.boundingBox()).x - (box.x - 100)) < 2);
  assert.deepEqual(await page.locator("seatgrid-picker").evaluate((it) => it.selected), ["S-F12"]);
});

test("labels stay text, and texts and colours can be replaced", async (t) => {
  const markup = `<img src=x id=m>{row}$&`;
  const layout = {
    name: markup,
    zones: [{ name: markup }, { name: "__proto__", capacity: 5 }],
    shapes: [{ kind: "stage", label: markup, at: [0, -80], size: [200, 40] }],
    rows: [{ row: 1, label: markup, pattern: "AB" }],
  };
  const { buyer, page } = await open(t, await newTrip(layout), { attributes: { theme: "dark" } });
  await buyer.seat("1A").click();
  await buyer.press("Add a ticket: __proto__");
  await buyer.assertSees("1 × __proto__");
  assert.equal(await page.locator(".stage").textContent(), markup);
  await page.locator("seatgrid-picker").evaluate((picker) => {
    picker.texts = { row: "Reihe {row}", seat: "Platz {seat}", hold: "<b>Sichern</b>" };
    picker.style.setProperty("--seatgrid-accent", "rgb(255, 200, 0)");
    document.body.style.cssText = "background: black; color: white";
  });
  await buyer.assertSees(`Reihe ${markup}, Platz A`);
  const hold = page.getByRole("button", { name: "<b>Sichern</b>" });
  assert.equal(
    await hold.evaluate((it) => getComputedStyle(it).backgroundColor),
    "rgb(255, 200, 0)",
  );
  assert.equal(await page.locator("img, b").count(), 0);
  await buyer.audit("picker-dark");
});

test("an invalid token is reported", async (t) => {
  const { buyer, page } = await open(t, await newTrip("coach-50.json"), {
    attributes: { token: "sgp_x" },
  });
  await buyer.assertSees("Your session has ended.");
  assert.deepEqual(await page.evaluate(() => window.events.map(({ code }) => code)), [
    "UNAUTHORIZED",
  ]);
});
