// The console's planning pages: stale forms, refusals, long lists, and a role without prices.

import assert from "node:assert/strict";
import { test } from "node:test";

import { useShop } from "./fixture.js";
import { PRICES, Seller, inHours } from "./seller.js";
import { eventually } from "./shop.js";

const { shop, visit } = useShop();
const [SOON] = inHours(72);
const CONFLICT = "This was saved elsewhere after you opened it";
const TWO_ZONES = "name: Coach\nzone: Standard\n1A 1B\nzone: First\n2A 2B";
const FEED_DAYS = { from: "2026-06-01", days: 1, shift_to: SOON };

let created;
const theSeller = () => (created ??= Seller.create(shop, "coast"));
const asOwner = (t, seller, route) => visit(t, route, { session: seller.owner });

async function open({ page }, route, heading) {
  await page.goto(`/#/console${route}`);
  await page.locator("main:not([aria-busy]) h1", { hasText: heading }).waitFor();
}

function choose({ page }, name, value) {
  return page.getByRole("combobox", { name, exact: true }).selectOption(value);
}

/** The control has the focus, and the error is its description. */
async function assertRefusedAt({ page }, control, text) {
  const problem = page.getByRole("alert").filter({ hasText: text });
  await problem.waitFor();
  assert.ok(await control.evaluate((it) => it === document.activeElement));
  const described = await control.getAttribute("aria-describedby");
  assert.ok(described.split(" ").includes(await problem.getAttribute("id")));
}

/** Reaches a control with the Tab key, and types into it or presses it. */
async function useByKeyboard({ page }, control, text) {
  await control.waitFor();
  for (let tabs = 0; !(await control.evaluate((it) => it === document.activeElement)); tabs++) {
    assert.ok(tabs < 100, "Tab does not reach the control");
    await page.keyboard.press("Tab");
  }
  await (text ? page.keyboard.type(text) : page.keyboard.press("Enter"));
}

async function previewed(seller, id, settings) {
  const path = `/operator/imports/${id}`;
  await seller.api(`${path}/preview`, { ...FEED_DAYS, prices: PRICES, ...settings });
  await eventually("the preview", async () => (await seller.api(path)).state === "previewed");
}

async function applied(seller, id, settings) {
  const path = `/operator/imports/${id}`;
  await previewed(seller, id, settings);
  await seller.api(`${path}/apply`, {});
  await eventually("the import", async () => (await seller.api(path)).state === "applied");
}

test("the older of two tabs does not overwrite a schedule, and loses no entry", async (t) => {
  const seller = await theSeller();
  const { id } = await seller.schedule();
  const read = () => seller.api(`/operator/schedules/${id}`);
  const [older, newer] = await Promise.all(
    [1, 2].map(() => asOwner(t, seller, `/console/schedules/${id}`)),
  );
  await older.page.getByLabel("Fare (EUR)").fill("25");
  await newer.submit("Save schedule", { "Departure time": "09:00" });
  await newer.assertSees("A schedule puts one departure on sale");

  await older.page.getByLabel("Fare (EUR)").press("Enter");
  await older.assertSees(CONFLICT);
  await older.audit("schedule-conflict");
  const kept = await read();
  assert.deepEqual([kept.departure, kept.prices[0].amount], ["09:00", 2000]);
  await useByKeyboard(older, older.page.getByRole("button", { name: "Replace them" }));
  await older.assertSees("A schedule puts one departure on sale");
  assert.equal((await read()).prices[0].amount, 2500);
});

