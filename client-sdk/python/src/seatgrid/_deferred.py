"""Fields of a result that are converted from protobuf when they are first read.

Parsing a response is fast, but building a Python object for each of its items is not. A converter
therefore passes `defer(...)` for a large field, and the class lists that field in `@deferrable`.

Callers cannot see this. The result has its public class, and the field reads as an ordinary tuple,
dict or dataclass. Equality, hashing, `repr`, pickling, copying and `dataclasses` all read fields as
attributes, so they get the converted value too.
"""

from collections.abc import Callable, Sequence
from functools import partial
from types import MemberDescriptorType
from typing import TypeVar, cast

T = TypeVar("T")
M = TypeVar("M")


class _Deferred:
    __slots__ = ("_convert", "_results")

    def __init__(self, convert: Callable[[], object]) -> None:
        self._convert = convert
        self._results: list[object] = []

    def result(self) -> object:
        # Threads that read at the same time each convert, and all get the first result. A lock
        # could stay held in a forked child, or block a signal handler forever.
        self._results.append(self._convert())
        return self._results[0]


def defer(convert: Callable[[M], T], source: M) -> T:
    """Stands for `convert(source)` as the value of a `deferrable` field, and nowhere else.

    A protobuf `source` keeps its whole response in memory until the field is read.
    """
    return cast(T, _Deferred(partial(convert, source)))


def defer_each(convert: Callable[[M], T], items: Sequence[M]) -> tuple[T, ...]:
    """Like `defer`, for a tuple of converted items."""
    if not items:
        return ()
    return defer(lambda source: tuple(map(convert, source)), items)


def deferrable(*names: str) -> Callable[[type[T]], type[T]]:
    """Lets these fields of a dataclass with slots take a value from `defer`."""

    def decorate(cls: type[T]) -> type[T]:
        for name in names:
            setattr(cls, name, _converting_property(vars(cls)[name]))
        return cls

    return decorate


def _converting_property(slot: MemberDescriptorType) -> property:
    get_value, set_value = slot.__get__, slot.__set__

    def read(instance: object) -> object:
        value = get_value(instance)
        if type(value) is _Deferred:
            value = value.result()
            set_value(instance, value)
        return value

    # The `__setattr__` of a frozen class refuses an assignment before it reaches this setter.
    return property(read, set_value)
