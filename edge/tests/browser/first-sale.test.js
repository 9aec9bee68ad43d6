// A new seller follows the console's first page to a sale, without the menu or a typed address.

import assert from "node:assert/strict";
import { test } from "node:test";

import { PHONE } from "./buyer.js";
import { useShop } from "./fixture.js";
import { PASSWORD, eventually, sampleLayout } from "./shop.js";

const { shop, visit } = useShop();
const YEAR = new Date().getFullYear() + 1;

async function assertStates({ page }, expected) {
  const states = () => page.locator(".start-steps .badge").allInnerTexts();
  await eventually(`the states ${expected}`, async () => `${await states()}` === `${expected}`);
}

/** Follows the first link of the step that the page marks as the next one. */
function takeNextStep({ page }) {
  return page.locator("[aria-current=step]").getByRole("link").first().click();
}

async function returnToSteps(owner, expected) {
  await owner.follow("Back to the steps");
  await assertStates(owner, expected);
}

async function assertNoPassengers({ page }) {
  assert.doesNotMatch(await page.locator("main").innerText(), /passenger/i);
}

test("a theatre's owner gets from sign-up to a sold ticket on a phone", async (t) => {
  const owner = await visit(t, "/", { viewport: PHONE });
  const { page } = owner;
  await owner.follow("Operator console");
  await owner.follow("Create an account");
  await owner.submit("Create account", {
    "Full name": "Thea Owner",
    "E-mail address": "thea@example.com",
    Password: PASSWORD,
  });
  await owner.submit("Create organisation", { "Organisation name": "Playhouse" });
  await owner.assertSees("Do you run trips or events?");
  await owner.audit("start-question");
  await owner.follow("I run events");
  await assertStates(owner, ["Next", "To do", "To do", "To do"]);
  await owner.audit("start-events");

  await takeNextStep(owner);
  await owner.press("Add rows");
  await page.locator(".hall-canvas:not([aria-busy])").waitFor();
  await owner.submit("Save hall", { "Hall name": "Main stage" });
  await page.getByRole("link", { name: "Saved" }).waitFor();
  await owner.audit("start-hall");
  await returnToSteps(owner, ["Done", "Next", "To do", "To do"]);

  await takeNextStep(owner);
  await owner.submit("Save event", { "Event name": "Hamlet" });
  await owner.assertSees("No upcoming shows.");
  await returnToSteps(owner, ["Done", "Done", "Next", "To do"]);

  await takeNextStep(owner);
  await owner.press("Add show");
  await page.getByLabel("Start", { exact: true }).fill(`${YEAR}-06-15T20:00`);
  await owner.submit("Put on sale", { Fare: "25" });
  await page.getByRole("link", { name: "15 Jun" }).waitFor();
  await returnToSteps(owner, ["Done", "Done", "Done", "Next"]);

  await takeNextStep(owner);
  await page.locator("[data-seat]").and(page.getByRole("checkbox")).first().click();
  await assertNoPassengers(owner);
  await owner.submit("Sell for cash", { "Customer name": "First Visitor" });
  await owner.assertSees("Take €25.00");
  await assertNoPassengers(owner);
  await owner.follow("Visitor list");
  await owner.assertSees("0 of 1 visitor checked in.");
  assert.ok((await page.locator("thead th").allTextContents()).includes("Ticket"));
  await assertNoPassengers(owner);
  await owner.follow("Hamlet");
  await owner.assertSees("Tickets sold");
  await assertNoPassengers(owner);
  await returnToSteps(owner, ["Done", "Done", "Done", "Done"]);
  await owner.assertSees("You have sold your first ticket.");
  await owner.press("Menu");
  await owner.audit("start-done");

  // From now on, the console opens at the events.
  await page.getByRole("link", { name: "Console", exact: true }).click();
  await page.getByRole("heading", { name: "Events", level: 1 }).waitFor();
  assert.equal(await page.getByText("Back to the steps").count(), 0);

  // These pages serve both trips and events.
  await page.goto("/#/console/pricing");
  await owner.assertSees("Days before the start");
  await page.goto("/#/console/plan");
  await owner.assertSees("Open trips and shows");
});

