// How the shop's scripts and stylesheets are served and loaded.

import assert from "node:assert/strict";
import { readFile, readdir } from "node:fs/promises";
import { join } from "node:path";
import { test } from "node:test";

import { parse } from "acorn";

import { useShop } from "./fixture.js";
import { ROOT } from "./shop.js";

const { shop, visit } = useShop();
const WEB = join(ROOT, "edge/web");

/** The syntax tree of a script, without positions. */
function syntaxTree(source) {
  const tree = parse(source, { ecmaVersion: "latest", sourceType: "module" });
  return JSON.stringify(tree, (key, value) => {
    if (key === "start" || key === "end") return undefined;
    return typeof value === "bigint" ? String(value) : value;
  });
}

test("a script is served without comments, and with the same syntax tree", async () => {
  const names = (await readdir(WEB, { recursive: true })).filter((name) => name.endsWith(".js"));
  assert.ok(names.includes("js/main.js"));
  for (const name of names) {
    const served = await (await fetch(`${shop.url}/assets/${name}`)).text();
    assert.equal(syntaxTree(served), syntaxTree(await readFile(join(WEB, name), "utf8")), name);
    assert.doesNotMatch(served, /^\s*\/\*\*/m, name);
  }
});

test("a page loads only its own files, and can be retried if one fails", async (t) => {
  const show = await shop.newShow();
  const buyer = await visit(t, "/sign-in");
  const { page } = buyer;
  for (const file of ["css/show.css", "js/show/zones.js"]) {
    await page.goto("/#/sign-in");
    await page.reload();
    await page.getByRole("button", { name: "Sign in" }).waitFor();
    await page.route(`**/${file}`, (route) => route.abort(), { times: 1 });
    await page.goto(`/#/shows/${show.id}`);
    await buyer.assertSees("We could not reach the shop.");
    await buyer.press("Try again");
    await buyer.seat("1A").waitFor();
  }
  const loaded = await page.evaluate(() =>
    performance.getEntriesByType("resource").map(({ name }) => new URL(name).pathname),
  );
  const named = (pattern) => loaded.flatMap((path) => path.match(pattern)?.[1] ?? []).sort();
  assert.deepEqual(named(/\/css\/(.+)/), ["base.css", "controls.css", "show.css"]);
  assert.deepEqual(named(/\/js\/(?:pages|console)\/(.+)/), ["error.js", "show.js"]);
});
