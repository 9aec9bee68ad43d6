// An operator builds a timetable in the console, and a buyer finds its trips.

import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { join } from "node:path";
import { test } from "node:test";

import { useShop } from "./fixture.js";
import { ROOT, eventually } from "./shop.js";

const { shop, visit } = useShop({ SEATGRID_EDGE__ORGS__SELF_SERVICE: "true" });
const day = (offset) => new Date(Date.now() + offset * 86_400_000).toISOString().slice(0, 10);
const sample = (path) => join(ROOT, "samples", path);

async function openConsole(t, route) {
  const session = await shop.register();
  const org = { name: "Coast Coaches", time_zone: "Europe/Berlin", currency: "EUR" };
  await shop.api("/orgs", org, session.access_token);
  const staff = await visit(t, `/console${route}`, { session });
  const post = (path, body) => shop.api(path, body, session.access_token);
  return { staff, post };
}

test("a schedule is published, and one of its trips is delayed, swapped and cancelled", async (t) => {
  const { staff, post } = await openConsole(t, "/fleet/new");
  const { page } = staff;
  await staff.assertSees("Standard: 48 seats");
  const broken = { name: "bad.txt", mimeType: "text/plain", buffer: Buffer.from("1A 1A") };
  await page.getByLabel("Layout file").setInputFiles(broken);
  await page.getByRole("alert").getByText("1A").waitFor();
  await page.getByLabel("Layout file").setInputFiles(sample("layouts/minibus.txt"));
  await staff.assertSees("Minibus 15");
  await staff.audit("fleet-vehicle");
  await staff.submit("Save vehicle", { Plate: "B-SG 15" });
  await page.getByRole("link", { name: "B-SG 15" }).waitFor();
  await staff.audit("fleet-vehicles");

  await page.goto("/#/console/routes/new");
  await staff.press("Add stop");
  for (const [index, minutes] of ["60", "150"].entries()) {
    await page.getByLabel("Arrives after").nth(index).fill(minutes);
  }
  await staff.audit("fleet-route");
  const stops = { "Stop 1": "Aach", "Stop 2": "Bern", "Stop 3": "Celle" };
  await staff.submit("Save route", { "Route name": "Hill line", ...stops });
  await staff.assertSees("Aach → Bern → Celle");

  await page.goto("/#/console/schedules/new");
  await page.getByLabel("Test Buyer").selectOption("driver");
  await staff.audit("fleet-schedule");
  const days = { "First day": day(2), "Last day": day(4) };
  await staff.submit("Publish schedule", { "Departure time": "08:00", Fare: "19.90", ...days });
  await page.getByRole("cell", { name: "Daily" }).waitFor();
  await staff.audit("fleet-schedules");

  await post("/operator/buses", { plate: "B-SG 48", capacity: 48 });
  await page.goto("/#/console/trips");
  await page.getByRole("link", { name: "08:00" }).nth(2).waitFor();
  await staff.audit("fleet-trips");
  await staff.follow("08:00");
  await staff.press("Report delay");
  await staff.submit("Notify passengers", { Minutes: "25" });
  await staff.assertSees("10:55");
  await staff.press("Swap vehicle");
  await staff.assertSees("0 not as sold");
  await staff.press("Swap and notify");
  await page.getByRole("definition").getByText("B-SG 48").waitFor();
  await staff.audit("fleet-trip");
  await staff.press("Cancel trip");
  await staff.submit("Yes, cancel trip", { Reason: "Snow" });
  await staff.assertSees("Snow");
  await staff.assertSees("Nothing has been refunded.");
});

test("a GTFS feed is previewed and applied, and an event gets a show", async (t) => {
  const { staff, post } = await openConsole(t, "/imports");
  const { page } = staff;
  await post("/operator/buses", { plate: "HH-SG 1", capacity: 40 });
  await page.getByLabel("GTFS zip file").setInputFiles(sample("gtfs/stops.txt"));
  await staff.press("Upload");
  await staff.assertSees("expected a zip archive");
  await staff.audit("fleet-uploads");
  const archive = join(shop.dir, "feed.zip");
  execFileSync("python3", ["-m", "zipfile", "-c", archive, sample("gtfs")]);
  await page.getByLabel("GTFS zip file").setInputFiles(archive);
  await staff.press("Upload");
  const days = { "First day": "2026-12-01", "Number of days": "1", "Move to": day(5) };
  await staff.submit("Preview changes", { ...days, Fare: "12" });
  await staff.assertSees(`n1-north@${day(5)}`);
  await staff.audit("fleet-preview");
  await staff.press("Apply changes");
  await staff.follow("See the trips");
  await page.getByRole("cell", { name: "HH-SG 1" }).first().waitFor();

  await staff.follow("Events");
  await staff.follow("Add event");
  await staff.submit("Save event", { "Event name": "Gala", Venue: "Hall", "Short name": "gala" });
  await staff.press("Add show");
  await page.getByLabel("Layout file").setInputFiles(sample("layouts/minibus.txt"));
  await page.getByLabel("Start", { exact: true }).fill(`${day(9)}T19:30`);
  await staff.submit("Put on sale", { Fare: "45" });
  await page.getByRole("link", { name: "19:30" }).waitFor();
  await staff.audit("fleet-event");
});

test("a buyer picks stations from suggestions and selects a return with a change", async (t) => {
  const { staff, post } = await openConsole(t, "/trips");
  const bus_id = (await post("/operator/buses", { plate: "1", capacity: 4 })).id;
  const dover = { name: "Dover", time_zone: "Europe/London" };
  for (const [name, from, to, date, departure] of [
    ["Rhine line", { name: "Düsseldorf Hbf" }, { name: "Lille" }, day(3), "08:00"],
    ["Channel line", { name: "Lille" }, dover, day(3), "11:30"],
    ["Night line", dover, { name: "Düsseldorf Hbf" }, day(4), "22:00"],
  ]) {
    const route = await post("/operator/routes", { name, stops: [from, { ...to, minutes: 180 }] });
    const prices = [{ amount: 2000 }];
    await post("/catalog/trips", { route_id: route.id, bus_id, date, departure, prices });
  }
  const back = `/search?from=Dover&to=Dusseldorf+Hbf&date=${day(4)}`;
  await eventually("the trips", async () => (await shop.api(back).catch(() => [])).length);

  const [buyer, { page }] = [staff, staff];
  await page.goto("/#/");
  await page.getByLabel("Origin").fill("duseld");
  await page.getByRole("option", { name: "Düsseldorf Hbf" }).waitFor();
  await buyer.audit("search-suggestions");
  await page.keyboard.press("ArrowDown");
  await page.keyboard.press("Enter");
  assert.equal(await page.getByLabel("Origin").inputValue(), "Düsseldorf Hbf");
  const fields = { Destination: "Dovr", Departure: day(3), Return: day(4), Adults: "2" };
  await buyer.submit("Find trips", fields);
  await buyer.assertSees("Which station is “Dovr”?");
  await buyer.follow("Dover");
  await buyer.assertSees("Change at Lille, 11:00 – 11:30 (30 min)");
  await buyer.assertSees("13:30");
  await buyer.audit("search-results");
  await buyer.follow("Select");
  await buyer.assertSees("Return: Dover → Düsseldorf Hbf");
  await buyer.assertSees("+1 day");
  await buyer.audit("search-return");
  await buyer.follow("Select");
  await buyer.assertSees("€120.00");
});
