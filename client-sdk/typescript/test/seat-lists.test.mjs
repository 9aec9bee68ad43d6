// The corpus of seat lists, as a node returns them to the client.

import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { after, test } from "node:test";

import { readLayout } from "seatgrid";

import { startNode } from "./node.mjs";

const { client, stop } = await startNode();
after(stop);

const CORPUS = new URL("../../conformance/seat-lists/", import.meta.url);
const EXPECTED = JSON.parse(readFileSync(new URL("expected.json", CORPUS), "utf8"));

function describe({ zones, rows, warnings }) {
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
    const { line, error } = expected;
    delete expected.stored;
    const read = client.readLayout(await readLayout(new URL(file, CORPUS)));
    if (error) await assert.rejects(read, { location: { line }, message: new RegExp(error) });
    else assert.deepEqual(describe(await read), expected);
  });
}
