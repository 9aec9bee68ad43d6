// The counter, the check-in, and what staff are told about an order's money.

import assert from "node:assert/strict";
import { test } from "node:test";

import { Buyer, PHONE } from "./buyer.js";
import { useShop } from "./fixture.js";
import { PRICES, Seller, inHours } from "./seller.js";
import { eventually } from "./shop.js";

const { shop, visit } = useShop();
let creation;
const theSeller = () => (creation ??= Seller.create(shop, "desk"));
const heading = (staff, name) => staff.page.getByRole("heading", { name }).waitFor();
const figure = (staff, name) =>
  staff.page.locator(`main .stats dt:text-is("${name}") + dd`).innerText();

async function asOwner(t, route, profile) {
  return visit(t, route, { session: (await theSeller()).owner, ...profile });
}

function secondTab({ page }) {
  return Buyer.open(page.context(), page.url());
}

function patchStops(trip, stop_patches) {
  return shop.api(`/trips/${encodeURIComponent(trip.trip_id)}/update`, { stop_patches });
}

/** Moves a trip so that it starts this many hours from now, and takes an hour. */
async function moveTo(trip, hours) {
  const times = [0, 0.5, 1].map((at) => `${inHours(hours + at).join("T")}:00Z`);
  await patchStops(trip, [
    { stop: trip.stops[0].name, departure: times[0] },
    { stop: trip.stops[1].name, arrival: times[1], departure: times[1] },
    { stop: trip.stops[2].name, arrival: times[2] },
  ]);
  const start = async () => Date.parse((await shop.api(`/shows/${trip.id}`)).starts_at);
  await eventually("the new times", async () => (await start()) === Date.parse(times[0]));
}

async function codeOf(seller, { id }) {
  return (await seller.asBuyer(`/bookings/${id}/tickets`)).tickets[0].code;
}

async function scan(staff, code, verdict) {
  await staff.page.getByLabel("Ticket code").fill(code);
  await staff.page.keyboard.press("Enter");
  await heading(staff, verdict);
}

function checkInOf(trip) {
  return `/console/check-in?${new URLSearchParams({ trip: trip.trip_id })}`;
}

test("the trip and the verdict survive a reload, Back and a second tab", async (t) => {
  const seller = await theSeller();
  const [trip, other] = [await seller.trip(), await seller.trip()];
  const own = await codeOf(seller, await seller.paidBooking(trip));
  const foreign = await codeOf(seller, await seller.paidBooking(other));
  const staff = await asOwner(t, "/console/check-in");
  const { page } = staff;
  let scans = 0;
  page.context().on("request", (request) => {
    if (request.method() === "POST" && request.url().includes("/check-ins")) scans++;
  });
  await page.getByLabel("Trip", { exact: true }).selectOption(trip.trip_id);
  await scan(staff, own, "Admitted");
  const stored = await page.evaluate(() => JSON.stringify([sessionStorage, localStorage]));
  assert.ok(!`${page.url()}${stored}`.includes(own.split(".")[2]));

  await page.reload();
  await heading(staff, "Last scan: checked in");
  assert.equal(await page.locator(".verdict .success").count(), 0);
  await staff.audit("check-in-last-scan");
  await staff.follow("Passenger list");
  await heading(staff, "Passenger list");
  await page.goBack();
  await heading(staff, "Last scan: checked in");
  const tab = await secondTab(staff);
  await tab.press("Undo check-in");
  await tab.press("Yes, undo");
  await heading(tab, "Check-in undone");
  await page.reload();
  await heading(staff, "Not checked in");
  assert.equal(scans, 1);

  await page.getByRole("navigation", { name: "Console" }).getByText("Check-in").click();
  await heading(staff, "Ready");
  await scan(staff, foreign, "Wrong trip");
  await page.reload();
  await heading(staff, "Last scan: wrong trip");
  // A handheld scanner types while the heading has the focus.
  await page.keyboard.type(`${own}\n`);
  await heading(staff, "Admitted");
  const { passengers } = await seller.api(`/operator/boarding/${other.id}`);
  assert.equal(passengers[0].checked_in_at, null);
});

