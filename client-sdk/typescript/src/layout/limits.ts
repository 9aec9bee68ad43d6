// The size limits of layout files, as in `docs/booking/layouts.md`.

export const MAX_FILE_BYTES = 64 << 20;
export const MAX_SEATS = 200_000;
/** Seats and gaps combined. Also bounds the items of one JSON list or object. */
export const MAX_PLACES = 2 * MAX_SEATS;
export const MAX_ROWS = MAX_SEATS;
export const MAX_PLACES_PER_ROW = 4_096;
export const MAX_ZONES = 1_024;
export const MAX_CAPACITY = 1_000_000;
export const MAX_RANK = 65_535;
export const MAX_UNIT_SEATS = 32;

export const MAX_SEAT_NAME_BYTES = 32;
export const MAX_ZONE_NAME_BYTES = 64;
/** Also for the name of a deck. */
export const MAX_ROW_NAME_BYTES = 64;
export const MAX_LAYOUT_NAME_BYTES = 128;

/** The values of a JSON file, and how deeply they nest. */
export const MAX_VALUES = 10 * MAX_SEATS;
export const MAX_DEPTH = 127;
/** A seat name template, or a value that is inserted into one. */
export const MAX_LABEL_BYTES = 256;
/** Fits the pattern of the longest row. */
export const MAX_STRING_BYTES = 2 * MAX_PLACES_PER_ROW * MAX_SEAT_NAME_BYTES;
/** Fits a list of all seats in a drawing. */
export const MAX_LINE_BYTES = MAX_SEATS * (MAX_SEAT_NAME_BYTES + 2);

/** The label of a seat, row, deck or shape. */
export const MAX_DISPLAY_LABEL_BYTES = 64;
/** The magnitude of a coordinate or length, in plan units. */
export const MAX_COORDINATE = 1_000_000;
export const MAX_POLYGON_POINTS = 1_000;
/** Including tables. */
export const MAX_SHAPES = 10_000;
/** The decks of a layout with geometry. */
export const MAX_SECTIONS = 256;
export const MAX_GEOMETRY_BYTES = 3 << 20;
