// What all forms and pages share: one effect per intent, previews, versions, refreshes and errors.

import assert from "node:assert/strict";
import { test } from "node:test";

import { PHONE } from "./buyer.js";
import { useShop } from "./fixture.js";
import { PRICES, Seller, inHours } from "./seller.js";
import { eventually } from "./shop.js";

const { shop, visit } = useShop();
const [SOON] = inHours(72);
let creation;
const theSeller = () => (creation ??= Seller.create(shop, "coast"));

async function asOwner(t, route, profile = {}) {
  return visit(t, route, { session: (await theSeller()).owner, ...profile });
}

/** The server gets the next request to the URL, and the page a timeout. */
function loseReply({ page }, url) {
  const timeout = { status: 504, headers: { "Retry-After": "60" } };
  const json = { error: { code: "DEADLINE_EXCEEDED" } };
  const lose = (route) => route.fetch().then(() => route.fulfill({ ...timeout, json }));
  return page.route(url, lose, { times: 1 });
}

/** A headless tab is never hidden, so it gets only the event. */
function showAgain({ page }) {
  return page.evaluate(() => document.dispatchEvent(new Event("visibilitychange")));
}

function isInView(locator) {
  return locator.evaluate((element) => {
    const { top, bottom } = element.getBoundingClientRect();
    return top >= 0 && bottom <= innerHeight;
  });
}

test("only a button sells, and a sale whose connection fails is made once", async (t) => {
  const seller = await theSeller();
  const trip = await seller.trip();
  const orders = async () => (await seller.api(`/operator/orders?show_id=${trip.id}`)).length;
  const staff = await asOwner(t, `/console/counter/${trip.id}`);
  const { page } = staff;
  await staff.press("Add a ticket");
  await page.getByLabel("Customer name").fill("Ann Private");
  await page.keyboard.press("Enter");
  assert.equal(await page.locator("form.busy").count(), 0);
  assert.equal(await orders(), 0);

  await page.route("**/counter/sales", (route) => route.fetch().then(() => route.abort()));
  await staff.press("Sell for cash");
  await staff.assertSees("may or may not have gone through");
  const stored = await page.evaluate(() => JSON.stringify([sessionStorage, localStorage]));
  assert.doesNotMatch(stored, /Ann Private/);
  await page.unrouteAll();
  await staff.press("Sell for cash");
  await staff.assertSees("Take €20.00");
  await staff.assertSees("This had already gone through");
  await staff.audit("form-replayed");
  assert.equal(await orders(), 1);

  await staff.press("Next sale");
  await staff.press("Add a ticket");
  await staff.submit("Sell for cash", { "Customer name": "Ann Private" });
  await staff.assertSees("Take €20.00");
  assert.equal(await orders(), 2);

  const comeBack = [
    () => page.reload(),
    () => staff.submit("Sell for cash", { "Customer name": "" }),
  ];
  for (const [index, step] of comeBack.entries()) {
    await staff.press("Next sale");
    await staff.assertSees(/^0 tickets/);
    await staff.press("Add a ticket");
    await loseReply(staff, "**/counter/sales");
    await staff.submit("Sell for cash", { "Customer name": "Dora" });
    await staff.assertSees("may or may not have gone through");
    await step();
    await staff.assertSees("went through, although its answer was lost");
    await staff.assertSees("Take €20.00");
    await page.getByRole("link", { name: "Print tickets" }).waitFor();
    assert.equal(await orders(), 3 + index);
  }
  await staff.audit("counter-recovered");
});

test("an edit after a lost reply adds no second delay, but replaces a setting", async (t) => {
  const seller = await theSeller();
  const trip = await seller.trip();
  const read = () => seller.api(`/catalog/trips/${trip.id}`);
  const staff = await asOwner(t, `/console/trips/${trip.id}`);
  await loseReply(staff, "**/delay");
  await staff.press("Report delay");
  await staff.submit("Notify passengers", { Minutes: "20" });
  await staff.assertSees("may or may not have gone through");
  await staff.submit("Notify passengers", { Minutes: "25" });
  await staff.assertSees("Your earlier attempt reached the shop");
  await staff.audit("form-earlier-attempt");
  assert.equal(Date.parse((await read()).starts_at) - Date.parse(trip.starts_at), 20 * 60_000);
  await staff.press("Reload the page");

  await staff.page.getByRole("dialog").waitFor({ state: "detached" });
  await staff.page.locator("main:not([aria-busy])").waitFor();
  await loseReply(staff, `**/catalog/trips/${trip.id}`);
  await staff.submit("Save prices", { "Fare (EUR)": "30" });
  await staff.assertSees("may or may not have gone through");
  await staff.submit("Save prices", { "Fare (EUR)": "35" });
  // The first attempt has changed the version that the form showed.
  await staff.press("Replace them");
  await eventually("the price", async () => (await read()).prices[0].amount === 3500);
});