test("no other planning form overwrites a newer edit", async (t) => {
  const seller = await theSeller();
  const [route, bus, event] = [await seller.route(), await seller.bus(), await seller.event()];
  const { id: schedule, route_id } = await seller.schedule();
  const { name: routeName } = await seller.api(`/operator/routes/${route_id}`);
  const newName = { name: "Newer" };
  const newFee = { exchange_fee: 300 };
  const ownFee = { "Exchange fee": "1" };
  const forms = [
    {
      page: [`/routes/${route.id}`, route.name],
      entries: ["Save route", { "Route name": "Older" }],
      newer: [`/operator/routes/${route.id}`, { ...newName, stops: route.stops }],
    },
    {
      page: [`/fleet/${bus.id}`, bus.plate],
      entries: ["Save vehicle", { Plate: "Older" }],
      newer: [`/operator/buses/${bus.id}`, newName],
    },
    {
      page: [`/events/${event.slug}`, event.name],
      entries: ["Save event", { Venue: "Older" }],
      newer: [`/catalog/events/${event.slug}`, newName],
    },
    {
      page: ["/settings", "Settings"],
      entries: ["Save changes", { "Legal name": "Older" }],
      newer: ["/orgs/current", newName],
    },
    {
      page: [`/schedules/${schedule}`, routeName],
      entries: ["Save schedule", { ...ownFee, "Departure time": "10:00" }],
      newer: [`/operator/schedules/${schedule}/refund-policy`, newFee],
    },
    {
      page: ["/settings", "Settings"],
      entries: ["Save refund policy", ownFee],
      newer: ["/operator/refund-policy", newFee],
    },
  ];
  const staff = await asOwner(t, seller, "/console/trips");
  for (const { page, entries, newer } of forms) {
    await open(staff, ...page);
    await seller.put(...newer);
    const stored = await seller.api(newer[0]);
    await staff.submit(...entries);
    await staff.assertSees(CONFLICT);
    assert.deepEqual(await seller.api(newer[0]), stored);
  }
  // The conflict about its policy has kept the schedule from being saved too.
  assert.equal((await seller.api(`/operator/schedules/${schedule}`)).departure, "08:00");
  await staff.press("Replace them");
  await staff.assertSees("Saved.");
  assert.equal((await seller.api("/operator/refund-policy")).exchange_fee, 100);
});

test("an error in a fare class or a rule is beside its field", async (t) => {
  const seller = await theSeller();
  const staff = await asOwner(t, seller, `/console/schedules/${(await seller.schedule()).id}`);
  const { page } = staff;
  for (const name of ["removed", "saver", "saver"]) {
    await staff.press("Add a fare class");
    await page.getByLabel("Class name").last().fill(name);
    await page.getByLabel("Class price").last().fill("5");
    await page.getByLabel("Places at this price").last().fill("2");
  }
  await page.getByRole("button", { name: "Remove", exact: true }).first().click();
  await staff.press("Save schedule");
  await assertRefusedAt(
    staff,
    page.getByLabel("Class name").last(),
    "Class name: saver is listed twice",
  );
  await staff.audit("class-error");

  await open(staff, `/imports/${(await seller.upload()).id}`, "Timetable");
  for (const numbers of ["17", "9-1"]) {
    await staff.press("Add a rule for some trips");
    await page.getByLabel("Train numbers").last().fill(numbers);
    await page.getByLabel("Do not sell these trips").last().check();
  }
  await page.getByLabel("Fare (EUR)").first().fill("20");
  await staff.press("Preview changes");
  await assertRefusedAt(staff, page.getByLabel("Train numbers").last(), "Train numbers: the range");
});

test("the preview of an upload shows changed times in the timetable's zone", async (t) => {
  const seller = await Seller.create(shop, "feeds");
  const [first, bus] = [await seller.upload(), await seller.bus()];
  await applied(seller, first.id, { bus_id: bus.id });
  const staff = await asOwner(t, seller, "/console/imports");
  await staff.page.getByLabel("GTFS zip file").setInputFiles(await seller.feed());
  // The same times of day in another zone are other instants.
  await staff.submit("Upload", { "Time zone": "Asia/Kolkata" });
  await staff.submit("Preview changes", {
    "First day": FEED_DAYS.from,
    "Number of days": "1",
    "Move to": SOON,
  });
  await staff.assertSees("Times are in Asia/Kolkata");
  const text = await staff.page.getByRole("group", { name: "Trips that differ" }).innerText();
  const [{ id }] = await seller.api("/operator/imports");
  const { difference } = await seller.api(`/operator/imports/${id}`);
  const [, instant] = /departure (\S+Z) /.exec(difference.trips.flatMap((it) => it.details).join());
  const local = new Date(Date.parse(instant) + 5.5 * 3_600_000).toJSON().slice(11, 16);
  assert.match(text, new RegExp(`departure \\d+ \\w+ ${local}`));
  assert.doesNotMatch(text, /\d\dZ/);
  await staff.audit("import-times");
});

