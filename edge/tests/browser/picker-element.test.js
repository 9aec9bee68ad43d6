// The picker as a package, in frameworks and page layouts, and beside other pickers.

import assert from "node:assert/strict";
import { execFile } from "node:child_process";
import { cp, mkdir, mkdtemp, readFile, rm, symlink, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, before, test } from "node:test";
import { promisify } from "node:util";

import { build } from "esbuild";

import { Buyer, DESKTOP, PHONE } from "./buyer.js";
import { useShop } from "./fixture.js";
import { VAN, embed, reserve, useSite } from "./picker-site.js";
import { ROOT, eventually } from "./shop.js";

const { shop, visit } = useShop();
const { siteUrl, newTrip, newToken, open } = useSite({ shop, visit });
const MODULES = join(ROOT, "edge/node_modules");

/** A project with the packed picker, and its subdirectory `app`, which also has React and Vue. */
let project;
const run = (program, ...args) =>
  promisify(execFile)(program, args, { cwd: project }).then(
    ({ stdout }) => stdout,
    (error) => assert.fail(`${error.message}${error.stdout}`),
  );
before(async () => {
  project = await mkdtemp(join(tmpdir(), "seatgrid-picker-"));
  const [{ filename }] = JSON.parse(
    await run("npm", "pack", "--json", join(ROOT, "edge/web/picker")),
  );
  await mkdir(join(project, "node_modules/seatgrid-picker"), { recursive: true });
  await run("tar", "xf", filename, "--strip-components=1", "-C", "node_modules/seatgrid-picker");
  await cp(new URL("frameworks", import.meta.url), join(project, "app"), { recursive: true });
  await symlink(MODULES, join(project, "app/node_modules"));
});
after(() => rm(project, { recursive: true }));

test("the npm package can be imported without a DOM, and has the files that it links", async () => {
  const directory = join(project, "node_modules/seatgrid-picker");
  const readme = await readFile(join(directory, "README.md"), "utf8");
  const links = Array.from(readme.matchAll(/\]\((.+?)\)/g), ([, target]) => target);
  assert.ok(links.includes("index.d.ts"));
  for (const name of [...links, "LICENSE-MIT", "LICENSE-APACHE"])
    await readFile(join(directory, name));
  const { SeatgridPicker, DEFAULT_TEXTS } = await import(join(directory, "index.js"));
  assert.equal(typeof SeatgridPicker, "function");
  assert.equal(DEFAULT_TEXTS.hold, "Reserve");
});

test("the types compile as TSX, and without React", async () => {
  const tsc = (...args) =>
    run(
      join(MODULES, ".bin/tsc"),
      ...[
        "--noEmit",
        "--strict",
        "--skipDefaultLibCheck",
        "--target",
        "es2022",
        "--module",
        "preserve",
      ],
      ...args,
    );
  await writeFile(join(project, "plain.ts"), 'import "seatgrid-picker";');
  await tsc("--lib", "es5,dom", "plain.ts");
  // A package finds React beside itself.
  await symlink(join(MODULES, "@types"), join(project, "node_modules/@types"));
  await tsc(
    "--jsx",
    "react-jsx",
    "--skipLibCheck",
    "--types",
    "react",
    "--lib",
    "es2022,dom",
    "app/react.tsx",
  );
});

for (const entry of ["react.tsx", "vue.js"]) {
  test(`rendering again keeps the zoom, the focus and the stream in ${entry}`, async (t) => {
    const entryPoints = [join(project, "app", entry)];
    const options = { bundle: true, write: false, jsx: "automatic", format: "esm" };
    const { outputFiles } = await build({ entryPoints, ...options });
    const trip = await newTrip("curved-theatre.json");
    const data = { api: shop.url, trip: trip.trip_id, token: (await newToken(trip)).token };
    const buyer = await visit(t, siteUrl("/empty"));
    const { page } = buyer;
    const streams = [];
    page.on("request", (request) => request.url().includes("/stream") && streams.push(request));
    await page.route("**/app.js", (route) =>
      route.fulfill({ contentType: "text/javascript", body: outputFiles[0].text }),
    );
    await page.locator("main").evaluate((main, data) => Object.assign(main.dataset, data), data);
    await page.evaluate(() => import("/app.js").then(() => {}));
    await page.emulateMedia({ reducedMotion: "reduce" });
    await buyer.press("Zoom in");
    const seat = await buyer.seat("S-F12").elementHandle();
    const { width } = await seat.boundingBox();
    await seat.press("Space");
    await buyer.assertSees("Chosen: S-F12. Total: 0.");
    assert.ok(await seat.evaluate((it) => it.matches(".venue :focus")));
    await buyer.press(/^Hold$/);
    await buyer.assertSees("Chosen: . Total: 2500.");

    await buyer.seat("S-F13").click();
    await buyer.assertSees("Basket");
    await buyer.press("Reset");
    await buyer.assertSees("Your selection");
    await buyer.assertSees("Nothing selected yet.");
    assert.ok(Math.abs((await buyer.seat("S-F12").boundingBox()).width - width) < 3);
    assert.equal(streams.length, 1);
  });
}

