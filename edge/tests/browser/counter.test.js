// The trip page's seat map, the counter, guests, and check-in without a code.

import assert from "node:assert/strict";
import { join } from "node:path";
import { test } from "node:test";

import { useShop } from "./fixture.js";
import { eventually, sampleLayout } from "./shop.js";

const { shop, visit } = useShop();
const inHours = (hours) => new Date(Date.now() + hours * 3_600_000).toJSON();

async function newOwner(id) {
  const session = await shop.register();
  await shop.api("/orgs", { id, name: `Seller ${id}` }, session.access_token);
  return session;
}

test("staff set seats aside, sell to a latecomer and print the passenger list", async (t) => {
  const session = await newOwner("coach");
  const stops = [
    { name: "Central", departure: inHours(-0.1) },
    { name: "Riverside", arrival: inHours(1), departure: inHours(1) },
    { name: "Coast", arrival: inHours(2) },
  ];
  const show = await shop.newShow({ trip_id: "org.coach:1", stops });
  const staff = await visit(t, `/console/trips/${show.id}`, { session });
  const { page } = staff;
  await staff.seat("1A").click();
  await staff.press("Block places");
  await staff.submit("Take off sale", { Reason: "Second driver" });
  await staff.assertSees("Second driver");
  for (const seat of ["3A", "3B"]) await staff.seat(seat).click();
  await staff.press("Keep for a channel");
  await staff.submit("Save channel", { "Channel name": "Driver" });
  await shop.api(
    `${await shop.hold(show, { seats: ["5A"], from_stop: 1, to_stop: 2 })}/confirm`,
    {},
  );
  await staff.press("Pause sale");
  await staff.assertSees("The sale is paused.");
  await staff.assertSees("Sale paused");
  await staff.assertSees("1 sold");
  await staff.audit("trip-seats");
  await staff.press("Resume sale");
  await page.getByRole("button", { name: "Pause sale" }).waitFor();

  await staff.follow("Sell tickets");
  await page.getByLabel("Sell from").selectOption("Driver");
  for (const seat of ["3A", "3B"]) await staff.seat(seat).click();
  await page.getByText("A name per ticket").click();
  await staff.audit("counter-sale");
  await staff.submit("Sell for cash", { "Customer name": "Late Buyer", "Name for 3B": "<b>Child" });
  await staff.assertSees("Take €40.00");
  await staff.audit("counter-sold");
  await staff.follow("Passenger list");
  await staff.press("Check in Late Buyer, seat 3A");
  await staff.press("Undo check-in: Late Buyer, seat 3A");
  await staff.press("Yes, undo");
  await staff.assertSees("0 of 2 passengers checked in");
  await page.locator(":focus").getByRole("button", { name: "Check in Late Buyer" }).waitFor();
  await staff.press("Check in <b>Child, seat 3B");
  await staff.assertSees("1 of 2 passengers checked in. 1 more place sold elsewhere.");
  await staff.audit("passenger-list");
  await page.emulateMedia({ media: "print" });
  assert.match(await page.locator("body").innerText(), /^Passenger list[^]*Central[^]*Late Buyer/);
  if (process.env.SCREENSHOTS) await page.pdf({ path: join(process.env.SCREENSHOTS, "list.pdf") });
  await page.emulateMedia({ media: "screen" });

  const [hold] = (await shop.api(`/trips/${show.trip_id}/seats/3A`)).owners;
  await shop.api(`/trips/${show.trip_id}/holds/${hold.hold_id}/cancel`, { seats: ["3A"] });
  await eventually(
    "the refund",
    async () =>
      (await shop.api("/operator/counter/payouts", undefined, session.access_token)).length,
  );
  await payBackCash(staff);
  await shop.api(`/trips/${show.trip_id}/sale`, { action: "close" });
  await staff.follow(/^Trips$/);
  await staff.follow("Under way or recent");
  await page.getByRole("cell", { name: "Sale closed" }).waitFor();
});

async function payBackCash(staff) {
  await staff.follow("Counter");
  await staff.assertSees("Cash to pay back");
  await staff.audit("counter");
  await staff.press("Pay back €20.00");
  await staff.press("Record as paid back");
  await staff.press("Done");
  await staff.follow("Takings");
  await staff.page.getByRole("row", { name: "Test Buyer 2 0 €40.00 €20.00 €20.00" }).waitFor();
  await staff.audit("takings");
}