test("the currency changes only after its prices, and a fare table is converted", async (t) => {
  const seller = await Seller.create(shop, "alpine");
  const [{ id, stops }, { id: bus_id }] = [await seller.route(), await seller.bus()];
  const path = `/operator/routes/${id}/fares`;
  await seller.put(path, { fares: [{ from: stops[0].id, to: stops[1].id, amount: 1000 }] });
  const trip = await seller.trip({ route_id: id });
  const upload = await seller.upload();
  await previewed(seller, upload.id, { bus_id });
  const staff = await asOwner(t, seller, "/console/settings");
  const { page } = staff;
  await choose(staff, "Currency", "CHF");
  await staff.press("Save changes");
  await assertRefusedAt(staff, page.getByRole("combobox", { name: "Currency" }), "prices in EUR");
  await staff.assertSees("Cancel 1 upcoming date");
  await staff.audit("currency-in-use");
  await useByKeyboard(staff, page.getByRole("link", { name: "1 fare table" }));
  await staff.assertSees("A route lists its stops");

  await open(staff, `/routes/${id}/fares`, "Fare table");
  await useByKeyboard(staff, page.getByLabel("New currency"), "CHF");
  await useByKeyboard(staff, page.getByLabel("Exchange rate"), "0,95\n");
  await staff.assertSees("Converted 1 fare to CHF");
  await staff.press("Save fares");
  await staff.assertSees("Trips on sale still use these fares in EUR (1)");
  await page.getByRole("link", { name: "See the trips" }).waitFor();
  await staff.audit("fares-converted");
  await seller.api(`/catalog/trips/${trip.id}/cancel`, {});
  await staff.press("Save fares");
  await staff.assertSees("trips in EUR do not use them");
  const { currency, fares } = await seller.api(path);
  assert.deepEqual([currency, fares[0].amount], ["CHF", 950]);

  await open(staff, "/settings", "Settings");
  await choose(staff, "Currency", "CHF");
  await staff.press("Save changes");
  await staff.assertSees("Saved.");
  await open(staff, `/imports/${upload.id}`, "Timetable");
  await staff.assertSees("This timetable had its prices in EUR");
  assert.equal(await page.getByLabel("Fare (CHF)").inputValue(), "");
});

test("a theatre cannot sell a hall twice, pages its shows, and reads its own words", async (t) => {
  const seller = await Seller.create(shop, "theatre");
  const [event, hall] = [await seller.event(), await seller.hall()];
  const addShow = (hours) =>
    seller.api(`/catalog/events/${event.slug}/shows`, {
      hall_id: hall.id,
      starts_at: `${inHours(hours).join("T")}:00Z`,
      currency: "EUR",
      prices: PRICES,
    });
  await Promise.all(Array.from({ length: 21 }, (_, index) => addShow(24 + 4 * index)));
  const staff = await asOwner(t, seller, `/console/events/${event.slug}`);
  const { page } = staff;
  await staff.press("Add show");
  await page.getByLabel("Start", { exact: true }).fill(inHours(25).join("T"));
  await staff.submit("Put on sale", { "Fare (EUR)": "20" });
  await staff.assertSees("The hall is also needed");
  assert.equal((await seller.api("/catalog/trips?per_page=100")).length, 21);

  await open(staff, `/halls/${hall.id}`, hall.name);
  await staff.follow("Next");
  await staff.assertSees("Page 2 of 2");
  assert.equal(await page.locator("tbody tr").count(), 1);

  await open(staff, "/reports", "Reports");
  await page.getByRole("link", { name: "By event" }).waitFor();
  await staff.follow("Occupancy");
  await staff.assertSees("0 of 4");
  const report = await page.locator(".console > :last-child").innerText();
  assert.doesNotMatch(report, /\b(trips?|legs?|routes?|depart\w*|load factor)\b/i);
  await staff.audit("theatre-occupancy");
});