test("properties work before the upgrade, and show the buyer's own places", async (t) => {
  const show = await shop.newShow({ layout: VAN });
  const { plan_url } = await shop.api(`/shows/${show.id}/seating`);
  const plan = await shop.api(plan_url.replace("/api/v1", ""));
  const buyer = await visit(t, siteUrl("/empty"));
  await embed(buyer.page, {});
  const picker = buyer.page.locator("seatgrid-picker");
  await picker.evaluate((picker, plan) => {
    const zones = [{ name: "Aisle", free: 5, for_sale: false }];
    const own = { seats: ["1A"] };
    Object.assign(picker, {
      plan,
      availability: { states: "ttfff", zones },
      own,
      selected: ["1A"],
    });
  }, plan);
  await buyer.page.evaluate((url) => import(url).then(() => {}), `${shop.url}/picker.js`);
  await buyer.seat("1A, reserved for you", { checked: true }).click();
  await buyer.seat("1A", { checked: false, disabled: false }).waitFor();
  assert.equal(await buyer.page.getByRole("button", { name: "Aisle" }).count(), 0);

  const seat = await buyer.seat("1B, taken").elementHandle();
  await picker.evaluate((it) => Object.assign(it, { plan: structuredClone(it.plan), texts: {} }));
  await picker.evaluate((it) => it.parentElement.prepend(it));
  assert.ok(await seat.evaluate((it) => it.isConnected));
  await picker.evaluate((picker) => {
    for (const name of [
      "availability",
      "prices",
      "selected",
      "quantities",
      "own",
      "texts",
      "fetch",
    ])
      picker[name] = undefined;
  });
  await buyer.seat("1B", { disabled: false }).waitFor();
});

test("the picker has a usable width in a flex row and in a dialog", async (t) => {
  const { buyer, page, picker } = await open(t, await newTrip("coach-50.json"));
  const parents = [
    ["div", "display: flex"],
    ["dialog", ""],
  ];
  for (const [index, parent] of parents.entries()) {
    await picker.evaluate((picker, [tag, style]) => {
      const parent = document.querySelector("main").appendChild(document.createElement(tag));
      parent.style.cssText = style;
      parent.append(picker);
      parent.showModal?.();
    }, parent);
    for (const size of [PHONE, DESKTOP]) {
      await page.setViewportSize(size);
      await eventually(`a usable width in ${parent} at ${size.width} px`, async () => {
        const { x, width } = await picker.boundingBox();
        return width > size.width * 0.7 && x + width <= size.width;
      });
    }
    await buyer.seat(`${index + 2}A`).click();
    await reserve(buyer);
  }
});

test("a path of the API in src is read from the edge", async (t) => {
  const show = await shop.newShow({ layout: VAN });
  const buyer = await visit(t, siteUrl());
  await embed(buyer.page, { src: `/api/v1/shows/${show.id}/seating` });
  await buyer.seat("1A", { disabled: false }).waitFor();
  await shop.hold(show, { seats: ["1A"] });
  await buyer.seat("1A, taken").waitFor();
});

/** The streams that a profile has open. */
function trackStreams(context) {
  const streams = new Set();
  context.on("request", (request) => request.url().includes("/stream") && streams.add(request));
  context.on("requestfailed", (request) => streams.delete(request));
  return streams;
}

test("seven pickers on a page are live and can reserve", async (t) => {
  const trips = await Promise.all(Array.from({ length: 6 }, () => newTrip(VAN)));
  const { token } = await newToken(trips[0], { trips: trips.map(({ trip_id }) => ({ trip_id })) });
  const { page } = await visit(t, siteUrl());
  const streams = trackStreams(page.context());
  for (const { trip_id } of [trips[0], ...trips]) await embed(page, { token, trip: trip_id });
  const seats = (name, look) => page.locator(`[data-seat="${name}"][data-look="${look}"]`);
  await seats("1A", "free").nth(6).click();
  await page.getByRole("button", { name: "Reserve", disabled: false }).click();
  await seats("1A", "own").waitFor();
  await Promise.all(trips.map((trip) => shop.hold(trip, { seats: ["1B"] })));
  await seats("1B", "taken").nth(6).waitFor();
  assert.equal(new Set(Array.from(streams, (it) => it.url())).size, 2);
  assert.equal(streams.size, 2);
  assert.equal(await page.getByText("Reconnecting…").count(), 0);
});

test("six pickers in three visible tabs leave connections for requests", async (t) => {
  const trips = [await newTrip(VAN), await newTrip(VAN)];
  const { token } = await newToken(trips[0], { trips: trips.map(({ trip_id }) => ({ trip_id })) });
  const buyer = await visit(t, siteUrl());
  const context = buyer.page.context();
  const streams = trackStreams(context);
  for (let opened = 0; opened < 3; opened++) {
    const tab = opened === 0 ? buyer : await Buyer.open(context, siteUrl());
    for (const { trip_id } of trips) await embed(tab.page, { token, trip: trip_id });
    await tab.seat("1A").nth(1).waitFor();
  }
  await eventually("older streams to close", () => streams.size <= 3);
  await shop.hold(trips[0], { seats: ["1B"] });
  await buyer.seat("1B, taken").waitFor();
  await buyer.seat("1A").first().click();
  await buyer.page.getByRole("button", { name: "Reserve", disabled: false }).click();
  await buyer.seat("1A, reserved for you").waitFor();
});
