//! Parses layout files for coaches, trains and halls.
//!
//! See `docs/layout-format.md` and the samples in `samples/layouts/`. The format is detected from
//! the content:
//!
//! - Seatgrid JSON, with row patterns such as `{"from": 1, "to": 12, "pattern": "AB_CD"}`;
//! - a text drawing, with rows such as `1A 1B _ 1C 1D`;
//! - a pretix seating plan, recognized by its `categories` key.
//!
//! Each yields a [`Layout`], or a [`LayoutError`] with the location and the expected value.
//!
//! ```
//! use seatgrid_client_sdk::layout::Layout;
//!
//! let layout = Layout::parse(
//!     "coach.json",
//!     r#"{
//!         "name": "Small coach",
//!         "zones": [{"name": "Standard"}],
//!         "rows": {"from": 1, "to": 12, "pattern": "AB_CD"}
//!     }"#,
//! )?;
//! assert_eq!(layout.seat_count(), 48);
//! # Ok::<(), seatgrid_client_sdk::layout::LayoutError>(())
//! ```

mod attribute;
mod builder;
mod cursor;
mod error;
mod focal_point;
mod json;
pub mod limits;
mod model;
mod native;
mod pattern;
mod pretix;
mod render;
mod row_geometry;
mod rows;
mod scope;
mod text;
pub(crate) mod wire;

use std::borrow::Cow;
use std::fs::File;
use std::io::Read;
use std::path::Path;

pub use self::attribute::{Attribute, Attributes};
pub use self::error::{DuplicateSeat, LayoutError, Location, Problem};
pub use self::model::{Layout, Row, Seat, Zone, ZoneKind};
#[allow(deprecated)]
pub use crate::deprecated::Spot;

use self::builder::Builder;
use self::cursor::Cursor;
use self::limits::{MAX_FILE_BYTES, MAX_SEATS};

impl Layout {
    /// Reads a layout file.
    ///
    /// # Errors
    /// Fails if the file cannot be read or is not a valid layout.
    pub fn read(path: impl AsRef<Path>) -> Result<Self, LayoutError> {
        let path = path.as_ref();
        let file = path.display().to_string();
        let refuse = |problem| refused(&file, Location::default(), problem);
        let mut bytes = Vec::new();
        let opened = File::open(path).map_err(|error| refuse(Problem::Io(error)))?;
        // Read one extra byte to detect an oversized file.
        let read = (&opened).take(MAX_FILE_BYTES + 1).read_to_end(&mut bytes);
        read.map_err(|error| refuse(Problem::Io(error)))?;
        if bytes.len() as u64 > MAX_FILE_BYTES {
            let size = opened.metadata().map_or(0, |metadata| metadata.len());
            return Err(refuse(Problem::FileTooLarge {
                found_bytes: size.max(bytes.len() as u64),
            }));
        }
        let text = String::from_utf8(bytes).map_err(|error| {
            refuse(Problem::NotText { offset: error.utf8_error().valid_up_to() })
        })?;
        Self::parse(&file, &text)
    }

    /// Parses a layout from a string. `file` is used only in error messages.
    ///
    /// # Errors
    /// Fails if the text is not a valid layout.
    pub fn parse(file: &str, text: &str) -> Result<Self, LayoutError> {
        Self::parse_limited(file, text, MAX_SEATS)
    }

    /// Like [`Self::parse`], but stops expanding rows once they exceed `max_seats` numbered seats.
    ///
    /// # Errors
    /// Too many seats give [`Problem::OutOfRange`] for `"seats"`.
    pub fn parse_limited(file: &str, text: &str, max_seats: usize) -> Result<Self, LayoutError> {
        let found_bytes = text.len() as u64;
        if found_bytes > MAX_FILE_BYTES {
            return Err(refused(file, Location::default(), Problem::FileTooLarge { found_bytes }));
        }
        let text = text.strip_prefix('\u{feff}').unwrap_or(text);
        if text.trim().is_empty() {
            return Err(refused(file, Location::default(), Problem::EmptyFile));
        }
        let mut text = Cow::Borrowed(text);
        if !text.contains('\n') && text.contains('\r') {
            text = text.replace('\r', "\n").into();
        }
        let layout = if json::is_json(&text) {
            let root = json::parse(&mut text).map_err(|e| syntax_error(file, &e))?;
            let cursor = Cursor::root(&root);
            let read = if pretix::is_plan(&root) { pretix::read } else { native::read };
            read(&cursor, Builder::new(max_seats))
        } else {
            text::read(&text, Builder::new(max_seats))
        };
        layout.map_err(|error| error.into_error(file, &text))
    }
}

fn refused(file: &str, at: Location, problem: Problem) -> LayoutError {
    LayoutError { file: file.to_owned(), at, problem: Box::new(problem) }
}

fn syntax_error(file: &str, error: &serde_json::Error) -> LayoutError {
    let number = |number: usize| Some(u32::try_from(number).unwrap_or(u32::MAX));
    let at = Location { line: number(error.line()), column: number(error.column()), path: None };
    // Strip serde_json's location suffix, since `LayoutError` prints the location itself.
    let message = error.to_string();
    let message = message.split(" at line ").next().unwrap_or_default().to_owned();
    refused(file, at, Problem::Syntax(message))
}
