// Drawing a hall in the console, and selling its seats.

import assert from "node:assert/strict";
import { readFile } from "node:fs/promises";
import { test } from "node:test";

import { PHONE } from "./buyer.js";
import { useShop } from "./fixture.js";

const { shop, visit } = useShop();
const YEAR = new Date().getFullYear() + 1;

async function theatre(t, id, options) {
  const session = await shop.register();
  const api = (path, body) => shop.api(path, body, session.access_token);
  await api("/orgs", { id, name: "Playhouse", time_zone: "UTC", currency: "EUR" });
  await api("/catalog/events", { slug: id, name: `Gala ${id}`, max_per_user: 8 });
  return { api, owner: await visit(t, "/console/halls", { session, ...options }) };
}

const block = ({ page }, name) => page.getByRole("application").getByRole("group", { name });
const input = ({ page }, name) => page.getByLabel(name, { exact: true });

async function press({ page }, name) {
  await page.getByRole("button", { name, exact: true }).click();
  await page.locator(".hall-canvas:not([aria-busy])").waitFor();
}

async function fill(owner, fields) {
  for (const [label, value] of Object.entries(fields)) await input(owner, label).fill(value);
}

async function centre(locator) {
  await locator.scrollIntoViewIfNeeded();
  const { x, y, width, height } = await locator.boundingBox();
  return [x + width / 2, y + height / 2];
}

async function drag({ page }, from, to) {
  await page.mouse.move(...from);
  await page.mouse.down();
  await page.mouse.move(...to, { steps: 4 });
  await page.mouse.up();
}

async function draw(owner) {
  const { page } = owner;
  await press(owner, "Add stage");
  await press(owner, "Add curved rows");
  await fill(owner, { Rows: "4", "Seats per row": "12", "Aisles after this many seats": "6" });
  await press(owner, "Add zone");
  await page.keyboard.type("Premium");
  await press(owner, "Add rows");
  await fill(owner, { "First row": "d" });
  await owner.assertSees("Stalls has row D, seat 1 twice");
  await fill(owner, { Section: "Balcony <b>", Rows: "2", "First row": "1" });
  await press(owner, "Add round table");
  await input(owner, "Sold whole").check();
  await input(owner, "Zone").selectOption("Premium");
  await press(owner, "Duplicate");

  const table = block(owner, "Tables, table 2");
  const before = Number(await input(owner, "X").inputValue());
  const [x, y] = await centre(table);
  await drag(owner, [x, y], [x + 60, y]);
  const dragged = Number(await input(owner, "X").inputValue());
  assert.ok(dragged > before + 30, `${before} to ${dragged}`);
  for (const key of ["ArrowLeft", "Shift+ArrowLeft", "r"]) await page.keyboard.press(key);
  assert.equal(await input(owner, "X").inputValue(), `${dragged - 30}`);
  assert.equal(await input(owner, "Rotation").inputValue(), "15");
  await page.keyboard.press("Delete");
  await table.waitFor({ state: "detached" });
  for (let step = 0; step < 4; step++) await page.keyboard.press("Control+z");
  await table.click();
  assert.equal(await input(owner, "X").inputValue(), `${before}`);
  await press(owner, "Redo");
  assert.equal(await input(owner, "X").inputValue(), `${dragged}`);
  await press(owner, "Add standing area");

  await press(owner, "Single seats");
  const stalls = block(owner, "Stalls, rows A to D");
  const seats = stalls.locator("[data-seat]");
  await drag(owner, await centre(seats.nth(4)), await centre(seats.nth(5)));
  await input(owner, "Zone").selectOption("Premium");
  await press(owner, "Deselect");
  for (const key of ["ArrowDown", "Space"]) await stalls.press(key);
  await owner.assertSees("Stalls, row B, seat 1");
  await input(owner, "Accessible").check();
  await owner.audit("hall-editor-seats");
  await press(owner, "Blocks");
  await stalls.press("Enter");
}

async function download(owner) {
  const [file] = await Promise.all([owner.page.waitForEvent("download"), owner.press("Download")]);
  return readFile(await file.path(), "utf8");
}

