// A buyer who comes back to a checkout, or meets a refusal on the way to it.

import assert from "node:assert/strict";
import { test } from "node:test";

import { Buyer, PHONE } from "./buyer.js";
import { useShop } from "./fixture.js";
import { Seller } from "./seller.js";
import { eventually } from "./shop.js";

const { shop, visit } = useShop();
const ONE_SEAT = "name: Taxi\nzone: Standard\n1A";

let creating;
/** Two sellers that allow guests. Children pay half at the first. */
const sellers = () =>
  (creating ??= (async () => {
    const both = await Promise.all(["coast", "hills"].map((id) => Seller.create(shop, id)));
    for (const seller of both) await seller.put("/orgs/current", { guest_checkout: true });
    const rules = [{ name: "Children", when: "passenger == 'child'", price: "price / 2" }];
    await both[0].put("/operator/pricing", { rules });
    return both;
  })());

function journeyOf(trips) {
  return `/journey?${new URLSearchParams(trips.map(({ id }) => ["trip", `${id}:0:2`]))}`;
}

function bookingsOf({ access_token }) {
  return shop.api("/bookings", undefined, access_token);
}

function guestOf(trip, email = "guest@example.com") {
  return shop.api("/auth/guests", { show_id: trip.id, full_name: "Gus Guest", email });
}

/** The search page for the whole of a trip that leaves in 25 hours, once the search knows it. */
async function searchFor(trip) {
  const [from, , to] = trip.stops.map(({ name }) => name);
  const path = `/search?${new URLSearchParams({ from, to, date: trip.stops[0].departure.slice(0, 10) })}`;
  await eventually("the trip", async () => (await shop.api(path).catch(() => [])).length);
  return path;
}

async function continueAsGuest(guest, email) {
  await guest.follow("Continue without an account");
  await guest.submit("Continue", { "Full name": "Gus Guest", "E-mail address": email });
}

test("Back, a reload and a second tab lead to a journey's one order", async (t) => {
  const [[seller], session] = [await sellers(), await shop.register()];
  const trips = [await seller.trip({ layout: ONE_SEAT }), await seller.trip({ hours: 5 })];
  const buyer = await visit(t, journeyOf(trips), { session, viewport: PHONE });
  const second = await Buyer.open(buyer.page.context(), journeyOf(trips));
  await second.page.getByRole("button", { name: "Reserve" }).waitFor();
  await buyer.press("Reserve");
  await buyer.assertSees("Review your order");
  const checkout = buyer.page.url();

  await second.follow("Continue to checkout");
  assert.equal(second.page.url(), checkout);
  await second.page.close();
  await buyer.page.goBack();
  await buyer.assertSees("You have already reserved these places.");
  await buyer.page.reload();
  await buyer.assertSees("€40.00");
  await buyer.audit("journey-reserved");
  await buyer.page.keyboard.press("Tab");
  await buyer.page.keyboard.press("Enter");
  await buyer.pay();
  await buyer.page.goBack();
  await buyer.assertSees("You have already booked these places.");
  assert.equal((await bookingsOf(session)).length, 2);
});

test("a journey is reserved twice only on request, and can be chosen again", async (t) => {
  const [[seller], session] = [await sellers(), await shop.register()];
  const trips = [await seller.trip(), await seller.trip({ hours: 5 })];
  const buyer = await visit(t, journeyOf(trips), { session });
  await buyer.press("Reserve");
  await buyer.assertSees("Review your order");
  await buyer.page.goBack();
  await buyer.follow("Make a separate reservation");
  await buyer.assertSees("€40.00 for the journey");
  await buyer.press("Add: Child");
  await buyer.press("Reserve");
  await buyer.assertSees("2 trips · 4 tickets");
  await buyer.page.goBack();
  await buyer.assertSees("€60.00");
  await buyer.press("Cancel and choose again");
  await buyer.press("Yes, cancel and choose again");
  await buyer.assertSees("€40.00");
  const statuses = (await bookingsOf(session)).map(({ status }) => status);
  assert.deepEqual(statuses.toSorted(), ["cancelled", "cancelled", "reserved", "reserved"]);
});

test("the search does not report the buyer's own hold as sold out", async (t) => {
  const [seller] = await sellers();
  const trip = await seller.trip({ hours: 25, layout: ONE_SEAT });
  await seller.reservation(trip);
  const buyer = await visit(t, await searchFor(trip), { session: seller.buyer });
  await buyer.assertSees("Reserved for you");
  await buyer.follow("Checkout");
  await buyer.assertSees("Review your order");
});

