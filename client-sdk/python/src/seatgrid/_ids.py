"""Hold and command ids."""

import hashlib
import os
import time
from typing import TypeAlias
from uuid import UUID

from seatgrid._errors import invalid

Id: TypeAlias = UUID | str

_VERSION_AND_VARIANT = 0xF << 76 | 0b11 << 62


def _with_version(bits: int, version: int) -> UUID:
    return UUID(int=bits & ~_VERSION_AND_VARIANT | version << 76 | 0b10 << 62)


def new_id() -> UUID:
    """Generates a hold or command id: a UUIDv7, so ids sort roughly by creation time."""
    return _with_version(time.time_ns() // 1_000_000 << 80 | int.from_bytes(os.urandom(10)), 7)


def part_id(batch: UUID, index: int) -> UUID:
    """The id of a batch's command. The TypeScript SDK derives the same one."""
    digest = hashlib.sha256(f"{batch}/{index}".encode()).digest()
    return _with_version(int.from_bytes(digest[:16]), 8)


def parse_id(field: str, value: Id) -> UUID:
    if isinstance(value, UUID):
        return value
    try:
        return UUID(str(value))
    except ValueError:
        raise invalid(field, f"{value!r} is not a UUID") from None


def id_or_new(field: str, value: Id | None) -> UUID:
    return new_id() if value is None else parse_id(field, value)
