"""Turns links into plain text where the release archive lacks their target, such as source code.

Usage: remove_dead_links.py DIRECTORY
"""

import re
import sys
from functools import partial
from pathlib import Path

# Code is matched too, so that what looks like a link inside it stays as it is.
CODE_OR_LINK = re.compile(r"```.*?```|`[^`]*`|!?\[([^][]+)\]\(([\w./@-]+)(?:#[\w-]*)?\)", re.DOTALL)


def text_if_dead(page: Path, match: re.Match[str]) -> str:
    text, target = match.groups()
    return text if target and not (page.parent / target).exists() else match[0]


def main() -> None:
    for page in Path(sys.argv[1]).rglob("*.md"):
        content = CODE_OR_LINK.sub(partial(text_if_dead, page), page.read_text(encoding="utf-8"))
        page.write_text(content, encoding="utf-8")


if __name__ == "__main__":
    main()
