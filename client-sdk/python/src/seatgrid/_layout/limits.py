"""The largest allowed sizes. A test compares them with those of the Rust SDK."""

FILE_BYTES = 64 << 20
SEATS = 200_000
#: Seats and gaps.
PLACES = 2 * SEATS
ROWS = SEATS
PLACES_PER_ROW = 4096
ZONES = 1024
CAPACITY = 1_000_000
UNIT_SEATS = 32
SEAT_NAME_BYTES = 32
ZONE_NAME_BYTES = 64
ROW_NAME_BYTES = 64
LAYOUT_NAME_BYTES = 128
#: Values in a JSON file.
VALUES = 10 * SEATS
#: A seat name template, or a value that is inserted into one.
LABEL_BYTES = 256
STRING_BYTES = 2 * PLACES_PER_ROW * SEAT_NAME_BYTES
LINE_BYTES = SEATS * (SEAT_NAME_BYTES + 2)
RANK = 65_535
#: The label of a seat, row, deck or shape.
DISPLAY_LABEL_BYTES = 64
#: The magnitude of a coordinate or length, in plan units.
COORDINATE = 1_000_000
POLYGON_POINTS = 1000
#: Including tables.
SHAPES = 10_000
#: The decks of a layout with geometry.
SECTIONS = 256
GEOMETRY_BYTES = 3 << 20
