"""Lists that a node returns in pages."""

import copy
from collections.abc import AsyncIterator, Callable, Coroutine, Iterable
from typing import Any, Generic, TypeVar

from google.protobuf.message import Message

from seatgrid._session import Session
from seatgrid._transport import Method

T = TypeVar("T")
R = TypeVar("R", bound=Message)

_PAGE_SIZE = 1000


class AsyncPages(Generic[T]):
    """Iterates over a list. It reads each page and converts each item when that is needed."""

    def __init__(
        self, fetch: Callable[[str], Coroutine[Any, Any, tuple[Iterable[T], str]]]
    ) -> None:
        #: Takes a page token, and returns the page and the next token.
        self._fetch = fetch

    async def __aiter__(self) -> AsyncIterator[T]:
        token = None
        while token != "":
            page, token = await self._fetch(token or "")
            for item in page:
                yield item


def pages(
    session: Session,
    target: str | int,
    method: Method[R],
    filters: Message,
    items: Callable[[R], Iterable[T]],
) -> AsyncPages[T]:
    async def fetch(token: str) -> tuple[Iterable[T], str]:
        request: Any = copy.copy(filters)
        request.page_size, request.page_token = _PAGE_SIZE, token
        with session.admitted():
            page: Any = await session.call(target, method, request, timeout=session.scan_timeout)
        return items(page), page.next_page_token

    return AsyncPages(fetch)
