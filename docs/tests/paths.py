"""Checks the `docs/…` paths that source files name."""

import re
import subprocess
import sys
from collections.abc import Iterator

from links import ROOT, anchors

PATH = re.compile(r"(?:(?<![\w/-])|(?<=\.\./))(docs/[\w./-]*\w)(?:#([\w-]+))?")
# This test names files of an imaginary package.
SOURCES = [":!deploy/packaging/test_readmes.py"]


def mentions() -> Iterator[tuple[str, str, str]]:
    """Yields the file, path and anchor of each mention that `git grep` finds."""
    command = ["git", "grep", "-Iz", "docs/", "--", *SOURCES]
    for line in subprocess.check_output(command, cwd=ROOT, text=True).splitlines():
        file, _, text = line.partition("\0")
        yield from ((file, path, anchor) for path, anchor in PATH.findall(text))


def problems() -> Iterator[str]:
    for file, path, anchor in sorted(set(mentions())):
        # A page may also name a path below its own directory.
        if not ((ROOT / path).exists() or (ROOT / file).parent.joinpath(path).exists()):
            yield f"{file}: {path} does not exist"
        elif anchor and anchor not in anchors(ROOT / path):
            yield f"{file}: {path} has no heading #{anchor}"


def main() -> None:
    if found := list(problems()):
        sys.exit("\n".join(found))
    print("ok      paths of pages in the sources")


if __name__ == "__main__":
    main()
