// Amounts, dates and fare tables in an English and a German browser, and a venue's local time.

import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { test } from "node:test";

import { useShop } from "./fixture.js";
import { eventually } from "./shop.js";

const { shop, visit } = useShop({ SEATGRID_EDGE__TIME_ZONE: "UTC" });
const AMOUNTS = JSON.parse(readFileSync(new URL("../amounts.json", import.meta.url)));
const YEAR = new Date().getFullYear() + 2;
const SOON = new Date(Date.now() + 2 * 86_400_000).toISOString().slice(0, 10);
const DATES = [
  ...[
    "31.12.2030",
    "31. 12. 2030",
    "31.12.30",
    "12/31/2030",
    "31/12/30",
    "31-12-2030",
    "2030/12/31",
    "31. Dezember 2030",
    "Dec 31st, 2030",
    "31-Dec-30",
  ].map((text) => [text, "2030-12-31"]),
  ["2.1.2031; 2030-12-25 1 März 2031,", "2030-12-25,2031-01-02,2031-03-01"],
  ["01/02/2030", "write 2030-02-01 or 2030-01-02"],
  ["30.02.2030", "not a day of the calendar"],
  ["24.12. 25.12.", "not a date"],
];

async function seller(t, route, org, locale) {
  const session = await shop.register();
  const api = (path, body) => shop.api(path, body, session.access_token);
  await api("/orgs", org);
  return { api, owner: await visit(t, `/console${route}`, { session, locale }) };
}

const file = (name, text) => ({ name, mimeType: "text/plain", buffer: Buffer.from(text) });

/** The result of a reader in the page for each list of arguments, or its error. */
function readAll({ page }, module, name, cases) {
  return page.evaluate(
    async ([module, name, cases]) => {
      const read = (await import(`/assets/js/ui/${module}.js`))[name];
      const attempt = async (args) => read(...args);
      return Promise.all(cases.map((args) => attempt(args).catch((error) => error.message)));
    },
    [module, name, cases],
  );
}

for (const locale of ["en-US", "de-DE"]) {
  test(`a coach company types fares and dates in ${locale}`, async (t) => {
    const { api, owner } = await seller(t, "/new", { name: "Eifel Coaches" }, locale);
    const { page } = owner;
    assert.equal(await page.getByLabel("Time zone").inputValue(), "America/Los_Angeles");
    for (const [module, name, cases] of [
      ["amount", "readAmount", AMOUNTS],
      ["dates", "readDates", DATES],
    ]) {
      for (const [index, result] of (await readAll(owner, module, name, cases)).entries()) {
        const [text, expected] = [cases[index][0], cases[index].at(-1)];
        if (typeof result === "string")
          assert.ok(/[a-z]/.test(expected) && result.includes(expected), result);
        else assert.equal(`${result}`, `${expected}`, text);
      }
    }

    const stops = ["Köln", "Bonn", "Trier"].map((name, index) => ({ name, minutes: 60 * index }));
    const route = await api("/operator/routes", { name: "Eifel line", stops });
    await api("/operator/buses", { plate: "K-1", capacity: 4 });
    await page.goto("/#/console/schedules/new");
    const days = { "First day": SOON, "Days on sale": "3", "Except on": `31.12.${YEAR}` };
    await owner.submit("Publish schedule", {
      "Departure time": "08:00",
      ...days,
      "Fare (EUR)": "1.200",
    });
    await owner.assertSees("“1.200” is ambiguous");
    await owner.submit("Publish schedule", { "Fare (EUR)": "12,50" });
    await owner.assertSees("Up to date");
    const [{ prices, except }] = await api("/operator/schedules");
    assert.deepEqual([prices[0].amount, except], [1250, [`${YEAR}-12-31`]]);

    await page.goto(`/#/console/routes/${route.id}`);
    await owner.follow("Fare table");
    const upload = (fare) =>
      page
        .getByLabel("CSV file")
        .setInputFiles(file("fares.csv", `Tarif\nVon;Nach;Preis\nKöln;Trier;${fare}`));
    await upload("0");
    await owner.assertSees("every ride in this table is free");
    await upload("15,90");
    await page.getByText("every ride in this table is free").waitFor({ state: "detached" });
    await owner.assertSees("Read 1 fare");
    await upload("1.200");
    await owner.assertSees('line 3: "1.200" is ambiguous');
    await owner.submit("Save fares", { "To Bonn": "7,5 €" });
    await owner.assertSees("Saved 2 fares");
    if (locale === "de-DE") await owner.audit("fare-table");
    const { fares } = await api(`/operator/routes/${route.id}/fares`);
    assert.deepEqual(
      fares.map((fare) => fare.amount),
      [750, 1590],
    );

    await page.goto("/#/console/trips/new");
    await owner.submit("Put on sale", { Day: SOON, "Departure time": "09:00", "Fare (EUR)": "9" });
    await owner.assertSees("The vehicle is also needed for Eifel line");
    await page.getByLabel("Allow both trips").check();
    await owner.press("Put on sale");
    await owner.assertSees("Double-booked");
  });
}

