"""Row patterns and seat name templates."""

import re

from seatgrid._layout import limits
from seatgrid._layout.cursor import Cursor
from seatgrid._layout.problem import check_count, to_integer, unknown

_PLACEHOLDERS = ("deck", "coach", "section", "row", "place", "number")


def place_labels(pattern: Cursor) -> list[str | None]:
    """Expands `AB_CD` or `1..14 _ 15..28`, with `None` for gaps."""
    text, at = pattern.text(), pattern.path
    has_words = re.search(r"\s|\.\.", text)
    if not has_words and (other := re.search(r"\W", text)):
        raise pattern.error(f"has {other[0]!r}; a place is a letter or a digit, a gap is `_`")
    labels: list[str | None] = []
    for word in text.split() if has_words else text:
        if not word.strip("_"):
            labels += [None] * len(word)
        elif ".." in word:
            first, last = (to_integer("range", it, 0, 2**32 - 1, at) for it in word.split("..", 1))
            check_count("places in the range", abs(last - first) + 1, limits.PLACES_PER_ROW, at)
            step = 1 if first <= last else -1
            labels += map(str, range(first, last + step, step))
        else:
            labels.append(word)
        check_count("places in the row", len(labels), limits.PLACES_PER_ROW, at)
    if not labels:
        raise pattern.error("the pattern is empty")
    return labels


def seat_name_format(template: Cursor) -> str:
    """Converts a template to a format string with the fields deck, row, place and number."""
    *parts, rest = re.split(r"\{([^}]*)\}", template.label())
    if "{" in rest or "}" in rest:
        raise template.error("has an unmatched `{` or `}`")
    converted, names = "", set()
    for text, placeholder in zip(parts[::2], parts[1::2], strict=True):
        name, colon, digits = placeholder.partition(":")
        if name not in _PLACEHOLDERS:
            raise unknown("placeholder", name, _PLACEHOLDERS, template.path)
        width = to_integer("width", digits, 0, 9, template.path) if colon else 0
        field = "deck" if name in ("coach", "section") else name
        converted += text.replace("}", "}}") + f"{{{field}:0>{width}}}"
        names.add(name)
    if not names & {"place", "number"}:
        raise template.error("gives all seats in a row the same name; it needs {place} or {number}")
    return f"{converted}{rest}"
