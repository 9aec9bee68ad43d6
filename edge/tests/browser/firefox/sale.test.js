// One sale on the sample site in Firefox. FIREFOX names the browser.

import assert from "node:assert/strict";
import { join } from "node:path";
import { test } from "node:test";

import puppeteer from "puppeteer-core";

import { DESKTOP } from "../buyer.js";
import { openTrip, startSample, tripPath } from "../picker-site.js";
import { Shop } from "../shop.js";

/** Firefox's own requests are switched off, and it resolves no names. */
const OFFLINE = {
  "app.update.enabled": false,
  "app.normandy.enabled": false,
  "datareporting.policy.dataSubmissionEnabled": false,
  "toolkit.telemetry.enabled": false,
  "network.captive-portal-service.enabled": false,
  "network.connectivity-service.enabled": false,
  "network.proxy.type": 0,
  "network.dns.disabled": true,
};

test("the sample site sells in Firefox", async (t) => {
  const shop = new Shop();
  await shop.start();
  t.after(() => shop.stop());
  const trip = await openTrip(shop, "curved-theatre.json");
  const browser = await puppeteer.launch({
    browser: "firefox",
    executablePath: process.env.FIREFOX ?? "/usr/bin/firefox-esr",
    extraPrefsFirefox: OFFLINE,
    defaultViewport: DESKTOP,
    timeout: 120_000,
  });
  t.after(() => browser.close());
  const page = await browser.newPage();
  page.setDefaultTimeout(60_000);
  const errors = [];
  page.on("pageerror", (error) => errors.push(error.message));
  const click = async (selector) =>
    (await page.waitForSelector(selector, { visible: true })).click();
  const submit = (selector) => Promise.all([page.waitForNavigation(), click(selector)]);

  await page.goto(await startSample(t, shop, trip));
  await click('>>> [data-seat="S-C12"]');
  await click('>>> [aria-label="Add a ticket: Standing"]');
  await click(">>> .primary");
  await page.waitForSelector("#buy:not([hidden])");
  await page.reload();
  await page.waitForSelector('>>> [data-seat="S-C12"][data-look="own"]');
  if (process.env.SCREENSHOTS)
    await page.screenshot({ path: join(process.env.SCREENSHOTS, "firefox.png"), fullPage: true });
  await submit("#buy button");
  await submit("form button");
  const text = await page.$eval("main", (main) => main.innerText);
  assert.match(text, /^Booked[^]*Stalls, row C, seat 12[^]*Total\s+€50\.00/);
  const { bookings } = await shop.api(`${tripPath(trip)}/manifest`);
  assert.deepEqual(bookings.map(({ seats, zone }) => seats[0] ?? zone).sort(), [
    "S-C12",
    "Standing",
  ]);
  assert.deepEqual(errors, []);
});