test("a theatre prices each zone, and its buyer sees local times and a receipt", async (t) => {
  const org = { name: "Lakeside", time_zone: "America/Toronto", currency: "CAD" };
  const { api, owner } = await seller(t, "/settings", org);
  const tax = { "Tax rate": "13,0 %", "Tax name": "HST", "Tax ID": "123 RT0001" };
  await owner.submit("Save changes", {
    "Legal name": "Lakeside Inc.",
    "Postal address": "1 King St\nToronto",
    ...tax,
  });
  await owner.assertSees("Saved.");
  await owner.audit("settings");
  await owner.follow("Pricing");
  await owner.press("Add a rule");
  await owner.page.getByLabel("New price").fill("8");
  await owner.assertSees("In minor units: 8 is CA$0.08");

  const event = {
    slug: "mis",
    name: "Les Misérables",
    venue: "Main stage",
    description: "Ages <b>12</b> and up",
  };
  await api("/catalog/events", { ...event, sale_start_at: `${YEAR}-01-05T15:00:00Z` });
  await owner.page.goto("/#/console/events/mis");
  await owner.press("Add show");
  const names = ["Stalls", "Circle", "Gallery"];
  const rows = names.map((zone, index) => ({
    from: index + 1,
    to: index + 1,
    pattern: "AB",
    zone,
  }));
  const layout = JSON.stringify({ name: "Hall", zones: names.map((name) => ({ name })), rows });
  await owner.page.getByLabel("Layout file").setInputFiles(file("hall.json", layout));
  await owner.page.getByLabel("Start", { exact: true }).fill(`${YEAR}-01-15T20:00`);
  await owner.page.getByLabel("Stalls: Fare").fill("$80");
  await owner.submit("Put on sale", { "Circle: Fare": "56,50", "Gallery: Fare": "20" });
  await owner.page.getByRole("link", { name: "20:00" }).waitFor();

  const session = await shop.register();
  const buyer = await visit(t, `/?q=miserables&date=${YEAR}-01-15`, { session });
  await buyer.follow(event.name);
  await buyer.assertSees(event.description);
  await buyer.seat("2A").click();
  await buyer.press("Reserve");
  await buyer.assertSees("The sale has not begun yet");
  await buyer.assertSees(/On sale from .*5 Jan.* 10:00/);
  await owner.submit("Save event", { "Sale starts": "2020-01-01T10:00" });
  const [show] = await api("/catalog/trips");
  await eventually(
    "the sale",
    async () => (await api(`/shows/${show.id}/seats`)).rules.sale_opens_at < "2021",
  );
  await buyer.press("Reserve");
  await buyer.pay();
  assert.match(
    (await shop.mail(session.user.email, /confirmed/)).text,
    /13% HST: 6.50 CAD\s+Sold by Lakeside Inc/,
  );
  await buyer.follow("Receipt");
  await buyer.assertSees(/Includes 13% HST\s*CA\$6.50/);
  await buyer.assertSees("Lakeside Inc.");
  await buyer.audit("receipt");
  await eventually("the report", async () => (await api("/operator/reports/sales")).up_to_date);
  await owner.follow("Reports");
  await owner.follow("By show");
  await owner.page.getByRole("row", { name: /Misérables.*20:00.*56\.50/ }).waitFor();
  await owner.audit("report-shows");
});
