"""Finds the headings of a seat list, and the title above them."""

import re
from dataclasses import dataclass, field, replace

from seatgrid._layout import limits
from seatgrid._layout.problem import cut, one_line
from seatgrid._layout.seat_list.cells import is_among, keyword
from seatgrid._layout.seat_list.columns import OTHER_SECTION, ROW, SEAT, Columns, find_columns
from seatgrid._layout.seat_list.records import cells_of

# The header must be within this many lines that are not blank.
_HEADER_LINES = 20


@dataclass(slots=True, kw_only=True)
class Header:
    """The header line of a seat list."""

    offset: int
    line: int
    title: str = ""
    #: The lines above it that have other text than the title.
    unused_lines: list[int] = field(default_factory=list)
    delimiter: str
    headings: list[str]
    columns: Columns

    def read_title(self, number: int, line: str) -> None:
        """The title is the first cell above the header. Excel reads `sep=;` as the delimiter."""
        for cell in cells_of(line, self.delimiter):
            text = cut(one_line(cell), limits.LAYOUT_NAME_BYTES).strip()
            if not text or text.startswith("sep="):
                continue
            if self.title:
                self.unused_lines.append(number)
                return
            self.title = text

    def optional_section(self) -> str:
        """The heading of a section column that is used only if the list is invalid without it.

        Earlier releases read such lists without the column, and their seats must keep their names.
        """
        columns = self.columns
        is_optional = (
            self.is_headed(columns.section, OTHER_SECTION)
            and self.is_headed(columns.row, ROW)
            and self.is_headed(columns.seat, SEAT)
        )
        return self.heading(columns.section) if is_optional and not columns.is_extended else ""

    def zone_as_section(self) -> str:
        """The heading of a zone column that is also the section if the list is invalid otherwise.

        Halls that publish `zone,row,start,end` call their sections zones, and start each with the
        same row.
        """
        columns = self.columns
        may_be_section = columns.section is None and columns.has_range_ends
        is_zone = self.is_headed(columns.zone, "zone zona")
        return self.heading(columns.zone) if may_be_section and is_zone else ""

    def with_section(self, section: int | None) -> "Header":
        return replace(self, columns=replace(self.columns, section=section))

    def names_seats_like(self, other: "Header") -> bool:
        return self.line == other.line and self.columns.naming() == other.columns.naming()

    def heading(self, column: int | None) -> str:
        return "" if column is None else self.headings[column]

    def is_headed(self, column: int | None, names: str) -> bool:
        return is_among(names, keyword(self.heading(column)))


def find_header(text: str, *, is_extended: bool) -> Header | None:
    """Looks for a line with the headings of a seat list."""
    above: list[tuple[int, str]] = []
    for number, match in enumerate(re.finditer(r".*\n|.+", text), 1):
        if re.fullmatch(r'[\s,;"]*', line := match[0]):
            continue
        if len(above) == _HEADER_LINES or len(line.encode()) > limits.STRING_BYTES:
            break
        for delimiter in ",;\t":
            headings = cells_of(line, delimiter)
            if columns := find_columns(headings, is_extended=is_extended):
                header = Header(
                    offset=match.start(),
                    line=number,
                    delimiter=delimiter,
                    headings=headings,
                    columns=columns,
                )
                for earlier in above:
                    header.read_title(*earlier)
                return header
        above.append((number, line))
    return None
