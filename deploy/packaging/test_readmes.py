"""The check of the packages' READMEs finds what it should."""

import pytest

from check_readmes import problems

FILES = {"package/README.md", "package/docs", "package/docs/a.md"}


@pytest.mark.parametrize(
    "text",
    [
        "[feed](../docs/booking/feed.md)",
        "![plan](plan.png)",
        "| a |\n|---|\n| [feed][1] |\n\n[1]: docs/b.md#top",
        "See `docs/MISSING.md`.",
        "Run `pip install seatgrid`.",
        "```sh\nnpm ci && npm install --save-dev \\\n  seatgrid-picker\n```",
        "    cargo add seatgrid-client-sdk",
        "`pip install ./other.whl 'seatgrid-bin>=0.3'`",
        "`npx seatgrid dev`",
        "`go get example.com/seatgrid/go`",
    ],
)
def test_a_broken_readme_is_reported(text: str) -> None:
    assert len(list(problems("package/README.md", text, FILES))) == 1


def test_files_other_packages_and_inner_links_pass() -> None:
    text = """[a](docs/a.md#top) [b](#top) [c](https://example.com/c) `docs/booking/feed.md`
    `pip install pytest ./seatgrid-*.whl` `npm install path/to/seatgrid-0.6.0.tgz`
    `cargo install --git "file://$PWD" seatgrid-cli` `npm ci && seatgrid dev`"""
    assert list(problems("package/README.md", text, FILES)) == []
