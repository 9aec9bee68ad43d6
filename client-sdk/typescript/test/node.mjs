// Runs a one-node cluster for a test file. Clients reach it through a proxy that can lose replies.

import { once } from "node:events";
import { mkdtemp, rm, writeFile } from "node:fs/promises";
import { connect, createServer } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";

import { Client } from "seatgrid";

import { freePort } from "../../../testkit/node/ports.mjs";
import { run, seatgrid, Server } from "../../../testkit/node/processes.mjs";
import { until } from "../../../testkit/node/waiting.mjs";

export { run, until };

/** Generous timeouts, so that a loaded machine causes no retries. */
export const PATIENT = { deadlineMs: 60_000, attemptTimeoutMs: 20_000, connectTimeoutMs: 20_000 };

export const COACH = {
  name: "Coach",
  zones: [{ name: "Standard" }, { name: "Standing", capacity: 10 }],
  rows: [1, 2, 3].map((row) => ({
    places: [{ seat: `${row}A`, attributes: ["WINDOW"] }, `${row}B`, null, `${row}C`, `${row}D`],
  })),
};

export async function collect(items) {
  const all = [];
  for await (const item of items) all.push(item);
  return all;
}

export async function listen(onConnection) {
  const server = createServer({ noDelay: true }, onConnection).listen(0, "127.0.0.1");
  await once(server, "listening");
  return { server, port: server.address().port };
}

async function startProxy(target) {
  const sockets = new Set();
  let muted = false;
  const { server, port } = await listen((client) => {
    const node = connect({ host: "127.0.0.1", port: target, noDelay: true });
    client.pipe(node);
    node.on("data", (data) => muted || client.write(data));
    for (const socket of [client, node]) {
      sockets.add(socket);
      socket.on("error", () => {});
      socket.on("close", () => [client, node].forEach((each) => each.destroy()));
    }
  });
  const reset = () => {
    muted = false;
    sockets.forEach((socket) => socket.destroy());
  };
  const redirect = (other) => {
    target = other;
    reset();
  };
  return { server, port, reset, redirect, dropReplies: () => (muted = true) };
}

const SECURITY = `
  tls.ca_file = "certs/ca.crt"
  tls.cert_file = "certs/node-{id}.crt"
  tls.key_file = "certs/node-{id}.key"
  auth.enabled = true`;

// A small WAL segment is cheap to fill. Half of one must hold the largest request, of 4 MiB.
const config = (id, port, endpoint) => `
  storage.segment_mib = 10
  memory.reserve_mib = 0
  [cluster]
  id = "${id}"
  shards = 2
  [[cluster.nodes]]
  id = 1
  client = "127.0.0.1:${port}"
  client_via = "${endpoint}"
  peer = "127.0.0.1:${port + 1}"
  admin = "127.0.0.1:${port + 2}"`;

export async function startNode({ secure = false, id = "typescript" } = {}) {
  const dir = await mkdtemp(join(tmpdir(), "seatgrid-typescript-"));
  const port = await freePort([0, 1, 2]);
  const proxy = await startProxy(port);
  const endpoint = `127.0.0.1:${proxy.port}`;
  const settings = (secure ? SECURITY : "") + config(id, port, endpoint);
  await writeFile(join(dir, "cluster.toml"), settings);
  const cli = (...args) => seatgrid(args, { cwd: dir });
  if (secure) await cli("certs", "init", "--node", "1=127.0.0.1");
  const args = ["--config=cluster.toml", "--id=1", "--data-dir=data"];
  const spawn = () => new Server(["node", "--workers=1", ...args], { cwd: dir });
  let node = spawn();
  /** Replaces the cluster by an empty one, or by a backup. */
  const restore = async (backup, whileDown) => {
    await node.stop("SIGKILL");
    await rm(join(dir, "data"), { recursive: true });
    if (backup !== undefined) await cli("backup", "restore", backup, ...args);
    await whileDown?.();
    node = spawn();
    if (backup === undefined) return;
    await cli(`--endpoints=${endpoint}`, "--timeout=60s", "cluster", "reopen");
  };
  const stop = async () => {
    await node.stop("SIGKILL");
    proxy.reset();
    proxy.server.close();
    await rm(dir, { recursive: true });
  };
  const file = (name) => join(dir, "certs", name);
  const tls = { caFile: file("ca.crt"), certFile: file("admin.crt"), keyFile: file("admin.key") };
  const open = (options) => Client.connect(endpoint, { ...PATIENT, ...options });
  try {
    const client = await node.ready(() => open(secure ? { tls } : {}));
    // The feed opens once the shards have reached the newest cluster version.
    const opens = () => client.deleteGroup("none").then(() => true);
    await node.ready(() => opens().catch(() => false));
    const close = () => client.close().then(stop);
    return { client, endpoint, port, proxy, tls, dir, cli, open, restore, stop: close };
  } catch (error) {
    await stop();
    throw error;
  }
}
