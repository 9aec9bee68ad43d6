// Drawing a hall in the console, and selling its seats.

import assert from "node:assert/strict";
import { readFile } from "node:fs/promises";
import { test } from "node:test";

import {
  BLOCK,
  EMPTY_HALL,
  TEMPLATES,
  add,
  addZone,
  remove,
  toPlan,
  update,
} from "../../web/js/halls/edits.js";
import { fileText, openFile, toFile } from "../../web/js/halls/file.js";
import { gridOf, isBlock, problems, seatsOf } from "../../web/js/halls/model.js";
import { keepSeatNames } from "../../web/js/halls/seat-names.js";
import { Plan } from "../../web/picker/plan.js";
import { PHONE } from "./buyer.js";
import { useShop } from "./fixture.js";

const { shop, visit } = useShop();
const YEAR = new Date().getFullYear() + 1;

async function organisation(id) {
  const session = await shop.register();
  const api = (path, body) => shop.api(path, body, session.access_token);
  await api("/orgs", { id, name: "Playhouse", time_zone: "UTC", currency: "EUR" });
  return { api, session };
}

async function theatre(t, id, options) {
  const { api, session } = await organisation(id);
  await api("/catalog/events", { slug: id, name: `Gala ${id}`, max_per_user: 8 });
  const owner = await visit(t, "/console/halls", { session, ...options });
  return { api, token: session.access_token, owner };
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
  const { api, token, owner } = await theatre(t, "playhouse");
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
    await owner.submit("Put on sale", {
      "Standard: Fare": "20",
      "Premium: Fare": "35",
      "Standing: Fare": "10",
    });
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
  await block(owner, "Stalls, rows A to D").press("Enter");
  await fill(owner, { Section: "Orchestra" });
  await owner.press("Preview");
  await page.getByRole("dialog").locator('[data-seat="Tables-2-8"]').waitFor();
  await owner.press("Close");
  await fetch(`${shop.url}/api/v1/catalog/halls/${hall.id}`, {
    method: "PUT",
    headers: { Authorization: `Bearer ${token}`, "Content-Type": "application/json" },
    body: JSON.stringify({ if_version: hall.version, name: "Renamed elsewhere" }),
  });
  await owner.press("Save hall");
  await owner.press("Replace them");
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
  await owner.press("Rename zones");
  await owner.audit("hall-rename-zones");
  await owner.submit("Save names", { "New name for Ложа": "Box <b>" });
  await owner.page.locator("seatgrid-picker").getByText("Box <b>").first().waitFor();

  const buffer = Buffer.from("Row,Seat,Price Level,<Price>\nA,1-4,P1,20\nA,aisle\nA,5-8\n");
  const warning = 'line 1: column 4 ("<Price>") is not used';
  await owner.press("Replace file");
  await upload(buffer);
  await owner.assertSees(warning);
  await owner.audit("hall-warnings");
  await owner.page.goto("/#/console/events");
  await owner.follow("Gala studio");
  await owner.press("Add show");
  await input(owner, "Hall").selectOption("Upload a file");
  await input(owner, "Layout file").setInputFiles({ name: "a.csv", mimeType: "", buffer });
  await owner.assertSees(warning);
  await owner.audit("show-file-warnings");
});

