// Commands and servers of the `seatgrid` binary, which SEATGRID names.

import { execFile, spawn } from "node:child_process";
import { resolve } from "node:path";
import { fileURLToPath } from "node:url";
import { promisify } from "node:util";

import { until } from "./waiting.mjs";

export const ROOT = resolve(fileURLToPath(import.meta.url), "../../..");
const BINARY = process.env.SEATGRID ?? resolve(ROOT, "target/debug/seatgrid");
// The developer's own settings must not redirect a test to real services.
const ENVIRONMENT = Object.fromEntries(
  Object.entries(process.env).filter(([name]) => !/^SEATGRID|^AWS_|_proxy$/i.test(name)),
);

export const run = promisify(execFile);

export function seatgrid(args, { cwd, env } = {}) {
  return run(BINARY, args, { cwd, env: { ...ENVIRONMENT, ...env } });
}

export class Server {
  output = "";

  constructor(args, { cwd, env } = {}) {
    this.process = spawn(BINARY, args, { cwd, env: { ...ENVIRONMENT, ...env } });
    const log = (text) => (this.output += text);
    this.process.on("error", log);
    for (const stream of [this.process.stdout, this.process.stderr]) stream.on("data", log);
    this.exited = new Promise((resolve) => this.process.on("close", resolve));
    process.on("exit", () => this.process.kill("SIGKILL"));
  }

  /** Fails with the server's output on a timeout, or if the server exits. */
  ready(probe) {
    return until(() => {
      if (this.process.exitCode !== null) throw new Error("the process has exited");
      return probe();
    }).catch((cause) => {
      throw new Error(`the server did not start:\n${this.output}`, { cause });
    });
  }

  stop(signal = "SIGTERM") {
    this.process.kill(signal);
    return this.exited;
  }
}
