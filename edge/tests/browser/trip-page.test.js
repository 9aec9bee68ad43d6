// A trip in trouble: what its page shows to each role, and what a dispatcher does from there.

import assert from "node:assert/strict";
import { test } from "node:test";

import { PHONE } from "./buyer.js";
import { useShop } from "./fixture.js";
import { eventually } from "./shop.js";
import { dialogClosed, TWO_PRICES, TWO_ZONES, valleyLine } from "./valley-line.js";

const { shop, visit } = useShop();
const { newTrip } = valleyLine(shop, visit);

const stopRow = ({ page }, name) =>
  page.getByRole("group", { name: "Stops" }).getByRole("row").filter({ hasText: name });

test("a conductor's phone shows the progress, each leg's load and the displaced", async (t) => {
  const { seller, trip, path, openAs } = await newTrip(t, { layout: TWO_ZONES });
  await seller.paidBooking(trip, ["F1", "F2"]);
  await shop.hold(trip, { seats: ["1A"], from_stop: 1, to_stop: 2 });
  const block = { seats: ["F2"], from_stop: 2, to_stop: 3 };
  await seller.api(`${path}/reseat`, { block, force: true });
  await seller.api(`${path}/delay`, { minutes: 15, from_stop: 1, from_arrival: true });
  await seller.api(`${path}/progress`, { departed_stops: 1 });

  const conductor = await openAs("conductor", { viewport: PHONE });
  await conductor.assertSees("Has left Ash. Next stop: Birch");
  const text = (stop) => stopRow(conductor, stop).textContent();
  assert.match(await text("Ash"), /Left.*2 passengers · 2 free$/);
  assert.match(await text("Birch"), /15 min late.*2 passengers · 1 reserved · 1 free$/);
  assert.match(await text("Cedar"), /2 passengers · 1 blocked · 2 free1 without a seat$/);
  await conductor.assertSees("1 passenger with a valid ticket and no seat.");
  const changes = conductor.page.getByRole("button", { name: /delay|Block|Rebook|Save|Cancel/ });
  assert.equal(await changes.count(), 0);
  await conductor.audit("trip-conductor");
  // The seat map of a delayed trip stays live.
  await shop.hold(trip, { seats: ["1B"], from_stop: 1, to_stop: 2 });
  await conductor.assertSees("Standard: 0 free");
});

test("a delay starts at the next stop, or at the one that is chosen", async (t) => {
  const { seller, trip, path, openAs } = await newTrip(t);
  await seller.api(`${path}/progress`, { departed_stops: 1 });
  const minutesLate = async (call) => {
    const { stops } = await seller.api(path);
    const late = (stop, index) => Date.parse(stop[call]) - Date.parse(trip.stops[index][call]);
    return stops.map((stop, index) => late(stop, index) / 60_000 || 0);
  };
  const dispatcher = await openAs("dispatcher");
  await dispatcher.press("Report delay");
  await dispatcher.page.getByLabel("Minutes").fill("10");
  await dispatcher.assertSees("Birch, arrival");
  await dispatcher.audit("trip-delay");
  await dispatcher.press("Notify passengers");
  await dispatcher.assertSees("10 min late");
  assert.deepEqual(await minutesLate("departure"), [0, 10, 10, 0]);

  await dispatcher.press("Report delay");
  const start = dispatcher.page.getByLabel("Late from");
  await dispatcher.page.getByLabel("Minutes").fill("5");
  await start.selectOption("Departure from Ash (past)");
  await dispatcher.assertSees("Ash counts as left.");
  await start.selectOption("Arrival at Cedar");
  await dispatcher.press("Notify passengers");
  await dispatcher.assertSees("15 min late");
  assert.deepEqual(await minutesLate("arrival"), [0, 10, 15, 15]);
  assert.equal((await seller.api(path)).departed_stops, 1);

  // A buyer's seat map follows the delayed trip, without rendering the page again.
  const buyer = await visit(t, `/shows/${trip.id}`);
  const seat = await buyer.seat("1A").elementHandle();
  await shop.hold(trip, { seats: ["1A"], from_stop: 1, to_stop: 3 });
  await buyer.seat("1A", { disabled: true }).waitFor();
  assert.ok(await seat.evaluate((it) => it.isConnected));
});