test("the steps for trips follow the organisation's data, and the menu has groups", async (t) => {
  const session = await shop.register();
  const api = (path, body) => shop.api(path, body, session.access_token);
  await api("/orgs", { name: "Coast Lines", time_zone: "UTC", currency: "EUR" });
  await api("/operator/buses", { plate: "B-SG 1", capacity: 20 });
  const owner = await visit(t, "/console", { session });
  const { page } = owner;
  // The vehicle answers the question.
  await assertStates(owner, ["Done", "Next", "To do", "To do"]);
  await owner.audit("start-trips");
  const groups = page.getByRole("navigation", { name: "Console" }).getByRole("heading");
  const titles = ["Transport", "Venue", "Selling", "Money", "Organisation"];
  assert.deepEqual(await groups.allTextContents(), titles);

  await takeNextStep(owner);
  await page.getByLabel("Route name").waitFor();
  const stops = [{ name: "Central" }, { name: "Coast", minutes: 60 }];
  await api("/operator/routes", { name: "Coast line", stops });
  await returnToSteps(owner, ["Done", "Done", "Next", "To do"]);

  await takeNextStep(owner);
  await page.getByLabel("Day", { exact: true }).fill(`${YEAR}-06-15`);
  await owner.submit("Put on sale", { "Departure time": "08:00", Fare: "12" });
  await owner.assertSees("Passenger list");
  await returnToSteps(owner, ["Done", "Done", "Done", "Next"]);

  await takeNextStep(owner);
  await owner.seat("1A").click();
  await owner.press("Sell for cash");
  await owner.assertSees("Take €12.00");
  await returnToSteps(owner, ["Done", "Done", "Done", "Done"]);
});

test("an event's short name follows its name, and its errors use the form's word", async (t) => {
  const [rival, session] = [await shop.register(), await shop.register()];
  for (const { access_token } of [rival, session])
    await shop.api("/orgs", { name: "Opera", time_zone: "UTC", currency: "EUR" }, access_token);
  const taken = { name: "Die Zauberflöte", slug: "die-zauberflote" };
  await shop.api("/catalog/events", taken, rival.access_token);

  const owner = await visit(t, "/console/events/_new", { session });
  await owner.submit("Save event", { "Event name": taken.name });
  await owner.assertSees("This short name is taken");
  await owner.submit("Save event", { "Short name": "Magic Flute" });
  await owner.assertSees("The short name must be");
  await owner.submit("Save event", { "Short name": "flute", "Event name": "The Magic Flute" });
  await owner.page.waitForURL(/events\/flute$/);
});

test("the last step leads to the event while its sale has not begun", async (t) => {
  const session = await shop.register();
  const api = (path, body) => shop.api(path, body, session.access_token);
  await api("/orgs", { name: "Arena", time_zone: "UTC", currency: "EUR" });
  const sale_start_at = `${YEAR}-03-01T10:00:00Z`;
  await api("/catalog/events", { name: "Gala", slug: "gala", sale_start_at });
  await api("/catalog/events/gala/shows", {
    starts_at: `${YEAR}-06-15T20:00:00Z`,
    layout: await sampleLayout("coach-50.json"),
    currency: "EUR",
    prices: [{ amount: 1000 }],
  });
  const owner = await visit(t, "/console", { session });
  await owner.assertSees("The sale has not begun yet.");

  await takeNextStep(owner);
  await owner.page.getByLabel("Sale starts").fill("");
  // Saving ends by loading the event's page again, which would undo an earlier click.
  const isReload = (request) => request.method() === "GET" && request.url().endsWith("/gala");
  await Promise.all([owner.page.waitForRequest(isReload), owner.press("Save event")]);
  await owner.follow("Back to the steps");
  await owner.assertSees("Sell at the counter");

  // A page of the menu links to the steps only until the first sale.
  const linksToStepsOnOrders = async () => {
    await owner.page.getByRole("navigation", { name: "Console" }).getByText("Orders").click();
    await owner.page.getByRole("heading", { name: "Orders", level: 1 }).waitFor();
    return owner.page.getByText("Back to the steps").count();
  };
  await takeNextStep(owner);
  await owner.seat("1A").waitFor();
  assert.equal(await linksToStepsOnOrders(), 1);
  await owner.page.goBack();
  await owner.seat("1A").click();
  await owner.press("Sell for cash");
  await owner.assertSees("Take €10.00");
  assert.equal(await linksToStepsOnOrders(), 0);
});
