// A coach company's day, from a buyer's change of plans to the report.

import assert from "node:assert/strict";
import { readFile } from "node:fs/promises";
import { test } from "node:test";

import { PHONE } from "./buyer.js";
import { useShop } from "./fixture.js";
import { eventually } from "./shop.js";

const { shop, visit } = useShop();
/** Ids, JSON, millisecond counts and unformatted values. */
const RAW = /[\da-f]{8}-[\da-f]{4}-|[{[]"|\d{12}|\dT\d\d:|\[object|undefined|\bnull\b|NaN/;

async function inspect(user, name) {
  await user.audit(`day-${name}`);
  assert.doesNotMatch(await user.page.locator("body").innerText(), RAW);
}

function row({ page }, name) {
  return page.getByRole("row", { name }).waitFor();
}

/** Two departures within the next hours, at 19.90 and 24.35 euros. */
async function company() {
  const [owner, driver] = [await shop.register(), await shop.register()];
  const api = (path, body) => shop.api(path, body, owner.access_token);
  await api("/orgs", { id: "coast", name: "Coast Lines", time_zone: "UTC", currency: "EUR" });
  await api("/orgs/invites", { email: driver.user.email, role: "conductor" });
  const [, token] = (await shop.mail(driver.user.email, /Coast Lines/)).link.split("token=");
  await shop.api("/orgs/invites/accept", { token }, driver.access_token);
  const stops = [{ name: "Central" }, { name: "Coast", minutes: 60 }];
  const route_id = (await api("/operator/routes", { name: "Coast line", stops })).id;
  const bus_id = (await api("/operator/buses", { plate: "B-SG 1", capacity: 20 })).id;
  const trip = (hours, amount) => {
    const [date, departure] = new Date(Date.now() + hours * 3_600_000)
      .toJSON()
      .slice(0, 16)
      .split("T");
    return api("/catalog/trips", { route_id, bus_id, date, departure, prices: [{ amount }] });
  };
  return {
    api,
    sessions: { owner, driver },
    early: await trip(1, 1990),
    late: await trip(3, 2435),
  };
}

/** Returns the order's reference and the codes as they were first issued. */
async function buyReturnAndExchange(t, early, late) {
  const session = await shop.register();
  const api = (path) => shop.api(path, undefined, session.access_token);
  const buyer = await visit(t, `/shows/${early.id}`, { session, viewport: PHONE });
  const { page } = buyer;
  for (const seat of ["1A", "1B", "2A"]) await buyer.seat(seat).click();
  await buyer.press("Reserve");
  await buyer.pay();
  const [booking] = await api("/bookings");
  const { tickets } = await api(`/bookings/${booking.id}/tickets`);
  await buyer.press("Names on the tickets");
  await page.getByRole("textbox", { name: "Seat 1B" }).fill("Später Gast");
  await buyer.press("Save names");
  await page.getByRole("dialog").waitFor({ state: "detached" });
  await page.locator("main:not([aria-busy])").waitFor();

  await buyer.press("Return tickets");
  await page.getByRole("checkbox", { name: "Seat 2A ·" }).check();
  await buyer.press("Return and refund");
  await buyer.assertSees("We have refunded €19.90");
  await buyer.press("Exchange tickets");
  await page.getByRole("checkbox", { name: "Seat 1B ·" }).check();
  await page.getByLabel("New departure").selectOption(late.id);
  await buyer.seat("3A").click();
  await buyer.press("Review exchange");
  await buyer.assertSees(/Difference\s*€4.45/);
  await buyer.pay();
  await page.getByRole("img", { name: "QR code: Seat 3A" }).waitFor();
  await inspect(buyer, "booking");
  const codes = Object.fromEntries(tickets.map(({ seat, code }) => [seat, code]));
  return { reference: booking.order_reference, codes };
}

async function findAndCorrect(owner, trip, reference) {
  const { page } = owner;
  await owner.follow("Orders");
  await row(owner, /Cash Customer/);
  await inspect(owner, "orders");
  await owner.submit("Search", { "Reference, e-mail address or name": "spater" });
  await owner.assertSees("to find a name, choose a trip");
  await page.getByLabel("Trip or show").selectOption(trip.id);
  await owner.press("Search");
  await row(owner, reference);
  const [file] = await Promise.all([page.waitForEvent("download"), owner.press("Export as CSV")]);
  assert.match(await readFile(await file.path(), "utf8"), /"Später Gast","3A".*"valid".*24\.35/);

  await owner.follow(reference);
  await owner.press("Correct name: Seat 1A");
  await owner.submit("Save", { "Name on the ticket": "<b>Early Guest" });
  await row(owner, /<b>Early Guest/);
  await owner.press("Correct address");
  await inspect(owner, "correct-address");
  await owner.submit("Save", { "E-mail address": "corrected@example.com" });
  await row(owner, /correct account/);
  await shop.mail("corrected@example.com", /New tickets/);
  await owner.press("Replace code: Seat 1A");
  await inspect(owner, "replace-code");
  await owner.press(/^Replace$/);
  await owner.assertSees("Print the tickets");
  await owner.press("Done");
  await row(owner, /reissue code/);
  await owner.press("Resend tickets");
  await owner.press(/^Send$/);
  const mail = await shop.mail("corrected@example.com", /Your tickets/);
  assert.equal(mail.attachments[0].filename, `tickets-${reference}.pdf`);
  await inspect(owner, "order");
}

async function board(driver, trip, oldCodes) {
  const { page } = driver;
  await page.evaluate(() => addEventListener("beforeprint", () => (window.printed = true)));
  await driver.press("Print");
  await eventually("the print", () => page.evaluate(() => window.printed));
  await page.emulateMedia({ media: "print" });
  const sheet = await page.locator("body").innerText();
  for (const text of ["Central", "<b>Early Guest", "Cash Customer"])
    assert.ok(sheet.includes(text), sheet);
  assert.doesNotMatch(sheet, /Später Gast|Test Buyer/);
  await page.emulateMedia({ media: "screen" });
  await driver.press("Check in <b>Early Guest, seat 1A");
  await driver.assertSees("1 of 2 passengers checked in");
  await driver.press("Check in Cash Customer, seat 2A");
  await driver.assertSees("2 of 2 passengers checked in");
  await inspect(driver, "passengers");

  await driver.press("Menu");
  await driver.follow(/^Check-in$/);
  await page.getByLabel("Trip", { exact: true }).selectOption(trip.trip_id);
  for (const code of oldCodes) {
    const reply = page.waitForResponse(/check-ins$/);
    await driver.submit(/^Check in$/, { "Ticket code": code });
    assert.equal((await (await reply).json()).error.code, "TICKET_CANCELLED");
    await driver.assertSees(/Cancelled/);
  }
  await inspect(driver, "refused");
}

test("a returned seat is sold for cash, everyone boards, and the report matches", async (t) => {
  const { api, sessions, early, late } = await company();
  const { reference, codes } = await buyReturnAndExchange(t, early, late);

  const owner = await visit(t, `/console/counter/${early.id}`, { session: sessions.owner });
  await owner.seat("2A", { disabled: false }).click();
  await owner.submit("Sell for cash", { "Customer name": "Cash Customer" });
  await owner.assertSees("Take €19.90");
  await inspect(owner, "counter");
  await findAndCorrect(owner, late, reference);

  const phone = { session: sessions.driver, viewport: PHONE };
  await board(await visit(t, `/console/passengers/${early.id}`, phone), early, [
    codes["2A"],
    codes["1B"],
  ]);

  await eventually("the report", async () => (await api("/operator/reports/sales")).up_to_date);
  await owner.page.goto("/#/console/reports/shows");
  // 59.70 and 4.45 online and 19.90 in cash, less the refund of 19.90.
  await owner.assertSees(/Revenue in EUR\s*€64.15/);
  await row(owner, "4 1 0 1 €59.70 €19.90 €0.00 €39.80");
  await row(owner, "0 0 1 0 €24.35 €0.00 €0.00 €24.35");
  await inspect(owner, "report");
  await owner.follow("Audit log");
  await row(owner, `Order: resend ${reference}`);
  await inspect(owner, "audit");
  for (const [text, count] of [
    [reference, 5],
    ["Order: correct name", 1],
  ]) {
    await owner.submit("Search", { "Action, detail or order reference": text });
    await eventually(text, async () => (await owner.page.locator("tbody tr").count()) === count);
  }
});
