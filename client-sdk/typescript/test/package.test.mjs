// Installs the packed SDK into an empty project, and uses it as its manual says.

import assert from "node:assert/strict";
import { mkdtemp, readFile, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, test } from "node:test";
import { fileURLToPath } from "node:url";

import { COACH, run, startNode } from "./node.mjs";

const root = fileURLToPath(new URL("..", import.meta.url));
const project = await mkdtemp(join(tmpdir(), "seatgrid-package-"));
const { client, endpoint, stop } = await startNode();
after(() => Promise.all([stop(), rm(project, { recursive: true })]));

const env = { ...process.env, SEATGRID_ENDPOINTS: endpoint };
const inProject = (program, ...args) =>
  run(program, args, { cwd: project, env, timeout: 120_000 }).catch((error) => {
    throw new Error(`${error.message}${error.stdout}`);
  });

// The other tests have built the package already.
const pack = ["pack", "--ignore-scripts", "--json", "--pack-destination", project];
const [{ filename }] = JSON.parse((await run("npm", pack, { cwd: root })).stdout);
await writeFile(join(project, "package.json"), "{}");
await inProject("npm", "install", "--prefer-offline", "--no-audit", "--ignore-scripts", filename);

const example = await readFile(join(root, "examples/hold.mjs"), "utf8");
const readme = await readFile(join(root, "README.md"), "utf8");
const snippets = [...readme.matchAll(/^```ts\n(.*?)^```/gms)].map(([, code]) => code);

test("import and require give the same classes", async () => {
  const script = `import("seatgrid").then((module) => {
    const required = Object.entries(require("seatgrid"));
    console.log(required.length > 0 && required.every(([name, value]) => module[name] === value));
  })`;
  assert.equal((await inProject(process.execPath, "-e", script)).stdout, "true\n");
});

test("the example and the README compile under strict rules, and the example books", async () => {
  assert.equal(snippets[0], example);
  const context = `import * as seatgrid from "seatgrid";
    import { idFromKey, isSeatgridError } from "seatgrid";
    import { TestCluster } from "seatgrid/testing";
    declare const client: seatgrid.Client, Client: typeof seatgrid.Client, tripId: string;
    declare const charge: () => Promise<void>, store: (changes: unknown) => Promise<void>;
    // @ts-expect-error A hold needs seats.
    void client.hold({ tripId });`;
  const guarded = `import { Client } from "seatgrid";
    void (async () => {
      await using client = await Client.connect(process.env.SEATGRID_ENDPOINTS!);
      await using guard = await client.holdGuarded({ tripId: "coach-101", seats: ["3D"] });
      console.log(guard.held.holdId);
    })();`;
  const sources = {
    "example.mts": example,
    "guarded.cts": guarded,
    "readme.mts": [context, ...snippets.slice(1).map((code) => `{\n${code}}`)].join("\n"),
  };
  for (const [name, code] of Object.entries(sources)) await writeFile(join(project, name), code);
  await inProject(
    join(root, "node_modules/.bin/tsc"),
    ...["--strict", "--target", "es2022", "--module", "node16", "--lib", "es2022"],
    ...["--types", "node", "--typeRoots", join(root, "node_modules/@types")],
    ...Object.keys(sources),
  );

  const tripId = "coach-101";
  await client.openTrip({ tripId, layout: COACH });
  const holdId = (await inProject(process.execPath, "guarded.cjs")).stdout.trim();
  assert.equal((await client.getHold({ tripId, holdId })).state, "RELEASED");
  assert.match((await inProject(process.execPath, "example.mjs")).stdout, /^held .*\nbooked /);
  assert.equal((await client.getTrip({ tripId })).totals.sold, 2);
});