test("a form of two requests repeats neither if the second reply is lost", async (t) => {
  const seller = await theSeller();
  const [route, bus] = [await seller.route(), await seller.bus()];
  const staff = await asOwner(t, "/console/schedules/new");
  await staff.page.getByRole("combobox", { name: "Route" }).selectOption(route.id);
  await staff.page.getByRole("combobox", { name: "Vehicle" }).selectOption(bus.id);
  await loseReply(staff, "**/schedules/*/refund-policy");
  await staff.submit("Publish schedule", {
    "Departure time": "08:00",
    "First day": SOON,
    "Last day": SOON,
    "Fare (EUR)": "20",
    "Exchange fee": "1",
  });
  await staff.assertSees("may or may not have gone through");
  await staff.press("Publish schedule");
  await staff.assertSees("A schedule puts one departure on sale");
  assert.equal((await seller.api("/operator/schedules")).length, 1);
});

test("an edit ends the preview of a timetable, and of a change to a trip", async (t) => {
  const seller = await theSeller();
  const [{ id }, bus, trip] = [await seller.upload(), await seller.bus(), await seller.trip()];
  const settings = { from: "2026-06-01", days: 1, shift_to: SOON, bus_id: bus.id, prices: PRICES };
  await seller.api(`/operator/imports/${id}/preview`, settings);
  const staff = await asOwner(t, `/console/imports/${id}`);
  const { page } = staff;
  const apply = page.getByRole("button", { name: "Apply changes" });
  await apply.waitFor();
  await staff.press("Add a rule for some trips");
  await apply.waitFor({ state: "hidden" });
  await staff.press("Remove rule");
  await apply.waitFor();
  await page.getByLabel("Fare (EUR)").fill("33");
  await staff.assertSees("You have changed the settings");
  assert.equal(await apply.count(), 0);
  await staff.audit("preview-ended");
  await staff.press("Preview changes");
  await apply.click();
  await staff.assertSees("See the trips");
  const imported = await seller.api(`/catalog/trips?bus_id=${bus.id}`);
  assert.deepEqual([...new Set(imported.map(({ prices }) => prices[0].amount))], [3300]);

  await page.goto(`/#/console/trips/${trip.id}`);
  await staff.press("Report delay");
  await page.getByLabel("Minutes").fill("10");
  await staff.assertSees("New times for");
  const { promise: isChecked, resolve } = Promise.withResolvers();
  await page.route("**/delay/preview", (route) => isChecked.then(() => route.continue()));
  await page.getByLabel("Minutes").fill("15");
  assert.equal(await page.getByText("New times for").count(), 0);
  assert.ok(await page.getByRole("button", { name: "Notify passengers" }).isDisabled());
  resolve();
  await staff.assertSees("New times for");
});

test("a save over another tab's changes is a conflict that keeps what was typed", async (t) => {
  const seller = await theSeller();
  const { id, stops } = await seller.route();
  const path = `/operator/routes/${id}/fares`;
  const amounts = async () => (await seller.api(path)).fares.map(({ amount }) => amount);
  const staff = await asOwner(t, `/console/routes/${id}/fares`);
  const fare = staff.page.getByLabel(`To ${stops[1].name} `);
  await fare.fill("7");
  const fares = [{ from: stops[0].id, to: stops[1].id, amount: 500 }];
  await seller.put(path, { fares, currency: "EUR" });
  await staff.press("Save fares");
  await staff.assertSees("This was saved elsewhere");
  await staff.audit("form-conflict");
  assert.deepEqual([await fare.inputValue(), await amounts()], ["7.00", [500]]);
  await staff.press("Replace them");
  await staff.assertSees("Saved 1 fare");
  assert.deepEqual(await amounts(), [700]);
});

test("a booking that is shown again has its replaced code", async (t) => {
  const seller = await theSeller();
  const { id } = await seller.paidBooking();
  const buyer = await visit(t, `/bookings/${id}`, { session: seller.buyer, viewport: PHONE });
  const code = buyer.page.getByRole("img", { name: "QR code" }).locator("path");
  const restore = () => dispatchEvent(new PageTransitionEvent("pageshow", { persisted: true }));
  const [ticket] = (await seller.api(`/operator/orders/${id}`)).tickets;
  for (const show of [() => showAgain(buyer), () => buyer.page.evaluate(restore)]) {
    await code.waitFor();
    await seller.api(`/operator/orders/${id}/reissue`, { ticket_id: ticket.id });
    const [{ path }] = await seller.asBuyer(`/bookings/${id}/qr-codes`);
    assert.notEqual(await code.getAttribute("d"), path);
    await show();
    await eventually("the new code", async () => (await code.getAttribute("d")) === path);
  }
});

