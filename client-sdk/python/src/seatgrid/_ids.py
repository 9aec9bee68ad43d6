"""Hold and command ids."""

import hashlib
from typing import TypeAlias
from uuid import UUID

from uuid_utils import reseed_rng
from uuid_utils.compat import uuid7

from seatgrid._errors import invalid

Id: TypeAlias = UUID | str

_VERSION_AND_VARIANT = 0xF << 76 | 0b11 << 62
_VERSION_8 = 8 << 76 | 0b10 << 62


def new_id() -> UUID:
    """Generates a hold or command id: a UUIDv7, so ids sort roughly by creation time."""
    # Servers such as uWSGI fork without Python's hooks. Their workers would otherwise share the
    # state of the library's random generator, and could give two holds one id.
    reseed_rng()
    return uuid7()


def part_id(batch: UUID, index: int) -> UUID:
    """The id of a batch's command. The TypeScript SDK derives the same one."""
    digest = hashlib.sha256(f"{batch}/{index}".encode()).digest()
    return UUID(int=int.from_bytes(digest[:16]) & ~_VERSION_AND_VARIANT | _VERSION_8)


def parse_id(field: str, value: Id) -> UUID:
    if isinstance(value, UUID):
        return value
    try:
        return UUID(str(value))
    except ValueError:
        raise invalid(field, f"{value!r} is not a UUID") from None


def id_or_new(field: str, value: Id | None) -> UUID:
    return new_id() if value is None else parse_id(field, value)