test("a drawn hall is used for two shows, and a later edit changes neither", async (t) => {
  const { api, owner } = await theatre(t, "playhouse");
  const { page } = owner;
  await owner.follow("Draw hall");
  await draw(owner);
  await owner.assertSees("188 places · Unsaved changes");
  await owner.audit("hall-editor");
  page.once("dialog", (dialog) => dialog.dismiss());
  await owner.follow("Events");
  await page.waitForURL(/halls\/new$/);
  await owner.submit("Save hall", { "Hall name": "Main house" });
  await owner.assertSees("188 places · Saved");
  const text = await download(owner);
  const file = JSON.parse(text);
  assert.deepEqual(file.zones[1].seats, ["Stalls-A-5", "Stalls-A-6"]);
  assert.deepEqual(file.marks, { accessible: ["Stalls-B-1"] });
  assert.equal(file.units.length, 2);

  await owner.follow("Events");
  await owner.follow("Gala playhouse");
  for (const day of ["15", "16"]) {
    await owner.press("Add show");
    await fill(owner, { Start: `${YEAR}-01-${day}T20:00` });
    await owner.submit("Put on sale", { Standard: "20", Premium: "35", Standing: "10" });
    await page.getByRole("link", { name: `${day} Jan` }).waitFor();
  }
  const [hall] = await api("/catalog/halls");
  const [first] = (await api(`/catalog/halls/${hall.id}`)).shows;
  const session = await shop.register();
  const buyer = await visit(t, `/shows/${first.id}`, { session });
  await buyer.page.locator('[data-seat="Stalls-A-5"]').click();
  await buyer.press("Reserve");
  await buyer.pay();
  const [booking] = await shop.api("/bookings", undefined, session.access_token);
  assert.deepEqual([booking.seats, booking.amount], [["Stalls-A-5"], 3500]);

  await page.goto(`/#/console/halls/${hall.id}/edit`);
  await owner.assertSees("188 places · Saved");
  assert.equal(await download(owner), text);
  await block(owner, "Balcony <b>").press("Delete");
  await owner.press("Save hall");
  await owner.assertSees("164 places · Saved");
  await owner.follow("Saved");
  await page.locator('seatgrid-picker [data-seat="Stalls-A-5"]').waitFor();
  await owner.audit("hall");
  await page.getByRole("row", { name: "15 Jan" }).getByText("Apply new plan").click();
  await owner.assertSees("1 with the same seats, 0 reseated");
  await owner.press("Apply and notify");
  await page.getByRole("row", { name: /15 Jan.*Current/ }).waitFor();
  const capacities = (await api("/catalog/trips")).map((trip) => trip.capacity);
  assert.deepEqual(capacities, [164, 188]);
});

test("a seat list is read in the encodings of spreadsheets, and is not editable", async (t) => {
  const { api, owner } = await theatre(t, "studio", { viewport: PHONE });
  const list = "Section;Row;Seat;Zone\r\nParterre;A;1;Fauteuil é\r\nParterre;A;2;Fauteuil é\r\n";
  const upload = async (buffer) => {
    await input(owner, "Layout file").setInputFiles({ name: "a.csv", mimeType: "", buffer });
    await owner.press("Save hall");
  };
  await owner.press("Upload hall");
  await fill(owner, { "Hall name": "Studio" });
  await upload(Buffer.from("PK\x03\x04\x14\0\0\0"));
  await owner.assertSees("This is not a text file");
  await upload(Buffer.from(list, "latin1"));
  await owner.assertSees("The editor cannot open this hall: it is a seat list");
  await owner.audit("hall-imported");
  assert.equal(await download(owner), `\ufeff${list}`);
  await owner.press("Replace file");
  await upload(Buffer.from(`\ufeff${list}Parterre;A;3;Ложа\r\n`.replaceAll(";", "\t"), "utf16le"));
  await owner.assertSees("3 places");
  assert.deepEqual((await api("/catalog/halls"))[0].zones, ["Fauteuil é", "Ложа"]);
});