test("a ride that is over is refused, and its cancellation is not called a refund", async (t) => {
  const seller = await theSeller();
  const trip = await seller.trip();
  const booking = await seller.paidBooking(trip);
  const code = await codeOf(seller, booking);
  await moveTo(trip, -3);
  const staff = await asOwner(t, checkInOf(trip));
  await scan(staff, code, "Already over");
  await staff.assertSees("0 of 1 passenger checked in");

  await seller.api(`/catalog/trips/${trip.id}/cancel`, { ran: true });
  await scan(staff, code, /^Cancelled$/);
  await staff.page.goto(`/#/console/orders/${booking.id}`);
  await staff.assertSees("The cancellation does not refund");
  await staff.page.getByRole("cell", { name: "Cancelled", exact: true }).waitFor();
  assert.equal(await figure(staff, "Already refunded"), "€0.00");
  await staff.audit("order-unrefunded");
});

test("on a phone, the camera and the verdict stay in view with the ticket's type", async (t) => {
  const seller = await theSeller();
  const trip = await seller.trip();
  const places = { show_id: trip.id, seats: ["1A"], passengers: ["child"] };
  const { id } = await seller.asBuyer("/bookings/reserve", places);
  const payment = await seller.asBuyer("/payments", { booking_id: id });
  await seller.asBuyer(`/payments/${payment.id}/sandbox`, { outcome: "succeed" });
  await seller.asBuyer(`/bookings/${id}/confirm`, {});
  const buyer = await visit(t, `/bookings/${id}`, { session: seller.buyer });
  await buyer.page.locator(".qr-tickets").getByText("Child").waitFor();

  const staff = await asOwner(t, "/forgot", { viewport: { ...PHONE, height: 560 } });
  const { page } = staff;
  // Chromium on Linux has neither a camera nor a barcode detector.
  await page.evaluate(() => {
    const canvas = document.createElement("canvas");
    setInterval(() => canvas.getContext("2d").fillRect(0, 0, 9, 9), 100);
    navigator.mediaDevices.getUserMedia = async () => canvas.captureStream();
    window.BarcodeDetector = class {
      detect = async () => [{ rawValue: window.codeInView }];
    };
  });
  await page.goto(`/#${checkInOf(trip)}`);
  await staff.press("Scan with the camera");
  const code = await codeOf(seller, { id });
  for (const [shown, verdict] of [
    ["not a code", "Not a valid ticket"],
    [code, "Admitted · Child"],
  ]) {
    await page.evaluate((text) => (window.codeInView = text), shown);
    await heading(staff, verdict);
    for (const selector of ["video", ".verdict .banner"]) {
      const { y, height } = await page.locator(selector).boundingBox();
      assert.ok(y >= 0 && y + height <= page.viewportSize().height, `${selector} is at ${y}`);
    }
  }
  await staff.audit("check-in-camera");
});

test("the lists of trips begin with the next one, and reach the last", async (t) => {
  const seller = await Seller.create(shop, "busy");
  const [gone, next] = [await seller.trip(), await seller.trip()];
  await moveTo(gone, -0.25);
  const run = { route_id: (await seller.route()).id, bus_id: (await seller.bus()).id };
  const days = { first_day: inHours(48)[0], last_day: inHours(48 + 24 * 24)[0] };
  await seller.api("/operator/schedules", { ...run, ...days, departure: "08:00", prices: PRICES });
  const upcoming = () => seller.api("/operator/boarding?started=false");
  await eventually("the trips", async () => (await upcoming()).length === 26);
  const last = (await upcoming()).at(-1);

  const staff = await visit(t, "/console/counter", { session: seller.owner });
  const { page } = staff;
  const links = page.getByRole("table").getByRole("link");
  const saleOf = (id) => `#/console/counter/${id}`;
  assert.equal(await links.first().getAttribute("href"), saleOf(next.id));
  await staff.audit("counter-paged");
  await staff.follow(/^Next$/);
  await staff.assertSees("Page 2 of 2");
  assert.equal(await links.last().getAttribute("href"), saleOf(last.show_id));
  await staff.follow("Already started");
  await page.locator(`a[href="${saleOf(gone.id)}"]`).waitFor();

  await page.goto("/#/console/start");
  await page.locator(`a[href="${saleOf(next.id)}"]`).waitFor();

  await page.goto("/#/console/check-in");
  const choice = page.getByLabel("Trip", { exact: true });
  assert.equal(await choice.getByRole("option").nth(1).getAttribute("value"), next.trip_id);
  await staff.press("List more");
  await choice.selectOption(last.trip_id);
  await page.reload();
  await staff.assertSees("0 of 0 passengers checked in");
  assert.equal(await choice.inputValue(), last.trip_id);
});

