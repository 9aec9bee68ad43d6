// An integrator's site on another origin than the edge.

import { spawn } from "node:child_process";
import { randomUUID } from "node:crypto";
import { once } from "node:events";
import { createServer } from "node:http";
import { join } from "node:path";
import { after, before } from "node:test";

import { ROOT, eventually, sampleLayout } from "./shop.js";

export const VAN = {
  name: "Van",
  zones: [{ name: "Van" }, { name: "Aisle", capacity: 5 }],
  rows: [{ row: 1, pattern: "ABCDE" }],
};

export const tripPath = ({ trip_id }) => `/trips/${encodeURIComponent(trip_id)}`;

export async function openTrip(shop, layout, fields = {}) {
  const trip = { trip_id: `${randomUUID()}/ä`, title: "Gala", ...fields };
  await shop.api("/trips", { ...trip, layout: layout.name ? layout : await sampleLayout(layout) });
  return trip;
}

/** Its page's policy allows neither inline scripts nor inline styles. */
export function useSite({ shop, visit }) {
  const site = createServer(({ url }, response) => {
    response.setHeader("Content-Security-Policy", `default-src 'self' ${shop.url}`);
    response.setHeader("Content-Type", "text/html");
    const script = url === "/" ? `<script type="module" src="${shop.url}/picker.js"></script>` : "";
    response.end(`<!doctype html><html lang="en"><title>Site</title>
      <meta name="viewport" content="width=device-width" />${script}<main><h1>Site</h1></main>`);
  });
  before(() => once(site.listen(0, "127.0.0.1"), "listening"));
  after(() => site.close());
  /** Only the page at "/" loads the picker. */
  const siteUrl = (path = "/") => `http://127.0.0.1:${site.address().port}${path}`;

  function newToken({ trip_id }, grant) {
    const trips = [{ trip_id, prices: [{ amount: 2000, per_leg: 500 }] }];
    const request = { trips, currency: "EUR", max_places: 6, buyer_id: randomUUID(), ...grant };
    return shop.api("/picker-tokens", request);
  }

  /** Opens a picker with a token for the trip. */
  async function open(t, trip, { grant, attributes, ...profile } = {}) {
    const { id, token } = await newToken(trip, grant);
    const buyer = await visit(t, siteUrl(), profile);
    const show = (page = buyer.page) => embed(page, { token, trip: trip.trip_id, ...attributes });
    await show();
    const path = `/picker-tokens/${id}`;
    const holds = async () => (await shop.api(path)).holds;
    const held = async () => (await holds()).flatMap(({ seats }) => seats).sort();
    const cart = async () => (await shop.api(path)).cart;
    const picker = buyer.page.locator("seatgrid-picker");
    return { buyer, page: buyer.page, picker, path, holds, held, cart, show };
  }

  const newTrip = (layout, fields) => openTrip(shop, layout, fields);
  return { siteUrl, newTrip, newToken, open };
}

/** Adds a picker to the page, and records its events in `window.events`. */
export function embed(page, attributes) {
  return page.evaluate((attributes) => {
    const picker = document.createElement("seatgrid-picker");
    for (const entry of Object.entries(attributes)) picker.setAttribute(...entry);
    window.events ??= [];
    for (const type of ["hold", "expire", "error"])
      picker.addEventListener(`seatgrid-${type}`, ({ detail }) =>
        window.events.push({ type, ...detail }),
      );
    document.querySelector("main").append(picker);
  }, attributes);
}

export async function reserve(buyer) {
  await buyer.press(/^Reserve$/);
  await buyer.assertSees("Nothing selected yet.");
}

/** Waits until a panel lists exactly these lines, each as its text and its price. */
export async function assertLines(page, name, ...lines) {
  const items = page.getByRole("group", { name }).getByRole("listitem");
  const read = (all) =>
    all.map((item) => [...item.querySelectorAll("span")].map((it) => it.textContent).join(" "));
  let shown;
  await eventually(`the lines ${lines}`, async () => {
    shown = await items.evaluateAll(read);
    return `${shown}` === `${lines}`;
  }).catch((error) => Promise.reject(new Error(`${error.message}, but found ${shown}`)));
}

/** Starts a sample site and returns its address. */
export async function startSample(t, shop, { trip_id }, directory = join(ROOT, "samples/picker")) {
  const env = { SEATGRID_URL: shop.url, SEATGRID_API_KEY: shop.apiKey, TRIP: trip_id, PORT: 0 };
  const stdio = ["ignore", "pipe", "inherit"];
  const server = spawn(process.execPath, [join(directory, "server.mjs")], { env, stdio });
  t.after(() => server.kill());
  return `${await once(server.stdout, "data")}`.trim();
}
