// Going back from the checkout, zones that are not for sale, and season tickets for guests.

import assert from "node:assert/strict";
import { test } from "node:test";

import { Buyer } from "./buyer.js";
import { useShop } from "./fixture.js";

const { shop, visit } = useShop();
const inHours = (hours) => new Date(Date.now() + hours * 3_600_000).toJSON();
const layout = {
  name: "Studio",
  zones: [{ name: "Press" }, { name: "Stalls" }],
  rows: [
    { from: 1, to: 1, pattern: "ABCD", zone: "Press" },
    { from: 2, to: 4, pattern: "ABCD", zone: "Stalls" },
  ],
};

function ownSeat(buyer, name) {
  return buyer.seat(`${name}, reserved for you`, { checked: true });
}

/** A tab that has not yet learnt of any change. It reads again once it has sent a request. */
async function staleTab(buyer, route, text) {
  const tab = await Buyer.open(buyer.page.context(), route);
  await tab.assertSees(text);
  let resolve;
  const sent = new Promise((done) => (resolve = done));
  await tab.page.route("**/api/v1/{bookings,orders,payments}{,/**}", async (route) => {
    if (route.request().method() === "POST") resolve();
    await sent;
    await route.continue();
  });
  return tab;
}

test("after Back, the seats are the buyer's and can be changed until the payment", async (t) => {
  const [show, session] = [await shop.newShow({ layout }), await shop.register()];
  const buyer = await visit(t, `/shows/${show.id}`, { session });
  for (const seat of ["2A", "2B", "2C"]) await buyer.seat(seat).click();
  await buyer.press("Reserve");
  await buyer.assertSees("Review your order");
  const checkout = await staleTab(buyer, buyer.page.url(), "Review your order");
  const map = await staleTab(buyer, `/shows/${show.id}`, "Your reservation: 3 tickets");

  await buyer.page.goBack();
  await ownSeat(buyer, "2C").click();
  await buyer.seat("3A").click();
  await buyer.assertSees("You give up 2C.");
  await buyer.audit("own-seats");
  const overtake = (route) => shop.hold(show, { seats: ["3A"] }).then(() => route.continue());
  await buyer.page.route("**/changes", overtake, { times: 1 });
  await buyer.press("Update reservation");
  await buyer.assertSees("Another buyer has just reserved");
  await buyer.assertSees("No longer available: 3A.");
  await buyer.page.reload();
  await buyer.assertSees("Your reservation: 3 tickets · 2A, 2B, 2C · €60.00");
  await buyer.press("Update reservation");
  await buyer.assertSees("Review your order");
  await buyer.assertSees("€40.00");

  await checkout.press("Continue to payment");
  await checkout.assertSees("Your reservation has changed. Check the places");
  await checkout.audit("checkout-changed");
  await map.press("Add a ticket: Stalls");
  await map.press("Update reservation");
  await map.assertSees("Your reservation has changed in the meantime");
  await map.assertSees("Your reservation: 2 tickets · 2A, 2B · €40.00");

  await checkout.press("Continue to payment");
  await checkout.assertSees("Pay €40.00");
  await buyer.page.goBack();
  await buyer.assertSees("cannot be changed once their payment has begun");
  await ownSeat(buyer, "2A").click();
  await ownSeat(buyer, "2B").waitFor();
  await buyer.assertSees("0 tickets");
  await buyer.audit("own-seats-paying");
  await checkout.press("Pay €40.00");
  await checkout.assertSees("Booking confirmed");
  const [booking] = await shop.api("/bookings", undefined, session.access_token);
  assert.deepEqual(booking.seats, ["2A", "2B"]);
});

test("staff leave a zone off sale, and a guest reserves a season ticket in another", async (t) => {
  const session = await shop.register();
  const api = (method, path, body) => shop.request(method, path, body, session.access_token);
  await api("POST", "/orgs", { id: "theatre", name: "Theatre" });
  await api("PUT", "/orgs/current", { guest_checkout: true });
  await api("POST", "/catalog/events", { slug: "gala", name: "Gala", status: "published" });
  await api("POST", "/catalog/halls", { name: "Studio", layout });
  const staff = await visit(t, "/console/events/gala", { session });
  await staff.press("Add show");
  await staff.page.getByLabel("Press is not for sale").check();
  await staff.audit("off-sale-form");
  await staff.page.getByLabel("Start", { exact: true }).fill(inHours(48).slice(0, 16));
  await staff.submit("Put on sale", { "Stalls: Fare": "20" });
  await staff.page.getByRole("dialog").waitFor({ state: "detached" });
  const [first] = await api("GET", "/catalog/trips");
  const offer = { layout, currency: "EUR", prices: first.prices, starts_at: inHours(96) };
  const second = await api("POST", "/catalog/events/gala/shows", offer);
  const prices = [{ zone: "Stalls", amount: 3000 }];
  const show_ids = [first.id, second.id];
  const season = await api("POST", "/catalog/seasons", { title: "Winter", show_ids, prices });

  const guest = await visit(t, `/shows/${first.id}`);
  await guest.seat("1A, not for sale", { disabled: true }).waitFor();
  await guest.assertSees("Not for sale");
  assert.doesNotMatch(await guest.page.locator("main").innerText(), /Sold out/);
  await guest.audit("off-sale");

  await guest.page.goto(`/#/seasons/${season.id}`);
  await guest.assertSees("Winter");
  await guest.seat("1A, not for sale", { disabled: true }).waitFor();
  await guest.seat("2A").click();
  await guest.press("Reserve");
  await guest.follow("Continue without an account");
  await guest.submit("Continue", { "Full name": "Test Guest", "E-mail address": "g@example.com" });
  await guest.press("Reserve");
  await guest.assertSees("Review your order");
  await guest.page.goBack();
  await guest.assertSees("You have already reserved these places.");
  await guest.follow("Make a separate reservation");
  await guest.assertSees("cannot be changed on a season ticket");
  await ownSeat(guest, "2A").waitFor();
  await guest.follow("Go to checkout");
  await guest.press("Continue to payment");
  await guest.press("Pay €30.00");
  await guest.assertSees(/(Booking|Journey) confirmed/);
});
