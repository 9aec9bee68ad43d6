// A temporary cluster and its clients.

import { join } from "node:path";

import { Client } from "../client.js";
import { invalid } from "../errors.js";
import { inRange, type ClientOptions, type TlsOptions } from "../options.js";
import { findBinary, runCommand } from "./binary.js";
import { startProcess, type Running } from "./process.js";

export interface TestClusterOptions {
  /** Default: 1. */
  nodes?: number;
  /** Also runs the HTTP API and the shop. */
  edge?: boolean;
  /** Opens the sample trips, such as `coach-101`. */
  samples?: boolean;
  /** Enables `seatgrid fault`. */
  faults?: boolean;
  /** Uses TLS and requires credentials. */
  secure?: boolean;
}

/** The HTTP API and shop of a cluster that was started with `edge`. */
export interface Shop {
  url: string;
  apiKey: string;
  adminEmail: string;
  adminPassword: string;
  /** Sent e-mails are files in this directory. */
  mailDir: string;
}

/**
 * A cluster run by `seatgrid dev --ephemeral`. It stops, and its data is deleted, at `stop`, at the
 * end of an `await using` block, or when this process ends in any way.
 */
export class TestCluster implements AsyncDisposable {
  readonly endpoints: readonly string[];
  /** Holds the data and logs of the nodes. */
  readonly directory: string;
  /** The ids of the sample trips. */
  readonly trips: readonly string[];
  readonly shop?: Shop;
  /** An administrator's certificate, if the cluster is secure. */
  readonly tls?: TlsOptions;
  /** The variables that point a program at this cluster. */
  readonly env: Readonly<Record<string, string>>;

  readonly #binary: string;
  readonly #stop: () => Promise<void>;
  readonly #clients: Client[] = [];

  private constructor(binary: string, { ready, stop }: Running, options: TestClusterOptions) {
    this.#binary = binary;
    this.#stop = stop;
    this.endpoints = ready.endpoints;
    this.directory = ready.dir;
    this.trips = ready.trips;
    if (ready.shop) {
      this.shop = {
        url: ready.shop.url,
        apiKey: ready.shop.api_key,
        adminEmail: ready.shop.admin_email,
        adminPassword: ready.shop.admin_password,
        mailDir: ready.shop.mail_dir,
      };
    }
    const env: Record<string, string> = { SEATGRID_ENDPOINTS: ready.endpoints.join(",") };
    if (options.faults) env.SEATGRID_FAULTS_TOKEN_FILE = join(ready.dir, "faults.token");
    if (options.secure) {
      env.SEATGRID_TLS_CA = join(ready.dir, "certs/ca.crt");
      env.SEATGRID_TLS_CERT = join(ready.dir, "certs/admin.crt");
      env.SEATGRID_TLS_KEY = join(ready.dir, "certs/admin.key");
      this.tls = {
        caFile: env.SEATGRID_TLS_CA,
        certFile: env.SEATGRID_TLS_CERT,
        keyFile: env.SEATGRID_TLS_KEY,
      };
    }
    this.env = env;
  }

  /** Starts a cluster and waits until it is ready. */
  static async start(options: TestClusterOptions = {}): Promise<TestCluster> {
    if (typeof options !== "object") throw invalid("options", "must be an object");
    const { nodes = 1, edge, samples, faults, secure, ...others } = options;
    const [unknown] = Object.keys(others);
    if (unknown !== undefined) {
      throw invalid(unknown, "is not one of nodes, edge, samples, faults and secure");
    }
    const flags = {
      "--no-edge": !edge,
      "--no-samples": !samples,
      "--faults": faults,
      "--secure": secure,
    };
    const chosen = Object.entries(flags).flatMap(([flag, on]) => (on ? [flag] : []));
    const binary = findBinary();
    const args = ["dev", "--ephemeral", `--nodes=${nodes}`, ...chosen];
    return new TestCluster(binary, await startProcess(binary, args), options);
  }

  /** Connects a new client, which `stop` closes. Its default deadline suits a busy machine. */
  async client(options: ClientOptions = {}): Promise<Client> {
    const defaults = { deadlineMs: 30_000, connectTimeoutMs: 10_000, tls: this.tls };
    const client = await Client.connect(this.endpoints, { ...defaults, ...options });
    this.#clients.push(client);
    return client;
  }

  /** Moves the cluster's time forward, and resolves once everything that is due has expired. */
  async advance(ms: number): Promise<void> {
    await this.run("clock", "advance", `${inRange("ms", ms, Number.MAX_SAFE_INTEGER, 0)}ms`);
  }

  /** Runs a `seatgrid` command against this cluster, and returns its standard output. */
  run(...args: string[]): Promise<string> {
    return runCommand(this.#binary, args, this.env);
  }

  /** Closes the clients, stops the cluster and deletes its data. Further calls do nothing. */
  async stop(): Promise<void> {
    try {
      await Promise.all(this.#clients.splice(0).map((client) => client.close()));
    } finally {
      await this.#stop();
    }
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.stop();
  }
}
