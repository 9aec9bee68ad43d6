// Price rules, journeys and fraud reviews, as an operator and a buyer meet them.

import assert from "node:assert/strict";
import { randomUUID } from "node:crypto";
import { test } from "node:test";

import { PHONE } from "./buyer.js";
import { useShop } from "./fixture.js";
import { eventually } from "./shop.js";

const { shop, visit } = useShop();
const DAY_MS = 86_400_000;

/** An organisation with an outbound and a return trip at 20 euros. */
async function newOperator() {
  const [session, id] = [await shop.register(), `org-${randomUUID().slice(0, 8)}`];
  const details = { id, name: "Coast Coaches", time_zone: "Europe/Berlin", currency: "EUR" };
  await shop.api("/orgs", details, session.access_token);
  const show = (title, names, days) => {
    const stops = names.map((name, hours) => {
      const time = new Date(Date.now() + days * DAY_MS + hours * 3_600_000).toISOString();
      return { name, arrival: time, departure: time };
    });
    return shop.newShow({ trip_id: `org.${id}:${days}`, title, stops });
  };
  const shows = [
    await show("Coach 101", ["Central", "Coast"], 3),
    await show("Coach 102", ["Coast", "Central"], 5),
  ];
  const trips = new URLSearchParams(shows.map((show) => ["trip", `${show.id}:0:1`]));
  return { session, shows, journey: `/journey?${trips}` };
}

test("a price rule is previewed and saved, and a family books a return with it", async (t) => {
  const { session, shows, journey } = await newOperator();
  const operator = await visit(t, "/console/pricing", { session });
  await operator.press("Children pay half");
  await operator.press("Nearly full");
  const condition = operator.page.getByLabel("Condition").last();
  await condition.fill("legs > 0 && ocupancy >= 80");
  await operator.press("Save rules");
  await operator.assertSees("Rule 2, “Condition”, column 13: unknown variable ocupancy");
  const marked = (field) => field.value.slice(field.selectionStart, field.selectionEnd);
  assert.equal(await condition.evaluate(marked), "ocupancy");
  await operator.audit("pricing-mistake");
  await condition.fill("occupancy_percent >= 80");
  await operator.page.getByLabel("Passenger").selectOption("Child");
  await operator.press("Preview prices");
  await operator.assertSees("€12.50");
  await operator.press("Save rules");
  await operator.assertSees("Saved.");
  await operator.audit("pricing");

  const buyer = await visit(t, journey, { session: await shop.register(), viewport: PHONE });
  await buyer.press("Add: Child");
  await buyer.assertSees("€60.00");
  await buyer.page.reload();
  await buyer.assertSees("€60.00");
  await buyer.audit("journey");
  await buyer.press("Reserve");
  await buyer.assertSees("2 trips · 4 tickets");
  await buyer.audit("journey-checkout");
  await buyer.pay();
  await buyer.page.getByRole("button", { name: "Cancel this trip" }).last().click();
  await buyer.press("Yes, cancel this trip");
  await buyer.assertSees("We have refunded €30.00");
  await buyer.audit("journey-confirmed");

  await buyer.page.goto(`/#/shows/${shows[1].id}?from=0&to=1&passengers=adult,child`);
  for (const seat of ["5A", "5B"]) await buyer.seat(seat).click();
  await buyer.assertSees("€30.00");
  await buyer.page.getByLabel("Passenger in 5A").selectOption("child");
  await buyer.audit("passengers");
  await operator.page.getByLabel("New price").first().fill("price * 60 / 100");
  await operator.press("Save rules");
  await operator.assertSees("Saved.");
  await buyer.press("Reserve");
  await buyer.assertSees("The price changed from €20.00 to €24.00");
  await buyer.audit("price-changed");
});

test("an order is held for review, and the operator approves it", async (t) => {
  const { session, journey } = await newOperator();
  const operator = await visit(t, "/console/fraud/rules", { session });
  await operator.press("Large first order");
  await operator.submit("Save limits and rules", {
    Condition: "amount >= 4000 && confirmed_bookings == 0",
    "Unpaid tickets at a time": "2",
  });
  await operator.assertSees("Saved.");
  await operator.audit("fraud-rules");

  const buyer = await visit(t, `${journey}&passengers=2`, { session: await shop.register() });
  await buyer.press("Reserve");
  await buyer.assertSees("Too many unpaid tickets");
  await buyer.press("Remove: Adult");
  await buyer.press("Reserve");
  await buyer.press("Continue to payment");
  await buyer.press("Pay €40.00");
  await buyer.assertSees("Your order is being checked");
  await buyer.audit("under-review");

  await operator.follow("To review");
  await operator.assertSees("Large first order");
  await operator.audit("reviews");
  await operator.press("Approve");
  await operator.assertSees("No orders are waiting");
  await buyer.assertSees("Booking confirmed");
  await operator.follow("History");
  await operator.assertSees("Approved");
  await operator.audit("review-history");
});

test("a delayed payment is explained, and its failed refund is resolved in the console", async (t) => {
  const { session, shows } = await newOperator();
  const account = await shop.register();
  const call = (path, body) => shop.api(path, body, account.access_token);
  const { id } = await call("/bookings/reserve", { show_id: shows[0].id, seats: ["3A"] });
  const payment = `/payments/${(await call("/payments", { booking_id: id })).id}`;
  const bank = (outcome) => call(`${payment}/sandbox`, { outcome });
  const paymentIs = (check) => eventually("the payment", async () => check(await call(payment)));
  await bank("delay");
  await paymentIs((it) => it.delayed_since);
  const buyer = await visit(t, `/bookings/${id}`, { session: account });
  await buyer.assertSees("Your bank is processing the payment");
  await bank("succeed");
  await call(`/bookings/${id}/confirm`, {});
  await call(`/bookings/${id}/cancel`, {});
  await paymentIs((it) => it.status === "refunded");
  await bank("fail_refund");
  await paymentIs((it) => it.status === "refunding");

  const operator = await visit(t, "/console/payments", { session });
  await operator.assertSees("The buyer is still owed this money");
  await operator.audit("payment-issues");
  await operator.press("Mark as paid");
  await operator.page.getByLabel("Note").fill("<b>Transfer 17</b>");
  await operator.press("Confirm");
  await operator.assertSees("No payment needs attention.");
  await operator.page.getByRole("link", { name: "History" }).click();
  await operator.assertSees("<b>Transfer 17</b>");
  await operator.audit("payment-history");
  assert.equal((await call(payment)).paid_manually, 2000);
});
