// The console's questions about a time zone, and about a hall or a vehicle that is taken.

import assert from "node:assert/strict";
import { test } from "node:test";

import { useShop } from "./fixture.js";

const { shop, visit } = useShop({ SEATGRID_EDGE__TIME_ZONE: undefined });
const DAY = `${new Date().getFullYear() + 1}-01-15`;

test("a seller chooses a time zone, and is asked before each overlap", async (t) => {
  const session = await shop.register();
  const api = (path, body) => shop.api(path, body, session.access_token);
  await api("/orgs", { id: "studio", name: "Studio" });
  const owner = await visit(t, "/console/settings", { session });
  const { page } = owner;
  assert.equal(await page.getByLabel("Time zone").inputValue(), "");
  await owner.audit("settings-without-time-zone");
  await page.getByLabel("Time zone").selectOption("Europe/Berlin");
  await owner.press("Save changes");
  await owner.assertSees("Saved.");

  await api("/catalog/events", { slug: "recital", name: "Recital" });
  const hall = await api("/catalog/halls", { name: "Studio", layout: "Row,Seat\nA,1-4\n" });
  const terms = { currency: "EUR", prices: [{ amount: 2000 }] };
  const addShow = (time) =>
    api("/catalog/events/recital/shows", { hall_id: hall.id, starts_at: DAY + time, ...terms });
  await addShow("T19:00:00Z");
  await page.goto(`/#/console/trips/${(await addShow("T10:00:00Z")).id}`);
  await owner.press("Reschedule");
  await owner.submit("Notify ticket holders", { "New start": `${DAY}T21:00` });
  await owner.assertSees("The hall is also needed for Recital");
  await owner.audit("hall-busy");
  await page.getByLabel("Allow both shows").check();
  await owner.press("Notify ticket holders");
  await owner.assertSees("Double-booked");

  const stops = [{ name: "Aach" }, { name: "Bern", minutes: 60 }];
  const route = await api("/operator/routes", { name: "Coast line", stops });
  const bus = await api("/operator/buses", { plate: "B-SG 1", capacity: 8 });
  const days = { first_day: DAY, last_day: DAY };
  for (const departure of ["08:00", "09:30"]) {
    const run = { route_id: route.id, bus_id: bus.id, departure };
    await api("/operator/schedules", { ...run, ...days, ...terms });
  }
  await page.goto(`/#/console/routes/${route.id}`);
  await page.getByLabel("Station code").last().fill("8507000");
  await owner.submit("Save route", { "Arrives after": "120" });
  await owner.assertSees("The vehicle is also needed for Coast line");
  await owner.audit("route-busy");
  await page.getByLabel("Allow both trips").check();
  await owner.press("Save route");
  await owner.assertSees("2 h 0 min");
  assert.equal((await api(`/operator/routes/${route.id}`)).stops[1].station, "8507000");
});
