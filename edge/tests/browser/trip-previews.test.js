// What staff are told before they change a trip, and what its page shows afterwards.

import assert from "node:assert/strict";
import { test } from "node:test";

import { PHONE } from "./buyer.js";
import { useShop } from "./fixture.js";
import { eventually } from "./shop.js";
import { dialogClosed, TWO_PRICES, TWO_ZONES, valleyLine } from "./valley-line.js";

const { shop, visit } = useShop();
const { company, newTrip } = valleyLine(shop, visit);
const VAN = "name: Van\nzone: Lounge\nL1\nzone: Economy\nE1 E2 E3";

/** A trip with a passenger in each zone, and its open dialog for a swap to `VAN`. */
async function swapToVan(t, role) {
  const made = await newTrip(t, { layout: TWO_ZONES, prices: TWO_PRICES });
  const first = await made.seller.paidBooking(made.trip, ["F1"]);
  const standard = await made.seller.paidBooking(made.trip, ["1A"]);
  const bus = await made.seller.bus(VAN);
  const staff = await made.openAs(role, role === "dispatcher" ? { viewport: PHONE } : {});
  await staff.press("Swap vehicle");
  const dialog = staff.page.getByRole("dialog");
  await dialog.getByLabel("Vehicle").selectOption(bus.id);
  await dialog.getByLabel("New zone for First").selectOption("move:Lounge");
  const row = ({ order_reference }) => dialog.getByRole("row").filter({ hasText: order_reference });
  return { ...made, staff, dialog, first, standard, row };
}

test("a dispatcher swaps to zones without a price, and no refund is guessed", async (t) => {
  const { seller, path, staff, dialog, first, row } = await swapToVan(t, "dispatcher");
  await dialog.getByLabel("New zone for Standard").selectOption("move:Economy");
  await staff.assertSees("The refund for 2 bookings is not known yet.");
  await row(first).getByText("Refund not known yet").waitFor();
  await staff.assertSees("Not for sale afterwards: Lounge, Economy. Ask an Owner or a Manager.");
  await staff.audit("trip-swap-unpriced");
  await staff.press("Swap and notify");
  await dialogClosed(staff);
  assert.equal((await seller.api(path)).state, "unpriced");

  const read = async () => (await seller.asBuyer(`/bookings/${first.id}`)).disruption;
  await eventually("the move", async () => (await read())?.refund_unknown);
  assert.equal((await read()).refund_due, 0);
  const buyer = await visit(t, `/bookings/${first.id}`, { session: seller.buyer });
  await buyer.assertSees("The difference in price is not known yet.");
  await seller.put(path, { prices: [{ amount: 2000 }, { zone: "Lounge", amount: 3000 }] });
  await eventually("the refund", async () => (await read()).refund_due === 500);
});

test("a swap's refund follows the price as it is typed, and a rename has none", async (t) => {
  const { staff, dialog, first, standard, row } = await swapToVan(t, "owner");
  await dialog.getByLabel("New zone for Standard").selectOption("rename:Economy");
  await staff.assertSees("There is no fare for Lounge.");
  await dialog.getByLabel("Lounge: Fare").fill("30");
  await row(first).getByText("Refund: €5.00").waitFor();
  await staff.assertSees("The shop refunds €5.00 for 1 listed booking afterwards.");
  assert.doesNotMatch(await row(standard).textContent(), /instead of|refund/i);
  await staff.audit("trip-swap-priced");
  await staff.press("Swap and notify");
  await dialogClosed(staff);
});

test("a position ahead of the timetable shows what it closes and refunds", async (t) => {
  const options = { hours: 13, layout: TWO_ZONES, prices: TWO_PRICES };
  const { seller, trip, path, openAs } = await newTrip(t, options);
  const places = { show_id: trip.id, seats: ["F1"], from_stop: 0, to_stop: 1 };
  const { booking } = await seller.api("/operator/counter/sales", { places, method: "cash" });
  const other_zones = [{ to: "Standard" }];
  await seller.api(`${path}/reseat`, { block: { seats: ["F1", "F2"] }, other_zones, force: true });
  await seller.api(`${path}/end`, { last_stop: 2 });
  const read = () => seller.api(`/operator/orders/${booking.id}`);
  await eventually("the move", async () => /"refund_due":1500/.test(JSON.stringify(await read())));

  const dispatcher = await openAs("dispatcher", { viewport: PHONE });
  await dispatcher.press("Correct position");
  const position = dispatcher.page.getByLabel("The vehicle");
  assert.equal(await position.getByRole("option").last().textContent(), "Has arrived at Cedar");
  await position.press("End");
  await dispatcher.assertSees("This is ahead of the timetable");
  await dispatcher.assertSees("Sales, returns and exchanges end at Ash, Birch.");
  await dispatcher.assertSees("The shop refunds €15.00 at once.");
  await dispatcher.audit("trip-position-ahead");
  await dispatcher.press("Save position");
  assert.equal((await seller.api(path)).departed_stops, 0);
  await dispatcher.page.getByLabel("Yes, count 1 booking as travelled").press("Space");
  await dispatcher.press("Save position");
  await dialogClosed(dispatcher);
  assert.equal((await seller.api(path)).departed_stops, 3);
});

