#!/usr/bin/env python3
"""Adds new log messages to the list that `seatgrid debug bundle` may copy.

Exits with 1 if it changed the list. Messages of earlier releases stay in it.
"""

import re
import sys
from collections.abc import Iterator
from pathlib import Path

ROOT = Path(__file__).parent.parent
LIST = ROOT / "node/src/telemetry/log_messages.txt"
CRATES = ("actors", "edge", "edge/*", "node", "raft", "support/tls")
CALL = re.compile(r'\b(?:info|warn|error)!\([^";]*?(?<!= )"((?:[^"\\]|\\.)*)"')


def messages(source: str) -> Iterator[str]:
    """The constant start of each message, unless it is too short to identify the message."""
    for text in CALL.findall(re.sub(r"\\\n\s*", "", source)):
        start = re.split(r"[{;\\]", text)[0].strip(" :,")
        if " " in start and len(start) > 10:
            yield start


def main() -> None:
    known = set(LIST.read_text().splitlines())
    files = (file for crate in CRATES for file in ROOT.glob(f"{crate}/src/**/*.rs"))
    if new := {text for file in files for text in messages(file.read_text())} - known:
        LIST.write_text("".join(f"{text}\n" for text in sorted(known | new)))
        sys.exit(f"added {len(new)} messages to {LIST}; review and commit them")


if __name__ == "__main__":
    main()