test("a sold seat leads to its order, and a dispatcher blocks it by keyboard", async (t) => {
  const { seller, trip, map, openAs } = await newTrip(t);
  const { order_reference } = await seller.paidBooking(trip);
  const owner = await openAs("owner");
  await owner.seat("1A").click();
  await owner.follow(order_reference);
  await owner.page.getByRole("heading", { name: order_reference }).waitFor();

  const dispatcher = await openAs("dispatcher");
  const { page } = dispatcher;
  await dispatcher.seat("1A").press("Enter");
  await dispatcher.assertSees("Your role cannot open orders.");
  await dispatcher.assertSees(order_reference);
  await dispatcher.audit("trip-sold-seat");
  await page.getByRole("button", { name: "Close", exact: true }).press("Tab");
  await page.keyboard.press("Enter");
  await dispatcher.assertSees("1 reseated");
  await page.getByRole("button", { name: "Block and notify" }).press("Enter");
  await dispatcher.assertSees("1 passenger · 1 blocked · 6 free");
  assert.deepEqual((await seller.api(`${map}/blocks`)).blocks[0].seats, ["1A"]);
});

test("a swap to other zones ends no booking, and a downgrade is shown and told", async (t) => {
  const { seller, trip, path, openAs } = await newTrip(t, {
    layout: TWO_ZONES,
    prices: TWO_PRICES,
  });
  const { id, order_reference } = await seller.paidBooking(trip, ["F1"]);
  const bus = await seller.bus("name: Van\nzone: Standard\n1A 1B\nzone: Deck\nD1 D2 D3");
  const dispatcher = await openAs("dispatcher");
  const { page } = dispatcher;
  await dispatcher.press("Swap vehicle");
  await page.getByRole("dialog").getByLabel("Vehicle").selectOption(bus.id);
  const outcome = page.getByRole("row").filter({ hasText: order_reference });
  await outcome.getByText("No seat yet. The booking stays.").waitFor();
  await dispatcher.assertSees("Not for sale afterwards: Deck. Ask an Owner or a Manager.");
  await page.getByLabel("New zone for First").selectOption("move:Standard");
  await outcome.getByText("Standard instead of First").waitFor();
  await outcome.getByText("Refund: €15.00").waitFor();
  await dispatcher.audit("trip-swap-downgrade");
  await dispatcher.press("Swap and notify");
  await dialogClosed(dispatcher);

  const read = () => seller.asBuyer(`/bookings/${id}`);
  await eventually("the downgrade", async () => (await read()).disruption?.refund_due === 1500);
  assert.equal((await read()).status, "confirmed");
  const mail = await shop.mail(seller.buyer.user.email, /^New class/);
  assert.match(mail.text, /Standard instead of First/);
  const deck = (await seller.api(path)).prices.find(({ zone }) => zone === "Deck");
  assert.equal(deck.for_sale, false);
});

test("a rebooking moves only the bookings that its preview has listed", async (t) => {
  const { seller, trip, openAs } = await newTrip(t, { hours: 30 });
  const relief = await seller.trip({ hours: 31, route_id: trip.route_id });
  const moved = async () => (await seller.api(`/catalog/trips/${relief.id}`)).tickets;
  await seller.paidBooking(trip);
  const dispatcher = await openAs("dispatcher");
  await dispatcher.press("Rebook everybody");
  await dispatcher.assertSees("1 booking: 1 rebooked");
  await seller.paidBooking(trip, ["2A"]);
  await dispatcher.press("Rebook and notify");
  await dispatcher.assertSees("The bookings have changed");
  await dispatcher.assertSees("2 bookings: 2 rebooked");
  assert.equal(await moved(), 0);
  await dispatcher.press("Rebook and notify");
  await dialogClosed(dispatcher);
  assert.equal(await moved(), 2);
});

test("after an early end and a cancellation, a dispatcher sees the money and whom to ask", async (t) => {
  const { seller, trip, openAs } = await newTrip(t);
  await seller.paidBooking(trip);
  const places = { show_id: trip.id, seats: ["2A"] };
  await seller.api("/operator/counter/sales", { places, method: "cash" });
  const dispatcher = await openAs("dispatcher");
  await dispatcher.press("End early");
  await dispatcher.assertSees("The ride is shorter for 2 bookings.");
  await dispatcher.press("End and notify");
  await dispatcher.assertSees(/The trip ends at Birch\..* order\. Ask an Owner/);
  await dispatcher.assertSees("Nothing has been refunded.");

  await dispatcher.press("Cancel trip");
  await dispatcher.press("Yes, cancel trip");
  await dispatcher.assertSees("€20.00 has been refunded.");
  await dispatcher.assertSees(/€20.00 is owed for counter sales.* Ask an Owner/);
  await dispatcher.audit("trip-refunds");
});