test("an early end does not count a booking that is left without a seat as reseated", async (t) => {
  const { seller, trip, path, openAs } = await newTrip(t, { layout: TWO_ZONES });
  await seller.paidBooking(trip, ["F1"]);
  const block = { seats: ["F1", "F2"], from_stop: 0, to_stop: 1 };
  await seller.api(`${path}/reseat`, { block, force: true });
  const dispatcher = await openAs("dispatcher");
  await dispatcher.press("End early");
  await dispatcher.assertSees("1 booking: 0 with the same seats, 0 reseated, 1 not as sold.");
});

test("a trip that is cancelled elsewhere loses its controls and its seat map", async (t) => {
  const { seller, trip, path, openAs } = await newTrip(t);
  await seller.paidBooking(trip);
  const dispatcher = await openAs("dispatcher");
  const { page } = dispatcher;
  await dispatcher.press("Cancel trip");
  await dispatcher.assertSees("are refunded unless the ride or show is over");
  await page.getByLabel("Keep the bookings instead").check();
  await dispatcher.assertSees("Nothing is refunded now.");
  assert.equal(await page.getByText("are refunded unless").count(), 0);
  await dispatcher.press("Go back");

  await seller.api(`${path}/cancel`, {});
  await page.getByRole("button", { name: "Pause sale" }).waitFor({ state: "detached" });
  await page.getByRole("heading", { name: "Refunds" }).waitFor();
  const controls = page.getByRole("button", { name: /delay|End early|Swap|Cancel trip|Save/ });
  assert.equal(await controls.count(), 0);
  assert.equal(await dispatcher.seat("1B").count(), 0);
});

test("a rebooking chooses a trip with room, and says that its refund is not known", async (t) => {
  const options = { hours: 60, layout: TWO_ZONES, prices: TWO_PRICES };
  const { seller, trip, openAs } = await newTrip(t, options);
  const relief = { route_id: trip.route_id, layout: "name: Van\nzone: Standard\n1A" };
  await seller.paidBooking(await seller.trip({ ...relief, hours: 61 }));
  await seller.trip({ ...relief, hours: 62, prices: [{ amount: 1250 }] });
  await seller.paidBooking(trip, ["F1"]);
  const dispatcher = await openAs("dispatcher");
  await dispatcher.press("Rebook everybody");
  await dispatcher.assertSees("1 booking: 1 rebooked");
  await dispatcher.assertSees("There is no fare for First.");
  await dispatcher.audit("trip-rebook-downgrade");
});

test("a new stop gets the focus, and the notice of a repeated request ends", async (t) => {
  const { sessions } = await company();
  const owner = await visit(t, "/console/routes/new", { session: sessions.owner });
  const { page } = owner;
  await page.getByRole("button", { name: "Add stop" }).press("Enter");
  await page.keyboard.type("Fir");
  assert.equal(await page.getByLabel("Stop 3").inputValue(), "Fir");
  await page.getByRole("button", { name: "Remove no. 2" }).press("Enter");
  assert.equal(await page.locator(":focus").inputValue(), "Fir");

  const lose = (route) => route.fetch().then(() => route.abort());
  await page.route("**/operator/routes", lose);
  const entries = { "Route name": "Hill line", "Stop 1": "Elm", "Arrives after (min)": "10" };
  await owner.submit("Save route", entries);
  await owner.assertSees("may or may not have gone through");
  await page.unrouteAll();
  await owner.press("Save route");
  await owner.assertSees("This had already gone through");
  await owner.follow("Add route");
  await page.getByLabel("Route name").waitFor();
  assert.equal(await page.getByText("This had already gone through").count(), 0);
});