test("the search at the check-in is paged, and survives a reload", async (t) => {
  const seller = await theSeller();
  const rows = Array.from({ length: 26 }, (_, n) => [..."ABCD"].map((it) => n + 1 + it).join(" "));
  const trip = await seller.trip({ layout: `name: Long\nzone: Standard\n${rows.join("\n")}` });
  const places = { show_id: trip.id, zone: "Standard", quantity: 51 };
  const sale = { places, method: "cash", full_name: "Choir" };
  await seller.api("/operator/counter/sales", sale);
  await seller.api("/operator/counter/sales", sale);
  const staff = await asOwner(t, checkInOf(trip));
  const found = staff.page.getByRole("row", { name: "Choir" });
  await staff.submit("Find", { "Reference or name": "choir" });
  await found.first().waitFor();
  await staff.page.reload();
  await staff.press("Next");
  await staff.page.getByRole("button", { name: "Previous" }).waitFor();
  assert.equal(await found.count(), 2);
});

test("the counter keeps its stops, channel and result, and offers no closed stop", async (t) => {
  const seller = await theSeller();
  const trip = await seller.trip();
  const names = trip.stops.map(({ name }) => name);
  await seller.put(`/operator/seat-maps/${trip.id}/channels/Driver`, { seats: ["2A", "2B"] });
  const staff = await asOwner(t, `/console/counter/${trip.id}`);
  const { page } = staff;
  await page.getByLabel("From", { exact: true }).selectOption("1");
  await page.waitForURL(/from=1/);
  await page.getByLabel("Sell from").selectOption("Driver");
  await page.waitForURL(/channel=Driver/);

  const tab = await secondTab(staff);
  await tab.assertSees(`${names[1]} → ${names[2]}`);
  await tab.seat("2A", { disabled: false }).click();
  await tab.press("Sell for cash");
  await tab.assertSees(/^Take €/);
  await tab.page.reload();
  await tab.assertSees(/^Sold for €.* in cash/);
  await tab.audit("counter-sold-earlier");
  const pdf = await tab.page.getByRole("link", { name: "Print tickets" }).getAttribute("href");
  const file = await page.request.get(pdf);
  if (!file.ok()) assert.fail(await file.text());
  assert.equal(file.headers()["content-type"], "application/pdf");
  await tab.press("Next sale");
  await tab.seat("2B", { disabled: false }).waitFor();
  await tab.page.goBack();
  await heading(tab, "Tickets issued");
  assert.equal((await seller.api(`/operator/orders?show_id=${trip.id}`)).length, 1);
  await tab.page.close();

  const other = await seller.trip();
  await page.goto(`/#/console/counter/${other.id}`);
  await heading(staff, other.title);
  await page.getByLabel("From", { exact: true }).selectOption("1");
  await page.waitForURL(/from=1/);
  await patchStops(other, [{ stop: other.stops[1].name, no_boarding: true, no_alighting: true }]);
  await staff.assertSees("Check where you board and alight");
  assert.equal(await page.getByRole("option", { name: other.stops[1].name }).count(), 0);
  await patchStops(other, [{ stop: other.stops[0].name, no_boarding: true }]);
  await staff.assertSees("No ride can be sold");
});

