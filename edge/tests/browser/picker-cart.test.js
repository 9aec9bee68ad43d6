// The picker shows and changes the cart that the edge keeps.

import assert from "node:assert/strict";
import { test } from "node:test";

import { Buyer } from "./buyer.js";
import { useShop } from "./fixture.js";
import { VAN, assertLines, reserve, tripPath, useSite } from "./picker-site.js";
import { eventually } from "./shop.js";

const { shop, visit } = useShop({}, { gatewayOnly: true });
const { siteUrl, newTrip, open } = useSite({ shop, visit });

const assertHeld = (page, ...lines) => assertLines(page, "Reserved for you", ...lines);
const events = (page) =>
  page.evaluate(() => window.events.splice(0).map((it) => it.code ?? it.type));
const focused = (page) => page.evaluate(() => document.activeElement.localName);

test("every tab shows the cart, and a stale one cannot change it", async (t) => {
  const { buyer, page, held, show } = await open(t, await newTrip(VAN));
  const tab = await Buyer.open(page.context(), siteUrl());
  await show(tab.page);
  await buyer.seat("1A").click();
  await tab.seat("1A").click();
  await reserve(buyer);
  await tab.assertSees("Your reservation has been updated.");
  await tab.assertSees("Nothing selected yet.");
  for (const name of ["1B", "1C"]) await tab.seat(name).click();
  await reserve(tab);
  await assertHeld(page, "Seat 1A €25.00", "Seat 1B €25.00", "Seat 1C €25.00", "Total €75.00");
  await tab.press("Remove Seat 1B");
  await assertHeld(page, "Seat 1A €25.00", "Seat 1C €25.00", "Total €50.00");
  assert.deepEqual(await events(page), ["hold", "hold", "hold"]);

  await page.route("**/session", (route) => route.abort());
  await tab.seat("1D").click();
  await reserve(tab);
  await buyer.press("Release");
  await buyer.assertSees("Your reservation has changed in the meantime.");
  await assertHeld(page, "Seat 1A €25.00", "Seat 1C €25.00", "Seat 1D €25.00", "Total €75.00");
  assert.deepEqual(await held(), ["1A", "1C", "1D"]);
  assert.deepEqual(await events(page), ["hold", "CART_CHANGED"]);
});

test("a change whose replies are lost acts once", async (t) => {
  const { buyer, page, cart } = await open(t, await newTrip(VAN));
  const lose = (times) =>
    page.route("**/cart", (route) => route.fetch().then(() => route.abort()), { times });
  await buyer.press("Add a ticket: Aisle");
  await lose(1);
  await reserve(buyer);
  await assertHeld(page, "1 × Aisle €25.00");
  assert.deepEqual(await events(page), ["hold"]);

  await buyer.press("Add a ticket: Aisle");
  await buyer.seat("1A").click();
  await lose(3);
  await reserve(buyer);
  await buyer.seat("1A, reserved for you").waitFor();
  assert.ok((await events(page)).includes("NETWORK"));
  assert.equal(await page.getByRole("status", { includeHidden: true }).textContent(), "");
  assert.equal((await cart()).places.length, 3);
});

test("a frozen cart can be reopened, and an ended token renewed", async (t) => {
  const { buyer, page, picker, path, held } = await open(t, await newTrip(VAN));
  await buyer.seat("1A").click();
  await reserve(buyer);
  await shop.api(`${path}/checkout`, await picker.evaluate((it) => ({ version: it.cart.version })));
  await buyer.assertSees("Your reservation is in checkout");
  await buyer.seat("1B", { disabled: true }).waitFor();
  assert.equal(
    await page.getByRole("button", { name: /^(Release|Reserve|Remove Seat)/ }).count(),
    0,
  );
  assert.equal(
    await picker.evaluate((it) => it.release().catch(({ code }) => code)),
    "CART_FROZEN",
  );
  await shop.api(`${path}/reopen`, {});
  await picker.evaluate((it) => it.refresh());
  await buyer.seat("1B").click();
  await reserve(buyer);

  // The buyer of a site that ends the token at checkout sees no error while paying.
  await events(page);
  const refusal = page.waitForResponse((response) => response.status() === 401);
  await shop.request("DELETE", path);
  await (await refusal).finished();
  await buyer.seat("1C").click();
  assert.deepEqual(await events(page), []);
  await buyer.press(/^Reserve$/);
  await buyer.assertSees("Your session has ended.");
  const { token } = await shop.api(`${path}/renew`, {});
  await picker.evaluate((it, token) => it.setAttribute("token", token), token);
  await buyer.seat("1A, reserved for you").waitFor();
  await reserve(buyer);
  assert.deepEqual(await held(), ["1A", "1B", "1C"]);
});

