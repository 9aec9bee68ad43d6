"""Runs the independent cases of one scenario at the same time."""

import traceback
from collections.abc import Callable, Iterable
from concurrent.futures import ThreadPoolExecutor

import pytest

#: Most cases wait for a deadline or a commit. With many more clients at once, a driver on a busy
#: machine can exceed its SDK's connect timeout.
THREADS = 6


def check_each(check: Callable[[str], object], names: Iterable[str]) -> None:
    """Fails with the name and the error of every case that has failed."""
    with ThreadPoolExecutor(THREADS) as pool:
        futures = {name: pool.submit(check, name) for name in names}
    assert futures, "there are no cases"
    errors = {name: error for name, it in futures.items() if (error := it.exception())}
    if errors:
        details = [f"--- {name}\n{_describe(error)}" for name, error in errors.items()]
        pytest.fail("\n".join([f"failed: {', '.join(errors)}", *details]), pytrace=False)


def _describe(error: BaseException) -> str:
    frames = traceback.extract_tb(error.__traceback__)
    own = [it for it in frames if "/conformance/" in it.filename]
    return "".join([*traceback.format_list(own), *traceback.format_exception_only(error)])