test("the list of trips begins with the next one, and has those under way in a tab", async (t) => {
  const seller = await Seller.create(shop, "busy");
  const next = await seller.trip();
  const at = (hours) => `${inHours(hours).join("T")}:00Z`;
  const stops = [
    { name: "Ash", departure: at(-1) },
    { name: "Elm", departure: at(1) },
    { name: "Oak", arrival: at(2) },
  ];
  await shop.newShow({ trip_id: "org.busy:early", title: "Early coach", stops });
  const staff = await asOwner(t, seller, "/console/trips");
  const titles = () => staff.page.locator("td[data-label=Title]").allInnerTexts();
  await staff.assertSees(next.title);
  assert.deepEqual(await titles(), [next.title]);
  await staff.audit("trips-upcoming");
  await useByKeyboard(staff, staff.page.getByRole("link", { name: "Under way or recent (1)" }));
  await staff.assertSees("Early coach");
  assert.equal((await titles()).length, 1);
});

test("a dispatcher plans at known prices, and is offered no control for a price", async (t) => {
  const seller = await Seller.create(shop, "relief");
  const session = await shop.register();
  await seller.api("/orgs/invites", { email: session.user.email, role: "dispatcher" });
  const [, token] = (await shop.mail(session.user.email, /relief/)).link.split("token=");
  await shop.api("/orgs/invites/accept", { token }, session.access_token);
  const known = await seller.trip({ prices: [{ zone: "Standard", amount: 2000, per_leg: 100 }] });
  const [unpriced, bus] = [await seller.route(), await seller.bus(TWO_ZONES)];
  const staff = await visit(t, "/console/trips/new", { session });
  const { page } = staff;
  const assertNoPriceControl = async () =>
    assert.equal(await page.locator("[inputmode=decimal], [name^=policy_]").count(), 0);

  await choose(staff, "Route", unpriced.id);
  await staff.assertSees(/its first one needs prices.*Ask an Owner or a Manager/);
  await choose(staff, "Route", known.route_id);
  await choose(staff, "Vehicle", bus.id);
  await staff.assertSees("Standard: €20.00 plus €1.00 per leg");
  await staff.assertSees("First has no price, and stays off sale");
  await assertNoPriceControl();
  await staff.audit("dispatcher-trip");
  await staff.submit("Put on sale", { Day: SOON, "Departure time": "08:00" });
  await eventually(
    "the trip",
    async () => (await seller.api(`/catalog/trips?bus_id=${bus.id}`)).length > 0,
  );

  const schedule = await seller.schedule();
  await open(staff, `/schedules/${schedule.id}`, schedule.route);
  await staff.assertSees("Full refund until the start time");
  await assertNoPriceControl();
  assert.equal(await page.getByRole("button", { name: "Add a fare class" }).count(), 0);
  await staff.audit("dispatcher-schedule");
  await staff.submit("Save schedule", { "Departure time": "09:00" });
  await staff.assertSees("A schedule puts one departure on sale");
  assert.deepEqual(
    (await seller.api(`/operator/schedules/${schedule.id}`)).prices,
    schedule.prices,
  );

  await seller.show();
  const [event] = await seller.api("/catalog/events");
  await open(staff, `/events/${event.slug}`, event.name);
  await staff.press("Add show");
  await staff.assertSees(": €20.00");
  await assertNoPriceControl();
  await page.getByLabel("Start", { exact: true }).fill(inHours(96).join("T"));
  await staff.press("Put on sale");
  await eventually(
    "the show",
    async () => (await seller.api(`/catalog/trips?event_id=${event.id}`)).length === 2,
  );

  const [fresh, priced] = [await seller.upload(), await seller.upload()];
  await open(staff, `/imports/${fresh.id}`, fresh.name);
  await staff.assertSees("This timetable has no prices yet");
  await previewed(seller, priced.id, { bus_id: bus.id });
  await open(staff, `/imports/${priced.id}`, priced.name);
  await assertNoPriceControl();
  await staff.submit("Preview changes", { "Number of days": "2" });
  const days = async () => (await seller.api(`/operator/imports/${priced.id}`)).settings.days;
  await eventually("the new preview", async () => (await days()) === 2);
});
