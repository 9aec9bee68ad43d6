"""Reads typed values from a JSON document, and tracks their paths for errors."""

import json
import math
import re
from collections.abc import Collection, Iterator
from dataclasses import dataclass

from seatgrid._layout import limits
from seatgrid._layout.problem import JsonPath, ParseError, check_count, to_integer, unknown

_NUMBER = re.compile(r"\s*+[+-]?(\d++\.?\d*+|\.\d++)([eE][+-]?\d++)?\s*", re.ASCII)


@dataclass(slots=True)
class Cursor:
    value: object
    path: JsonPath = ()

    def error(self, reason: str) -> ParseError:
        return ParseError(reason, self.path)

    def expected(self, allowed: str) -> ParseError:
        kinds: dict[type, str] = {list: "a list", dict: "an object"}
        found = kinds.get(type(self.value)) or json.dumps(self.value)
        return self.error(f"found {found}, expected {allowed}")

    def members(self) -> list[tuple[str, "Cursor"]]:
        if not isinstance(self.value, dict):
            raise self.expected("an object")
        return [(key, Cursor(value, (*self.path, key))) for key, value in self.value.items()]

    def only(self, allowed: Collection[str]) -> None:
        for key, member in self.members():
            if key not in allowed:
                raise unknown("key", key, allowed, member.path)

    def get(self, *keys: str) -> "Cursor | None":
        """The member with one of these mutually exclusive keys."""
        members = self.value if isinstance(self.value, dict) else {}
        found = [key for key in keys if key in members]
        if len(found) > 1:
            raise self.error(f"`{found[0]}` and `{found[1]}` are mutually exclusive")
        return Cursor(members[found[0]], (*self.path, found[0])) if found else None

    def exclusive(self, key: str, other: str) -> None:
        """Raises if the object has both keys."""
        self.get(key, other)

    def need(self, *keys: str) -> "Cursor":
        if (member := self.get(*keys)) is None:
            raise self.error(f"`{'` or `'.join(keys)}` is missing")
        return member

    def items(self) -> Iterator["Cursor"]:
        if not isinstance(self.value, list):
            raise self.expected("a list")
        check_count("items in the list", len(self.value), limits.PLACES, self.path)
        return (Cursor(item, (*self.path, index)) for index, item in enumerate(self.value))

    def text(self, limit: int = limits.STRING_BYTES) -> str:
        if not isinstance(self.value, str):
            raise self.expected("a string")
        check_count("bytes in the string", len(self.value.encode()), limit, self.path)
        return self.value

    def label(self) -> str:
        """A string or an integer, so that `"row": 13` equals `"row": "13"`."""
        if type(self.value) not in (int, str):
            raise self.expected("a string or an integer")
        return self.text(limits.LABEL_BYTES) if isinstance(self.value, str) else str(self.value)

    def labels(self) -> list[str]:
        return [item.label() for item in self.items()]

    def integer(self, low: int, high: int) -> int:
        if type(self.value) not in (int, str):
            raise self.expected("an integer")
        return to_integer(str(self.path[-1]), self.label(), low, high, self.path)

    def number(self) -> float:
        if (number := self.as_number()) is None:
            raise self.expected("a number")
        return number

    def as_number(self) -> float | None:
        text = str(self.value) if isinstance(self.value, int | float | str) else ""
        return float(text) if _NUMBER.fullmatch(text) and math.isfinite(float(text)) else None
