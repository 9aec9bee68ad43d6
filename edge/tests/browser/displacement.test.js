// A ticket outlives its seat: what staff decide in the console, and what the buyer then sees.

import assert from "node:assert/strict";
import { test } from "node:test";

import { useShop } from "./fixture.js";
import { eventually } from "./shop.js";

const { shop, visit } = useShop();
const DAY = new Date(Date.now() + 3 * 86_400_000).toISOString().slice(0, 10);
const PRICES = [{ amount: 2000 }, { zone: "First", amount: 3500 }];
const COACH = "name: Coach\nzone: First\nF1 F2\nzone: Standard\n1A 1B";

/** A trip without refunds on which one buyer has both seats in First, open in the console. */
async function soldTrip(t) {
  const session = await shop.register();
  const api = (path, body) => shop.api(path, body, session.access_token);
  const owner = await visit(t, "/console", { session });
  await owner.submit("Create organisation", { "Organisation name": t.name.slice(0, 18) });
  await owner.page.getByRole("navigation", { name: "Console" }).waitFor();
  const stops = ["Ash", "Birch", "Cedar"].map((name, index) => ({ name, minutes: 60 * index }));
  const timetable = {
    route_id: (await api("/operator/routes", { name: "Valley line", stops })).id,
    bus_id: (await api("/operator/buses", { plate: "B-SG 1", layout: COACH })).id,
    date: DAY,
    prices: PRICES,
  };
  const addTrip = (departure) => api("/catalog/trips", { ...timetable, departure });
  const trip = await addTrip("08:00");
  const policy = { refundable: false, exchangeable: false };
  await shop.request("PUT", "/operator/refund-policy", policy, session.access_token);
  const account = await shop.register();
  const call = (path, body) => shop.api(path, body, account.access_token);
  const { id } = await call("/bookings/reserve", { show_id: trip.id, seats: ["F1", "F2"] });
  const payment = `/payments/${(await call("/payments", { booking_id: id })).id}`;
  await call(`${payment}/sandbox`, { outcome: "succeed" });
  await call(`/bookings/${id}/confirm`, {});
  await owner.page.goto(`/#/console/trips/${trip.id}`);
  /** Opens the buyer's page once the booking is as `isReady` expects. */
  const openBooking = async (isReady) => {
    await eventually("the booking", async () => isReady(await call(`/bookings/${id}`)));
    return visit(t, `/bookings/${id}`, { session: account });
  };
  return { owner, api, trip, addTrip, openBooking, readPayment: () => call(payment) };
}

async function blockSoldSeat(owner, seat) {
  await owner.press("Block a sold seat");
  await owner.page.getByRole("dialog").getByLabel("Seat").selectOption(seat);
  await owner.page.getByLabel("Reason").fill("Broken");
  await owner.assertSees("Afterwards a seat is missing for 1 booking.");
  await owner.page.getByLabel("Yes, change 1 booking as listed").check();
  await owner.audit("sold-seat-block");
  await owner.press("Block and notify");
  await owner.assertSees("1 passenger with a valid ticket and no seat.");
}

test("a broken seat displaces a passenger, until staff allow another zone", async (t) => {
  const { owner, openBooking } = await soldTrip(t);
  await blockSoldSeat(owner, "F2");
  await owner.audit("trip-displaced");
  const waiting = await openBooking((it) => it.disruption?.displaced);
  await waiting.assertSees("Your tickets stay valid, but a seat is missing.");
  await waiting.page.getByRole("heading", { name: "No seat yet · First" }).waitFor();
  await waiting.audit("booking-displaced");

  await owner.press("Allow another zone");
  await owner.assertSees("1 booking: 0 with the same seats, 1 reseated");
  await owner.assertSees("The missing seats are found for 1 booking.");
  await owner.audit("other-zone");
  await owner.press("Seat and notify");
  await owner.page.getByRole("heading", { name: "Without a seat" }).waitFor({ state: "detached" });
  const seated = await openBooking((it) => !it.disruption.displaced);
  await seated.assertSees("we refund €15.00 afterwards");
  assert.equal(await seated.page.getByText("No seat yet").count(), 0);
  await seated.audit("booking-downgraded");
});

test("an unblocked seat goes to the displaced passenger", async (t) => {
  const { owner, openBooking } = await soldTrip(t);
  await blockSoldSeat(owner, "F2");
  await owner.press("Unblock");
  await owner.page.getByRole("heading", { name: "Without a seat" }).waitFor({ state: "detached" });
  const buyer = await openBooking((it) => !it.disruption);
  await buyer.assertSees("F1, F2");
  await buyer.assertSees("No refund and no exchange.");
});

