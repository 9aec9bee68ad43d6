"""Runs the `sh` blocks of each tutorial in one shell, on free ports.

Every command must succeed. A `text` block is an excerpt of the output of the `sh` block before it:
its lines must appear in order, with any spacing, and `…` matches any text within a line.
"""

import argparse
import os
import re
import shutil
import signal
import subprocess
import sys
import tempfile
import time
from contextlib import suppress
from dataclasses import dataclass
from pathlib import Path

from markdown_it import MarkdownIt

sys.path.append(str(Path(__file__).resolve().parents[2] / "testkit/python"))
from testkit.ports import free_port
from testkit.processes import ROOT

TIMEOUT_S = 120
# The client, peer and admin ports of three nodes, and the edge's port.
PORTS = [7401, 7402, 7403, 7501, 7502, 7503, 7601, 7602, 7603, 8401]


@dataclass
class Step:
    line: int
    commands: str
    expected: str = ""


def read_steps(page: Path, port_offset: int) -> list[Step]:
    ports = re.compile(rf"\b({'|'.join(map(str, PORTS))})\b")
    text = ports.sub(lambda port: str(int(port[0]) + port_offset), page.read_text(encoding="utf-8"))
    steps: list[Step] = []
    for token in MarkdownIt().parse(text):
        if token.type != "fence" or not token.map:
            continue
        line = token.map[0] + 1
        if token.info == "sh":
            steps.append(Step(line, token.content))
        elif token.info == "text" and steps:
            steps[-1].expected += token.content
        else:
            sys.exit(f"{page}:{line}: expected an `sh` block, or a `text` block after one")
    if not steps:
        sys.exit(f"{page}: no `sh` block")
    return steps


def missing_line(expected: str, output: str) -> str | None:
    remaining = (" ".join(line.split()) for line in output.splitlines())
    for line in expected.splitlines():
        pattern = ".*".join(map(re.escape, " ".join(line.split()).split("…")))
        if not any(re.fullmatch(pattern, candidate) for candidate in remaining):
            return line
    return None


def run_shell(script: str, directory: Path, env: dict[str, str]) -> str | None:
    """Returns why the script failed, if it did. Kills the servers that it leaves behind."""
    command = ["bash", "-euo", "pipefail", "-c", script]
    with subprocess.Popen(
        command, cwd=directory, env=env, stdin=subprocess.DEVNULL, start_new_session=True
    ) as shell:
        try:
            return f"exit code {code}" if (code := shell.wait(TIMEOUT_S)) else None
        except subprocess.TimeoutExpired:
            return f"timed out after {TIMEOUT_S} s"
        finally:
            with suppress(ProcessLookupError):
                os.killpg(shell.pid, signal.SIGKILL)


def run_tutorial(page: Path, programs: dict[str, Path], directory: Path) -> list[str]:
    """Returns the failures, each with the output of its block."""
    offset = free_port([port - PORTS[0] for port in PORTS]) - PORTS[0]
    steps = read_steps(page, offset)
    (directory / "samples").symlink_to(ROOT / "samples")
    for name, program in programs.items():
        (directory / name).symlink_to(program)
    env = {
        "PATH": f"{directory}:{os.environ['PATH']}",
        "TMPDIR": str(directory),
        # No command may fall back to a cluster on the default ports.
        "SEATGRID_ENDPOINTS": f"127.0.0.1:{PORTS[0] + offset}",
    }
    script = "".join(f'exec >"$TMPDIR/{it.line}.out" 2>&1\n{it.commands}' for it in steps)
    error = run_shell(script, directory, env)
    started = [step for step in steps if (directory / f"{step.line}.out").exists()]
    failures = []
    for step in started:
        output = (directory / f"{step.line}.out").read_text(encoding="utf-8", errors="replace")
        if error and step is started[-1]:
            failures.append(f"{page}:{step.line}: {error}\n{output}")
        elif (line := missing_line(step.expected, output)) is not None:
            failures.append(f"{page}:{step.line}: the output lacks {line!r}\n{output}")
    if started != steps:
        failures.append(f"{page}:{steps[len(started)].line}: not reached")
    return failures


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("binary", type=Path, help="seatgrid, with seatgrid-chaos beside it")
    parser.add_argument("pages", type=Path, nargs="*", help="default: all tutorials")
    args = parser.parse_args()
    binary = args.binary.absolute()
    programs = {"seatgrid": binary, "seatgrid-chaos": binary.with_name("seatgrid-chaos")}
    for program in ["curl", "jq", *map(str, programs.values())]:
        if not shutil.which(program):
            parser.error(f"{program} is missing or not executable")
    # Unwind on SIGTERM too, so that the servers are stopped.
    signal.signal(signal.SIGTERM, signal.default_int_handler)
    failed = False
    for page in args.pages or sorted((ROOT / "docs/tutorials").glob("*.md")):
        start, directory = time.monotonic(), Path(tempfile.mkdtemp(prefix="seatgrid-tutorial-"))
        if failures := run_tutorial(page, programs, directory):
            print(f"FAILED  {page.name}; its files are in {directory}", *failures, sep="\n")
            failed = True
        else:
            print(f"ok      {page.name} ({time.monotonic() - start:.0f} s)")
            shutil.rmtree(directory)
    sys.exit(int(failed))


if __name__ == "__main__":
    main()
