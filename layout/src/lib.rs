//! Parses layout files for coaches, trains and halls.
//!
//! See `docs/booking/layouts.md` and the samples in `samples/layouts/`. The format is detected from
//! the content:
//!
//! - Seatgrid JSON, with row patterns such as `{"from": 1, "to": 12, "pattern": "AB_CD"}`;
//! - a text drawing, with rows such as `1A 1B _ 1C 1D`;
//! - a pretix seating plan, recognized by its `categories` key;
//! - a seat list saved from a spreadsheet, with the columns section, row, seat and zone, or
//!   with any others and a mapping: see [`LayoutDocument::read_mapped`].
//!
//! Each yields a [`LayoutDocument`], which is a [`Layout`] and its geometry, or a [`LayoutError`]
//! with the location and the expected value. [`plan`] draws a document.
//!
//! The nodes read the files that requests carry with this crate. The Rust SDK exports it as
//! `seatgrid_client_sdk::layout`.
//!
//! ```
//! use seatgrid_layout::LayoutDocument;
//!
//! let coach = LayoutDocument::parse(
//!     "coach.json",
//!     r#"{
//!         "name": "Small coach",
//!         "zones": [{"name": "Standard"}],
//!         "rows": {"from": 1, "to": 12, "pattern": "AB_CD"}
//!     }"#,
//! )?;
//! assert_eq!(coach.layout.seat_count(), 48);
//! # Ok::<(), seatgrid_layout::LayoutError>(())
//! ```

#![warn(missing_docs)]
#![cfg_attr(test, allow(clippy::unwrap_used))]

mod attribute;
mod builder;
mod cursor;
mod document;
mod error;
mod focal_point;
mod frame;
mod geometry;
mod geometry_keys;
mod grid;
mod json;
pub mod limits;
mod model;
mod native;
mod pattern;
mod placement;
pub mod plan;
mod pretix;
mod pretix_geometry;
mod render;
mod row_geometry;
mod rows;
mod scope;
mod seat_list;
mod text;
mod wire;

use std::path::Path;

pub use self::attribute::{Attribute, Attributes};
pub use self::document::LayoutDocument;
pub use self::error::{DuplicateSeat, LayoutError, Location, Problem};
#[doc(hidden)]
pub use self::json::without_comments as json_without_comments;
pub use self::model::{Layout, Row, Seat, Zone, ZoneKind};
pub use self::seat_list::{ListColumn, OpenMapping};
pub use self::wire::{attribute_bits, attribute_names, layout_seats, wire_layout};

impl Layout {
    /// Reads a layout file without its geometry and warnings. [`LayoutDocument::read`] keeps them.
    ///
    /// # Errors
    /// Fails if the file cannot be read or is not a valid layout.
    pub fn read(path: impl AsRef<Path>) -> Result<Self, LayoutError> {
        Ok(LayoutDocument::read(path)?.layout)
    }

    /// Parses a layout without its geometry and warnings. [`LayoutDocument::parse`] keeps them.
    ///
    /// # Errors
    /// Fails if the text is not a valid layout. `file` is used only in the error's message.
    pub fn parse(file: &str, text: &str) -> Result<Self, LayoutError> {
        Ok(LayoutDocument::parse(file, text)?.layout)
    }

    /// Like [`Self::parse`], but stops expanding rows once they exceed `max_seats` numbered seats.
    ///
    /// # Errors
    /// Too many seats give [`Problem::OutOfRange`] for `"seats"`.
    pub fn parse_limited(file: &str, text: &str, max_seats: usize) -> Result<Self, LayoutError> {
        Ok(LayoutDocument::parse_limited(file, text, max_seats)?.layout)
    }
}
