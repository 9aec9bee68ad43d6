import assert from "node:assert/strict";
import { copyFile, readFile } from "node:fs/promises";
import { join } from "node:path";
import { after, test } from "node:test";

import { Client } from "seatgrid";

import { COACH, startNode, until } from "./node.mjs";

const { client, endpoint, proxy, tls, dir, cli, open, stop } = await startNode({ secure: true });
after(stop);
await client.openTrip({ tripId: "coach", layout: COACH });

test("a token works with a CA given as text", async () => {
  const admin = ["--endpoints", endpoint, "--tls-ca", tls.caFile, "--tls-cert", tls.certFile];
  const { stdout: token } = await cli(...admin, "token", "create", "shop", "--role", "booking");
  const shop = await open({ tls: { ca: await readFile(tls.caFile, "utf8") }, token });
  await shop.hold({ tripId: "coach", seats: ["1A"] });
  await assert.rejects(shop.cancelTrip({ tripId: "coach" }), { code: "PERMISSION_DENIED" });
  await shop.close();
});

test("new connections use replaced certificate files", async () => {
  const files = { certFile: join(dir, "own.crt"), keyFile: join(dir, "own.key") };
  const install = async (name) => {
    await copyFile(join(dir, "certs", `${name}.crt`), files.certFile);
    await copyFile(join(dir, "certs", `${name}.key`), files.keyFile);
  };
  await install("monitor");
  const own = await open({ tls: { ...tls, ...files } });
  const hold = () => own.hold({ tripId: "coach", seats: ["2A"] });
  await assert.rejects(hold(), { code: "PERMISSION_DENIED" });
  await install("edge");
  await until(() => {
    proxy.reset();
    return hold().catch(() => false);
  });
  await own.close();
});

test("a node is verified by its CA and its name", async () => {
  const once = { deadlineMs: 1, connectTimeoutMs: 20_000 };
  const untrusted = Client.connect(endpoint, { ...once, tls: {} });
  await assert.rejects(untrusted, { kind: "unavailable", message: /certificate/ });
  const misnamed = Client.connect(endpoint.replace("127.0.0.1", "localhost"), { ...once, tls });
  await assert.rejects(misnamed, { kind: "unavailable", message: /does not match/ });
});

test("bad settings name their cause", async () => {
  const cases = [
    [endpoint, { token: "secret" }, /token needs the tls option/],
    [endpoint, { tls, token: "a\nb" }, /printable/],
    [endpoint, { tls: { ca: tls.caFile } }, /not a PEM certificate/],
    [endpoint, { tls: { caFile: join(dir, "missing.crt") } }, /missing\.crt/],
    [endpoint, { tls: { certFile: tls.certFile } }, /cert and key/],
    [endpoint, { window: 0 }, /window must be/],
    [`https://${endpoint}`, {}, /needs the tls option/],
    [`redis://${endpoint}`, {}, /not host:port/],
    ["", {}, /at least one node/],
  ];
  for (const [endpoints, options, message] of cases) {
    await assert.rejects(Client.connect(endpoints, options), { kind: "invalid", message });
  }
});
