"""Checks the `docs/…` paths that source files name, and those that releases show to their users."""

import re
import subprocess
import sys
import tomllib
from collections.abc import Iterator

from links import ROOT, anchors

PATH = re.compile(r"(?:(?<![\w/-])|(?<=\.\./))(docs/[\w./-]*\w)(?:#([\w-]+))?")
# This test names files of an imaginary package.
CURRENT = [":!deploy/packaging/test_readmes.py"]
RELEASED = [
    "*/src/*.rs",
    "*.proto",
    "cluster.toml",
    "client-sdk/*/README.md",
    "deploy/helm",
    "deploy/monitoring",
    "edge/web/picker",
    ":!cli/src/reference.rs",
]
# Users do not see comments in Rust, except those of the SDK.
INTERNAL_COMMENT = re.compile(r"\w+:(?!client-sdk/)[^:]+\.rs\0\s*//")


def mentions(*arguments: str) -> Iterator[tuple[str, str, str]]:
    """Yields the file, path and anchor of each mention that `git grep` finds."""
    command = ["git", "grep", "-Iz", "docs/", *arguments]
    for line in subprocess.check_output(command, cwd=ROOT, text=True).splitlines():
        if not INTERNAL_COMMENT.match(line):
            file, _, text = line.partition("\0")
            yield from ((file, path, anchor) for path, anchor in PATH.findall(text))


def redirected_paths() -> set[str]:
    """Returns the old paths of moved pages. html_links.py checks where they lead."""
    book = tomllib.loads((ROOT / "docs/book.toml").read_text())
    return {f"docs{url.removesuffix('.html')}.md" for url in book["output"]["html"]["redirect"]}


def problems() -> Iterator[str]:
    releases = tomllib.loads((ROOT / "compat/releases.toml").read_text())["release"]
    released = set(mentions(*(it["commit"] for it in releases), "--", *RELEASED))
    current = set(mentions("--", *CURRENT))
    redirected = redirected_paths()
    for file, path, anchor in sorted(released | current):
        if path in redirected:
            if (file, path, anchor) in current:
                yield f"{file}: {path} has moved"
        # A page may also name a path below its own directory.
        elif not ((ROOT / path).exists() or (ROOT / file).parent.joinpath(path).exists()):
            yield f"{file}: {path} does not exist"
        elif anchor and anchor not in anchors(ROOT / path):
            yield f"{file}: {path} has no heading #{anchor}"
    for path in sorted(redirected - {path for _, path, _ in released}):
        yield f"{path}: no release names this path; delete its redirect"


def main() -> None:
    if found := list(problems()):
        sys.exit("\n".join(found))
    print("ok      paths of pages in the sources and in the releases")


if __name__ == "__main__":
    main()
