// What a buyer is told about places and money, before and after a change.

import assert from "node:assert/strict";
import { test } from "node:test";

import { PHONE } from "./buyer.js";
import { useShop } from "./fixture.js";
import { Seller } from "./seller.js";
import { PASSWORD, eventually } from "./shop.js";

const { shop, visit } = useShop();

let creating;
/** With a new buyer, so that each test has its own mail. */
async function sellerWith(policy = {}) {
  const seller = await (creating ??= Seller.create(shop, "coast"));
  await seller.put("/operator/refund-policy", policy);
  seller.buyer = await shop.register();
  return seller;
}

function openBooking(t, seller, { id }) {
  return visit(t, `/bookings/${id}`, { session: seller.buyer, viewport: PHONE });
}

function mailTo(seller, subject) {
  return shop.mail(seller.buyer.user.email, subject);
}

test("a downgrade by a vehicle swap is in the mail and on the booking's page", async (t) => {
  const seller = await sellerWith();
  const layout = "name: Coach\nzone: First\nF1 F2\nzone: Standard\n1A 1B";
  const prices = [{ amount: 2000 }, { zone: "First", amount: 3500 }];
  const trip = await seller.trip({ layout, prices });
  const booking = await seller.paidBooking(trip, ["F1"]);
  const van = await seller.bus("name: Van\nzone: Standard\n1A 1B 1C");
  const other_zones = [{ zone: "First", to: "Standard" }];
  await seller.api(`/catalog/trips/${trip.id}/vehicle`, {
    bus_id: van.id,
    other_zones,
    force: true,
  });
  const { text } = await mailTo(seller, /New class/);
  assert.match(text, /in Standard instead of First/);
  assert.match(text, /we refund 15\.00 EUR/);
  const buyer = await openBooking(t, seller, booking);
  await buyer.assertSees("You travel all or part of the way in Standard instead of First.");
  await buyer.assertSees("we refund €15.00 afterwards");
  await buyer.audit("booking-other-zone");
});

test("a cancelled trip's mail says that the price had been refunded before", async (t) => {
  const seller = await sellerWith();
  const booking = await seller.paidBooking();
  await seller.api(`/operator/bookings/${booking.id}/refunds`, { amount: 2000 });
  await seller.api(`/catalog/trips/${booking.show_id}/cancel`, {});
  const { text } = await mailTo(seller, /^Cancelled/);
  assert.match(text, /No money is due back\. An earlier refund has covered 20\.00 EUR/);
  await (await openBooking(t, seller, booking)).assertSees("We have refunded €20.00.");
});

test("a refund that fails and is withheld is never shown as made", async (t) => {
  const seller = await sellerWith();
  const booking = await seller.paidBooking();
  const payment = `/payments/${booking.payment_id}`;
  await seller.api(`/catalog/trips/${booking.show_id}/cancel`, {});
  await eventually("the refund", async () => (await seller.asBuyer(payment)).status === "refunded");
  await seller.asBuyer(`${payment}/sandbox`, { outcome: "fail_refund" });
  await mailTo(seller, /Refund delayed/);
  const buyer = await openBooking(t, seller, booking);
  await buyer.assertSees("The trip was cancelled. A refund of €20.00 is delayed.");

  const [issue] = await seller.api("/operator/payment-issues");
  await seller.api(`/operator/payment-issues/${issue.id}/resolve`, { resolution: "withhold" });
  await buyer.assertSees("The trip was cancelled. The seller has withheld a refund of €20.00.");
  assert.doesNotMatch(await buyer.page.locator("main").innerText(), /refunded/i);
  assert.match((await mailTo(seller, /Refund withheld/)).text, /not to send the refund of 20\.00/);
});

test("a season ticket's notices name its whole price", async (t) => {
  const seller = await sellerWith();
  const season = await seller.season();
  const buyer = await visit(t, `/seasons/${season.id}`, { session: seller.buyer });
  await buyer.seat("2A").click();
  await buyer.press("Reserve");
  await buyer.assertSees("€30.00 for all dates");
  const [{ show_id }] = await seller.asBuyer("/bookings/pending");
  await buyer.page.goto(`/#/shows/${show_id}`);
  await buyer.assertSees("Your reservation: 1 ticket · 2A · €30.00 for the season ticket");
  await buyer.follow("Go to checkout");
  await buyer.pay();
  await buyer.audit("season-confirmed");
  const { text } = await mailTo(seller, /Booking confirmed/);
  assert.match(text, /Total: 30\.00 EUR for the season ticket.*\s+Of that, for this date: 15\.00/);
});

test("an exchange that breaks a connection says so before its fee is paid", async (t) => {
  const seller = await sellerWith({ exchange_fee: 300 });
  const [first, onward] = [await seller.trip(), await seller.trip({ hours: 3 })];
  const { route_id } = first;
  const late = await seller.trip({ hours: 6, route_id });
  const trips = [first, onward].map(({ id }) => ({ show_id: id, seats: ["1A"] }));
  const journey = await seller.asBuyer("/journeys", { trips });
  const buyer = await openBooking(t, seller, journey);
  await buyer.pay();
  await buyer.page.getByRole("button", { name: "Exchange tickets" }).first().click();
  await buyer.page.getByLabel("New departure").selectOption(late.id);
  await buyer.seat("2A").click();
  await buyer.press("Review exchange");
  await buyer.assertSees("This exchange breaks the connection.");
  await buyer.assertSees(/Difference\s*€3.00/);
  await buyer.audit("exchange-breaks-connection");
  assert.equal((await seller.asBuyer(`/orders/${journey.id}`)).payments.length, 1);
  await buyer.pay();
  assert.equal(await buyer.page.getByText("You will miss your connection.").count(), 1);
});

