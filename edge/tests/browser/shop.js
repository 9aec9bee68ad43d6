// A running `seatgrid dev` in a temporary directory. SEATGRID names the binary.

import assert from "node:assert/strict";
import { execFile, spawn } from "node:child_process";
import { randomInt, randomUUID } from "node:crypto";
import { once } from "node:events";
import { existsSync } from "node:fs";
import { mkdtemp, readFile, readdir, rm } from "node:fs/promises";
import { createServer } from "node:net";
import { tmpdir } from "node:os";
import { join, resolve } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { parseEnv, promisify } from "node:util";

import PostalMime from "postal-mime";

export const ROOT = resolve(import.meta.dirname, "../../..");
export const DEADLINE_MS = 30_000;
export const PASSWORD = "a long test password";
const BINARY = process.env.SEATGRID ?? join(ROOT, "target/debug/seatgrid");

export class Shop {
  async start(settings) {
    this.dir = await mkdtemp(join(tmpdir(), "seatgrid-browser-"));
    this.port = await freeNodePort();
    const env = {
      ...process.env,
      SEATGRID_EDGE__TIME_ZONE: "Europe/Berlin",
      SEATGRID_EDGE__RATE_LIMITS__SCALE: "100",
      ...settings,
    };
    const options = { dir: this.dir, port: this.port, "http-port": 0, nodes: 1, shards: 1 };
    this.process = spawn(BINARY, ["dev", ...flags(options)], { env });
    let output = "";
    for (const stream of [this.process.stdout, this.process.stderr]) {
      stream.on("data", (chunk) => (output += chunk));
    }
    await once(this.process, "spawn");
    this.exited = once(this.process, "exit");
    await eventually("seatgrid dev to start", () => {
      assert.equal(this.process.exitCode, null, output);
      return output.includes("credentials.env");
    });
    const credentials = parseEnv(await readFile(join(this.dir, "credentials.env"), "utf8"));
    this.url = credentials.SEATGRID_URL;
    this.apiKey = credentials.SEATGRID_API_KEY;
    const { SEATGRID_ADMIN_EMAIL: email, SEATGRID_ADMIN_PASSWORD: password } = credentials;
    this.admin = { email, password };
  }

  /** Starts an edge without the shop on the same cluster and keys, and uses it from now on. */
  async useGateway() {
    const listen = `127.0.0.1:${await freeNodePort()}`;
    const options = flags({ config: join(this.dir, "edge.toml"), listen });
    const env = { ...process.env, SEATGRID_EDGE__RATE_LIMITS__SCALE: "100" };
    const child = spawn(BINARY, ["edge", "--gateway-only", ...options], { env, stdio: "ignore" });
    this.gateway = { child, exited: once(child, "exit") };
    this.url = `http://${listen}`;
    await eventually("the gateway to start", async () => {
      assert.equal(child.exitCode, null);
      return (await fetch(`${this.url}/readyz`).catch(() => null))?.ok;
    });
  }

  async stop() {
    this.gateway?.child.kill();
    await this.gateway?.exited;
    if (this.exited) this.process.kill();
    await this.exited;
    await rm(this.dir, { recursive: true });
  }

  cli(words, options) {
    const endpoints = `http://127.0.0.1:${this.port}`;
    return promisify(execFile)(BINARY, [
      ...words,
      ...flags({ endpoints, timeout: "30s", ...options }),
    ]);
  }

  publish(words, prices = { price: "20" }) {
    const config = join(this.dir, "edge.toml");
    return this.cli(["trip", "publish", ...words], { config, currency: "EUR", ...prices });
  }

  /** A POST if there is a body, else a GET. */
  api(path, body, token) {
    return this.request(body ? "POST" : "GET", path, body, token);
  }

  async request(method, path, body, token = this.apiKey) {
    const response = await fetch(`${this.url}/api/v1${path}`, {
      method,
      headers: { Authorization: `Bearer ${token}`, "Content-Type": "application/json" },
      body: JSON.stringify(body),
    });
    const { data, error } = await response.json();
    assert.ok(response.ok, `${path}: ${JSON.stringify(error)}`);
    return data;
  }

  register() {
    const email = `${randomUUID().slice(0, 8)}@example.com`;
    return this.api("/auth/register", { email, password: PASSWORD, full_name: "Test Buyer" });
  }

  /** Opens a trip, by default a coach without stops or times, and sells it at 20 euros. */
  async newShow(trip = {}, ...publishFlags) {
    const trip_id = trip.trip_id ?? randomUUID();
    const layout = await sampleLayout("coach-50.json");
    await this.api("/trips", { trip_id, title: "Test trip", layout, ...trip });
    await this.publish([trip_id, ...publishFlags]);
    return this.show(trip_id);
  }

  async show(trip_id) {
    return (await this.api(`/shows?${new URLSearchParams({ trip_id })}`))[0];
  }

  /** Holds seats as a gateway, and returns the hold's path. */
  async hold({ trip_id }, request) {
    const path = `/trips/${encodeURIComponent(trip_id)}/holds`;
    return `${path}/${(await this.api(path, request)).hold_id}`;
  }

  mail(address, subject) {
    const directory = join(this.dir, "mail");
    return eventually(`the e-mail ${subject} to ${address}`, async () => {
      const names = existsSync(directory) ? await readdir(directory) : [];
      for (const name of names.filter((name) => name.endsWith(".eml"))) {
        const mail = await PostalMime.parse(await readFile(join(directory, name)));
        if (mail.to?.[0].address === address && subject.test(mail.subject)) {
          return { ...mail, link: /^http\S+/m.exec(mail.text)[0] };
        }
      }
    });
  }
}

export function sampleLayout(name) {
  return readFile(join(ROOT, "samples/layouts", name), "utf8");
}

export async function eventually(what, probe) {
  for (const deadline = Date.now() + DEADLINE_MS; Date.now() < deadline; await sleep(50)) {
    const value = await probe();
    if (value) return value;
  }
  assert.fail(`timed out waiting for ${what}`);
}

function flags(options) {
  return Object.entries(options).map(([name, value]) => `--${name}=${value}`);
}

/** A node also listens 100 and 200 above its port. The range is below the ephemeral ports. */
async function freeNodePort() {
  const port = randomInt(12_000, 16_000);
  const free = await Promise.all([port, port + 100, port + 200].map(isFree));
  return free.every(Boolean) ? port : freeNodePort();
}

function isFree(port) {
  return new Promise((resolve) => {
    const server = createServer().on("error", () => resolve(false));
    server.listen(port, "127.0.0.1", () => server.close(() => resolve(true)));
  });
}
