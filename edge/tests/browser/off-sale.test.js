// Tickets without a price, as staff and buyers see them.

import assert from "node:assert/strict";
import { test } from "node:test";

import { useShop } from "./fixture.js";

const { shop, visit } = useShop();
const layout = {
  name: "Minibus",
  zones: [{ name: "First" }, { name: "Standard" }],
  rows: ["First", "Standard"].map((zone, index) => ({ row: index + 1, pattern: "A_B", zone })),
};

test("staff see why a ride has no price, and buyers are not offered it", async (t) => {
  const owner = await shop.register();
  const api = (path, body, method = body ? "POST" : "GET") =>
    shop.request(method, path, body, owner.access_token);
  await api("/orgs", { id: "coach", name: "Coach", time_zone: "UTC", currency: "EUR" });
  const stops = ["Bonn", "Mainz", "Ulm"].map((name, index) => ({ name, minutes: 60 * index }));
  const route = await api("/operator/routes", { name: "Express", stops });
  const bus = await api("/operator/buses", { plate: "B 1", layout });
  const date = new Date(Date.now() + 2 * 86_400_000).toJSON().slice(0, 10);
  const run = { route_id: route.id, bus_id: bus.id, date, departure: "08:00" };
  const prices = [{ amount: 0 }, { zone: "First", amount: 5000 }];
  const trip = await api("/catalog/trips", { ...run, prices });
  const [bonn, mainz, ulm] = route.stops.map(({ id }) => id);
  const fares = [
    { from: bonn, to: ulm, amount: 6000 },
    { from: bonn, to: mainz, amount: 1500 },
  ];
  await api(`/operator/routes/${route.id}/fares`, { fares }, "PUT");

  const staff = await visit(t, "/console/trips", { session: owner });
  await staff.assertSees("Tickets without a price");
  await staff.page.goto(`/#/console/trips/${trip.id}`);
  await staff.assertSees("The route's fare table has no fare for this zone");
  await staff.assertSees("It costs its price on the trip");
  await staff.audit("off-sale-trip");
  // Saving the form must not give Standard a price of its own.
  const saved = staff.page.waitForResponse((it) => it.request().method() === "PUT");
  await staff.press("Save prices");
  assert.ok((await saved).ok());
  const zones = (await api(`/catalog/trips/${trip.id}`)).prices.map(({ zone }) => zone);
  assert.deepEqual(zones, [null, "First"]);

  const buyer = await visit(t, `/shows/${trip.id}`);
  const priceList = buyer.page.locator("li.zone");
  await priceList.filter({ hasText: /First.*Not for sale/ }).waitFor();
  await priceList.filter({ hasText: /Standard.*€60\.00/ }).waitFor();
  await buyer.audit("off-sale-zone");
  await buyer.page.locator("select[name=to]").selectOption({ index: 0 });
  await priceList.filter({ hasText: /First.*€50\.00/ }).waitFor();

  await api(`/operator/routes/${route.id}/fares`, { fares: [] }, "PUT");
  await api(`/catalog/trips/${trip.id}`, { prices: [{ amount: 0 }], use_fare_table: true }, "PUT");
  const late = await visit(t, `/shows/${trip.id}`);
  await late.assertSees("Tickets for this ride are not for sale.");
  assert.equal(await late.page.locator("li.zone", { hasText: "€" }).count(), 0);
  assert.ok(await late.page.locator(".waitlist-notice").isHidden());
  await late.audit("off-sale-ride");
});
