// Runs a one-node cluster for a test file. Clients reach it through a proxy that can lose replies.

import { execFile, spawn } from "node:child_process";
import { once } from "node:events";
import { mkdtemp, rm, writeFile } from "node:fs/promises";
import { connect, createServer } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { promisify } from "node:util";

import { Client } from "seatgrid";

export const run = promisify(execFile);

/** Generous timeouts, so that a loaded machine causes no retries. */
export const PATIENT = { deadlineMs: 60_000, attemptTimeoutMs: 20_000, connectTimeoutMs: 20_000 };

export const COACH = {
  name: "Coach",
  zones: [{ name: "Standard" }, { name: "Standing", capacity: 10 }],
  rows: [1, 2, 3].map((row) => ({
    places: [{ seat: `${row}A`, attributes: ["WINDOW"] }, `${row}B`, null, `${row}C`, `${row}D`],
  })),
};

export async function until(condition) {
  const deadline = Date.now() + 60_000;
  while (!(await condition())) {
    if (Date.now() > deadline) throw new Error(`timed out waiting for ${condition}`);
    await sleep(20);
  }
}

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
  return { server, port, reset, dropReplies: () => (muted = true) };
}

function spawnNode(binary, dir) {
  const args = ["--config", "cluster.toml", "--id", "1", "--data-dir", "data"];
  let [child, exited, log] = [undefined, undefined, ""];
  const start = () => {
    child = spawn(binary, ["node", ...args], { cwd: dir, stdio: ["ignore", "ignore", "pipe"] });
    child.stderr.on("data", (data) => (log += data));
    exited = once(child, "exit");
  };
  const kill = () => (child.kill("SIGKILL"), exited);
  start();
  process.on("exit", kill);
  const restore = async (backup) => {
    await kill();
    await rm(join(dir, "data"), { recursive: true });
    await run(binary, ["backup", "restore", backup, ...args], { cwd: dir });
    start();
  };
  return { kill, restore, log: () => log };
}

export async function startNode({ secure = false } = {}) {
  const binary = process.env.SEATGRID;
  if (!binary) throw new Error("set SEATGRID to the path of the seatgrid binary");
  const dir = await mkdtemp(join(tmpdir(), "seatgrid-typescript-"));
  const reserved = await Promise.all([listen(), listen(), listen()]);
  const [client, peer, admin] = reserved.map(({ port }) => `127.0.0.1:${port}`);
  const proxy = await startProxy(reserved[0].port);
  const endpoint = `127.0.0.1:${proxy.port}`;
  const file = (name) => join(dir, "certs", name);
  const security = `
    [tls]
    ca_file = "certs/ca.crt"
    cert_file = "certs/node-{id}.crt"
    key_file = "certs/node-{id}.key"
    [auth]
    enabled = true`;
  await writeFile(
    join(dir, "cluster.toml"),
    `[cluster]
    id = "typescript"
    shards = 2
    [[cluster.nodes]]
    id = 1
    client = "${client}"
    client_via = "${endpoint}"
    peer = "${peer}"
    admin = "${admin}"
    [memory]
    reserve_mib = 0
    ${secure ? security : ""}`,
  );
  const cli = (...args) => run(binary, args, { cwd: dir });
  if (secure) await cli("certs", "init", "--node", "1=127.0.0.1");
  await Promise.all(reserved.map(({ server }) => once(server.close(), "close")));
  const { kill, restore, log } = spawnNode(binary, dir);
  const stop = async () => {
    await kill();
    proxy.reset();
    proxy.server.close();
    await rm(dir, { recursive: true });
  };
  const tls = { caFile: file("ca.crt"), certFile: file("admin.crt"), keyFile: file("admin.key") };
  const open = (options) => Client.connect(endpoint, { ...PATIENT, ...options });
  try {
    const client = await open(secure ? { tls } : {});
    // The feed opens once the shards have reached the newest cluster version.
    const opens = () =>
      client.deleteGroup("none").then(
        () => true,
        () => false,
      );
    await until(opens);
    const close = () => client.close().then(stop);
    return { client, endpoint, proxy, tls, dir, cli, open, restore, stop: close };
  } catch (cause) {
    await stop();
    throw new Error(`the node did not start:\n${log()}`, { cause });
  }
}
