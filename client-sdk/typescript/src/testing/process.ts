// The process of `seatgrid dev --ephemeral`.

import { spawn, type ChildProcess } from "node:child_process";
import { randomUUID } from "node:crypto";
import { closeSync, fstatSync, openSync, readSync, unlinkSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
// Test frameworks replace the global timers with fake ones.
import { clearInterval, clearTimeout, setInterval, setTimeout } from "node:timers";

import { ClusterError, neutralEnvironment } from "./binary.js";

// Both are longer than the binary's own timeouts, whose errors say more.
const START_TIMEOUT_MS = 120_000;
const STOP_TIMEOUT_MS = 30_000;
const RUNNER_POLL_MS = 200;
const RUNNER_PID = process.env.NODE_TEST_CONTEXT ? process.ppid : undefined;

/** The JSON line that the cluster prints once it is ready. */
export interface Ready {
  endpoints: string[];
  dir: string;
  trips: string[];
  shop?: Record<"url" | "api_key" | "admin_email" | "admin_password" | "mail_dir", string> | null;
}

export interface Running {
  ready: Ready;
  stop: () => Promise<void>;
}

/** Resolves once the cluster is ready. From then on, it does not keep this process alive. */
export async function startProcess(binary: string, args: string[]): Promise<Running> {
  // Unlike a pipe, a file cannot fill up, and stays writable after this process has died.
  const stderr = openUnnamedFile();
  try {
    const child = spawn(binary, args, {
      env: neutralEnvironment(),
      stdio: ["ignore", "pipe", stderr],
      // The cluster must outlive a SIGKILL to this process group to delete its directory.
      detached: true,
    });
    const ended = new Promise<string>((resolve) => {
      child.on("error", (error) => resolve(`cannot be run: ${error.message}`));
      child.on("close", (code, signal) => resolve(`exited with ${code ?? signal}`));
    });
    const stop = (): Promise<void> => terminate(child, ended);
    const outcome = await readiness(child, ended);
    child.stdout?.destroy();
    if (typeof outcome !== "string") {
      child.unref();
      stopWithRunner(child, ended);
      return { ready: outcome, stop };
    }
    await stop();
    const summary = `\`${binary} ${args.join(" ")}\` ${outcome}`;
    throw new ClusterError([summary, readAll(stderr).trim()].filter(Boolean).join(":\n"));
  } finally {
    closeSync(stderr);
  }
}

/** Returns the cluster's addresses, or the reason why there are none. */
function readiness(child: ChildProcess, ended: Promise<string>): Promise<Ready | string> {
  let timer: NodeJS.Timeout;
  return new Promise<Ready | string>((resolve) => {
    const late = `was not ready after ${START_TIMEOUT_MS / 1000} s`;
    timer = setTimeout(() => resolve(late), START_TIMEOUT_MS);
    let output = "";
    child.stdout?.setEncoding("utf8").on("data", (chunk: string) => {
      output += chunk;
      if (chunk.includes("\n")) resolve(parseReady(output.slice(0, output.indexOf("\n"))));
    });
    void ended.then(resolve);
  }).finally(() => clearTimeout(timer));
}

function parseReady(line: string): Ready | string {
  const unexpected = `printed '${line.slice(0, 200)}' instead of its addresses`;
  try {
    const ready = JSON.parse(line) as Ready;
    return Array.isArray(ready.endpoints) ? ready : unexpected;
  } catch {
    return unexpected;
  }
}

/** `node --test` runs each file in a child process, which keeps running if the runner is killed. */
function stopWithRunner(child: ChildProcess, ended: Promise<string>): void {
  if (RUNNER_PID === undefined) return;
  const poll = setInterval(() => {
    if (process.ppid !== RUNNER_PID && !child.killed) child.kill("SIGTERM");
  }, RUNNER_POLL_MS).unref();
  void ended.then(() => clearInterval(poll));
}

async function terminate(child: ChildProcess, ended: Promise<string>): Promise<void> {
  // The program could not be run.
  if (child.pid === undefined) return;
  child.ref();
  child.kill("SIGTERM");
  const timer = setTimeout(() => child.kill("SIGKILL"), STOP_TIMEOUT_MS);
  await ended;
  clearTimeout(timer);
}

function openUnnamedFile(): number {
  const path = join(tmpdir(), `seatgrid-stderr-${randomUUID()}`);
  const file = openSync(path, "wx+", 0o600);
  unlinkSync(path);
  return file;
}

function readAll(file: number): string {
  const content = Buffer.alloc(fstatSync(file).size);
  readSync(file, content, 0, content.length, 0);
  return content.toString();
}