test("a payout is checked and recorded before the cash is handed over", async (t) => {
  const seller = await theSeller();
  const places = { show_id: (await seller.trip()).id, seats: ["1A", "1B"] };
  const { booking } = await seller.api("/operator/counter/sales", { places, method: "cash" });
  const giveBack = (number) =>
    seller.api(`/operator/bookings/${booking.id}/returns`, {
      tickets: [`${booking.id}.${number}`],
    });
  await giveBack(1);
  const staff = await asOwner(t, `/console/orders/${booking.id}`);
  await staff.assertSees("Not paid back yet");
  await seller.api("/operator/counter/payouts", { order_id: booking.id, amount: 2000 });
  await staff.press("Pay back €20.00");
  await staff.assertSees("Do not pay anything back. No cash is owed");
  assert.equal(await staff.page.getByRole("dialog").count(), 0);
  await staff.audit("payout-refused");

  await giveBack(2);
  await staff.press("Reload the page");
  await staff.page.getByText("Do not pay anything back").waitFor({ state: "detached" });
  await staff.page.getByRole("button", { name: "Pay back €20.00" }).press("Enter");
  await staff.assertSees("Record it first");
  await staff.page.getByRole("button", { name: "Record as paid back" }).press("Enter");
  await heading(staff, "Hand €20.00 to the customer");
  const { balance } = await seller.api(`/operator/orders/${booking.id}`);
  assert.deepEqual(balance, { paid: 4000, refunded: 4000, owed: 0, kept: 0 });
  await staff.audit("payout-recorded");
  await staff.page.keyboard.press("Enter");
  await staff.page.locator("h1:focus").waitFor();
});

test("a payment issue shows the refunds already given", async (t) => {
  const seller = await theSeller();
  // Without times, the shop cannot work out the refund for an early end.
  const stops = ["Ash", "Birch", "Cedar"].map((name) => ({ name }));
  const trip = await shop.newShow({ trip_id: "org.desk:untimed", stops });
  const booking = await seller.paidBooking(trip);
  await seller.api(`/catalog/trips/${trip.id}/end`, { last_stop: 1 });
  await eventually("the issue", async () => (await seller.api("/operator/payment-issues")).length);
  await seller.api(`/operator/bookings/${booking.id}/refunds`, { amount: 500 });
  const order = () => seller.api(`/operator/orders/${booking.id}`);
  await eventually("the refund", async () => (await order()).balance.owed === 0);
  const staff = await asOwner(t, "/console/payments");
  await heading(staff, "Trip ended early");
  const names = ["Paid", "Already refunded", "Still owed", "You keep"];
  const figures = await Promise.all(names.map((name) => figure(staff, name)));
  assert.deepEqual(figures, ["€20.00", "€5.00", "€0.00", "€15.00"]);
  await staff.audit("payment-issue-balance");
});

test("staff reprint an order's tickets, and one that was given up is not refunded", async (t) => {
  const seller = await Seller.create(shop, "strict");
  await seller.put("/operator/refund-policy", { refundable: false });
  const { id } = await seller.paidBooking(await seller.trip(), ["1A", "1B"]);
  await seller.asBuyer(`/bookings/${id}/returns`, { tickets: [`${id}.1`], without_refund: true });
  await seller.api(`/operator/orders/${id}/reissue`, { ticket_id: `${id}.2` });
  const staff = await visit(t, `/console/orders/${id}`, { session: seller.owner });
  const { page } = staff;
  await page.getByRole("row", { name: /No refund.*Kept €0.00/ }).waitFor();
  assert.equal(await page.getByText(/^Refunded/).count(), 0);
  assert.equal(await figure(staff, "You keep"), "€40.00");
  await staff.audit("order-given-up");

  await staff.press("Reprint tickets");
  const pdf = await page.getByRole("link", { name: "Print the tickets" }).getAttribute("href");
  assert.equal((await page.request.get(pdf)).headers()["content-type"], "application/pdf");
  await staff.press("Done");
  await staff.assertSees("Order: reprint");
});