test("a form asks what the unknown columns and values of a seat list mean", async (t) => {
  const { api, owner } = await theatre(t, "annex");
  const list = "Sali,Rivi,Paikka,Status\n1,A,1,free\n1,A,2,<b>held\n1,A,3,free\n2,A,1,free\n";
  const file = { name: "a.csv", mimeType: "", buffer: Buffer.from(list) };
  const choose = (label, option) => input(owner, label).selectOption({ label: option });
  const mapColumns = async () => {
    await choose("Column Sali", "Read only the lines of 1");
    await choose("Column Rivi", "Row");
    await choose("Column Paikka", "Seat");
  };
  const mapValue = () => choose("“b held” in Status", "Not for sale");
  await owner.press("Upload hall");
  await fill(owner, { "Hall name": "Annex" });
  await input(owner, "Layout file").setInputFiles(file);
  await owner.press("Save hall");
  await owner.assertSees("One of them must be the seat");
  await mapColumns();
  await owner.press("Save hall");
  await input(owner, "“b held” in Status").waitFor();
  await owner.audit("hall-columns");
  await mapValue();
  await owner.press("Save hall");
  await owner.assertSees("2 places");

  await owner.page.goto("/#/console/events");
  await owner.follow("Gala annex");
  await owner.press("Add show");
  await input(owner, "Hall").selectOption("Upload a file");
  await input(owner, "Layout file").setInputFiles(file);
  await mapColumns();
  await mapValue();
  await owner.assertSees("places that are not for sale are left out");
  await owner.audit("show-columns");

  await owner.page.goto("/#/console/fleet/new");
  await fill(owner, { Plate: "AN 1" });
  await input(owner, "Layout file").setInputFiles(file);
  await mapColumns();
  await mapValue();
  await owner.assertSees("places that are not for sale are left out");
  await owner.audit("vehicle-columns");
  await owner.press("Save vehicle");
  await owner.page.getByRole("link", { name: "AN 1" }).waitFor();
  assert.equal((await api("/operator/buses"))[0].capacity, 2);
});

test("saved seats keep their names, and other seats do not get them", () => {
  const at = { x: 0, y: 0 };
  const save = (hall, saved) => openFile(fileText(toFile(keepSeatNames(hall, saved), "H"))).hall;
  const names = ({ items }) => items.map((it) => `${it.section}: ${seatsOf(it)[0][0].name}`);
  const first = save(add(add(EMPTY_HALL, BLOCK, at), BLOCK, at), EMPTY_HALL);
  const rename = (hall, index, section) => update(hall, hall.items[index].id, { section });

  const split = save(rename(first, 1, "Rear"), first);
  assert.deepEqual(names(split), ["Stalls: Stalls-A-1", "Rear: Stalls-F-1"]);
  assert.deepEqual(toFile(save(rename(split, 1, "Stalls"), split)), toFile(first));

  const inserted = add(rename(split, 0, "Middle"), BLOCK, at);
  assert.deepEqual([...problems(inserted)], []);
  const expected = ["Middle: Stalls-A-1", "Rear: Stalls-F-1", "Stalls: Stalls~2-A-1"];
  assert.deepEqual(names(save(inserted, split)), expected);

  const grown = update(split, split.items[0].id, { rows: 6 });
  assert.deepEqual(names(save(grown, split)), ["Stalls: Stalls~2-A-1", "Rear: Stalls-F-1"]);
  const replaced = add(remove(split, split.items[1].id), TEMPLATES["Round table"], at);
  assert.equal(names(save(replaced, split))[1], "Tables: Tables-1-1");
});

test("a saved row keeps its seat names whatever it is called", () => {
  const save = (hall, saved) => openFile(fileText(toFile(keepSeatNames(hall, saved), "H"))).hall;
  const edit = (hall, fields) => save(update(hall, hall.items[0].id, fields), hall);
  const rows = ({ items }) => seatsOf(items[0]).map(([it]) => `${it.row}=${it.name.slice(7, -2)}`);
  const drawn = add(EMPTY_HALL, { ...BLOCK, rows: 3 }, { x: 0, y: 0 });
  const first = save(update(drawn, drawn.items[0].id, { skipped: ["B"] }), EMPTY_HALL);
  assert.deepEqual(rows(first), ["A=A", "C=C", "D=D"]);
  assert.deepEqual(rows(edit(first, { skipped: [], rows: 4 })), ["A=A", "B=C", "C=D", "D=D~2"]);
  assert.deepEqual(rows(edit(first, { rowLabels: { 1: "Box" } })), ["A=A", "Box=C", "D=D"]);
  assert.deepEqual(rows(edit(first, { firstRow: "1" })), ["1=A", "2=C", "3=D"]);
  assert.deepEqual(rows(edit(first, { firstRow: "C", rows: 2 })), ["C=C", "D=D"]);
  const twice = update(first, first.items[0].id, { rowLabels: { 0: "D" } });
  assert.match([...problems(twice).values()][0], /row D, seat 1 twice/);
});

