"""Copies the pages of SUMMARY.md into one directory for mdBook, and adjusts their links.

The pages are written for a repository host, so they link to files outside docs/, which mdBook
cannot reach. Those files go below `repository/`.
"""

import argparse
import os
import re
import subprocess
from dataclasses import dataclass
from functools import partial
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
DOCS = ROOT / "docs"
SUMMARY = DOCS / "SUMMARY.md"
# Code is matched too, so that what looks like a link inside it stays as it is.
CODE_OR_LINK = re.compile(r"```.*?```|`[^`]*`|(?<=\]\()([\w./@-]+)(?=[#)])", re.DOTALL)
IMAGES = ".png", ".svg"


@dataclass(frozen=True)
class Book:
    directory: Path
    source_url: str | None

    def add_page(self, page: Path) -> None:
        text = CODE_OR_LINK.sub(partial(self.link, page), page.read_text(encoding="utf-8"))
        write(self.path(page), text.encode())

    def path(self, file: Path) -> Path:
        if file.name == "README.md":
            file = file.with_name("index.md")
        if file.is_relative_to(DOCS):
            return self.directory / file.relative_to(DOCS)
        # GitHub Pages leaves out hidden directories such as .ci.
        parts = (part.removeprefix(".") for part in file.relative_to(ROOT).parts)
        return self.directory.joinpath("repository", *parts)

    def link(self, page: Path, match: re.Match[str]) -> str:
        """Returns the link's target in the book, and copies that file unless it is a page."""
        if not match[1]:
            return match[0]
        target = (page.parent / match[1]).resolve()
        copy = self.path(target)
        if target == SUMMARY:
            copy = self.directory / "toc.html"
        elif target.suffix in IMAGES:
            write(copy, target.read_bytes())
        elif target.suffix != ".md":
            if self.source_url:
                return f"{self.source_url.rstrip('/')}/{target.relative_to(ROOT)}"
            copy = copy.with_name(f"{copy.name}.txt")
            # The byte order mark tells browsers the encoding.
            write(copy, text_or_listing(target).encode("utf-8-sig"))
        return os.path.relpath(copy, self.path(page).parent)


def text_or_listing(path: Path) -> str:
    if path.is_dir():
        return subprocess.check_output(["git", "ls-files", path], cwd=ROOT, text=True)
    return path.read_text(encoding="utf-8")


def write(file: Path, content: bytes) -> None:
    file.parent.mkdir(parents=True, exist_ok=True)
    file.write_bytes(content)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("directory", type=Path)
    parser.add_argument("source_url", nargs="?")
    args = parser.parse_args()
    book = Book(args.directory, args.source_url)
    book.add_page(SUMMARY)
    for link in filter(None, CODE_OR_LINK.findall(SUMMARY.read_text(encoding="utf-8"))):
        book.add_page((DOCS / link).resolve())


if __name__ == "__main__":
    main()
