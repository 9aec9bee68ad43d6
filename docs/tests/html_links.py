"""Checks that the relative links and anchors of the built book resolve.

Usage: html_links.py DIRECTORY
"""

import html
import re
import sys
from collections.abc import Iterator
from functools import cache
from pathlib import Path
from urllib.parse import unquote, urlsplit


@cache
def attributes(page: Path, name: str) -> set[str]:
    # mdBook quotes all attributes and escapes `<` in text, so this needs no HTML parser.
    pattern = rf'<(?!base)\w[^<>]*?\s(?:{name})="([^"]*)"'
    return set(map(html.unescape, re.findall(pattern, page.read_text(encoding="utf-8"))))


def problems(book: Path, page: Path) -> Iterator[str]:
    for link in sorted(attributes(page, "href|src")):
        url = urlsplit(link)
        if url.scheme or url.netloc:
            continue
        target = (page.parent / unquote(url.path)).resolve() if url.path else page
        if not (target.is_relative_to(book) and target.is_file()):
            yield f"{link}: no such file in the book"
        elif url.fragment and unquote(url.fragment) not in attributes(target, "id"):
            yield f"{link}: no such anchor"


def main() -> None:
    book = Path(sys.argv[1]).resolve()
    pages = sorted(book.rglob("*.html"))
    found = [f"{page.relative_to(book)}: {it}" for page in pages for it in problems(book, page)]
    if found or not pages:
        sys.exit("\n".join(found) or f"{book} has no pages")
    print(f"ok      links of {len(pages)} pages in {sys.argv[1]}")


if __name__ == "__main__":
    main()
