// Applying an edited hall to a show that has sold seats.

import assert from "node:assert/strict";
import { test } from "node:test";

import { BLOCK, EMPTY_HALL, add, addZone } from "../../web/js/halls/edits.js";
import { fileText, toFile } from "../../web/js/halls/file.js";
import { useShop } from "./fixture.js";

const { shop, visit } = useShop();
const START = `${new Date().getFullYear() + 1}-01-15T20:00:00Z`;

/** One row of four seats in each of the zones. */
const layout = (...zones) => ({
  name: "Studio",
  zones: [...new Set(zones)].map((name) => ({ name })),
  rows: zones.map((zone, index) => ({ from: index + 1, to: index + 1, pattern: "ABCD", zone })),
});

test("buyers keep a row that changes its zone, and the dialog lists each change", async (t) => {
  const session = await shop.register();
  const api = (path, body) => shop.api(path, body, session.access_token);
  await api("/orgs", { id: "studio", name: "Studio", time_zone: "UTC", currency: "EUR" });
  await api("/catalog/events", { slug: "recital", name: "Recital" });
  const first = layout("Premium", "Stalls", "Stalls", "Stalls", "Gallery");
  const hall = await api("/catalog/halls", { name: "Studio", layout: first });
  const show = await api("/catalog/events/recital/shows", {
    hall_id: hall.id,
    starts_at: START,
    currency: "EUR",
    prices: [{ amount: 2000 }],
  });
  await shop.hold(show, { buyer_id: "ann", seats: ["2B", "2C"] });
  await shop.hold(show, { buyer_id: "ann", seats: ["4A", "4B"] });
  await shop.cli(["block", show.trip_id, "2D"]);
  await shop.cli(["class", "set", show.trip_id, "Early", "--zone", "Gallery", "--limit", "2"]);
  await fetch(`${shop.url}/api/v1/catalog/halls/${hall.id}`, {
    method: "PUT",
    headers: {
      Authorization: `Bearer ${session.access_token}`,
      "Content-Type": "application/json",
    },
    body: JSON.stringify({
      if_version: hall.version,
      layout: layout("Premium", "Premium", "Stalls"),
    }),
  });

  const owner = await visit(t, `/console/halls/${hall.id}`, { session });
  await owner.page.getByText("Apply new plan").click();
  await owner.assertSees("2 bookings: 1 with the same seats, 1 reseated");
  assert.deepEqual(await owner.page.getByRole("dialog").getByRole("cell").allTextContents(), [
    ...["Block of 2D", "Same places (Premium instead of Stalls)"],
    ...["2B, 2C", "Same places (Premium instead of Stalls)"],
    ...["4A, 4B", "3B, 3C"],
  ]);
  await owner.assertSees("Fare class Early in Gallery ends");
  await owner.audit("hall-change");
  await owner.page.getByLabel("Yes, drop 1 class limit").check();
  await owner.press("Apply and notify");
  await owner.page.getByRole("row", { name: /15 Jan.*Current/ }).waitFor();
});

test("a deleted seat, named and skipped rows and a renamed zone reach a show", async (t) => {
  const session = await shop.register();
  const api = (path, body) => shop.api(path, body, session.access_token);
  await api("/orgs", { id: "opera", name: "Opera", time_zone: "UTC", currency: "EUR" });
  await api("/catalog/events", { slug: "aida", name: "Aida" });
  const stalls = { ...BLOCK, rows: 4, seats: 6, curve: 30, marks: { "0,0": { zone: 1 } } };
  const drawn = add(addZone(EMPTY_HALL), stalls, { x: 0, y: 0 });
  const hall = await api("/catalog/halls", { name: "Opera", layout: fileText(toFile(drawn, "O")) });
  const show = await api("/catalog/events/aida/shows", {
    hall_id: hall.id,
    starts_at: START,
    currency: "EUR",
    prices: [
      { zone: "Standard", amount: 2000 },
      { zone: "Zone 2", amount: 5000 },
    ],
  });
  for (const seat of ["B-3", "C-1"])
    await shop.hold(show, { buyer_id: "ann", seats: [`Stalls-${seat}`] });

  const owner = await visit(t, `/console/halls/${hall.id}/edit`, { session });
  const { page } = owner;
  const block = page.getByRole("application").getByRole("group");
  await owner.press("Single seats");
  await block.locator("[data-seat]").nth(8).click();
  await page.getByRole("button", { name: "Delete", exact: true }).click();
  for (const key of ["ArrowRight", "Space", "Delete"]) await block.press(key);
  await owner.assertSees("22 places");
  await owner.press("Undo");
  await owner.press("Blocks");
  await block.press("Enter");
  await owner.press("Restore 1 deleted seat");
  await owner.assertSees("24 places");
  await owner.press("Undo");
  await page.getByLabel("Skip these row letters").fill("c");
  await page.getByText("Row names").click();
  await page.getByLabel("Name of row A").fill("Front row");
  await page.getByLabel("Name of zone 1").fill("Parterre");
  await owner.press("Save hall");
  await owner.assertSees("23 places · Saved");
  await owner.audit("hall-editor-rows");
  await page.reload();
  await page.getByRole("group", { name: "Stalls, rows Front row to E" }).waitFor();

  await owner.follow("Saved");
  await page.getByText("Apply new plan").click();
  await owner.assertSees("Zone Standard becomes Parterre");
  const cells = await page.getByRole("dialog").getByRole("cell").allTextContents();
  assert.equal(cells[0], "Row B, seat 3");
  assert.deepEqual(cells.slice(2), ["Row C, seat 1", "Row D, seat 1"]);
  await owner.audit("hall-change-labels");
  await owner.press("Apply and notify");
  await page.getByRole("row", { name: /15 Jan.*Current/ }).waitFor();
  const { prices } = await api(`/catalog/trips/${show.id}`);
  assert.deepEqual(
    prices.map(({ zone, amount }) => `${zone} ${amount}`),
    ["Parterre 2000", "Zone 2 5000"],
  );
});
