// Writes the document that a binary serves to openapi.json. SEATGRID names the binary.

import assert from "node:assert/strict";
import { writeFile } from "node:fs/promises";

import { Shop } from "../tests/browser/shop.js";

const shop = new Shop();
try {
  await shop.start();
  const response = await fetch(`${shop.url}/openapi.json`);
  assert.ok(response.ok, `GET /openapi.json returned ${response.status}`);
  const text = JSON.stringify(await response.json(), null, 2);
  await writeFile(new URL("../openapi.json", import.meta.url), `${text}\n`);
} finally {
  await shop.stop();
}
