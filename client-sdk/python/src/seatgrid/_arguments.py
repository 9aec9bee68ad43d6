"""Names the argument whose type made a call fail. Calls that succeed are not inspected."""

import functools
import inspect
import reprlib
from collections.abc import Callable, Collection, Iterator, Mapping
from dataclasses import fields, is_dataclass
from types import NoneType, UnionType
from typing import Any, Literal, TypeVar, Union, cast, get_args, get_origin

from seatgrid._enums import Attribute
from seatgrid._errors import InvalidRequestError, invalid

F = TypeVar("F", bound=Callable[..., Any])

_CONVERSION_ERRORS = (AttributeError, TypeError, ValueError)


def checked(function: F) -> F:
    """Replaces a conversion error with an `InvalidRequestError` if an argument explains it."""
    signature = inspect.signature(function)

    def explain(args: tuple[object, ...], kwargs: dict[str, object]) -> None:
        try:
            arguments = signature.bind(*args, **kwargs).arguments
        except TypeError:
            # Python's own error names an unknown or missing argument.
            return
        for name, value in arguments.items():
            if name != "self":
                check(name, value, signature.parameters[name].annotation)

    def call(*args: object, **kwargs: object) -> object:
        try:
            return function(*args, **kwargs)
        except _CONVERSION_ERRORS:
            explain(args, kwargs)
            raise

    async def call_async(*args: object, **kwargs: object) -> object:
        try:
            return await function(*args, **kwargs)
        except _CONVERSION_ERRORS:
            explain(args, kwargs)
            raise

    wrapper = call_async if inspect.iscoroutinefunction(function) else call
    return cast(F, functools.update_wrapper(wrapper, function))


def check(field: str, value: object, annotation: object) -> None:
    """Raises if a value, or any part of it, does not have the annotated type."""
    is_union = get_origin(annotation) in (Union, UnionType)
    options = get_args(annotation) if is_union else (annotation,)
    matching = next((option for option in options if _is_instance(value, option)), None)
    if matching is None:
        raise _mismatch(field, value, options) from None
    for part in _parts(field, value, get_args(matching)):
        check(*part)


def _is_instance(value: object, annotation: object) -> bool:
    kind, parameters = get_origin(annotation) or annotation, get_args(annotation)
    if kind is Literal:
        return value in parameters
    if kind is Attribute:
        return isinstance(value, int) and not value >> 32
    if kind is tuple and ... not in parameters:
        return isinstance(value, tuple | list) and len(value) == len(parameters)
    if isinstance(value, str):
        # Text with a lone surrogate cannot be sent.
        return kind is str and value.encode(errors="replace").decode() == value
    if kind in (float, bool) and isinstance(value, int):
        return True
    return not isinstance(kind, type) or isinstance(value, kind)


def _parts(
    field: str, value: object, parameters: tuple[object, ...]
) -> Iterator[tuple[str, object, object]]:
    if isinstance(value, Mapping) and len(parameters) == 2:
        for key, item in value.items():
            yield field, key, parameters[0]
            yield f"{field}[{key!r}]", item, parameters[1]
    elif isinstance(value, Collection) and parameters and not isinstance(value, str):
        for index, item in enumerate(value):
            yield f"{field}[{index}]", item, parameters[0]
    elif is_dataclass(value) and not parameters:
        for member in fields(value):
            # A layout from a file has none of its fields.
            if hasattr(value, member.name):
                yield f"{field}.{member.name}", getattr(value, member.name), member.type


def _mismatch(field: str, value: object, options: tuple[Any, ...]) -> InvalidRequestError:
    names = (
        str(option).removeprefix("typing.")
        if get_origin(option) in (tuple, Literal)
        else option.__name__
        for option in options
        if option is not NoneType
    )
    return invalid(field, f"{reprlib.repr(value)} is not a valid {' or '.join(names)}")
