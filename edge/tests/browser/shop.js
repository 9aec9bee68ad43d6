// A running `seatgrid dev` in a temporary directory. SEATGRID names the binary.

import assert from "node:assert/strict";
import { randomUUID } from "node:crypto";
import { existsSync } from "node:fs";
import { mkdtemp, readFile, readdir, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { parseEnv } from "node:util";

import PostalMime from "postal-mime";

import { freePort } from "../../../testkit/node/ports.mjs";
import { ROOT, Server, seatgrid } from "../../../testkit/node/processes.mjs";
import { until } from "../../../testkit/node/waiting.mjs";

export { ROOT };
export const DEADLINE_MS = 30_000;
export const PASSWORD = "a long test password";

export class Shop {
  async start(settings) {
    this.dir = await mkdtemp(join(tmpdir(), "seatgrid-browser-"));
    // A node also listens 100 and 200 above its port.
    this.port = await freePort([0, 100, 200]);
    const env = {
      SEATGRID_EDGE__TIME_ZONE: "Europe/Berlin",
      SEATGRID_EDGE__RATE_LIMITS__SCALE: "100",
      ...settings,
    };
    // A command that opens the database needs the mode and time zone of the edge.
    this.settings = env;
    const options = { dir: this.dir, port: this.port, "http-port": 0, nodes: 1, shards: 1 };
    this.dev = new Server(["dev", ...flags(options)], { env });
    await this.dev.ready(() => this.dev.output.includes("credentials.env"));
    const credentials = parseEnv(await readFile(join(this.dir, "credentials.env"), "utf8"));
    this.url = credentials.SEATGRID_URL;
    this.apiKey = credentials.SEATGRID_API_KEY;
    const { SEATGRID_ADMIN_EMAIL: email, SEATGRID_ADMIN_PASSWORD: password } = credentials;
    this.admin = { email, password };
  }

  /** Starts an edge without the shop on the same cluster and keys, and uses it from now on. */
  async useGateway() {
    const listen = `127.0.0.1:${await freePort()}`;
    const options = flags({ config: join(this.dir, "edge.toml"), listen });
    const env = { SEATGRID_EDGE__RATE_LIMITS__SCALE: "100" };
    this.gateway = new Server(["edge", "--gateway-only", ...options], { env });
    this.url = `http://${listen}`;
    await this.gateway.ready(async () => (await fetch(`${this.url}/readyz`).catch(() => null))?.ok);
  }

  async stop() {
    await this.gateway?.stop("SIGKILL");
    await this.dev?.stop();
    await rm(this.dir, { recursive: true });
  }

  cli(words, options) {
    const endpoints = `http://127.0.0.1:${this.port}`;
    const args = [...words, ...flags({ endpoints, timeout: "30s", ...options })];
    return seatgrid(args, { env: this.settings });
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
      headers: {
        Authorization: `Bearer ${token}`,
        "Content-Type": "application/json",
        "Idempotency-Key": randomUUID(),
      },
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

export function eventually(what, probe) {
  return until(probe, { what, timeoutMs: DEADLINE_MS });
}

function flags(options) {
  return Object.entries(options).map(([name, value]) => `--${name}=${value}`);
}
