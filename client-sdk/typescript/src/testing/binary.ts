// Finds and runs the `seatgrid` binary.

import { execFile } from "node:child_process";
import { accessSync, constants, statSync } from "node:fs";
import { delimiter, resolve } from "node:path";

const BINARY_PACKAGE = `seatgrid-bin-${process.platform}-${process.arch}`;

/** The binary is missing, the cluster did not start, or a command failed. */
export class ClusterError extends Error {
  override readonly name = "ClusterError";
}

/** Returns the file in `SEATGRID_BIN`, else that of the binary package, else the one on `PATH`. */
export function findBinary(): string {
  const chosen = process.env.SEATGRID_BIN;
  if (chosen) {
    const found = which(chosen);
    if (found !== undefined) return found;
    throw new ClusterError(`SEATGRID_BIN is '${chosen}', which is not an executable file`);
  }
  const found = packagedBinary() ?? which("seatgrid");
  if (found !== undefined) return found;
  throw new ClusterError(
    `the seatgrid binary was not found: install the package ${BINARY_PACKAGE}, ` +
      "put seatgrid on PATH, or set SEATGRID_BIN to its path",
  );
}

/** Leaves out the variables that configure, or point to, another cluster. */
export function neutralEnvironment(): Record<string, string | undefined> {
  const variables = Object.entries(process.env);
  return Object.fromEntries(variables.filter(([name]) => !name.startsWith("SEATGRID_")));
}

/** Returns the command's standard output. */
export function runCommand(
  binary: string,
  args: readonly string[],
  variables: Readonly<Record<string, string>>,
): Promise<string> {
  const options = { env: { ...neutralEnvironment(), ...variables }, maxBuffer: Infinity };
  return new Promise((succeed, fail) => {
    const child = execFile(binary, args, options, (error, stdout, stderr) => {
      if (error === null) return succeed(stdout);
      const summary = `\`seatgrid ${args.join(" ")}\` exited with ${error.code ?? error.signal}`;
      fail(new ClusterError(`${summary}:\n${stderr}`.trim()));
    });
    child.stdin?.end();
  });
}

function packagedBinary(): string | undefined {
  try {
    // With a linked SDK or pnpm, only the project can see its other dependencies.
    const paths = [__dirname, process.cwd()];
    return require.resolve(`${BINARY_PACKAGE}/bin/seatgrid`, { paths });
  } catch {
    return undefined;
  }
}

function which(program: string): string | undefined {
  const directories = program.includes("/") ? ["."] : (process.env.PATH?.split(delimiter) ?? []);
  return directories.map((directory) => resolve(directory, program)).find(isExecutable);
}

function isExecutable(path: string): boolean {
  try {
    accessSync(path, constants.X_OK);
    return statSync(path).isFile();
  } catch {
    return false;
  }
}
