// Staff correct a trip's position, end it early, and answer what the shop cannot know.

import assert from "node:assert/strict";
import { test } from "node:test";

import { useShop } from "./fixture.js";
import { eventually } from "./shop.js";

const { shop, visit } = useShop();
const DAY = new Date(Date.now() + 3 * 86_400_000).toISOString().slice(0, 10);

/** An organisation's trip with one paid booking from end to end, open in the console. */
async function soldTrip(t) {
  const session = await shop.register();
  const api = (path, body) => shop.api(path, body, session.access_token);
  const owner = await visit(t, "/console", { session });
  await owner.submit("Create organisation", { "Organisation name": t.name.slice(0, 18) });
  await owner.page.getByRole("navigation", { name: "Console" }).waitFor();
  const names = ["Ash", "Birch", "Cedar", "Dale"];
  const stops = names.map((name, index) => ({ name, minutes: 60 * index }));
  const route = await api("/operator/routes", { name: "Valley line", stops });
  const trip = await api("/catalog/trips", {
    route_id: route.id,
    bus_id: (await api("/operator/buses", { plate: "B-SG 1", capacity: 8 })).id,
    date: DAY,
    departure: "08:00",
    prices: [{ amount: 900 }],
  });
  const account = await shop.register();
  const call = (path, body) => shop.api(path, body, account.access_token);
  const { id } = await call("/bookings/reserve", { show_id: trip.id, seats: ["1A"] });
  const payment = `/payments/${(await call("/payments", { booking_id: id })).id}`;
  await call(`${payment}/sandbox`, { outcome: "succeed" });
  await call(`/bookings/${id}/confirm`, {});
  await owner.page.goto(`/#/console/trips/${trip.id}`);
  return { owner, api, route, trip, account, booking: id, readPayment: () => call(payment) };
}

async function correctPosition(owner, position, consent) {
  await owner.press("Correct position");
  await owner.page.getByLabel("The vehicle").selectOption(position);
  if (consent) await owner.page.getByLabel(consent).check();
  await owner.audit("trip-position");
  await owner.press("Save position");
}

test("an early end shows its plan, and promises the buyer a refund for the rest", async (t) => {
  const { owner, trip, account, booking } = await soldTrip(t);
  await shop.hold(trip, { seats: ["1B"], from_stop: 2, to_stop: 3 });
  await correctPosition(owner, "Has left Ash");
  await owner.page.getByRole("cell", { name: "Left", exact: true }).waitFor();
  await owner.press("End early");
  await owner.page.getByLabel("Last stop").selectOption("Cedar");
  await owner.assertSees("The ride is shorter for 1 booking.");
  await owner.page.getByLabel("Yes, end 1 unpaid reservation").check();
  await owner.audit("trip-early-end");
  await owner.press("End and notify");
  await owner.assertSees("Not served");
  await owner.audit("trip-ended-early");

  const mail = await shop.mail(account.user.email, /^Trip ends early/);
  assert.match(mail.html, /ends at Cedar, and does not go on to Dale/);
  const buyer = await visit(t, `/bookings/${booking}`, { session: account });
  await buyer.assertSees("At Cedar, not at Dale");
  assert.equal(await buyer.page.getByRole("button", { name: "Return tickets" }).count(), 0);
  await buyer.assertSees("we refund €3.00 afterwards");
  await buyer.audit("booking-shortened");
  await owner.page.goto("/#/console/payments");
  await owner.assertSees("No payment needs attention.");
});

test("a cancellation lists the bookings without a refund, and staff refund them", async (t) => {
  const { owner, readPayment } = await soldTrip(t);
  await correctPosition(owner, "Has arrived at Dale", "Yes, count 1 booking as travelled");
  await owner.page.getByRole("cell", { name: "Arrived" }).waitFor();
  await owner.press("Cancel trip");
  await owner.page.getByLabel("Did the trip run?").selectOption("yes");
  await owner.audit("trip-cancel-departed");
  await owner.press("Yes, cancel trip");
  await owner.assertSees("No refund for 1 booking");
  await owner.audit("trip-unrefunded");
  assert.equal((await readPayment()).status, "success");
  await owner.press("Refund them");
  await owner.press("Yes, refund them");
  await owner.assertSees("€9.00 has been refunded.");
  await eventually("the refund", async () => (await readPayment()).status === "refunded");
});

test("staff decide on the refund of a transferred booking", async (t) => {
  const { owner, api, trip, booking, readPayment } = await soldTrip(t);
  const hold = `/trips/${encodeURIComponent(trip.trip_id)}/holds/${booking}`;
  await shop.api(`${hold}/transfer`, { buyer_id: "ann" });
  await eventually("the issue", async () => (await api("/operator/payment-issues")).length === 1);
  await owner.page.goto("/#/console/payments");
  await owner.assertSees("Refund or keep the money?");
  await owner.audit("payment-issue-transfer");
  assert.equal((await readPayment()).refunded_amount, 0);
  await owner.press("Send refund");
  await owner.press("Confirm");
  await owner.assertSees("No payment needs attention.");
  await eventually("the refund", async () => (await readPayment()).refunded_amount === 900);
});

test("a trip under way is cancelled only with an answer on whether it left", async (t) => {
  const { owner, readPayment } = await soldTrip(t);
  await correctPosition(owner, "Has left Ash");
  await owner.page.getByRole("cell", { name: "Left", exact: true }).waitFor();
  await owner.press("Cancel trip");
  await owner.page.getByLabel("Did the vehicle leave?").selectOption("yes");
  await owner.audit("trip-cancel-under-way");
  await owner.press("Yes, cancel trip");
  await eventually("the refund", async () => (await readPayment()).status === "refunded");
});

test("staff say whether a stop with a new name is the same place", async (t) => {
  const { owner, route, api } = await soldTrip(t);
  await owner.page.goto(`/#/console/routes/${route.id}`);
  await owner.submit("Save route", { "Stop 2": "Birch Green", "Stop 4": "Dale Airport" });
  await owner.page.getByLabel("Birch becomes Birch Green").selectOption("same");
  await owner.page.getByLabel("Dale becomes Dale Airport").selectOption("other");
  await owner.audit("route-renamed-stops");
  await owner.press("Continue");
  await owner.assertSees("Ash → Birch Green → Cedar → Dale Airport");
  const { stops } = await api(`/operator/routes/${route.id}`);
  const kept = stops.map((stop, index) => stop.id === route.stops[index].id);
  assert.deepEqual(kept, [true, true, true, false]);
});