test("seats by stretch reach the ticket and the check-in", async (t) => {
  const { owner, api, trip, openBooking } = await soldTrip(t);
  const block = { seats: ["F2"], from_stop: 1, to_stop: 2 };
  await api(`/catalog/trips/${trip.id}/reseat`, { block, force: true });
  const buyer = await openBooking((it) => it.disruption?.displaced);
  await buyer.assertSees("Ash → Birch: Seat F2");
  await buyer.assertSees("Birch → Cedar: No seat yet");
  await buyer.audit("booking-stretches");

  await owner.page.goto(`/#/console/passengers/${trip.id}`);
  await owner.assertSees("Birch → Cedar: No seat yet");
  await owner.audit("passengers-displaced");
  const { passengers } = await api(`/operator/boarding/${trip.id}?displaced=true`);
  await owner.page.goto(`/#/console/orders/${passengers[0].reference}`);
  await owner.assertSees("Birch → Cedar: No seat yet");
  await owner.audit("order-displaced");
  await owner.page.goto("/#/console/check-in");
  await owner.submit("Find", { "Reference or name": passengers[0].reference });
  await owner.page.getByRole("button", { name: /^Check in .*F2/ }).click();
  await owner.press(/^Admit/);
  await owner.assertSees("Admitted");
  await owner.assertSees("The ticket is valid, but a seat is missing");
  await owner.audit("check-in-displaced");
});

test("a swap asks about blocks, and the displaced buyer takes a full refund", async (t) => {
  const { owner, api, trip, openBooking, readPayment } = await soldTrip(t);
  const layout = "name: Van\nzone: First\nF1\nzone: Standard\n1A 1B";
  await api("/operator/buses", { plate: "B-SG 2", layout });
  const blocks = `/operator/seat-maps/${trip.id}/blocks`;
  await api(blocks, { seats: ["1A"], reason: "Torn" });
  await api(blocks, { seats: ["1B"], reason: "Second driver" });
  await owner.page.reload();
  await owner.press("Swap vehicle");
  await owner.page.getByLabel("Block of 1B (Second driver)").selectOption("trip");
  const replanned = owner.page.waitForResponse((it) =>
    /"unblock":\["/.test(it.request().postData()),
  );
  await owner.page.getByLabel("Block of 1A (Torn)").selectOption("vehicle");
  await replanned;
  await owner.page.getByRole("button", { name: "Swap and notify" }).click({ trial: true });
  await owner.assertSees("1 booking: 0 with the same seats, 0 reseated, 1 not as sold.");
  await owner.page.getByLabel("Yes, change 1 booking as listed").check();
  await owner.audit("swap-displacing");
  await owner.press("Swap and notify");
  await owner.assertSees("1 passenger with a valid ticket and no seat.");
  assert.deepEqual(
    (await api(blocks)).blocks.map((it) => it.reason),
    ["Second driver"],
  );

  const buyer = await openBooking((it) => it.disruption?.displaced);
  await buyer.press("Cancel and refund");
  await buyer.assertSees("we refund €70.00.");
  await buyer.press("Yes, cancel and refund");
  await eventually("the refund", async () => (await readPayment()).status === "refunded");
});

test("staff cancel a trip and rebook its passengers, who can still take a refund", async (t) => {
  const { owner, addTrip, openBooking, readPayment } = await soldTrip(t);
  await addTrip("11:00");
  await owner.press("Cancel trip");
  await owner.page.getByLabel("Keep the bookings instead").check();
  await owner.press("Yes, cancel trip");
  await owner.assertSees("2 passengers with a valid ticket and no seat.");
  await owner.audit("trip-to-rebook");
  await owner.press("Rebook passengers");
  await owner.assertSees("1 booking: 1 rebooked, 0 left without a seat.");
  await owner.assertSees("Arrives 180 min later");
  await owner.audit("rebook-plan");
  await owner.press("Rebook and notify");
  await owner.page.getByRole("heading", { name: "Without a seat" }).waitFor({ state: "detached" });

  const buyer = await openBooking((it) => it.status === "cancelled");
  await buyer.assertSees("Rebooked at no charge. Full refund until you board.");
  await buyer.audit("booking-rebooked");
  await buyer.press("Cancel and refund");
  await buyer.assertSees("we refund €70.00.");
  await buyer.press("Yes, cancel and refund");
  await eventually("the refund", async () => (await readPayment()).status === "refunded");
});

test("staff move a ticket to a blocked seat, and shorten its ride on that seat", async (t) => {
  const { owner, api, trip } = await soldTrip(t);
  await api(`/operator/seat-maps/${trip.id}/blocks`, { seats: ["1B"], reason: "Crew" });
  const sale = { places: { show_id: trip.id, seats: ["1A"] }, method: "cash" };
  const { booking } = await api("/operator/counter/sales", sale);
  await owner.page.goto(`/#/console/orders/${booking.id}`);
  await owner.press("Change seat");
  await owner.page.getByLabel("Or a seat that is not on sale").selectOption("1B");
  await owner.audit("seat-withheld");
  await owner.press("Move to this seat");
  await owner.page.getByRole("group", { name: /1B$/ }).waitFor();

  await owner.press("Exchange tickets");
  await owner.page.getByLabel("Override the policy").check();
  await owner.page.getByLabel("New departure").selectOption(trip.id);
  await owner.page.getByLabel("To", { exact: true }).selectOption("Birch");
  await owner.page.getByLabel("Ticket type: Seat 1B").selectOption("Child");
  await owner.audit("exchange-ride");
  await owner.press("Review exchange");
  await owner.press("Confirm exchange");
  await owner.page.getByText("Exchange to complete").waitFor({ state: "detached" });
  const { passengers } = await api(`/operator/boarding/${trip.id}`);
  const moved = passengers.find((it) => it.seat === "1B");
  assert.deepEqual([moved.to_stop, moved.passenger], [1, "child"]);
});
