// The console shows what a delay or a change of the timetable does, and applies only that.

import assert from "node:assert/strict";
import { test } from "node:test";

import { useShop } from "./fixture.js";

const { shop, visit } = useShop();
const DAY = new Date(Date.now() + 3 * 86_400_000).toISOString().slice(0, 10);

/** An organisation whose schedule has one trip, with one hold. */
async function scheduled(t) {
  const session = await shop.register();
  const api = (path, body) => shop.api(path, body, session.access_token);
  const owner = await visit(t, "/console", { session });
  await owner.submit("Create organisation", { "Organisation name": t.name.slice(0, 18) });
  await owner.page.getByRole("navigation", { name: "Console" }).waitFor();
  const stops = ["Aach", "Bern", "Celle"].map((name, index) => ({ name, minutes: 60 * index }));
  const schedule = await api("/operator/schedules", {
    route_id: (await api("/operator/routes", { name: "Coast line", stops })).id,
    bus_id: (await api("/operator/buses", { plate: "B-SG 1", capacity: 8 })).id,
    departure: "08:00",
    first_day: DAY,
    last_day: DAY,
    prices: [{ amount: 900 }],
  });
  const [trip] = await api("/catalog/trips");
  await shop.hold(trip, { seats: ["1A"] });
  return { owner, api, schedule, trip };
}

test("a late arrival is previewed, and overrides only the times", async (t) => {
  const { owner, trip } = await scheduled(t);
  await owner.page.goto(`/#/console/trips/${trip.id}`);
  await owner.press("Report delay");
  await owner.page.getByLabel("Late from").selectOption("Arrival at Celle");
  await owner.page.getByLabel("Minutes").fill("20");
  await owner.assertSees("New times for 1 booking.");
  await shop.hold(trip, { seats: ["1B"] });
  await owner.press("Notify passengers");
  await owner.assertSees("New times for 2 bookings.");
  await owner.audit("delay-plan");
  await owner.press("Notify passengers");
  await owner.assertSees("Follows its schedule, except for its times.");
  await owner.audit("trip-overrides");
  await owner.press("Follow schedule");
  await owner.press("Apply and notify");
  await owner.assertSees("Follows its schedule.");
});

test("removing a stop asks again after another sale", async (t) => {
  const { owner, api, schedule, trip } = await scheduled(t);
  await owner.page.goto(`/#/console/routes/${schedule.route_id}`);
  await owner.press("Remove no. 3");
  await owner.press("Save route");
  await owner.assertSees("This takes seats or stops from 1 booking.");
  await shop.hold(trip, { seats: ["1B"] });
  await owner.press("Yes, change them");
  await owner.assertSees("This takes seats or stops from 2 bookings.");
  await owner.audit("route-endings");
  await owner.press("Yes, change them");
  await owner.page.getByRole("dialog").waitFor({ state: "detached" });
  assert.equal((await api(`/operator/routes/${schedule.route_id}`)).stops.length, 2);
});

test("deleting a schedule asks about its bookings", async (t) => {
  const { owner, schedule } = await scheduled(t);
  await owner.page.goto(`/#/console/schedules/${schedule.id}`);
  await owner.submit("Save schedule", { "Departure time": "07:00" });
  await owner.follow("Coast line");
  await owner.press("Delete schedule");
  await owner.press("Yes, delete schedule");
  await owner.press("Yes, change them");
  await owner.assertSees("No schedules yet.");
});

test("a new start of a show is previewed", async (t) => {
  const { owner, api } = await scheduled(t);
  await api("/catalog/events", { slug: "gala", name: "Gala" });
  const show = await api("/catalog/events/gala/shows", {
    starts_at: `${DAY}T10:00:00Z`,
    layout: { name: "Hall", zones: [{ name: "Floor", capacity: 5 }] },
    currency: "EUR",
    prices: [{ amount: 900 }],
  });
  await owner.page.goto(`/#/console/trips/${show.id}`);
  await owner.press("Reschedule");
  await owner.page.getByLabel("New start").fill(`${DAY}T20:17`);
  await owner.assertSees("New times for 0 bookings.");
  await owner.press("Notify ticket holders");
  await owner.page.getByRole("dialog").waitFor({ state: "detached" });
  assert.match((await api(`/catalog/trips/${show.id}`)).starts_at, /:17:00Z$/);
});
