//! Size limits for layouts.

/// Maximum file size. Fits 200,000 individually listed seats.
pub const MAX_FILE_BYTES: u64 = 64 * 1024 * 1024;

/// Maximum numbered seats, about twice a very large stadium.
pub const MAX_SEATS: usize = 200_000;

/// Maximum seats and gaps combined. Bounds the memory that a pattern of gaps can allocate.
pub const MAX_PLACES: usize = 2 * MAX_SEATS;

/// Maximum rows. Allows one seat per row.
pub const MAX_ROWS: usize = MAX_SEATS;

/// Maximum places per row, including gaps.
pub const MAX_PLACES_PER_ROW: usize = 4_096;

/// Maximum zones.
pub const MAX_ZONES: usize = 1_024;

/// Maximum capacity of a general-admission zone.
pub const MAX_CAPACITY: u32 = 1_000_000;

/// Maximum seats in a unit, such as a table or compartment.
pub const MAX_UNIT_SEATS: usize = 32;

/// Longest seat name in bytes; the shortest is one byte.
pub const MAX_SEAT_NAME_BYTES: usize = 32;

/// Longest zone name in bytes.
pub const MAX_ZONE_NAME_BYTES: usize = 64;

/// Longest name of a row, or of a deck, coach or section, in bytes.
pub const MAX_ROW_NAME_BYTES: usize = 64;

/// Longest name of a layout in bytes.
pub const MAX_LAYOUT_NAME_BYTES: usize = 128;

/// Maximum columns of a seat list.
pub const MAX_COLUMNS: usize = 500;

/// Longest column mapping of a seat list in bytes.
pub const MAX_MAPPING_BYTES: usize = 16 * 1024;

/// Longest label of a seat, row, deck or shape in bytes.
pub(super) const MAX_DISPLAY_LABEL_BYTES: usize = 64;

/// Largest magnitude of a coordinate or length, in plan units.
pub(super) const MAX_COORDINATE: f64 = 1_000_000.0;

/// Maximum points of an outline or shape.
pub(super) const MAX_POLYGON_POINTS: usize = 1_000;

/// Maximum shapes, including tables.
pub(super) const MAX_SHAPES: usize = 10_000;

/// Maximum decks of a layout with geometry.
pub(super) const MAX_SECTIONS: usize = 256;

/// Maximum size of the encoded geometry.
pub(super) const MAX_GEOMETRY_BYTES: usize = 3 << 20;

/// Maximum values in a JSON file, which bounds its size in memory. A pretix seat has nine.
pub(super) const MAX_VALUES: usize = 10 * MAX_SEATS;

/// Longest seat name template, and longest value that is inserted into one, in bytes.
pub(super) const MAX_LABEL_BYTES: usize = 256;

/// Longest string that is interpreted, in bytes. Fits the pattern of the longest row.
pub(super) const MAX_STRING_BYTES: usize = 2 * MAX_PLACES_PER_ROW * MAX_SEAT_NAME_BYTES;

/// Longest line of a drawing in bytes. Fits a list of all seats.
pub(super) const MAX_LINE_BYTES: usize = MAX_SEATS * (MAX_SEAT_NAME_BYTES + 2);

// Seats store their zone index as a `u16`.
const _: () = assert!(MAX_ZONES <= u16::MAX as usize);
const _: () = assert!(MAX_SEATS <= MAX_PLACES && MAX_PLACES_PER_ROW <= MAX_PLACES);
