// The waitlist.

import { test } from "node:test";

import { useShop } from "./fixture.js";

const { shop, visit } = useShop();
const layout = { name: "Minibus", zones: [{ name: "Standard" }], rows: [["1A", "1B"]] };
const stops = ["Central", "Riverside", "Coast"].map((name, index) => {
  const time = new Date(Date.now() + (24 + index) * 3_600_000).toISOString();
  return { name, arrival: time, departure: time };
});

test("a party joins from a sold-out trip, gets an offer and pays", async (t) => {
  const show = await shop.newShow({ title: "Coast express", layout, stops });
  const hold = await shop.hold(show, { seats: ["1A", "1B"] });
  const { user } = await shop.register();
  const buyer = await visit(t, `/shows/${show.id}?from=1&to=2&passengers=adult,child`);
  await buyer.assertSees("Sold out.");
  await buyer.audit("waitlist-sold-out");
  await buyer.follow("Join the waitlist");
  await buyer.signIn(user.email);
  await buyer.page.getByLabel("Only seats next to each other").check();
  await buyer.audit("waitlist-join");
  await buyer.press("Join the waitlist");
  await buyer.assertSees("Your position 1");
  await buyer.assertSees("Riverside → Coast");
  await buyer.audit("waitlist-waiting");
  await buyer.follow("My waitlists");
  await buyer.assertSees("2 tickets · seats together");
  await buyer.audit("waitlist-list");
  await buyer.follow("Coast express");

  await shop.api(`${hold}/release`, {});
  await buyer.assertSees("Tickets are waiting for you");
  await buyer.audit("waitlist-offer");
  await buyer.page.goto((await shop.mail(user.email, /Tickets are waiting/)).link);
  await buyer.pay();
});

test("a buyer can leave the waitlist, and decline an offer", async (t) => {
  const show = await shop.newShow({ layout });
  const hold = await shop.hold(show, { seats: ["1A", "1B"] });
  const buyer = await visit(t, `/shows/${show.id}/waitlist`, { session: await shop.register() });
  await buyer.press("Join the waitlist");
  await buyer.press("Leave the waitlist");
  await buyer.press("Yes, leave");
  await buyer.follow("Check availability");
  await buyer.follow("Join the waitlist");
  await buyer.press("Join the waitlist");
  await buyer.assertSees("Your position 1");
  await shop.api(`${hold}/release`, {});
  await buyer.press("Decline the offer");
  await buyer.press("Yes, decline");
  await buyer.assertSees("The offer was cancelled");
});

test("an operator sees who waits, and can remove a party", async (t) => {
  const [owner, session] = [await shop.register(), await shop.register()];
  const org = { id: "coast", name: "Coast Coaches", time_zone: "Europe/Berlin", currency: "EUR" };
  await shop.api("/orgs", org, owner.access_token);
  const trip_id = "org.coast:express";
  await shop.api("/trips", { trip_id, title: "Coast express", layout, stops });
  await shop.publish([trip_id]);
  const show = await shop.show(trip_id);
  await shop.hold(show, { seats: ["1A", "1B"] });
  await shop.api("/waitlist", { show_id: show.id, passengers: ["adult"] }, session.access_token);

  const operator = await visit(t, "/console/waitlist", { session: owner });
  await operator.audit("console-waitlists");
  await operator.follow("Coast express");
  await operator.assertSees("Test Buyer");
  await operator.audit("console-waitlist");
  await operator.press("Remove");
  await operator.press("Yes, remove");
  await operator.assertSees("Closed");
  await shop.mail(session.user.email, /No longer on the waitlist/);
});

test("a buyer sees that an offer exceeded a limit", async (t) => {
  const [owner, session] = [await shop.register(), await shop.register()];
  const org = { id: "hills", name: "Hill Coaches", time_zone: "Europe/Berlin", currency: "EUR" };
  await shop.api("/orgs", org, owner.access_token);
  await fetch(`${shop.url}/api/v1/operator/fraud`, {
    method: "PUT",
    headers: { Authorization: `Bearer ${owner.access_token}`, "Content-Type": "application/json" },
    body: JSON.stringify({ limits: { tickets_per_day: 2 } }),
  });
  const trips = ["org.hills:early", "org.hills:late"];
  for (const trip_id of trips) await shop.api("/trips", { trip_id, layout, stops });
  await shop.publish(trips);
  const show = await shop.show(trips[0]);
  const hold = await shop.hold(show, { seats: ["1A", "1B"] });
  const party = { show_id: show.id, passengers: ["adult"] };
  const entry = await shop.api("/waitlist", party, session.access_token);
  await shop.api("/bookings/reserve", { trip_id: trips[1], quantity: 2 }, session.access_token);
  await shop.api(`${hold}/release`, {});

  const buyer = await visit(t, `/waitlist/${entry.id}`, { session });
  await buyer.assertSees("one buyer can reserve in a day");
  await buyer.audit("waitlist-over-limit");
});
