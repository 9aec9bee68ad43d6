"""What the groups of the asyncio client's methods share."""

import functools
from collections.abc import Callable, Coroutine
from typing import Any, TypeVar, cast

from seatgrid._arguments import checked
from seatgrid._session import Session

F = TypeVar("F", bound=Callable[..., Coroutine[Any, Any, Any]])


class AsyncBase:
    _session: Session


def one_call(method: F) -> F:
    """Checks a method's arguments, and lets `close` wait for all of its steps."""
    run = checked(method)

    @functools.wraps(method)
    async def admitted(self: AsyncBase, /, *args: object, **kwargs: object) -> object:
        with self._session.admitted():
            return await run(self, *args, **kwargs)

    return cast(F, admitted)
