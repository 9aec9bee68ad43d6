"""Writes a link to each moved page at its old path, in a copy of docs/.

The hints of released programs name those paths. The built book gets the same redirects from
book.toml.
"""

import argparse
import tomllib
from pathlib import Path


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("directory", type=Path)
    manual: Path = parser.parse_args().directory
    book = tomllib.loads((manual / "book.toml").read_text(encoding="utf-8"))
    for old_url, new_url in book["output"]["html"]["redirect"].items():
        old_page = (manual / old_url.removeprefix("/")).with_suffix(".md")
        link = Path(new_url).with_suffix(".md")
        heading = (old_page.parent / link).read_text(encoding="utf-8").splitlines()[0]
        title = heading.removeprefix("# ")
        old_page.write_text(f"This page has moved to [{title}]({link}).\n", encoding="utf-8")


if __name__ == "__main__":
    main()
