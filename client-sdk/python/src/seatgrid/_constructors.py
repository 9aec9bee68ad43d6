"""Faster constructors for the frozen dataclasses that a response has thousands of.

The `__init__` of a frozen dataclass calls `object.__setattr__` for each field, which takes about
half the time of a conversion. Plain assignments are many times faster.
"""

from collections.abc import Callable
from dataclasses import fields
from typing import Any, ParamSpec, TypeVar, cast

P = ParamSpec("P")
T = TypeVar("T")

# Generated like the methods of `dataclasses`, because only a literal assignment is fast.
_SOURCE = """
def new_{name}({parameters}):
    instance = Mutable()
    {assignments}
    instance.__class__ = Frozen
    return instance
"""


def fast_constructor(frozen: Callable[P, T]) -> Callable[P, T]:
    """Returns a function that builds the same instance as the class does, from all of its fields.

    It assigns them to an instance of a mutable subclass, and then gives that the frozen class.
    It applies no defaults, and does not run `__init__`.
    """
    cls = cast(type[Any], frozen)
    mutable_members = {
        "__slots__": (),
        "__init__": object.__init__,
        # Python assigns directly only if the class overrides neither of these.
        "__setattr__": object.__setattr__,
        "__delattr__": object.__delattr__,
    }
    mutable = type(f"_Mutable{cls.__name__}", (cls,), mutable_members)
    names = [it.name for it in fields(cls)]
    source = _SOURCE.format(
        name=cls.__name__,
        parameters=", ".join(names),
        assignments="; ".join(f"instance.{name} = {name}" for name in names),
    )
    namespace: dict[str, Any] = {"Mutable": mutable, "Frozen": cls}
    exec(source, namespace)
    return cast(Callable[P, T], namespace[f"new_{cls.__name__}"])
