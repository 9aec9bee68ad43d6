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
const folder = join(root, "samples/layouts");
const SAMPLES = readdirSync(folder).map((name) => join(folder, name));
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
  await cli("--endpoints", endpoint, "trip", "open", theirs, "--layout", file).catch((error) =>
    assert.fail(`${error.stderr}${content}`),
  );
  await client.openTrip({ tripId: ours, layout });
  const read = async (tripId) => {
    const { seats, zones } = await client.getTrip({ tripId, seats: true });
    return { seats, zones };
  };
  assert.deepEqual(await read(ours), await read(theirs), `${content}`);
}

test("every sample opens the same trip as in Rust", async () => {
  for (const file of SAMPLES) await assertSameAsRust(readFileSync(file), await readLayout(file));
  for (const text of RARE_FORMS) await assertSameAsRust(text, parseLayout(text));
});

const skip = !existsSync(STADIUM) && `${STADIUM} is absent`;
test("a real stadium plan opens the same trip as in Rust", { skip }, async () => {
  await assertSameAsRust(readFileSync(STADIUM), await readLayout(STADIUM));
});

test("mutated files are read or refused as in Rust, and never crash the parser", async () => {
  const { below, pick } = seeded();
  const texts = [...RARE_FORMS, ...SAMPLES.map((file) => readFileSync(file, "utf8"))];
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
  ];
  for (const [content, message] of cases) assert.throws(() => parseLayout(content), { message });
  await assert.rejects(readLayout(join(dir, "none")), { field: "layout", message: /ENOENT/ });
});
