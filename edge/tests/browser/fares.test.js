// Buying by fare class, a season ticket and a ride with a seat change.

import assert from "node:assert/strict";
import { test } from "node:test";

import { useShop } from "./fixture.js";

const { shop, visit } = useShop();
const inHours = (hours) => new Date(Date.now() + hours * 3_600_000).toJSON();
const layout = {
  name: "Minibus",
  zones: [{ name: "Standard" }],
  rows: [{ from: 1, to: 2, pattern: "A_B", zone: "Standard" }],
};

function newTrip(day) {
  const stops = ["Central", "Riverside", "Coast"].map((name, index) => {
    const time = inHours(24 * day + index);
    return { name, arrival: time, departure: time };
  });
  return shop.newShow({ trip_id: `org.coach:${day}`, title: `Express ${day}`, layout, stops });
}

/** A party of two does not fit into the class, and pays the full fare. */
async function chooseLastSaver(buyer) {
  await buyer.assertSees("1 left at this price, then €20.00");
  for (let press = 0; press < 2; press++) await buyer.press("Add a ticket: Standard");
  await buyer.assertSees("€40.00");
  await buyer.press("Remove a ticket: Standard");
  await buyer.audit("class-offer");
}

test("a buyer gets a class price, a season ticket and a split ride", async (t) => {
  const [owner, session] = [await shop.register(), await shop.register()];
  await shop.api("/orgs", { id: "coach", name: "Coach" }, owner.access_token);
  const [first, second, full] = [await newTrip(1), await newTrip(2), await newTrip(3)];

  const staff = await visit(t, `/console/trips/${first.id}`, { session: owner });
  await staff.press("Add a fare class");
  const saver = { "Class name": "Saver", "Class price": "9.99", "Places at this price": "1" };
  await staff.submit("Save class", saver);
  await staff.assertSees("€9.99");
  await staff.press("Prevent single empty seats");
  await staff.assertSees("Allow single empty seats");
  await staff.audit("trip-classes");
  await staff.page.goto("/#/console/seasons/new");
  for (const title of [/Express 1/, /Express 2/]) await staff.page.getByLabel(title).check();
  await staff.audit("season-form");
  await staff.submit("Put on sale", { Title: "Commuter", "Standard, all dates": "30" });
  await staff.assertSees("2 of 2");

  const buyer = await visit(t, `/shows/${first.id}`, { session });
  await chooseLastSaver(buyer);
  await buyer.press("Reserve");
  await buyer.pay();
  await buyer.assertSees("€9.99");

  await buyer.page.goto("/#/");
  await buyer.follow("Commuter");
  await buyer.press("Add a ticket: Standard");
  await buyer.audit("season");
  await buyer.press("Reserve");
  await buyer.press("Continue to payment");
  await buyer.press("Pay €30.00");
  await buyer.assertSees(/(Booking|Journey) confirmed/);
  await buyer.assertSees(/^Commuter · €30.00 for all dates$/);
  await buyer.audit("season-confirmed");

  const bus = { plate: "B-SG 48", capacity: 48 };
  await shop.api("/operator/buses", bus, owner.access_token);
  await staff.page.goto(`/#/console/trips/${second.id}`);
  await staff.press("Swap vehicle");
  await staff.assertSees("the season Commuter cannot be sold");
  await staff.press("Swap and notify");
  await staff.page.getByRole("dialog").waitFor({ state: "detached" });
  await staff.page.goto("/#/console/seasons");
  await staff.assertSees("Not sold because its dates have different seats or zones");
  await staff.audit("season-paused");
  await staff.follow("Commuter");
  await staff.assertSees("Season tickets are not on sale at present");

  await shop.hold(full, { seats: ["1A", "2A", "2B"], from_stop: 1, to_stop: 2 });
  await shop.hold(full, { seats: ["1B", "2A", "2B"], from_stop: 0, to_stop: 1 });
  await buyer.page.goto(`/#/shows/${full.id}`);
  await buyer.assertSees("1 with a seat change");
  await buyer.press("Add a ticket: Standard");
  await buyer.assertSees("You change seats on the way");
  await buyer.audit("split-offer");
  await buyer.press("Reserve");
  await buyer.assertSees("To 1B at Riverside");
  await buyer.pay();
  await buyer.assertSees("Change to seat 1B at Riverside");
  await buyer.audit("split-ticket");

  await staff.page.goto(`/#/console/passengers/${full.id}`);
  await staff.assertSees("Change to seat 1B at Riverside");
  assert.equal(await staff.page.getByRole("button", { name: /^Check in/ }).count(), 1);
  await staff.audit("split-passengers");
});