test("a standing place that the server releases is reported", async (t) => {
  const trip = await newTrip(VAN);
  const { buyer, page, holds } = await open(t, trip);
  await buyer.press("Add a ticket: Aisle");
  await reserve(buyer);
  await shop.api(`${tripPath(trip)}/holds/${(await holds())[0].hold_id}/release`, {});
  await buyer.assertSees("Your reservation has ended.");
  assert.deepEqual(await events(page), ["hold", "expire", "hold"]);
  await buyer.seat("1A").click();
  await reserve(buyer);
  await assertHeld(page, "Seat 1A €25.00");
});

test("clicks hold and release places, also faster than the edge answers", async (t) => {
  const attributes = { "hold-on-click": "" };
  const { buyer, page, held } = await open(t, await newTrip(VAN), { attributes });
  let answer;
  const delay = new Promise((resolve) => (answer = resolve));
  await page.route("**/cart", (route) => delay.then(() => route.continue()), { times: 1 });
  for (const name of ["1A", "1B", "1C"]) await buyer.seat(name).click();
  await buyer.press("Add a ticket: Aisle");
  answer();
  await buyer.seat("1B, reserved for you").click();
  await buyer.seat("1B", { checked: false }).waitFor();
  await buyer.press("Remove a ticket: Aisle");
  await assertHeld(page, "Seat 1A €25.00", "Seat 1C €25.00", "Total €50.00");
  assert.deepEqual(await held(), ["1A", "1C"]);
  assert.deepEqual([...new Set(await events(page))], ["hold"]);
});

test("a second click undoes one that the edge has not answered yet", async (t) => {
  const attributes = { "hold-on-click": "" };
  const { buyer, page, cart } = await open(t, await newTrip(VAN), { attributes });
  /** Runs `then` while the edge's reply to `first` is held back, and awaits `requests` replies. */
  const overtake = async (first, then, requests) => {
    let [isSent, isHeldBack, replies] = [false, true, 0];
    await page.route("**/cart", async (route) => {
      const response = await route.fetch();
      isSent = true;
      await eventually("the later clicks", () => !isHeldBack);
      await route.fulfill({ response });
      replies++;
    });
    await first();
    await eventually("the request", () => isSent);
    await then();
    isHeldBack = false;
    await eventually("the replies", () => replies === requests);
    await page.unrouteAll();
    const { places, due } = await cart();
    return [places.map(({ label }) => label), due];
  };
  const click = () => buyer.seat("1A").click();
  const space = () => buyer.seat("1B").press("Space");
  const [more, fewer] = ["Add", "Remove"].map((it) => () => buyer.press(`${it} a ticket: Aisle`));
  assert.deepEqual(await overtake(click, click, 2), [[], 0]);
  assert.deepEqual(await overtake(space, space, 2), [[], 0]);
  assert.deepEqual(await overtake(more, fewer, 2), [[], 0]);
  await buyer.seat("1A", { disabled: false }).waitFor();
  assert.deepEqual(await overtake(click, () => click().then(click), 1), [["1A"], 2500]);
  await buyer.seat("1A, reserved for you").waitFor();
  assert.deepEqual(await overtake(click, click, 2), [["1A"], 2500]);
  assert.deepEqual(await overtake(more, more, 2), [["1A", "Aisle", "Aisle"], 7500]);
  await assertHeld(page, "Seat 1A €25.00", "2 × Aisle €50.00", "Total €75.00");
  assert.deepEqual(await overtake(fewer, fewer, 2), [["1A"], 2500]);
  assert.deepEqual([...new Set(await events(page))], ["hold"]);
});

test("a page holds and releases with methods, and gets the labels", async (t) => {
  const trip = await newTrip({ ...VAN, rows: [{ row: 6, label: "D", pattern: "ABC" }] });
  await shop.hold(trip, { seats: ["6C"] });
  const { picker, cart, holds } = await open(t, trip, { attributes: { "map-only": "" } });
  const outcomes = await picker.evaluate(async (picker) => {
    const outcome = (promise) =>
      promise.then(
        ({ places }) => places.map(({ label }) => label).sort(),
        ({ code }) => code,
      );
    const first = await outcome(picker.hold({ seats: ["6A"], quantities: { Aisle: 1 } }));
    picker.selected = ["6B"];
    return [
      first,
      await outcome(picker.hold()),
      await outcome(picker.hold({ seats: ["6C"] })),
      await outcome(picker.hold({ quantities: { Aisle: -1 } })),
      await outcome(picker.release("6C")),
      await outcome(picker.release(["6A", picker.cart.places.find(({ seat }) => !seat).id])),
      picker.holds[0].seat_labels,
    ];
  });
  const [a, b] = ["Row D, seat A", "Row D, seat B"];
  const refusals = ["SEAT_TAKEN", "VALIDATION_ERROR", "VALIDATION_ERROR"];
  assert.deepEqual(outcomes, [["Aisle", a], ["Aisle", a, b], ...refusals, [b], [b]]);
  assert.deepEqual((await holds())[0].seat_labels, [b]);
  assert.deepEqual(await picker.evaluate((it) => it.release()), await cart());
  assert.deepEqual(await holds(), []);
});

