// The corpus of seat lists that all SDKs read.

import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { test } from "node:test";

import { parseLayout, readLayout } from "seatgrid";

const CORPUS = new URL("../../conformance/seat-lists/", import.meta.url);
const EXPECTED = JSON.parse(readFileSync(new URL("expected.json", CORPUS), "utf8"));

function describe({ zones, rows, warnings = [] }) {
  const place = ({ seat, zone, attributes = [], rank }) =>
    seat +
    (zone === zones[0].name ? "" : `/${zone}`) +
    attributes.map((name) => `+${name.toLowerCase()}`).join("") +
    (rank ? `#${rank}` : "");
  return {
    zones: zones.map(({ name, capacity }) => (capacity ? `${name} ${capacity}` : name)),
    rows: rows.map(({ places }) => places.map((it) => (it ? place(it) : "_")).join(" ")),
    warnings,
  };
}

for (const [file, expected] of Object.entries(EXPECTED)) {
  test(`${file} is read as expected`, async () => {
    const [read, { line, error }] = [readLayout(new URL(file, CORPUS)), expected];
    if (error) await assert.rejects(read, { location: { line }, message: new RegExp(error) });
    else assert.deepEqual(describe(await read), expected);
  });
}

test("lines and warnings are limited", () => {
  const read = (line) => parseLayout(`row,seat\r\nA,1\r\n${line}\r\nA,2`);
  assert.deepEqual(describe(read(",".repeat(262_144))).rows, ["A-1 A-2"]);
  const quotedBreaks = `"\n"${",".repeat(100_000)}`.repeat(3);
  for (const line of [",".repeat(262_145), "€".repeat(100_000), quotedBreaks])
    assert.throws(() => read(line), /:3: found a line of more than 262144 bytes/);
  const { warnings } = read(`${"A,-\n\n".repeat(12)},${",x".repeat(150)}`);
  assert.match(warnings[0], /^lines 3, 5, 7, 9, 11, 13, 15, 17, 19, 21 and more: /);
  assert.deepEqual(warnings.slice(100), ["and 51 more"]);
});
