"""Derives client methods from the functions that implement them."""

import inspect
from collections.abc import Callable
from typing import Any, TypeVar

F = TypeVar("F", bound=Callable[..., Any])


def describe_as(method: F, source: Callable[..., Any]) -> F:
    """Gives a method the name, documentation and parameters of `source`, for `help`."""
    parameters = [it for it in inspect.signature(source).parameters.values() if it.name != "self"]
    own = inspect.Parameter("self", inspect.Parameter.POSITIONAL_ONLY)
    method.__name__ = method.__qualname__ = source.__name__
    method.__doc__ = source.__doc__
    vars(method)["__signature__"] = inspect.Signature([own, *parameters])
    return method
