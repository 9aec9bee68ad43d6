// An operator's business from start to finish, through the pages alone. Needs Poppler and ZBar.

import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { readFile } from "node:fs/promises";
import { join } from "node:path";
import { test } from "node:test";

import { PHONE } from "./buyer.js";
import { useShop } from "./fixture.js";
import { PASSWORD, eventually } from "./shop.js";

const { shop, visit } = useShop();
const day = (offset) => new Date(Date.now() + offset * 86_400_000).toISOString().slice(0, 10);
const [OUT, BACK] = [day(3), day(5)];
const LAYOUT = { name: "Shuttle", zones: [{ name: "Standard" }], rows: [["1A", "1B"]] };

test("an operator sells, checks in and cancels, and the money adds up", async (t) => {
  const manager = await foundOrganisation(t);
  await publishTimetable(manager);

  // 19.90 for the adult and 9.95 for the child, each way.
  const family = await register(
    await visit(t, "/register", { viewport: PHONE }),
    "zoe@example.com",
    "Ζωή Müller",
  );
  await bookReturn(family);
  const [outbound, inbound] = [await download(family, 0), await download(family, 1)];
  assert.match(outbound.text, /Coast Coaches[^]*Ζωή Müller[^]*Child/);
  assert.equal(outbound.codes.length, 2);

  const second = await register(await visit(t, "/register"), "sam@example.com", "Sam Second");
  await joinWaitlist(second);
  await family.page.getByRole("button", { name: "Cancel this trip" }).last().click();
  await family.press("Yes, cancel this trip");
  await family.assertSees("We have refunded €29.85");
  await second.page.goto((await shop.mail("sam@example.com", /Tickets are waiting/)).link);
  await second.pay();
  const [freed] = (await download(second, 0)).codes;

  await checkIn(manager, outbound.codes, inbound.codes[0]);
  await family.press("Cancel and refund");
  await family.press("Yes, cancel");
  await family.assertSees("cannot be cancelled after check-in");

  await manager.page.goto("/#/console/trips");
  await manager.follow("17:00");
  await manager.press("Cancel trip");
  await manager.submit("Yes, cancel trip", { Reason: "Snow" });
  assert.match((await shop.mail("sam@example.com", /refunded/)).text, /19\.90 EUR/);
  await second.page.reload();
  await second.assertSees("We have refunded €19.90");
  await manager.follow("Check-in");
  await scan(manager, freed, "Cancelled");

  await readReports(manager);
});

async function register(user, email, name) {
  const fields = { "Full name": name, "E-mail address": email, Password: PASSWORD };
  await user.submit("Create account", fields);
  await user.page.getByRole("link", { name: "Profile" }).waitFor();
  return user;
}

/** Returns the invited manager. */
async function foundOrganisation(t) {
  const owner = await register(await visit(t, "/register"), "olga@example.com", "Olga Owner");
  await owner.page.goto("/#/console");
  await owner.page.getByLabel("Time zone").selectOption("Europe/Berlin");
  await owner.submit("Create organisation", { "Organisation name": "Coast Coaches" });
  await owner.follow("Staff");
  await owner.press("Invite staff");
  await owner.page.getByRole("combobox", { name: "Role" }).selectOption("Manager");
  await owner.submit("Send invitation", { "E-mail address": "mina@example.com" });

  const { link } = await shop.mail("mina@example.com", /^Join Coast/);
  const manager = await visit(t, link.split("#")[1]);
  await manager.follow("Create an account");
  await register(manager, "mina@example.com", "Mina Manager");
  await manager.press("Accept invitation");
  await manager.page.getByRole("navigation", { name: "Console" }).waitFor();
  return manager;
}

async function publishTimetable(manager) {
  const { page } = manager;
  await page.goto("/#/console/fleet/new");
  const buffer = Buffer.from(JSON.stringify(LAYOUT));
  await page
    .getByLabel("Layout file")
    .setInputFiles({ name: "a.json", mimeType: "text/plain", buffer });
  await manager.assertSees("Standard: 2 seats");
  await manager.submit("Save vehicle", { Plate: "B-SG 2" });
  await page.getByRole("link", { name: "B-SG 2" }).waitFor();

  for (const [name, from, to, date, time] of [
    ["Coast line", "Aach", "Celle", OUT, "08:00"],
    ["Home line", "Celle", "Aach", BACK, "17:00"],
  ]) {
    await page.goto("/#/console/routes/new");
    await page.getByLabel("Arrives after").fill("150");
    await manager.submit("Save route", { "Route name": name, "Stop 1": from, "Stop 2": to });
    await manager.assertSees(`${from} → ${to}`);
    await page.goto("/#/console/schedules/new");
    await page.getByRole("combobox", { name: "Route" }).selectOption({ label: name });
    const days = { "First day": date, "Last day": date };
    await manager.submit("Publish schedule", { "Departure time": time, Fare: "19.90", ...days });
    await page.getByRole("link", { name }).waitFor();
  }

  await manager.follow("Pricing");
  await manager.press("Children pay half");
  await manager.press("Save rules");
  await manager.assertSees("Saved.");
}