test("each place has a ticket type, and a zone can be off sale", async (t) => {
  const zones = [...VAN.zones, { name: "Crew" }];
  const rows = ["Van", "Crew"].map((zone, index) => ({ row: index + 1, zone, pattern: "AB" }));
  const trip = await newTrip({ ...VAN, zones, rows });
  const prices = [{ amount: 3000 }, { zone: "Van", ticket_type: "child", amount: 1000 }];
  const grant = {
    trips: [{ trip_id: trip.trip_id, prices, not_for_sale: ["Crew"] }],
    ticket_types: [{ name: "adult", label: "Adult" }, { name: "child" }],
  };
  const { buyer, page, picker, cart } = await open(t, trip, { grant });
  await buyer.seat("2A, Crew, not for sale", { disabled: true }).waitFor();
  assert.equal(await page.getByRole("button", { name: "Crew" }).count(), 0);
  for (const name of ["1A", "1B"]) await buyer.seat(name).click();
  await page.getByLabel("Ticket type: Seat 1B").selectOption({ label: "child · €10.00" });
  await assertLines(page, "Your selection", "Seat 1A €30.00", "Seat 1B €10.00", "Total €40.00");
  await reserve(buyer);
  await page.getByLabel("Ticket type: Seat 1A").focus();
  await page.keyboard.press("ArrowDown");
  await assertHeld(page, "Seat 1A €10.00", "Seat 1B €10.00", "Total €20.00");
  assert.equal(
    await page.locator("select:focus").getAttribute("aria-label"),
    "Ticket type: Seat 1A",
  );
  await picker.evaluate((it) => it.setTicketType("1B", "adult"));
  const { places, total } = await cart();
  assert.deepEqual([places.map((it) => it.ticket_type), total], [["child", "adult"], 4000]);
});

test("the buyer is told how many places a fare has left, and of seats apart", async (t) => {
  const trip = await newTrip(VAN);
  await shop.hold(trip, { seats: ["1B", "1C", "1D"] });
  await shop.request("PUT", `${tripPath(trip)}/classes/saver`, { limit: 2, rank: 1 });
  const { buyer, held } = await open(t, trip, { grant: { fare_class: "saver" } });
  for (let press = 0; press < 3; press++) await buyer.press("Add a ticket: Aisle");
  await buyer.press(/^Reserve$/);
  await buyer.assertSees("Only 2 left at this fare.");
  for (let press = 0; press < 3; press++) await buyer.press("Remove a ticket: Aisle");
  for (let press = 0; press < 2; press++) await buyer.press("Add a ticket: Van");
  await reserve(buyer);
  await buyer.assertSees("These seats are not next to each other: Seat 1A; Seat 1E.");
  assert.deepEqual(await held(), ["1A", "1E"]);
});

test("a buyer who cannot remove one place is told what to do", async (t) => {
  const trip = await newTrip(VAN);
  const { buyer, picker, held } = await open(t, trip);
  await picker.evaluate((it) => it.hold({ seats: ["1A", "1B"] }));
  await shop.api(`${tripPath(trip)}/sale`, { action: "freeze" });
  await buyer.press("Remove Seat 1A");
  await buyer.assertSees("You can keep your reservation or release all of it.");
  await picker.evaluate((it) => it.hold({ seats: ["1C"] }).catch(() => {}));
  await buyer.assertSees("The sale is paused.");
  assert.deepEqual(await held(), ["1A", "1B"]);
  await buyer.press("Release");
  await eventually("the release", async () => (await held()).length === 0);
});