function randomHall(seed) {
  const pick = (...options) => options[(seed = (seed * 48271) % 0x7fffffff) % options.length];
  let hall = addZone(addZone(EMPTY_HALL));
  for (let index = pick(1, 2, 5); index > 0; index--) {
    const item = { ...pick(...Object.values(TEMPLATES)), rotate: pick(0, 15, -90, 180) };
    if (isBlock(item)) {
      item.section = pick("Stalls", "7", '{row} "é', "Балкон, левая сторона", "Балкон, левая ложа");
      item.seats = pick(1, 2, 7, 12);
      item.zone = pick(0, 1);
      item.attributes = pick([], ["limited_view"]);
      item.whole = item.type === "table" && pick(true, false);
      const mark = { zone: item.whole ? undefined : pick(0, 2), attributes: pick([], ["aisle"]) };
      item.marks = { "0,0": mark, "3,9": mark };
      for (const position of pick([], ["0,1"], ["0,6", "1,0", "1,1"])) {
        item.marks[position] = { deleted: true };
      }
    }
    if (item.type === "rows") {
      Object.assign(item, { rows: pick(1, 4), firstRow: pick("A", "1"), firstSeat: pick(1, 10) });
      Object.assign(item, { step: pick(1, 2), reversed: pick(true, false) });
      Object.assign(item, { aisles: pick([], [1], [3, 4, 20]), curve: pick(0, 1, 50, 270) });
      // The server refuses a tighter curve for two seats, which would overlap.
      if (item.seats === 2) item.curve = Math.min(item.curve, 230);
      item.skipped = pick([], [], ["B", "2"], ["A"]);
    }
    hall = add(hall, item, { x: 1000 * index, y: pick(-500, 0, 35) });
    const rowLabels = pick({}, { 0: `Box "${index}"` });
    if (item.type === "rows") hall = update(hall, hall.items.at(-1).id, { rowLabels });
  }
  return add(hall, TEMPLATES["Standing area"], { x: 0, y: 0 });
}

test("the server reads a drawn hall as the editor shows it, and the editor reopens it", async () => {
  const { api } = await organisation("random");
  const planOf = async (hall) =>
    new Plan(await api("/catalog/layouts/plan", { layout: fileText(toFile(hall, "Hall")) }));
  for (let seed = 1; seed <= 30; seed++) {
    const hall = randomHall(seed * 7919);
    const [text, plan] = [fileText(toFile(hall, "Hall")), await planOf(hall)];
    assert.deepEqual([...problems(hall)], []);
    assert.equal(fileText(toFile(openFile(text).hall ?? assert.fail(text), "Hall")), text);
    for (const block of hall.items.filter(isBlock)) {
      const { x, y, rotate } = BLOCK;
      // The editor draws a block as if it had all its seats and plain row numbers.
      const plain = { x, y, rotate, firstRow: "1", marks: {}, skipped: [], rowLabels: {} };
      const alone = await planOf({ ...hall, items: [{ ...block, ...plain }] });
      for (const [index, seat] of gridOf(block).flat().entries()) {
        if (seat.deleted) {
          assert.equal(plan.seat(seat.name), undefined);
          continue;
        }
        const [read, shown] = [plan.seat(seat.name), toPlan(block, alone.seats[index])];
        assert.deepEqual(
          [read.label, read.zone.name, read.attributes.toSorted(), read.unit > 0],
          [
            `${seat.number}`,
            hall.zones[seat.zone].name,
            [...seat.attributes, ...block.attributes],
            block.whole,
          ],
        );
        assert.ok(Math.hypot(read.x - shown.x, read.y - shown.y) < 0.2, `${seat.name} in ${text}`);
      }
    }
  }
});
