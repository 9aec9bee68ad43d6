"""Checks that relative links and anchors in Markdown resolve, and that the index has every page."""

import re
import subprocess
import sys
from collections import Counter
from collections.abc import Iterator
from functools import cache
from itertools import pairwise
from pathlib import Path
from urllib.parse import unquote, urlsplit

from markdown_it import MarkdownIt
from markdown_it.token import Token

ROOT = Path(__file__).resolve().parents[2]
INDEX = ROOT / "docs/SUMMARY.md"


def markdown_files() -> list[Path]:
    command = ["git", "ls-files", "-z", "--cached", "--others", "--exclude-standard", "*.md"]
    names = subprocess.check_output(command, cwd=ROOT, text=True).split("\0")
    return sorted({(ROOT / name).resolve() for name in names if (ROOT / name).is_file()})


@cache
def parse(page: Path) -> list[Token]:
    return MarkdownIt().enable("table").parse(page.read_text(encoding="utf-8"))


def anchors(page: Path) -> Iterator[str]:
    """Yields the ids that GitHub gives to the headings."""
    seen: Counter[str] = Counter()
    for opening, heading in pairwise(parse(page)):
        if opening.type == "heading_open":
            title = "".join(part.content for part in heading.children or [])
            slug = re.sub(r"[^\w -]", "", title.lower()).replace(" ", "-")
            yield f"{slug}-{seen[slug]}" if seen[slug] else slug
            seen[slug] += 1


def links(page: Path) -> Iterator[tuple[str, Path, str]]:
    """Yields the URL, target file and anchor of each relative link or image."""
    for block in parse(page):
        for token in block.children or []:
            url = urlsplit(str(token.attrGet("href") or token.attrGet("src") or ""))
            if (url.path or url.fragment) and not (url.scheme or url.netloc):
                target = (page.parent / unquote(url.path)).resolve() if url.path else page
                yield url.geturl(), target, unquote(url.fragment)


def problems(page: Path, indexed: set[Path]) -> Iterator[str]:
    if page not in indexed:
        yield f"not listed in {INDEX.relative_to(ROOT)}"
    for url, target, anchor in links(page):
        if not (target.is_relative_to(ROOT) and target.exists()):
            yield f"{url}: no such file in the repository"
        elif anchor and target.suffix == ".md" and anchor not in anchors(target):
            yield f"{url}: no such heading"


def main() -> None:
    pages = markdown_files()
    indexed = {INDEX} | {target for _, target, _ in links(INDEX)}
    found = [f"{page.relative_to(ROOT)}: {it}" for page in pages for it in problems(page, indexed)]
    if found:
        sys.exit("\n".join(found))
    print(f"ok      links and index of {len(pages)} pages")


if __name__ == "__main__":
    main()