test("a search for an adult and a child shows what they pay", async (t) => {
  const [[seller], session] = [await sellers(), await shop.register()];
  const path = await searchFor(await seller.trip({ hours: 25 }));
  const buyer = await visit(t, path, { session, viewport: PHONE });
  await buyer.submit("Find trips", { Adults: "0" });
  await buyer.assertSees("Choose 1 to 10 passengers.");
  await buyer.page.getByLabel("Adults").fill("1");
  await buyer.page.getByLabel("Children").fill("1");
  await buyer.page.keyboard.press("Enter");
  await buyer.assertSees("Prices are for 1 adult and 1 child.");
  await buyer.assertSees("€30.00");
  await buyer.audit("search-party");
  await buyer.follow("Select");
  for (const seat of ["1A", "1B"]) await buyer.seat(seat).click();
  await buyer.press("Reserve");
  await buyer.assertSees(/2 tickets\s*€30.00/);

  const [adults] = await shop.api(`${path}&passengers=2`);
  assert.deepEqual([adults.price, adults.party_price], [2000, 4000]);
  await assert.rejects(shop.api(`${path}&party=adult,dog`), /"field":"party"/);
  await assert.rejects(shop.api(`${path}&party=adult&passengers=2`), /cannot be combined/);
});

test("a second tab has the same stops, and a closed stop is offered nowhere", async (t) => {
  const [seller] = await sellers();
  const trip = await seller.trip({ hours: 25 });
  const [first, middle, last] = trip.stops.map(({ name }) => name);
  await searchFor(trip);
  const booking = await seller.paidBooking(trip);
  const buyer = await visit(t, `/shows/${trip.id}`, { session: seller.buyer });
  const choices = (label) => buyer.page.getByLabel(label, { exact: true }).locator("option");
  await buyer.page.getByLabel("From", { exact: true }).selectOption("1");
  await buyer.assertSees(`${middle} → ${last}`);
  const second = await Buyer.open(buyer.page.context(), buyer.page.url());
  await second.assertSees(`${middle} → ${last}`);
  await second.page.close();

  const stop_patches = [{ stop: middle, no_boarding: true, no_alighting: true }];
  await shop.api(`/trips/${encodeURIComponent(trip.trip_id)}/update`, { stop_patches });
  await buyer.assertSees("This trip has changed since you chose your stops.");
  await buyer.assertSees(`${first} → ${last}`);
  assert.deepEqual([await choices("From").count(), await choices("To").count()], [1, 1]);
  await buyer.page.goto(`/#/journey?trip=${trip.id}:1:2`);
  await buyer.assertSees("Your journey has changed");
  await eventually("the suggestions", async () => {
    const stations = await shop.api(`/search/stations?q=${middle}&limit=50`);
    return stations.every(({ name }) => name !== middle);
  });

  await buyer.page.goto(`/#/bookings/${booking.id}`);
  await buyer.press("Exchange tickets");
  await buyer.page.getByLabel("New departure").selectOption(trip.id);
  await buyer.seat("2A").waitFor();
  assert.deepEqual(await choices("To").allTextContents(), [last]);
});

test("a guest's reservation outlasts another guest checkout", async (t) => {
  const [coast, hills] = await sellers();
  const [first, second] = [await coast.trip(), await hills.trip()];
  const guest = await visit(t, `/shows/${first.id}`, { viewport: PHONE });
  await guest.seat("1A").click();
  await guest.press("Reserve");
  await continueAsGuest(guest, "gus@example.com");
  await guest.press("Reserve");
  await guest.assertSees("Review your order");

  // With the same details, the guest stays the same.
  await guest.page.goto(`/#/sign-in?next=/shows/${first.id}`);
  await guest.follow("Continue without an account");
  await guest.assertSees("Your reservations and tickets stay");
  await guest.press("Continue");
  await guest.assertSees("Your reservation: 1 ticket · 1A");

  await guest.page.goto(`/#/shows/${second.id}`);
  await guest.seat("2B").click();
  await guest.press("Reserve");
  await continueAsGuest(guest, "gus@example.com");
  await guest.press("Reserve");
  await guest.assertSees("Review your order");
  await guest.follow("My bookings");
  await guest.assertSees("Reserved as the guest gus@example.com");
  await guest.audit("earlier-guest-list");
  await guest.page.locator(".notice").getByRole("link").click();
  await guest.assertSees("it is still held for you");
  await guest.audit("earlier-guest");
  await guest.press("Continue as this guest");
  await guest.pay();
  await guest.page.getByRole("img", { name: "QR code: Seat 1A" }).waitFor();
  await guest.follow("My bookings");
  await guest.assertSees("Reserved as the guest gus@example.com");
});

