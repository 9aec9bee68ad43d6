// Layout files, compared with the command line, which reads them with the Rust SDK.

import assert from "node:assert/strict";
import { existsSync, readdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { after, test } from "node:test";
import { fileURLToPath } from "node:url";

import { LayoutError, newId, parseLayout, readLayout } from "seatgrid";

import { startNode } from "./node.mjs";
import { seeded } from "./support.mjs";

const { client, endpoint, dir, cli, stop } = await startNode();
after(stop);

const root = fileURLToPath(new URL("../../..", import.meta.url));
const SAMPLES = ["samples/layouts", "client-sdk/conformance/layouts"].flatMap((folder) =>
  readdirSync(join(root, folder)).map((name) => join(root, folder, name)),
);
const fixture = (name) => join(root, "client-sdk/conformance/layouts", name);
const STADIUM = join(root, "../shared/data/stadium-plan/plan.json");

const seatAt = (x, y, fields) => ({ position: { x, y }, ...fields });
const RARE_FORMS = [
  `# "comment
  { "name": "A \\" # b", /* " # */ "zones": [{"name": "A"}, {"name": "B", "seats": ["x"]},], // "
    "zone": "A", "first_number": "7", "columns": {"2": ["Quiet "]}, "derive": ["aisle"], # c
    "ranks": {"9": ["x"], "2": ["x", "e\\u0301"]}, "focal_point": ["x", 9007199254740993],
    "units": [["x"], ["é", 9007199254740993]],
    "sections": [
      {"names": [1.0, "𝒜"], "seat_name": "{deck:02}{row}-{number:3}", "rank": 4,
       "rows": {"from": "A", "to": "G", "step": 2, "except": ["C"], "pattern": "3..1 __ L"}},
      {"name": "z", "rows": [["x", null, 9007199254740993, {"name": "é", "attributes": ["table"]}],
       {"pattern": "12_", "columns": {"2": ["power"]}}]}]}`,
  "\ufeffName: Boat\rzone: A\rstanding: Sun deck 40\rbow | 3,12 __ b\rdeck: top\rc d\rrank 2: c",
  JSON.stringify({
    zones: [
      {
        name: "Größere Galerie auf der Südseite",
        rows: [
          {
            seats: [
              [0, 9],
              [0, -9],
              [9, 0],
              [-9, 0],
              [6, 6],
              [-6, -7],
            ].map(([x, y]) => seatAt(x, y, { seat_guid: "same", seat_number: 1 })),
          },
          { seats: [0, 20, 40, 70, 500].map((y) => seatAt("0.5", y, { category: "Box" })) },
          { seats: [seatAt(0, 0, { seat_guid: "123e4567-e89b-12d3-a456-426614174000" })] },
        ],
      },
    ],
  }),
];

function parseOrRefuse(content) {
  try {
    return parseLayout(content);
  } catch (error) {
    assert.ok(error instanceof LayoutError, `${error.stack}\n${content}`);
    assert.doesNotMatch(error.message.replace("\nhint", ""), /\p{Cc}/u);
    return undefined;
  }
}

async function assertSameAsRust(content, layout) {
  const [ours, theirs, file] = [newId(), newId(), join(dir, "layout")];
  writeFileSync(file, content);
  if (layout === undefined) return assert.rejects(cli("layout", "lint", file), Error, `${content}`);
  const open = ["trip", "open", theirs, "--layout", file];
  await cli("--endpoints", endpoint, ...open).catch((error) =>
    assert.fail(`${error.stderr}${content}`),
  );
  await client.openTrip({ tripId: ours, layout });
  const read = async (tripId) => {
    const { seats, zones, geometry } = await client.getTrip({
      tripId,
      seats: true,
      geometry: true,
    });
    return { seats, zones, geometry };
  };
  const [found, expected] = [await read(ours), await read(theirs)];
  // Sines differ in their last bit between libraries, which can change the rounding.
  const wanted = lengthsOf(expected.geometry);
  for (const [list, lengths] of lengthsOf(found.geometry).entries()) {
    for (const [at, length] of lengths.entries()) {
      if (Math.abs(length - wanted[list]?.[at]) === 1) lengths[at] = wanted[list][at];
    }
  }
  assert.deepEqual(found, expected, `${content}`);
}

function lengthsOf({ x = [], y = [], sections = [], shapes = [] } = {}) {
  return [x, y, ...sections.map(({ outline }) => outline), ...shapes.map(({ points }) => points)];
}

test("every sample opens the same trip as in Rust", async () => {
  for (const file of SAMPLES) await assertSameAsRust(readFileSync(file), await readLayout(file));
  for (const text of RARE_FORMS) await assertSameAsRust(text, parseLayout(text));
});

test("a plan with positions beyond the limits keeps only its labels, as in Rust", async () => {
  const far = JSON.stringify({ zones: [{ rows: [{ seats: [seatAt(1e7, 0)] }] }] });
  assert.deepEqual(parseLayout(far).geometry.x, []);
  await assertSameAsRust(far, parseLayout(far));
});

test("a seat list is read in the encodings of spreadsheets", async () => {
  const text = readFileSync(fixture("seat-list.csv"), "utf8");
  const utf16 = () => Buffer.from(`\ufeff${text}`, "utf16le");
  const windows = Buffer.from(text.replace("–", "\x96").replace("€", "\x80"), "latin1");
  assert.equal(parseLayout(text).name, 'Théâtre "Nord" – €');
  for (const bytes of [utf16(), utf16().swap16(), windows]) {
    assert.deepEqual(parseLayout(bytes), parseLayout(text));
    await assertSameAsRust(bytes, parseLayout(bytes));
  }
});

test("geometry is stored, replaced and read on request", async () => {
  const [tripId, layout] = [newId(), await readLayout(fixture("geometry.json"))];
  await client.openTrip({ tripId, layout });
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

const skip = !existsSync(STADIUM) && `${STADIUM} is absent`;
test("a real stadium plan opens the same trip as in Rust", { skip }, async () => {
  await assertSameAsRust(readFileSync(STADIUM), await readLayout(STADIUM));
});

test("mutated files are read or refused as in Rust, and never crash the parser", async () => {
  const { below, pick } = seeded();
  // The arena gets four seats per section, because opening all its seats takes seconds.
  const small = SAMPLES.map((file) => {
    const text = readFileSync(file, "utf8");
    return file.includes("arena") ? text.replace(/(?<="to": |1\.\.)\d+/g, "2") : text;
  });
  const texts = [...RARE_FORMS, ...small];
  const corpus = texts.map((text) => text.match(/"[^"\n]*"|\w+|\s+|./gsu));
  const odd = [
    ...'"\\#{}[],:|_\n\0\u0085\u00a0',
    ...'null true [] {} 0 -1 1.5 1e999 4294967296 .. /* // "" "__proto__" "\\ud800"'.split(" "),
  ];
  const kind = (token) =>
    token
      .replace(/^".*/s, '"')
      .replace(/^\d.*/s, "0")
      .replace(/^[a-z].*/is, "a");
  let read = 0;
  for (let round = 0; round < 4_000; round++) {
    const tokens = pick(corpus).slice();
    for (let edits = 1 + below(2); edits > 0; edits--) {
      const at = below(tokens.length);
      const similar = pick(
        tokens.slice(0, 400).filter((token) => kind(token) === kind(tokens[at])),
      );
      tokens[at] = pick([similar ?? "", similar ?? "", pick(odd), pick(pick(corpus)), ""]);
    }
    const text = tokens.join("");
    const layout = parseOrRefuse(text);
    if (layout !== undefined) read++;
    if (round % 25 === 0) await assertSameAsRust(text, layout);
  }
  assert.ok(read > 400 && read < 3_600, `${read} files were read`);
});

test("an error has its location and a hint", () => {
  const text = '{"name": "X", "zones": [{"name": "First"}],\n "rows": [{"zone": "Frist"}]}';
  assert.throws(() => parseLayout(text, "x.json"), {
    code: "INVALID_LAYOUT",
    location: { line: 2, column: 20, path: "rows[0].zone" },
    message: /^x.json:2:20: rows\[0\].zone: zone `Frist` .*\nhint: did you mean `First`\?$/,
  });
});

test("unreadable and oversized input is refused with its cause", async () => {
  const rows = (rows) => JSON.stringify({ name: "X", zones: [{ name: "Z" }], rows });
  const cases = [
    [" \n", /is empty/],
    [Buffer.from("\ufeffname: X", "utf16le"), /not UTF-8/],
    [Buffer.alloc((64 << 20) + 1), /limit of 67108864 bytes/],
    ["[".repeat(100_000), /nested/],
    [`[${"0,".repeat(400_001)}]`, /400000 items/],
    ['{"name": "X", "name": "Y"}', /`name` appears twice/],
    ['{"\\ud800": 1}', /unpaired surrogate/],
    [rows({ pattern: "1..4000000000" }), /at most 4096/],
    [rows({ from: 1, to: 200_000, pattern: "1..4096" }), /seats: found 200704/],
    [rows([["\u00c51"], ["A\u030a1"]]), /more than once: Å1 \(in row 1; row 2\)/],
    ["name: X\nzone: Z\n1A, 1B", /^layout:3: .* separated by spaces/],
    ["row,seat\nA,1\n\nA,1", /^layout:4: seat "A-1" is already listed on line 2/],
    ['row,seat,note\nA,1,"x\nA,2,\n', /^layout:2: found an opening quote/],
    ["section,row,seat\nS,A,1\n,A,2", /^layout:3: found seats with and without a section/],
    ["row,seat\nA,1-999999999", /^layout:2: seats in the range: found 999999999/],
    ["row;seat\nA;1, 2", /^layout:2: seat "1, 2" looks like a list/],
    ["row,seat\nA,12-Jan", /^layout:2: seat "12-Jan" looks like a list or a date/],
    ["row,seat\nA-F,1", /^layout:2: row "A-F" looks like several rows/],
    ["row,seat\nA,1\nTotal,1", /^layout:3: cell "Total" marks a total/],
    ["PK\x03\x04\nrow,seat\nA,1", /found a spreadsheet/],
    [Buffer.from("d0cf11e0a1b11ae1", "hex"), /save the sheet as CSV/],
    [rows({ pattern: "AB", curve: 1 }), /rows: found 2 places on a circle of radius 1/],
  ];
  for (const [content, message] of cases) assert.throws(() => parseLayout(content), { message });
  await assert.rejects(readLayout(join(dir, "none")), { field: "layout", message: /ENOENT/ });
});
