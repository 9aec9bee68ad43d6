// Layout files, which the client passes on to a node.

import assert from "node:assert/strict";
import { readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { after, test } from "node:test";
import { fileURLToPath } from "node:url";

import { LayoutError, newId, parseLayout, readLayout } from "seatgrid";

import { startNode } from "./node.mjs";

const { client, endpoint, dir, cli, stop } = await startNode();
after(stop);

const root = fileURLToPath(new URL("../../..", import.meta.url));
const SAMPLES = ["samples/layouts", "client-sdk/conformance/layouts"].flatMap((folder) =>
  readdirSync(join(root, folder)).map((name) => join(root, folder, name)),
);
const fixture = (name) => join(root, "client-sdk/conformance/layouts", name);

const DRAWING = "name: Van\nzone: Z\n1A 1B";

/** A comment makes the file larger than one message. The seats after it must arrive too. */
const padded = (seats) => `name: Van\nzone: Z\n${`# ${"x".repeat(997)}\n`.repeat(5_000)}${seats}`;

async function seatsOf(tripId) {
  const { seats, zones, geometry } = await client.getTrip({ tripId, seats: true, geometry: true });
  return { seats, zones, geometry };
}

test("a file, its parsed layout and the command line open the same trip", async () => {
  for (const file of SAMPLES) {
    const [ofFile, ofParsed, ofCli] = [newId(), newId(), newId()];
    const layout = await readLayout(file);
    await client.openTrip({ tripId: ofFile, layout });
    await client.openTrip({ tripId: ofParsed, layout: await client.readLayout(layout) });
    await cli("--endpoints", endpoint, "trip", "open", ofCli, "--layout", file);
    const expected = await seatsOf(ofCli);
    assert.deepEqual(await seatsOf(ofFile), expected, file);
    assert.deepEqual(await seatsOf(ofParsed), expected, file);
  }
});

for (const [size, content] of [
  ["small", (seats) => `name: Van\nzone: Z\n${seats}`],
  ["large", padded],
]) {
  test(`a ${size} file opens, previews and updates a trip, and retries are replayed`, async () => {
    const open = { tripId: newId(), layout: parseLayout(content("1A 1B")) };
    assert.equal((await client.openTrip(open)).places, 2);
    assert.equal((await client.openTrip(open)).replayed, true);
    const held = await client.hold({ tripId: open.tripId, seats: ["1A"] });

    const update = { tripId: open.tripId, layout: parseLayout(content("X")) };
    const plan = await client.previewUpdate(update);
    assert.deepEqual(plan.moves[0].newSeats, ["X"]);
    const request = { ...update, commandId: newId(), ifPlan: plan.planId };
    assert.equal((await client.updateTrip(request)).moved, 1);
    assert.equal((await client.updateTrip(request)).replayed, true);
    assert.deepEqual((await client.getHold(held)).seats, ["X"]);
  });
}

test("a seat list is read in the encodings of spreadsheets", async () => {
  const read = (content) => client.readLayout(parseLayout(content));
  const text = readFileSync(fixture("seat-list.csv"), "utf8");
  const utf16 = () => Buffer.from(`\ufeff${text}`, "utf16le");
  const windows = Buffer.from(text.replace("–", "\x96").replace("€", "\x80"), "latin1");
  const expected = await read(text);
  assert.equal(expected.name, 'Théâtre "Nord" – €');
  for (const bytes of [utf16(), utf16().swap16(), windows]) {
    assert.deepEqual(await read(bytes), expected);
  }
});

test("a mapping says what the columns of a seat list mean", async () => {
  const text = "R,S,Crew\nA,1,yes\nA,2,\n";
  await assert.rejects(client.readLayout(parseLayout(text)), /mapping "R=\?, S=\?, Crew=\?"/);
  const layout = parseLayout(text, "list.csv", { columns: "R=row, S=seat, Crew=blocked" });
  const { rows } = await client.readLayout(layout);
  assert.deepEqual(
    rows[0].places.map((place) => place?.seat),
    [undefined, "A-2"],
  );
  assert.equal((await client.openTrip({ tripId: "mapped", layout })).places, 1);
});

test("a layout keeps its bytes when the caller reuses the buffer", async () => {
  const bytes = Buffer.from(DRAWING);
  const layout = parseLayout(bytes);
  bytes.fill(0);
  assert.equal((await client.readLayout(layout)).name, "Van");
});

test("the fields of a file's layout name their replacement", async () => {
  const layout = parseLayout(DRAWING);
  for (const field of ["name", "zones", "rows", "geometry", "warnings"]) {
    const message = RegExp(`use \\(await client.readLayout\\(layout\\)\\).${field}$`);
    assert.throws(() => layout[field], { name: "TypeError", message });
    assert.throws(() => (layout[field] = undefined), { name: "TypeError", message });
  }
  assert.throws(() => ({ ...layout }), /client.readLayout/);
  const parsed = await client.readLayout(layout);
  assert.deepEqual(parsed.warnings, []);
  assert.equal(await client.readLayout(parsed), parsed);
});

test("geometry is stored, replaced and read on request", async () => {
  const [tripId, file] = [newId(), await readLayout(fixture("geometry.json"))];
  const layout = await client.readLayout(file);
  await client.openTrip({ tripId, layout: file });
  const held = await client.hold({ tripId, seats: ["F1"] });
  assert.equal((await client.getTrip({ tripId })).geometry, undefined);
  const before = await client.getTrip({ tripId, geometry: true });
  assert.deepEqual(before.geometry, layout.geometry);

  const stage = { kind: "STAGE", points: [0, 0, -5, 0, 0, 5], label: "Stage", section: 0 };
  const update = (geometry) => client.updateTrip({ ...before, layout: { ...layout, geometry } });
  await update({ shapes: [stage] });
  const after = await client.getTrip({ tripId, geometry: true });
  assert.deepEqual(after.geometry.shapes, [{ ...stage, color: "", zone: undefined }]);
  assert.notEqual(after.geometryId, before.geometryId);
  assert.deepEqual((await client.getHold(held)).seats, ["F1"]);

  const cases = [
    [{ x: [0.5] }, /x.* 32-bit integers/],
    [{ seatLabel: [] }, /did you mean `seatLabels`/],
    [{ shapes: [{ ...stage, kind: "stage" }] }, /kind.* must be one of STAGE/],
    [{ x: [1], y: [1] }, /one element per seat/],
  ];
  for (const [geometry, message] of cases) {
    await assert.rejects(update(geometry), { kind: "invalid", message });
  }
});

test("every call reports an error with its location and a hint", async () => {
  const tripId = newId();
  await client.openTrip({ tripId, layout: parseLayout(DRAWING) });
  const text = '{"name": "X", "zones": [{"name": "First"}],\n "rows": [{"zone": "Frist"}]}';
  for (const content of [text, text + " ".repeat(4 << 20)]) {
    const layout = parseLayout(content, "x.json");
    for (const call of [
      () => client.readLayout(layout),
      () => client.openTrip({ tripId: newId(), layout }),
      () => client.previewUpdate({ tripId, layout }),
      () => client.updateTrip({ tripId, layout }),
    ]) {
      await assert.rejects(call, LayoutError);
      await assert.rejects(call, {
        code: "INVALID_LAYOUT",
        field: "layout",
        file: "x.json",
        location: { line: 2, column: 20, path: "rows[0].zone" },
        message: /^x.json:2:20: rows\[0\].zone: zone `Frist` .*\nhint: did you mean `First`\?$/,
      });
    }
  }
});

test("unreadable, oversized and empty files are refused with their cause", async () => {
  const missing = join(dir, "none");
  await assert.rejects(readLayout(missing), { file: missing, location: {}, message: /ENOENT/ });
  const oversized = Buffer.alloc((64 << 20) + 1);
  assert.throws(() => parseLayout(oversized), { field: "layout", message: /67108864 bytes/ });
  const open = client.openTrip({ tripId: newId(), layout: parseLayout("") });
  await assert.rejects(open, { file: "layout", location: {}, message: /is empty/ });
});
