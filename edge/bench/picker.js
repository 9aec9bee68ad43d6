// Compares the first view of a half-sold arena with that of a 1,000-seat hall, in the example site
// and in the shop. Usage, after `npm ci`: SEATGRID=BINARY node bench/picker.js [ROUNDS]

import { spawn } from "node:child_process";
import { once } from "node:events";
import { join } from "node:path";

import { chromium } from "playwright-core";

import { findChromium } from "../tests/browser/fixture.js";
import { ROOT, Shop, sampleLayout } from "../tests/browser/shop.js";

const ROUNDS = Number(process.argv[2] ?? 7);
const NETWORKS = {
  loopback: { latency: 0, downloadThroughput: -1 },
  "10 Mbit/s, 40 ms": { latency: 40, downloadThroughput: 1_250_000 },
};

/** Sells a random half of the seats, which compresses worst, and starts the example site. */
async function prepare(shop, trip_id) {
  const show = await shop.newShow({ trip_id, layout: await sampleLayout(`${trip_id}.json`) });
  const { seats } = await shop.api(`/trips/${trip_id}/seats`);
  let state = 1;
  const sold = seats.filter(() => (state = (state * 48271) % 2147483647) < 2 ** 30);
  while (sold.length > 0) {
    const hold = await shop.hold(show, { seats: sold.splice(0, 100).map(({ name }) => name) });
    await shop.api(`${hold}/confirm`, {});
  }
  const env = { SEATGRID_URL: shop.url, SEATGRID_API_KEY: shop.apiKey, TRIP: trip_id, PORT: 0 };
  const server = spawn(process.execPath, [join(ROOT, "samples/picker/server.mjs")], { env });
  const site = `${await once(server.stdout, "data")}`.trim();
  return { server, urls: { site, shop: `${shop.url}/#/shows/${show.id}` } };
}

/** Loads a page with an empty cache. It is interactive once the frame with the plan is painted. */
async function load(browser, url, network) {
  const page = await browser.newPage({ viewport: { width: 1280, height: 860 } });
  const devtools = await page.context().newCDPSession(page);
  const requests = new Map();
  devtools.on("Network.responseReceived", ({ requestId, response }) =>
    requests.set(requestId, { url: response.url, bytes: response.encodedDataLength }),
  );
  // A stream never finishes, so its chunks are added up.
  devtools.on("Network.dataReceived", ({ requestId, dataLength }) => {
    if (requests.has(requestId)) requests.get(requestId).bytes += dataLength;
  });
  devtools.on("Network.loadingFinished", ({ requestId, encodedDataLength }) => {
    if (requests.has(requestId)) requests.get(requestId).bytes = encodedDataLength;
  });
  await devtools.send("Network.enable");
  await devtools.send("Network.emulateNetworkConditions", {
    offline: false,
    uploadThroughput: -1,
    ...network,
  });
  await page.addInitScript(() => {
    window.interactive = new Promise((resolve) =>
      addEventListener("seatgrid-ready", () =>
        requestAnimationFrame(() => setTimeout(() => resolve(performance.now()))),
      ),
    );
  });
  await page.goto(url);
  const ms = await page.evaluate(() => window.interactive);
  await page.close();
  const kb = (pattern) =>
    [...requests.values()].reduce(
      (sum, it) => sum + (pattern.test(it.url) ? it.bytes / 1000 : 0),
      0,
    );
  return {
    ms,
    total: kb(/./),
    scripts: kb(/\.js$/),
    plan: kb(/\/plans\//),
    seats: kb(/seating|availability\?/),
  };
}

function median(values) {
  return values.toSorted((a, b) => a - b)[values.length >> 1];
}

async function compare(browser, urls, network) {
  const rounds = [];
  // The first round fills the edge's caches.
  for (let round = 0; round <= ROUNDS; round++)
    rounds.push([await load(browser, urls[0], network), await load(browser, urls[1], network)]);
  rounds.shift();
  const summary = (side) =>
    Object.keys(rounds[0][side])
      .map((key) => `${key} ${median(rounds.map((pair) => pair[side][key])).toFixed(1)}`)
      .join(", ");
  const ratios = rounds.map(([hall, arena]) => arena.ms / hall.ms);
  const [middle, least, most] = [median(ratios), Math.min(...ratios), Math.max(...ratios)].map(
    (it) => it.toFixed(2),
  );
  return `  hall:  ${summary(0)}\n  arena: ${summary(1)}\n  time ratio: ${middle} [${least}–${most}]`;
}

const [shop, trips] = [new Shop(), []];
const browser = await chromium.launch({ executablePath: findChromium(), args: ["--disable-gpu"] });
try {
  await shop.start({});
  for (const name of ["hall-1000", "arena-50000"]) trips.push(await prepare(shop, name));
  for (const page of ["site", "shop"]) {
    for (const [name, network] of Object.entries(NETWORKS)) {
      const result = await compare(
        browser,
        trips.map(({ urls }) => urls[page]),
        network,
      );
      console.log(`${page}, ${name} (medians; sizes in KB)\n${result}`);
    }
  }
} finally {
  for (const { server } of trips) server.kill();
  await Promise.all([browser.close(), shop.stop()]);
}
