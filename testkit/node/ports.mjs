// Loopback ports that stay reserved while their server is down. A process locks a block of ports
// by listening on its first one, as `node/src/net/ports.rs` and the Python testkit do.

import { randomInt } from "node:crypto";
import { once } from "node:events";
import { createServer } from "node:net";

const [FIRST, END, BLOCK] = [10_240, 20_992, 32];

/** Returns a port, and reserves those at `offsets` from it until this process exits. */
export async function freePort(offsets = [0]) {
  for (let attempt = 0; attempt < 200; attempt++) {
    const first = randomInt(FIRST, END - Math.max(...offsets));
    const ports = offsets.map((offset) => first + offset);
    const blocks = new Set(ports.map((port) => port - (port % BLOCK)));
    const locks = await Promise.all([...blocks].map(tryListen));
    const probes = locks.every(Boolean) ? await Promise.all(ports.map(tryListen)) : [null];
    await closeAll(probes);
    if (probes.every(Boolean)) return first;
    await closeAll(locks);
  }
  throw new Error(`no free ports from ${FIRST} to ${END}`);
}

function tryListen(port) {
  return new Promise((resolve) => {
    const server = createServer((socket) => socket.destroy()).on("error", () => resolve(null));
    server.listen(port, "127.0.0.1", () => resolve(server.unref()));
  });
}

function closeAll(servers) {
  return Promise.all(servers.map((server) => server && once(server.close(), "close")));
}
