// The console shows what a vehicle swap or a new timetable does, and applies only that.

import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { cp, readFile, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { test } from "node:test";

import { useShop } from "./fixture.js";
import { ROOT } from "./shop.js";

const { shop, visit } = useShop();
const DAY = new Date(Date.now() + 3 * 86_400_000).toISOString().slice(0, 10);

/** Signs in as the owner of a new organisation that has one vehicle. */
async function operator(t) {
  const session = await shop.register();
  const api = (path, body) => shop.api(path, body, session.access_token);
  const owner = await visit(t, "/console", { session });
  await owner.submit("Create organisation", { "Organisation name": t.name.slice(0, 18) });
  await owner.page.getByRole("navigation", { name: "Console" }).waitFor();
  const rows = [["1A", "1B", "1C", "1D", "1E"]];
  const layout = {
    name: "Van",
    zones: [{ name: "Standard" }],
    rows,
    marks: { women_only: ["1A"] },
  };
  return { owner, api, bus: await api("/operator/buses", { plate: "B-SG 1", layout }) };
}

test("a swap shows its losses, and again if the bookings change", async (t) => {
  const { owner, api, bus } = await operator(t);
  const layout = { name: "Taxi", zones: [{ name: "Economy" }], rows: [["7", "8"]] };
  await api("/operator/buses", { plate: "B-SG 2", layout });
  const stops = [{ name: "Aach" }, { name: "Celle", minutes: 60 }];
  const route = await api("/operator/routes", { name: "Coast line", stops });
  const prices = [{ zone: "Standard", amount: 1250 }];
  const trip = await api("/catalog/trips", {
    route_id: route.id,
    bus_id: bus.id,
    date: DAY,
    departure: "08:00",
    prices,
  });
  await shop.hold(trip, { seats: ["1A"] });
  await shop.cli(["channel", "set", trip.trip_id, "kiosk", "1C", "1D", "1E"]);

  await owner.page.goto(`/#/console/trips/${trip.id}`);
  await owner.press("Swap vehicle");
  await owner.assertSees("no women-only seat");
  await owner.assertSees("Channel kiosk keeps 1 of 3 places");
  await owner.page.getByLabel("Yes, shrink 1 allocation").check();
  await shop.hold(trip, { seats: ["1B"] });
  await owner.press("Swap and notify");
  await owner.assertSees("The bookings have changed");
  await owner.assertSees("Channel kiosk keeps 0 of 3 places");
  await owner.audit("vehicle-swap");
  await owner.page.getByLabel("Yes, shrink 1 allocation").check();
  await owner.press("Swap and notify");
  await owner.page.getByRole("dialog").waitFor({ state: "detached" });
  const swapped = await api(`/catalog/trips/${trip.id}`);
  assert.deepEqual(swapped.prices, [{ zone: "Economy", amount: 1250, per_leg: 0 }]);
});

/** Uploads the sample feed with its rows edited, and previews one day. */
async function preview(owner, edit, prices = { Fare: "10" }) {
  const folder = join(shop.dir, "feed");
  await cp(join(ROOT, "samples/gtfs"), folder, { recursive: true });
  for (const file of ["trips.txt", "stop_times.txt"].map((name) => join(folder, name))) {
    await writeFile(file, edit(await readFile(file, "utf8")));
  }
  execFileSync("python3", ["-m", "zipfile", "-c", `${folder}.zip`, folder]);
  await owner.page.goto("/#/console/imports");
  await owner.page.getByLabel("GTFS zip file").setInputFiles(`${folder}.zip`);
  await owner.press("Upload");
  const days = { "First day": "2026-06-01", "Number of days": "1", "Move to": DAY };
  await owner.submit("Preview changes", { ...days, ...prices });
}

test("an upload asks about ambiguous trips and bookings that end", async (t) => {
  const { owner, api } = await operator(t);
  await preview(owner, (text) => text);
  await owner.press("Apply changes");
  await owner.assertSees("See the trips");
  for (const trip of await api("/catalog/trips")) await shop.hold(trip, { seats: ["1B"] });

  await preview(owner, (text) =>
    text
      .replace(/.*n1-north.*\n/g, "")
      .replace(/(.*)f1-gedser(.*\n)/g, "$1ferry-a$2$1ferry-b$2")
      .replaceAll("07:15", "07:20"),
  );
  await owner.assertSees("1 booking would get other times");
  await owner.audit("timetable-preview");
  await owner.page.getByLabel("Departure of f1-gedser").selectOption(`ferry-b@${DAY}`);
  await owner.press("Preview changes");
  await owner.assertSees("id in the feed: ferry-b");
  await owner.page.getByLabel("Change these bookings").check();
  await owner.press("Apply changes");
  await owner.assertSees("See the trips");
  const ids = (await api("/catalog/trips")).map((trip) => trip.trip_id).join();
  assert.deepEqual(ids.match(/ferry-./g), ["ferry-a"]);
  assert.equal(await owner.page.getByText("could not be imported").count(), 0);
});

test("rules give the trips of an upload another vehicle, or skip them", async (t) => {
  const { owner, api } = await operator(t);
  await preview(owner, (text) => text);
  // The finished preview replaces the form.
  await owner.assertSees("Apply changes");
  const rule = (number) => owner.page.getByRole("group", { name: `Rule ${number}` });
  for (const [index, routes] of ["X1", "N*, X2", "Ferry *"].entries()) {
    await owner.press("Add a rule for some trips");
    await rule(index + 1)
      .getByLabel("Routes")
      .fill(routes);
  }
  await rule(1).getByRole("button", { name: "Remove rule" }).click();
  await rule(1).getByLabel("Fare").fill("77");
  await rule(2).getByLabel("Do not sell these trips").check();
  await owner.press("Preview changes");
  await owner.assertSees("Skipped by a rule");
  await owner.page.getByRole("row", { name: "Rule 1 N1 2" }).waitFor();
  assert.equal(await rule(1).getByLabel("Routes").inputValue(), "N*, X2");
  await owner.audit("timetable-rules");
  await owner.press("Apply changes");
  await owner.assertSees("See the trips");
  const trips = await api("/catalog/trips");
  const own = trips.filter((trip) => trip.prices[0].amount === 7700);
  assert.deepEqual([trips.length, own.length], [4, 2]);
  assert.ok(own.every((trip) => trip.trip_id.includes("n1-")));

  // The next version keeps the rules, and lists one coach twice.
  await preview(owner, (text) => text.replace(/(.*)d2-morning(.*\n)/g, "$&$1d2-copy$2"), {});
  await owner.assertSees("Skipped by a rule");
  await owner.assertSees(`it repeats d2-morning@${DAY}`);
  assert.equal(await rule(1).getByLabel("Fare").inputValue(), "77.00");
  await owner.audit("timetable-closed");
  await owner.page.getByLabel("Sell all duplicates").check();
  await owner.press("Preview changes");
  await owner.page.getByText("These rides will be off sale").waitFor({ state: "detached" });
});