test("a payment issue links to Payments only for a role that can open it", async (t) => {
  const { seller, trip, path, openAs } = await newTrip(t);
  const { id } = await seller.paidBooking(trip);
  await seller.api(`${path}/end`, { last_stop: 2 });
  const hold = `/trips/${encodeURIComponent(trip.trip_id)}/holds/${id}`;
  await shop.api(`${hold}/transfer`, { buyer_id: "ann" });
  await eventually("the issue", async () => (await seller.api(path)).refunds.open_issues === 1);
  const dispatcher = await openAs("dispatcher");
  await dispatcher.assertSees("1 payment issue of these orders. Ask an Owner or a Manager.");
  const owner = await openAs("owner");
  await owner.follow("Open Payments");
  await owner.assertSees("Refund or keep the money?");
});

test("the bookings without a refund are listed in pages", async (t) => {
  const layout = `name: Coach\nzone: Standard\n${Array.from({ length: 21 }, (_, n) => `S${n}`).join("\n")}`;
  const { seller, trip, path, openAs } = await newTrip(t, { layout });
  for (let seat = 0; seat < 21; seat++) {
    const places = { show_id: trip.id, seats: [`S${seat}`] };
    await seller.api("/operator/counter/sales", { places, method: "cash" });
  }
  await seller.api(`${path}/progress`, { departed_stops: 4 });
  await seller.api(`${path}/cancel`, { ran: true });
  const dispatcher = await openAs("dispatcher");
  await dispatcher.assertSees("No refund for 21 bookings");
  await dispatcher.assertSees("Nothing has been refunded.");
  await dispatcher.follow("Next");
  await dispatcher.assertSees("Page 2 of 2");
  const list = dispatcher.page.getByRole("group", { name: "Bookings without a refund" });
  assert.equal(await list.getByRole("cell", { name: "€20.00" }).count(), 1);
});

test("no form of the page overwrites a newer edit without asking", async (t) => {
  const { seller, trip, path, map, openAs } = await newTrip(t);
  const room = `/shows/${trip.id}/waiting-room`;
  await seller.put(`${map}/classes/Saver`, { amount: 900, limit: 2 });
  const owner = await openAs("owner");
  const { page } = owner;
  /** Lets another tab save, and then saves the older form. Returns the value after each step. */
  const collide = async (submit, saveElsewhere, read) => {
    await page.getByRole("button", { name: submit }).waitFor();
    await saveElsewhere();
    await owner.press(submit);
    await owner.assertSees("This was saved elsewhere");
    const kept = await read();
    await owner.press("Replace them");
    await page.getByText("This was saved elsewhere").waitFor({ state: "detached" });
    await page.locator("form.busy, main[aria-busy]").first().waitFor({ state: "detached" });
    return [kept, await read()];
  };

  const prices = await collide(
    "Save prices",
    () => seller.put(path, { prices: [{ amount: 2500 }] }),
    async () => (await seller.api(path)).prices[0].amount,
  );
  assert.deepEqual(prices, [2500, 2000]);
  const crew = await collide(
    "Save crew",
    () => seller.put(`${path}/crew`, { crew: [{ user_id: seller.owner.user.id, duty: "driver" }] }),
    async () => (await seller.api(path)).crew.length,
  );
  assert.deepEqual(crew, [1, 0]);
  const rate = await collide(
    "Save waiting room",
    () => seller.put(room, { admit_per_minute: 50 }),
    async () => (await seller.api(room)).settings.admit_per_minute,
  );
  assert.deepEqual(rate, [50, null]);

  await page.getByRole("button", { name: "Change", exact: true }).click();
  const classPrice = await collide(
    "Save class",
    () => seller.put(`${map}/classes/Saver`, { amount: 1100 }),
    async () => (await seller.api(`${map}/classes`))[0].amount,
  );
  assert.deepEqual(classPrice, [1100, 900]);
  await owner.press("Add a fare class");
  const again = { "Class name": "Saver", "Class price": "5", "Places at this price": "1" };
  await owner.submit("Save class", again);
  await owner.assertSees(/a class with this name exists/i);
  await owner.press("Go back");

  await owner.seat("1A").click();
  await owner.press("Keep for a channel");
  await page.getByLabel("Channel name").fill("Kiosk");
  const seats = await collide(
    "Save channel",
    () => seller.put(`${map}/channels/Kiosk`, { seats: ["2A"] }),
    async () => (await seller.api(`${map}/channels`)).channels[0].seats.toSorted(),
  );
  assert.deepEqual(seats, [["2A"], ["1A", "2A"]]);
});
