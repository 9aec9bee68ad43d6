"""JSON with comments and trailing commas, and the location of a value in it."""

import json
import math
import re
from collections import Counter

from seatgrid._layout import limits
from seatgrid._layout.problem import JsonPath, ParseError, check_count

# Unterminated strings and comments also match, so that no text is scanned twice.
_STRING = r'"(?:[^"\\]++|\\.)*+"?'
_COMMENT = re.compile(rf"{_STRING}|((?://|#)[^\n]*|/\*.*?\*/)|/\*.*", re.DOTALL)
_TRAILING_COMMA = re.compile(rf"{_STRING}|(,)(?=\s*+[]}}])", re.DOTALL)
_VALUE_OR_KEY = re.compile(rf'{_STRING}(\s*+:)?|[\[{{]|[^\s,:"\[\]{{}}]+', re.DOTALL)
_SURROGATE = re.compile(r"\\u[dD][89a-fA-F]")
_SEPARATORS = re.compile(r"[\s,:]*")


def without_comments(text: str) -> str:
    """Replaces comments and trailing commas with spaces, so that locations stay valid."""

    def blank(match: re.Match[str]) -> str:
        return "\n".join(" " * len(it) for it in match[1].split("\n")) if match[1] else match[0]

    return _TRAILING_COMMA.sub(blank, _COMMENT.sub(blank, text))


def parse(text: str) -> object:
    # Each value but the first follows one of these characters.
    if sum(map(text.count, ",[{")) >= limits.VALUES:
        values = (token for token in _VALUE_OR_KEY.finditer(text) if not token[1])
        for count, _ in enumerate(values, 1):
            check_count("JSON values", count, limits.VALUES, None)
    try:
        value = json.loads(
            text,
            object_pairs_hook=_object,
            parse_int=lambda digits: int(digits) if len(digits) < 20 else _number(digits),
            parse_float=_number,
            parse_constant=_number,
        )
        if _SURROGATE.search(text):
            json.dumps(value, ensure_ascii=False).encode()
    except UnicodeEncodeError:
        raise ParseError("is not valid JSON: a string has an unpaired surrogate") from None
    except json.JSONDecodeError as error:
        reason = f"is not valid JSON: {error.msg.removesuffix(' at')}"
        raise ParseError(reason, error.lineno, error.colno) from None
    except RecursionError:
        raise ParseError("the JSON is nested too deeply") from None
    return value


def _object(members: list[tuple[str, object]]) -> dict[str, object]:
    check_count("members of an object", len(members), limits.PLACES, None)
    if len(unique := dict(members)) < len(members):
        [(key, _)] = Counter(key for key, _ in members).most_common(1)
        raise ParseError(f"`{key}` appears twice in one object")
    return unique


def _number(text: str) -> float:
    if not math.isfinite(value := float(text)):
        raise ParseError(f"is not valid JSON: the number {text} is out of range")
    # Spreadsheets and scripts write 1 as 1.0.
    return int(value) if value.is_integer() and abs(value) < 1e15 else value


def locate(text: str, path: JsonPath) -> tuple[int, int]:
    """The line and column of a value in a document that `parse` has accepted."""
    decoder = json.JSONDecoder()

    def skip_separators(at: int) -> int:
        return next(_SEPARATORS.finditer(text, at)).end()

    def read(at: int) -> tuple[object, int]:
        value, end = decoder.raw_decode(text, at)
        return value, skip_separators(end)

    at = skip_separators(0)
    for step in path:
        at = skip_separators(at + 1)
        if isinstance(step, int):
            for _ in range(step):
                _, at = read(at)
        else:
            key, at = read(at)
            while key != step:
                key, at = read(read(at)[1])
    return text.count("\n", 0, at) + 1, at - text.rfind("\n", 0, at)
