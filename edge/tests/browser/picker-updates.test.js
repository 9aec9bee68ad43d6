// An open picker while its trip's seats, zones and stops change.

import assert from "node:assert/strict";
import { test } from "node:test";

import { useShop } from "./fixture.js";
import { assertLines, reserve, tripPath, useSite } from "./picker-site.js";

const { shop, visit } = useShop({}, { gatewayOnly: true });
const { open } = useSite({ shop, visit });

// These names are so long that seats are named after the section's position, such as S2-A-1.
const [LEFT, RIGHT, MIDDLE] = ["Left", "Right", "Middle"].map(
  (side) => `${side} side of the upper deck saloon`,
);
const SECTIONS = { [LEFT]: "Stalls", [RIGHT]: "VIP" };
const STOPS = ["Bonn", "Mainz", "Ulm", "Linz"];
const PRICES = [{ amount: 2000 }, { zone: "VIP", amount: 9000 }];

const seatList = (sections) =>
  [
    "Section,Row,Seat,Zone",
    ...Object.entries(sections).map(([name, zone]) => `${name},A,1-4,${zone}`),
  ].join("\n");
const stopsOf = (names) => names.map((name) => ({ name }));
const status = (page) => page.getByRole("status", { includeHidden: true }).textContent();
const ride = (page) => page.locator("[part=stops] option:checked").allTextContents();

async function openPicker(t, entry = {}, attributes = {}) {
  const trip = { trip_id: crypto.randomUUID() };
  await shop.api("/trips", { ...trip, layout: seatList(SECTIONS), stops: stopsOf(STOPS) });
  const grant = { trips: [{ ...trip, prices: PRICES, ...entry }], buyer_id: "ada" };
  const update = (fields) => shop.api(`${tripPath(trip)}/update`, fields);
  return { ...(await open(t, trip, { grant, attributes })), trip, update };
}

test("a selection stays only if it is the same seat at the same price", async (t) => {
  const { buyer, page, update, cart } = await openPicker(t);
  for (const name of ["S1-A-1", "S2-A-2"]) await buyer.seat(name).click();
  await update({ layout: seatList({ [LEFT]: "Stalls", [RIGHT]: "Premium" }) });
  await buyer.seat("S2-A-2, Premium, €90.00", { checked: true }).waitFor();
  assert.equal(await status(page), "");

  await update({ layout: seatList({ [LEFT]: "Stalls", [MIDDLE]: "Premium", [RIGHT]: "Premium" }) });
  await buyer.assertSees(`Please choose again instead of: ${RIGHT}, row A, seat 2.`);
  await assertLines(page, "Your selection", `${LEFT}, row A, seat 1 €20.00`);
  await buyer.audit("picker-deselected");
  await reserve(buyer);
  assert.equal((await cart()).due, 2000);
});

test("a picker starts with the stops that are not closed", async (t) => {
  const trip = { trip_id: crypto.randomUUID() };
  const stops = stopsOf(STOPS);
  stops[0].no_boarding = stops[3].no_alighting = true;
  await shop.api("/trips", { ...trip, layout: seatList(SECTIONS), stops });
  const { buyer, page, held } = await open(t, trip);
  await buyer.seat("S1-A-1").click();
  assert.deepEqual(await ride(page), ["Mainz", "Ulm"]);
  await reserve(buyer);
  assert.deepEqual(await held(), ["S1-A-1"]);
});

test("Reserve is refused if an update overtakes it", async (t) => {
  const { buyer, page, update, held } = await openPicker(t);
  await buyer.seat("S2-A-2").click();
  const overtake = async (route) => {
    await update({ layout: seatList({ [MIDDLE]: "Stalls", ...SECTIONS }) });
    await route.continue();
  };
  await page.route("**/cart", overtake, { times: 1 });
  await reserve(buyer);
  await buyer.assertSees("The seating or the stops have changed.");
  await page.waitForFunction(() => window.events.some(({ code }) => code === "NAMES_CHANGED"));
  assert.deepEqual(await held(), []);
});

for (const source of ["buyer", "attributes", "token"])
  test(`a ride from the ${source} keeps its stops`, async (t) => {
    const entry = source === "token" ? { from_stop: 1, to_stop: 2 } : {};
    const attributes = source === "attributes" ? { from: 1, to: 2 } : {};
    const { buyer, page, update, cart } = await openPicker(t, entry, attributes);
    if (source === "buyer")
      for (const [label, stop] of Object.entries({ From: "Mainz", To: "Ulm" })) {
        const loaded = page.waitForResponse(/seating/);
        await page.getByRole("combobox", { name: label }).selectOption(stop);
        await loaded;
      }
    await page.waitForFunction(
      () => document.querySelector("seatgrid-picker").availability?.to === 2,
    );
    await buyer.seat("S1-A-1").click();
    await update({ stops: stopsOf(["Essen", ...STOPS]) });
    await page.getByRole("option", { name: "Essen" }).waitFor({ state: "attached" });
    assert.deepEqual([await ride(page), await status(page)], [["Mainz", "Ulm"], ""]);
    await reserve(buyer);
    const [{ origin, destination }] = (await cart()).places;
    assert.deepEqual([origin, destination], ["Mainz", "Ulm"]);
  });

test("a ride that loses a stop drops the selection", async (t) => {
  const { buyer, page, update } = await openPicker(t, {}, { from: 1, to: 2 });
  await buyer.seat("S1-A-1").click();
  await update({ stops: stopsOf(["Bonn", "Ulm", "Linz"]) });
  await buyer.assertSees("Your stops have changed.");
  await buyer.assertSees("Nothing selected yet.");
  assert.deepEqual(await ride(page), ["Bonn", "Linz"]);
});

test("held seats are unchanged for the buyer when only their names shift", async (t) => {
  const { buyer, page, update } = await openPicker(t);
  await buyer.seat("S2-A-2").click();
  await reserve(buyer);
  const layout = seatList({ [MIDDLE]: "Stalls", ...SECTIONS });
  await update({ layout, stops: stopsOf(["Essen", ...STOPS]) });
  await buyer.seat("S3-A-2, reserved for you").waitFor();
  await assertLines(page, "Reserved for you", `${RIGHT}, row A, seat 2 €90.00`);
  assert.deepEqual([await ride(page), await status(page)], [["Bonn", "Linz"], ""]);
});

test("merged zones are not sold until the token has new terms", async (t) => {
  const { buyer, page, update, trip, path } = await openPicker(t);
  await buyer.seat("S2-A-2").click();
  await reserve(buyer);
  const layout = seatList({ [LEFT]: "Stalls", [RIGHT]: "Stalls" });
  await update({ layout, zone_mapping: { VIP: "Stalls" } });
  await buyer.assertSees("cannot be bought until their prices are updated");
  await buyer.seat("S2-A-1, not for sale", { disabled: true }).waitFor();
  await assertLines(page, "Reserved for you", `${RIGHT}, row A, seat 2 `);

  const trips = [{ ...trip, prices: [{ amount: 5000 }] }];
  const terms = { trips, currency: "EUR", max_places: 6, buyer_id: "ada" };
  await shop.api(`${path}/renew`, { terms });
  await buyer.seat("S2-A-1, €50.00", { disabled: false }).waitFor();
  await assertLines(page, "Reserved for you", `${RIGHT}, row A, seat 2 €50.00`);
});
