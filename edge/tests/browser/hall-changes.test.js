// Applying an edited hall to a show that has sold seats.

import assert from "node:assert/strict";
import { test } from "node:test";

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
  await owner.assertSees("2 with the same seats, 1 reseated");
  assert.deepEqual(await owner.page.getByRole("dialog").getByRole("cell").allTextContents(), [
    ...["2B, 2C", "Same places (Premium instead of Stalls)"],
    ...["2D (blocked)", "Same places (Premium instead of Stalls)"],
    ...["4A, 4B", "3B, 3C"],
  ]);
  await owner.assertSees("Fare class Early in Gallery ends");
  await owner.audit("hall-change");
  await owner.page.getByLabel("Yes, drop 1 class limit").check();
  await owner.press("Apply and notify");
  await owner.page.getByRole("row", { name: /15 Jan.*Current/ }).waitFor();
});
