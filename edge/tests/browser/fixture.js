// One shop and one browser per test file. CHROMIUM names the browser if it is not on the PATH.

import assert from "node:assert/strict";
import { existsSync } from "node:fs";
import { delimiter, join } from "node:path";
import { after, before } from "node:test";

import { chromium } from "playwright-core";

import { Buyer, DESKTOP } from "./buyer.js";
import { unusedRoute } from "./lost-replies/routes.js";
import { DEADLINE_MS, Shop } from "./shop.js";

export function useShop(settings = {}, { gatewayOnly = false } = {}) {
  const shop = new Shop();
  let browser;
  before(async () => {
    await shop.start(settings);
    if (gatewayOnly) await shop.useGateway();
    const args = [
      "--disable-gpu",
      "--disable-quic",
      "--host-resolver-rules=MAP * ~NOTFOUND, EXCLUDE 127.0.0.1",
    ];
    browser = await chromium.launch({ executablePath: findChromium(), args });
  });
  after(() => Promise.all([browser?.close(), shop.stop()]));

  /**
   * Opens a route or URL in a new profile. A script error or a CSP violation fails the test. So does
   * a change that the test of lost replies takes for unused.
   */
  async function visit(t, route, { session = null, locale = "en-GB", ...profile } = {}) {
    const localStorage = [{ name: "seatgrid.session", value: JSON.stringify(session) }];
    const context = await browser.newContext({
      baseURL: shop.url,
      viewport: DESKTOP,
      locale,
      // Differs from the shop's, so that a time shown in the browser's zone is noticed.
      timezoneId: "America/Los_Angeles",
      storageState: { origins: [{ origin: shop.url, localStorage }] },
      ...profile,
    });
    context.setDefaultTimeout(DEADLINE_MS);
    const errors = [];
    context.on("weberror", (error) => errors.push(error.error().stack));
    context.on("console", (message) => {
      if (message.text().includes("Content Security Policy")) errors.push(message.text());
    });
    context.on("request", (request) => {
      const route = unusedRoute(request.method(), new URL(request.url()).pathname);
      if (route) errors.push(`a page has sent ${route}, so it needs a row in lost-replies/`);
    });
    t.after(async () => {
      await context.close();
      assert.deepEqual(errors, []);
    });
    return Buyer.open(context, route);
  }

  return { shop, visit };
}

export function findChromium() {
  const candidates = ["chromium", "chromium-browser", "google-chrome"].flatMap((name) =>
    process.env.PATH.split(delimiter).map((directory) => join(directory, name)),
  );
  return (
    process.env.CHROMIUM ??
    candidates.find(existsSync) ??
    assert.fail("install Chromium or set CHROMIUM")
  );
}
