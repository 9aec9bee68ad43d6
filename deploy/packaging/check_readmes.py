"""Checks the READMEs in packages: links stay inside, and no install command needs a registry.

Usage: check_readmes.py PACKAGE…, each a wheel, an sdist, an npm package, a crate or the archive.
"""

import posixpath
import re
import sys
import tarfile
import zipfile
from collections.abc import Iterator
from pathlib import Path, PurePosixPath
from urllib.parse import unquote, urlsplit

from markdown_it import MarkdownIt
from markdown_it.token import Token

ROOT = Path(__file__).resolve().parents[2]
# A wheel has its README in the metadata.
README_NAMES = "README.md", "METADATA"
INSTALL = re.compile(
    r"\b(?:(?:pip3?|pipx|uv|poetry|npm|pnpm|yarn|bun|cargo|go)(?: tool)? (?:install|i|add|get)"
    r"|npx|uvx) ([^\n#;&|]*)"
)
# These options, and a file's name or path, keep an installer away from the registry.
LOCAL_OPTIONS = {"--git", "--path", "--no-index"}
LOCAL_FILE = re.compile(r"^[.~/$]|^file:|^path/|\.(whl|tgz|tar\.gz)$")
PAGE = re.compile(r"[\w-]+(/[\w-]+)+\.md")


def read_package(path: Path) -> tuple[set[str], dict[str, str]]:
    """Returns the names of its files and directories, and the text of its READMEs."""
    names, readmes = [], {}
    if path.suffix == ".whl":
        with zipfile.ZipFile(path) as wheel:
            names = wheel.namelist()
            readmes = {it: wheel.read(it) for it in names if posixpath.basename(it) in README_NAMES}
    else:
        with tarfile.open(path) as archive:
            for entry in archive:
                names.append(entry.name)
                is_readme = posixpath.basename(entry.name) in README_NAMES
                if is_readme and (file := archive.extractfile(entry)):
                    readmes[entry.name] = file.read()
    directories = {str(parent) for name in names for parent in PurePosixPath(name).parents}
    return {*names, *directories}, {name: text.decode() for name, text in readmes.items()}


def tokens(text: str) -> Iterator[Token]:
    for block in MarkdownIt().enable("table").parse(text):
        yield block
        yield from block.children or []


def unpublished(code: str) -> Iterator[str]:
    """Yields the commands that ask a registry for one of Seatgrid's packages."""
    for command in INSTALL.finditer(code.replace("\\\n", " ")):
        words = [word.strip("'\"") for word in command[1].split()]
        from_registry = [word for word in words if not LOCAL_FILE.search(word)]
        if LOCAL_OPTIONS.isdisjoint(words) and any("seatgrid" in word for word in from_registry):
            yield command[0].strip()


def problems(name: str, text: str, files: set[str]) -> Iterator[str]:
    directory = posixpath.dirname(name)
    for token in tokens(text):
        url = urlsplit(str(token.attrGet("href") or token.attrGet("src") or ""))
        target = posixpath.normpath(posixpath.join(directory, unquote(url.path)))
        if url.path and not (url.scheme or url.netloc) and target not in files:
            yield f"the link {url.geturl()} leaves the package"
        if token.type in ("fence", "code_block", "code_inline"):
            yield from (f"`{it}` needs a published package" for it in unpublished(token.content))
        # In place of a link, a README names the page by its path in the repository.
        is_page = token.type == "code_inline" and PAGE.fullmatch(token.content)
        if is_page and not (ROOT / token.content).exists():
            yield f"the repository has no {token.content}"


def main() -> None:
    found, count = [], 0
    for package in map(Path, sys.argv[1:]):
        files, readmes = read_package(package)
        count += len(readmes)
        for name, text in readmes.items():
            found += [f"{package.name}: {name}: {it}" for it in problems(name, text, files)]
    if found or not count:
        sys.exit("\n".join(found) or "error: these packages have no README")
    print(f"ok      {count} READMEs in {len(sys.argv) - 1} packages")


if __name__ == "__main__":
    main()