test("a page that is shown again refreshes, but not over a dialog or typed text", async (t) => {
  const seller = await theSeller();
  const bus = await seller.bus();
  const rename = (plate) => seller.put(`/operator/buses/${bus.id}`, { plate });
  const staff = await asOwner(t, `/console/fleet/${bus.id}`);
  const { page } = staff;
  const heading = (name) => page.getByRole("heading", { name });
  await page.getByRole("button", { name: "Save vehicle" }).focus();
  await rename("SECOND");
  await showAgain(staff);
  await heading("SECOND").waitFor();
  assert.equal(await page.locator(":focus").textContent(), "Save vehicle");

  await staff.press("Delete vehicle");
  await rename("THIRD");
  await showAgain(staff);
  await staff.press("Go back");
  await heading("THIRD").waitFor();

  await page.getByLabel("Name (optional)").fill("Half typed");
  await page.keyboard.press("Tab");
  const reads = [];
  page.on("request", (request) => reads.push(request.url()));
  await showAgain(staff);
  // A refresh would have sent its first request before this one.
  await page.evaluate(() => fetch("/api/v1/shop"));
  assert.deepEqual(reads, [`${shop.url}/api/v1/shop`]);
  assert.equal(await page.getByLabel("Name (optional)").inputValue(), "Half typed");
});

test("a list's page and the trip at the check-in are in the URL", async (t) => {
  const seller = await theSeller();
  const trip = await seller.trip();
  const staff = await asOwner(t, "/console/check-in");
  const { page } = staff;
  await page.getByLabel("Trip", { exact: true }).selectOption(trip.trip_id);
  await page.reload();
  assert.equal(await page.getByLabel("Trip", { exact: true }).inputValue(), trip.trip_id);

  for (let count = 0; count < 21; count++) await seller.bus();
  await page.goto("/#/console/audit?q=bus.create&page=99");
  await staff.assertSees("Page 2 of 2");
  await staff.follow("Previous");
  await staff.assertSees("Page 1 of 2");
  assert.match(page.url(), /q=bus\.create&page=1$/);
});

test("an error is beside its field, in view and in the form's words", async (t) => {
  const seller = await theSeller();
  const stops = Array.from({ length: 8 }, (_, n) => ({ name: `Halt ${n}`, minutes: 10 * n }));
  const route = await seller.api("/operator/routes", { name: "Long line", stops });
  const staff = await asOwner(t, `/console/routes/${route.id}`, { viewport: PHONE });
  const { page } = staff;
  const alert = page.getByRole("alert").filter({ hasText: /./ });
  const minutes = page.getByLabel("Arrives after").nth(1);
  await minutes.fill("5");
  // The question about a new name comes between the form and its refusal.
  await staff.submit("Save route", { "Stop 8": "Harbour" });
  await page.getByLabel("becomes Harbour").selectOption("same");
  await staff.press("Continue");
  assert.match(await alert.textContent(), /^Arrives after \(min\): must be more than 10/);
  assert.ok(await isInView(alert));
  assert.ok(await minutes.evaluate((input) => input.matches(":focus[aria-invalid]")));
  assert.equal(await minutes.getAttribute("aria-describedby"), await alert.getAttribute("id"));
  await staff.audit("form-field-error");
  await minutes.fill("20");
  assert.equal(await alert.count(), 0);

  await shop.request("DELETE", `/operator/routes/${route.id}`, {}, seller.owner.access_token);
  await page.getByLabel("Stop 8").fill("Halt 7");
  await page.getByLabel("Route name").press("Enter");
  assert.match(await alert.textContent(), /not found/);
  assert.ok(await isInView(alert));
});

test("a page that needs an account links to a sign-in that returns", async (t) => {
  const seller = await theSeller();
  await seller.put("/orgs/current", { guest_checkout: true });
  const trip = await seller.trip({ hours: 25, layout: "name: Taxi\nzone: Standard\n1A" });
  await shop.hold(trip, { seats: ["1A"] });
  const details = { show_id: trip.id, full_name: "Guest", email: "guest@example.com" };
  const session = await shop.api("/auth/guests", details);
  const route = `/shows/${trip.id}/waitlist?from=1&to=2`;
  const guest = await visit(t, route, { session, viewport: PHONE });
  await guest.assertSees("The waitlist needs an account");
  await guest.audit("form-needs-account");
  await guest.follow("Sign in or create an account");
  await guest.signIn(seller.buyer.user.email);
  await guest.press("Join the waitlist");
  await guest.assertSees(`${trip.stops[1].name} → ${trip.stops[2].name}`);
  await guest.assertSees("Your position 1");
});