/** Repeats the search until the index has the trips. */
async function search(buyer, fields) {
  await eventually("the trips to be found", async () => {
    await buyer.page.goto("/#/");
    await buyer.submit("Find trips", fields);
    await buyer.page.waitForURL(/search/);
    await buyer.page.locator("main:not([aria-busy]) h1").waitFor();
    return buyer.page.getByText("2 h 30 min").first().isVisible();
  });
}

async function bookReturn(family) {
  await search(family, { Origin: "Celle", Destination: "Aach", Departure: BACK });
  const fields = { Origin: "Aach", Destination: "Celle", Departure: OUT, Return: BACK };
  await search(family, fields);
  await family.follow("Select");
  await family.assertSees("Return: Celle → Aach");
  await family.follow("Select");
  await family.press("Add: Child");
  await family.assertSees("€59.70");
  await family.press("Reserve");
  await family.pay();
  await family.audit("tickets-booking");
}

/** Saves the PDF of a booking on the page, and reads its text and codes. */
async function download({ page }, index) {
  const button = page.getByRole("button", { name: /^Download ticket/ }).nth(index);
  const [file] = await Promise.all([page.waitForEvent("download"), button.click()]);
  const input = await readFile(await file.path());
  const run = (command, ...args) => execFileSync(command, args, { input, encoding: "utf8" });
  const image = join(shop.dir, "page");
  const text = run("pdftotext", "-", "-");
  const codes = text
    .split("\f")
    .slice(0, -1)
    .map((_, number) => {
      run("pdftoppm", "-f", number + 1, "-singlefile", "-gray", "-", image);
      return execFileSync("zbarimg", ["-q", "--raw", "--nodbus", `${image}.pgm`], {
        encoding: "utf8",
      }).trim();
    });
  return { text, codes };
}

async function joinWaitlist(buyer) {
  await search(buyer, { Origin: "Celle", Destination: "Aach", Departure: BACK });
  await buyer.follow(/waitlist/i);
  await buyer.press("Join the waitlist");
  await buyer.assertSees("Your position 1");
}

async function scan(staff, code, verdict) {
  await staff.page.getByLabel("Ticket code").fill(code);
  await staff.page.keyboard.press("Enter");
  await staff.page.getByRole("heading", { name: verdict }).waitFor();
}

async function checkIn(manager, [adult, child], refunded) {
  const { page } = manager;
  // Chromium on Linux has neither a camera nor a barcode detector.
  await page.evaluate((rawValue) => {
    const canvas = document.createElement("canvas");
    setInterval(() => canvas.getContext("2d").fillRect(0, 0, 9, 9), 100);
    navigator.mediaDevices.getUserMedia = async () => canvas.captureStream();
    window.BarcodeDetector = class {
      detect = async () => [{ rawValue }];
    };
  }, child);
  await manager.follow("Check-in");
  await page.getByLabel("Trip").selectOption({ index: 2 });
  await scan(manager, adult, "Wrong trip");
  await page.getByLabel("Trip").selectOption({ index: 1 });
  await scan(manager, adult, "Admitted");
  await manager.assertSees("Ζωή Müller");
  await manager.audit("check-in-admitted");
  await manager.press("Undo check-in");
  await manager.press("Yes, undo");
  await manager.assertSees("0 of 2 passengers checked in");
  await scan(manager, adult, "Admitted");
  await scan(manager, adult, "Already used");
  await manager.audit("check-in-refused");
  await manager.press("Undo check-in");
  await manager.press("Yes, undo");
  await manager.assertSees("Check-in undone");
  await scan(manager, adult, "Admitted");
  await scan(manager, refunded, "Cancelled");
  await manager.press("Scan with the camera");
  await manager.assertSees("2 of 2 passengers checked in");
  await manager.press("Stop the camera");
}

async function readReports(manager) {
  const { page } = manager;
  const figure = (name) => page.locator(`.stats dt:text-is("${name}") + dd`).innerText();
  const shows = (name, value) =>
    eventually(`${name} to be ${value}`, async () => {
      await page.reload();
      return (await figure(name)) === value;
    });
  await manager.follow("Reports");
  // The family paid 59.70 and got 29.85 back. The second buyer paid 19.90 and got it back.
  await shows("Refunded", "€49.75");
  const names = ["Paid", "Revenue", "Tickets sold", "Tickets cancelled", "Conversion"];
  assert.deepEqual(await Promise.all(names.map(figure)), ["€79.60", "€29.85", "5", "3", "100%"]);
  await manager.audit("reports-sales");

  await page.getByLabel("Group by").selectOption("Hour");
  await manager.submit("Show", { "First day": day(-1) });
  await manager.assertSees("Sales in EUR by hour");
  await manager.audit("reports-hours");
  const [file] = await Promise.all([page.waitForEvent("download"), manager.press("Download CSV")]);
  const [header, ...rows] = (await readFile(await file.path(), "utf8")).trim().split("\n");
  const cents = (column) => {
    const index = header.split(",").indexOf(column);
    return rows.reduce((sum, row) => sum + Math.round(100 * row.split(",")[index]), 0);
  };
  assert.deepEqual(["sales", "cancelled_sales", "revenue"].map(cents), [7960, 4975, 2985]);

  await manager.follow("Load factor");
  await shows("Trips", "1");
  assert.equal(await figure("Load factor"), "100%");
  await page.getByText("Coast line").click();
  await manager.assertSees("Aach → Celle");
  await manager.audit("reports-load");
}