test("a child's price without a zone is not shown for a zone that has its own", async (t) => {
  const zones = [...VAN.zones, { name: "VIP" }];
  const rows = ["Van", "VIP"].map((zone, index) => ({ row: index + 1, zone, pattern: "AB" }));
  const trip = await newTrip({ ...VAN, zones, rows });
  const prices = [
    { amount: 3000 },
    { zone: "VIP", amount: 9000 },
    { ticket_type: "child", amount: 1000 },
  ];
  const ticket_types = [{ name: "adult" }, { name: "child" }];
  const grant = { trips: [{ trip_id: trip.trip_id, prices }], ticket_types };
  const { buyer, page, cart } = await open(t, trip, { grant });
  for (const name of ["1A", "2A"]) await buyer.seat(name).click();
  await page.getByLabel("Ticket type: Seat 1A").selectOption({ label: "child · €10.00" });
  await page.getByLabel("Ticket type: Seat 2A").selectOption({ label: "child · €90.00" });
  await reserve(buyer);
  await eventually("the cart", async () => (await cart()).total === 10_000);
});

test("a reseating that changes the ticket type names the new price", async (t) => {
  const zones = [...VAN.zones, { name: "Car" }];
  const rows = ["Van", "Car"].map((zone, index) => ({ row: index + 1, zone, pattern: "AB" }));
  const trip = await newTrip({ ...VAN, zones, rows });
  const prices = [
    { ticket_type: "adult", amount: 3000 },
    { zone: "Van", ticket_type: "child", amount: 1000 },
  ];
  const ticket_types = [{ name: "adult" }, { name: "child" }];
  const grant = { trips: [{ trip_id: trip.trip_id, prices }], ticket_types };
  const { buyer, picker, holds } = await open(t, trip, { grant });
  await picker.evaluate((it) => it.hold({ seats: ["1A"], ticketType: "child" }));
  const [{ hold_id }] = await holds();
  await shop.api(`${tripPath(trip)}/holds/${hold_id}/swap`, { give: ["1A"], take: ["2A"] });
  await buyer.assertSees("Your reservation costs €30.00 instead of €10.00.");
});

test("a table is offered only within the limit, named once and released whole", async (t) => {
  const trip = await newTrip("curved-theatre.json", { rules: { whole_units: true } });
  const { zone } = await shop.api(`${tripPath(trip)}/seats/T1-1`);
  const { buyer, page, picker, held } = await open(t, trip, { attributes: { max: 4 } });
  for (let press = 0; press < 2; press++) await buyer.press(`Add a ticket: ${zone}`);
  await buyer.press(/^Reserve$/);
  await buyer.assertSees("The most you can choose is 4.");
  assert.equal(await page.getByRole("button", { name: /^Choose/ }).count(), 0);
  await picker.evaluate((it) => it.removeAttribute("max"));
  await buyer.press(/^Reserve$/);
  await buyer.press(/^Choose [^;]*Table \d \(6 seats\) instead$/);
  await buyer.assertSees("Time left");
  assert.equal((await held()).length, 6);
  await buyer.press(/^Remove .*seat 3$/);
  await eventually("the release", async () => (await held()).length === 0);
});

test("another trip clears the notice and reports the empty lists", async (t) => {
  const [trip, other] = [await newTrip(VAN), await newTrip(VAN)];
  const grant = { trips: [trip, other].map(({ trip_id }) => ({ trip_id })) };
  const { buyer, page, picker } = await open(t, trip, { grant });
  await buyer.seat("1A").click();
  await reserve(buyer);
  const layout = { ...VAN, rows: [{ row: 7, pattern: "AB" }] };
  await shop.api(`${tripPath(trip)}/update`, { layout });
  await buyer.assertSees("You now have: Seat 7");
  const reported = await picker.evaluate((picker, trip) => {
    const next = (type) =>
      new Promise((resolve) => picker.addEventListener(type, ({ detail }) => resolve(detail)));
    const both = Promise.all([next("seatgrid-select"), next("seatgrid-hold")]);
    picker.setAttribute("trip", trip);
    return both;
  }, other.trip_id);
  assert.deepEqual(reported, [{ seats: [], quantities: {} }, { holds: [] }]);
  await buyer.seat("1A", { checked: false }).waitFor();
  assert.equal(await page.getByRole("status", { includeHidden: true }).textContent(), "");
});

test("the focus stays in the picker when its button disappears", async (t) => {
  const { buyer, page } = await open(t, await newTrip(VAN));
  for (const name of ["1A", "1B"]) await buyer.seat(name).click();
  await reserve(buyer);
  for (const name of ["Remove Seat 1A", "Release"]) {
    await page.getByRole("button", { name }).press("Enter");
    await page.getByRole("button", { name }).waitFor({ state: "hidden" });
    assert.equal(await focused(page), "seatgrid-picker");
  }
});
