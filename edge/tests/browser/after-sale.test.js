// A refund policy from the schedule's form to the checkout, and changes by the buyer and by staff.

import assert from "node:assert/strict";
import { test } from "node:test";

import { PHONE } from "./buyer.js";
import { useShop } from "./fixture.js";

const { shop, visit } = useShop();
const day = (offset) => new Date(Date.now() + offset * 86_400_000).toISOString().slice(0, 10);
const POLICY = "Refund until 2 hours before the start time, less €1.50 per ticket.";

/** An organisation with two departures at 20 euros, whose policy is set in the console. */
async function seller(t) {
  const session = await shop.register();
  const api = (path, body) => shop.api(path, body, session.access_token);
  await api("/orgs", { id: "coast", name: "Coast", time_zone: "Europe/Berlin", currency: "EUR" });
  const stops = ["Aach", "Bern"].map((name, index) => ({ name, minutes: 60 * index }));
  const schedule = await api("/operator/schedules", {
    route_id: (await api("/operator/routes", { name: "Coast line", stops })).id,
    bus_id: (await api("/operator/buses", { plate: "B-SG 1", capacity: 20 })).id,
    departure: "08:00",
    first_day: day(3),
    last_day: day(4),
    prices: [{ amount: 2000 }],
  });
  const owner = await visit(t, `/console/schedules/${schedule.id}`, { session });
  await owner.submit("Save schedule", {
    Deadline: "2",
    "Return fee (EUR)": "1,50",
    "Exchange fee": "1",
  });
  await owner.assertSees("Add schedule");
  return { owner, trips: await api("/catalog/trips") };
}

function choose({ page }, seat) {
  return page.getByRole("checkbox", { name: `Seat ${seat} ·` }).check();
}

async function chooseExchange(user, seat, trip, newSeat) {
  await user.page.getByRole("button", { name: "Exchange tickets" }).first().click();
  await choose(user, seat);
  await user.page.getByLabel("New departure").selectOption(trip.id);
  await user.seat(newSeat).click();
}

test("tickets are returned, moved and exchanged under the seller's policy", async (t) => {
  const { owner, trips } = await seller(t);
  const session = await shop.register();
  const request = { show_id: trips[0].id, seats: ["1A", "1B", "2A"] };
  const { id } = await shop.api("/bookings/reserve", request, session.access_token);
  const buyer = await visit(t, `/bookings/${id}`, { session, viewport: PHONE });
  await buyer.assertSees(POLICY);
  await buyer.pay();
  const code = await buyer.page.getByRole("img", { name: "QR code: Seat 2A" }).boundingBox();
  const cancel = await buyer.page.getByRole("button", { name: "Cancel and refund" }).boundingBox();
  assert.ok(code.y + code.height < cancel.y);

  await buyer.press("Return tickets");
  await choose(buyer, "2A");
  await buyer.assertSees("Refund: €18.50, after a fee of €1.50.");
  await buyer.press("Return and refund");
  await buyer.press("Change seat");
  await buyer.seat("2A").click();
  await buyer.press("Move to this seat");
  await buyer.assertSees("2A, 1B");

  await chooseExchange(buyer, "1B", trips[1], "3A");
  await buyer.audit("exchange-dialog");
  await buyer.press("Review exchange");
  await buyer.assertSees(/Difference\s*€1.00/);
  await buyer.audit("exchange-review");
  await buyer.pay();
  await buyer.assertSees("We have refunded €18.50. Fees came to €2.50.");
  await buyer.page.getByRole("img", { name: "QR code: Seat 3A" }).waitFor();

  await owner.page.goto(`/#/console/orders/${id}`);
  await chooseExchange(owner, "2A", trips[1], "3B");
  await owner.press("Review exchange");
  await owner.assertSees("Exchange to complete");
  await owner.audit("exchange-staff");
  await owner.press("Take €1.00 in cash");
  const moved = owner.page.getByRole("group", { name: /3B$/ });
  await moved.getByRole("button", { name: "Refund an amount" }).click();
  await owner.page.getByLabel("Amount (EUR)").fill("99");
  await owner.press("Send refund");
  await owner.assertSees("only 43.50 EUR is left to refund");
  await owner.submit("Send refund", { "Amount (EUR)": "5,00" });
  await owner.page.getByRole("dialog").waitFor({ state: "detached" });
  await buyer.page.reload();
  await buyer.assertSees("We have refunded €22.50. You can collect €1.00 at the counter.");
});