test("the exchange dialog keeps the seats that were chosen before the tickets", async (t) => {
  const seller = await sellerWith();
  const trip = await seller.trip();
  const later = await seller.trip({ hours: 49, route_id: trip.route_id });
  const buyer = await openBooking(t, seller, await seller.paidBooking(trip, ["1A", "1B"]));
  const { page } = buyer;
  await buyer.press("Exchange tickets");
  await page.getByLabel("New departure").selectOption(later.id);
  for (const seat of ["2C", "2D"]) await buyer.seat(seat).click();
  await page.getByLabel("On or after").fill(later.stops[0].departure.slice(0, 10));
  await page.getByRole("option", { name: "as booked" }).waitFor({ state: "detached" });
  await page.getByRole("checkbox", { name: "Seat 1A ·" }).check();
  await buyer.assertSees("Chosen: 2C, 2D.");
  await buyer.press("Review exchange");
  await buyer.assertSees("You have chosen 1 ticket and 2 seats.");
  await buyer.audit("exchange-seats");
  await page.getByRole("checkbox", { name: "Seat 1B ·" }).check();
  await buyer.press("Review exchange");
  await buyer.assertSees("Review your exchange");
  await page.getByRole("definition").getByText("2C, 2D").waitFor();
});

test("a buyer gives up a ticket that cannot be refunded, and deletes the account", async (t) => {
  const seller = await sellerWith({ refundable: false });
  const booking = await seller.paidBooking();
  const buyer = await visit(t, "/profile", { session: seller.buyer, viewport: PHONE });
  const { keyboard } = buyer.page;
  const deleteAccount = async () => {
    await buyer.press("Delete account");
    await buyer.submit("Yes, delete account", { "Your password": PASSWORD });
  };
  await deleteAccount();
  await buyer.assertSees("You still have 1 booking.");
  await buyer.audit("erase-refused");
  await buyer.follow("Go to my bookings");
  await buyer.follow(booking.title);
  await buyer.press("Give up tickets");
  await buyer.press("Give up without a refund");
  assert.equal((await seller.asBuyer(`/bookings/${booking.id}`)).status, "confirmed");
  await buyer.page.getByLabel("I understand that I lose €20.00.").focus();
  await buyer.audit("give-up");
  for (const key of ["Space", "Tab", "Tab", "Enter"]) await keyboard.press(key);
  await buyer.assertSees("The price of €20.00 was not refunded.");
  await buyer.follow("Profile");
  await deleteAccount();
  await buyer.assertSees("Your account has been deleted.");
});

test("a refund that has changed since it was shown is confirmed again", async (t) => {
  const seller = await sellerWith();
  const booking = await seller.paidBooking(undefined, ["1A", "1B"]);
  const buyer = await openBooking(t, seller, booking);
  const status = async () => (await seller.asBuyer(`/bookings/${booking.id}`)).status;
  const grant = (amount) => seller.api(`/operator/bookings/${booking.id}/refunds`, { amount });
  await buyer.press("Return tickets");
  await buyer.page.getByRole("checkbox", { name: "Seat 1A ·" }).check();
  await buyer.assertSees("Refund: €20.00.");
  await grant(2500);
  await buyer.press("Return and refund");
  await buyer.assertSees("The refund is now €15.00 instead of €20.00");
  await buyer.press("Go back");

  await buyer.press("Cancel and refund");
  await buyer.assertSees("we refund €15.00");
  await grant(500);
  await buyer.press("Yes, cancel and refund");
  await buyer.assertSees("The refund is now €10.00 instead of €15.00");
  await buyer.audit("refund-changed");
  assert.equal(await status(), "confirmed");
  await buyer.press("Yes, cancel and refund");
  await buyer.page.getByRole("dialog").waitFor({ state: "detached" });
  assert.equal(await status(), "cancelled");
});

test("an exchange for another ticket type keeps the seat, and its refund or nothing", async (t) => {
  const seller = await sellerWith();
  const rules = [{ name: "Children", when: "passenger == 'child'", price: "price / 2" }];
  await seller.put("/operator/pricing", { rules });
  const booking = await seller.paidBooking();
  const buyer = await openBooking(t, seller, booking);
  const { page } = buyer;
  await buyer.press("Exchange tickets");
  await page.getByLabel("New departure").selectOption(booking.show_id);
  await page.getByLabel("Ticket type: Seat 1A").selectOption("Child");
  await page.getByRole("option", { name: "Standard · €10.00" }).waitFor({ state: "attached" });
  await buyer.audit("exchange-type");
  await buyer.press("Review exchange");
  await buyer.assertSees(/Refund\s*€10.00/);
  await page.getByRole("definition").getByText("1A").waitFor();
  await seller.api(`/operator/bookings/${booking.id}/refunds`, { amount: 1500 });
  await buyer.press("Confirm exchange");
  await buyer.assertSees("Tickets not exchanged");
  assert.equal((await seller.asBuyer(`/bookings/${booking.id}`)).status, "confirmed");
});

test("the trips for an exchange are paged, and leave out one whose stop is closed", async () => {
  const seller = await sellerWith();
  const trip = await seller.trip();
  const { route_id } = trip;
  const closed = await seller.trip({ hours: 5, route_id });
  const open = await seller.trip({ hours: 9, route_id });
  const path = `/bookings/${(await seller.paidBooking(trip)).id}/alternatives?per_page=1&page=2`;
  const second = async () => (await seller.asBuyer(path)).map(({ show_id }) => show_id).join();
  assert.equal(await second(), closed.id);
  const stop_patches = [{ stop: closed.stops[0].name, no_boarding: true }];
  await shop.api(`/trips/${encodeURIComponent(closed.trip_id)}/update`, { stop_patches });
  await eventually("the closed stop", async () => (await second()) === open.id);
});