test("a card sale is refunded to the card and totalled apart from cash", async (t) => {
  const session = await newOwner("ferry");
  const show = await shop.newShow({ trip_id: "org.ferry:1" });
  const staff = await visit(t, `/console/counter/${show.id}`, { session });
  const { page } = staff;
  for (const seat of ["3A", "3B"]) await staff.seat(seat).click();
  await staff.press("Sell by card");
  await staff.assertSees("Take €40.00 by card");

  const [{ order_id }] = await shop.api("/operator/orders", undefined, session.access_token);
  await page.goto(`/#/console/orders/${order_id}`);
  await staff.assertSees("Card payment at the counter");
  await staff.press("Return tickets");
  await page.getByRole("checkbox", { name: "Seat 3A" }).check();
  await staff.press("Return and refund");
  await page.getByRole("button", { name: "Pay back €20.00 to the card" }).waitFor();
  await page.goto("/#/console/counter");
  await staff.assertSees("Money to pay back");
  await staff.press("Pay back €20.00 to the card");
  await staff.press("Record as paid back");
  await staff.follow("Takings");
  for (const name of ["Test Buyer 0 0 €0.00 €0.00 €0.00", "Test Buyer 2 €40.00 €20.00 €20.00"]) {
    await page.getByRole("row", { name }).waitFor();
  }
  await staff.audit("takings-by-card");
});

test("a guest books a free wheelchair place, and the theatre admits it by name", async (t) => {
  const session = await newOwner("theatre");
  const token = session.access_token;
  const event = { slug: "rehearsal", name: "Open rehearsal", venue: "Studio", status: "published" };
  await shop.api("/catalog/events", event, token);
  const offer = { currency: "EUR", prices: [{ amount: 0 }], starts_at: inHours(48) };
  const layout = await sampleLayout("coach-50.json");
  const show = await shop.api("/catalog/events/rehearsal/shows", { ...offer, layout }, token);
  const staff = await visit(t, `/console/trips/${show.id}`, { session });
  const headers = { Authorization: `Bearer ${token}` };
  const put = (path, data) =>
    staff.page.request.put(`/api/v1${path}`, { data, headers, failOnStatusCode: true });
  await put("/orgs/current", { guest_checkout: true });
  await staff.press("Keep wheelchair places");
  await staff.assertSees("Release wheelchair places");

  const guest = await visit(t, `/shows/${show.id}`);
  await guest.seat("2A", { disabled: true }).waitFor();
  await guest.page.getByLabel("A wheelchair place is needed").check();
  await guest.seat("2A").click();
  await guest.audit("wheelchair");
  await guest.press("Reserve");
  await guest.follow("Continue without an account");
  await guest.assertSees("We e-mail you the tickets");
  await guest.audit("guest");
  await guest.submit("Continue", { "Full name": "Test Guest", "E-mail address": "g@example.com" });
  await guest.press("Reserve");
  await guest.press("Get free tickets");
  await guest.assertSees("Booking confirmed");
  const { text } = await shop.mail("g@example.com", /confirmed/i);
  await guest.page.evaluate(() => localStorage.clear());
  await guest.page.goto(/http\S+#\/guest\/\S+/.exec(text)[0]);
  await guest.press("Open booking");
  await guest.assertSees("Booking confirmed");
  await guest.audit("guest-booking");

  await put("/catalog/events/rehearsal", { status: "draft" });
  await staff.follow("Check-in");
  await staff.page.getByLabel("Show", { exact: true }).selectOption({ index: 1 });
  await staff.submit("Find", { "Reference or name": "guest" });
  await staff.assertSees("Test Guest");
  await staff.page.getByLabel("Show", { exact: true }).selectOption("Any show");
  await staff.press("Check in Test Guest");
  await staff.assertSees("Not for today");
  await staff.audit("check-in-other-day");
  await staff.press("Admit anyway");
  await staff.page.getByRole("heading", { name: "Admitted" }).waitFor();
  assert.match(
    await staff.page.locator(".facts").innerText(),
    /^Show\s+Open rehearsal\s+Venue\s+Studio\s+Starts/i,
  );
  await undoFromTwoTabs(t, staff, session);
});

/** A second tab shows the order while the ticket is undone and admitted again. */
async function undoFromTwoTabs(t, staff, session) {
  const [{ order_id }] = await shop.api("/operator/orders", undefined, session.access_token);
  const office = await visit(t, `/console/orders/${order_id}`, { session });
  await office.press("Undo check-in: Test Guest");
  await staff.page.getByLabel("Show", { exact: true }).selectOption({ index: 1 });
  await staff.page.getByRole("row", { name: "Test Guest" }).getByText("Undo").click();
  await staff.press("Yes, undo");
  await staff.assertSees("Check-in undone");
  await staff.press("Check in Test Guest");
  await staff.page.getByRole("row", { name: "Test Guest" }).getByText("Undo").waitFor();
  await staff.audit("check-in-found");
  await office.press("Yes, undo");
  await office.assertSees("checked in again since then");
  await office.page.reload();
  await office.audit("order-checked-in");
  await office.press("Undo check-in: Test Guest");
  await office.press("Yes, undo");
  await office.page.getByRole("cell", { name: "Valid" }).waitFor();
}