test("a guest signs in for a journey of two sellers, and returns to it", async (t) => {
  const [coast, hills] = await sellers();
  const trips = [await coast.trip(), await hills.trip({ hours: 5 })];
  const guest = await visit(t, journeyOf(trips), { session: await guestOf(trips[0]) });
  await guest.press("Add: Child");
  await guest.press("Reserve");
  await guest.follow("Sign in or create an account");
  await guest.assertSees("A journey with several sellers needs an account.");
  assert.equal(await guest.page.getByText("Continue without an account").count(), 0);
  await guest.signIn(coast.buyer.user.email);
  await guest.press("Reserve");
  await guest.assertSees(/2 trips · 4 tickets\s*€70.00/);
});

test("from a mailed link, a guest signs in for a waitlist and keeps the tickets", async (t) => {
  const [seller] = await sellers();
  const trip = await seller.trip({ hours: 25, layout: `${ONE_SEAT} 1B` });
  const { access_token } = await guestOf(trip, "mailed@example.com");
  const asGuest = (path, body) => shop.api(path, body, access_token);
  const { id } = await asGuest("/bookings/reserve", { show_id: trip.id, seats: ["1A", "1B"] });
  const payment = await asGuest("/payments", { booking_id: id });
  await asGuest(`/payments/${payment.id}/sandbox`, { outcome: "succeed" });
  const guest = await visit(t, (await shop.mail("mailed@example.com", /confirmed/)).link);
  await guest.press("Open booking");
  await guest.assertSees("Booking confirmed");

  await guest.page.goto(`/#/shows/${trip.id}/waitlist`);
  await guest.assertSees("The waitlist needs an account");
  await guest.follow("Sign in or create an account");
  await guest.assertSees("A waitlist needs an account.");
  await guest.signIn((await shop.register()).user.email);
  await guest.page.getByLabel("From", { exact: true }).selectOption("1");
  await guest.assertSees(`${trip.stops[1].name} → `);
  await guest.page.getByLabel("Only seats next to each other").check();
  await guest.page.getByLabel("Child tickets").fill("1");
  await guest.page.reload();
  await guest.press("Join the waitlist");
  await guest.assertSees("2 tickets · seats together");
  await guest.assertSees(`${trip.stops[1].name} → ${trip.stops[2].name}`);

  await guest.follow("My bookings");
  await guest.assertSees("Bought as the guest mailed@example.com");
  await guest.audit("guest-tickets-list");
  await guest.page.locator(".notice").getByRole("link").click();
  await guest.assertSees("You bought them as the guest");
  await guest.audit("guest-tickets");
  await guest.press("Continue as this guest");
  await guest.assertSees("Booking confirmed");
});

test("an account's mailed link leads a guest or another user through the sign-in", async (t) => {
  const [seller] = await sellers();
  const trip = await seller.trip();
  const { id } = await seller.paidBooking(trip);
  for (const session of [await guestOf(trip), await shop.register()]) {
    const user = await visit(t, `/bookings/${id}`, { session });
    await user.assertSees("belong to another account");
    await user.page
      .getByRole("main")
      .getByText(/^Sign in/)
      .click();
    await user.assertSees("Sign in to reserve seats");
    await user.signIn(seller.buyer.user.email);
    await user.assertSees("Booking confirmed");
  }
});

test("after a reservation has ended, the link leads to its ride, or to other trips", async (t) => {
  const [seller] = await sellers();
  const trip = await seller.trip({ hours: 25 });
  const [, middle, last] = trip.stops.map(({ name }) => name);
  const later = await seller.trip({ hours: 49, route_id: trip.route_id });
  await searchFor(later);
  const ride = { show_id: trip.id, from_stop: 1, to_stop: 2, seats: ["1A"], passengers: ["child"] };
  const { id } = await seller.asBuyer("/bookings/reserve", ride);
  await seller.asBuyer(`/bookings/${id}/cancel`, {});
  const buyer = await visit(t, `/bookings/${id}`, { session: seller.buyer });
  await buyer.follow("Choose seats again");
  await buyer.seat("1A").click();
  await buyer.assertSees(`${middle} → ${last}`);
  await buyer.assertSees("Seat 1A · Standard · Child");

  await buyer.page.goto("/#/bookings");
  await seller.api(`/catalog/trips/${trip.id}/cancel`, {});
  await eventually("the end of the sale", () =>
    shop.api(`/shows/${trip.id}`).then(
      () => false,
      () => true,
    ),
  );
  await buyer.page.goto(`/#/bookings/${id}`);
  await buyer.follow("Find other trips");
  await buyer.assertSees(`${middle} → ${last}`);
});
