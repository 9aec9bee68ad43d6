//! A parsed layout file, and the detection of its format.

use std::borrow::Cow;
use std::fs::File;
use std::io::Read as _;
use std::path::Path;

use proto::pb;

use super::builder::Builder;
use super::cursor::Cursor;
use super::error::{LayoutError, Location, Problem};
use super::limits::{MAX_FILE_BYTES, MAX_SEATS};
use super::model::Layout;
use super::wire::wire_layout;
use super::{json, native, pretix, seat_list, text};

/// The first bytes of a ZIP archive and of an OLE compound file.
const SPREADSHEET_SIGNATURES: [&[u8]; 2] = [b"PK\x03\x04", b"\xd0\xcf\x11\xe0\xa1\xb1\x1a\xe1"];

/// Everything in a layout file: what is sold, and how it is drawn and labelled.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct LayoutDocument {
    /// The zones, rows and seats.
    pub layout: Layout,
    /// Positions, labels and shapes, if the file has any. They refer to the seats, rows and zones
    /// of `layout` by index.
    pub geometry: Option<Box<pb::Geometry>>,
    /// The columns and cells of a seat list that are not used or may be misread, each with its
    /// lines. Show them to the user. They do not count when documents are compared.
    pub warnings: Vec<String>,
}

impl PartialEq for LayoutDocument {
    fn eq(&self, other: &Self) -> bool {
        let Self { layout, geometry, warnings: _ } = self;
        (layout, geometry) == (&other.layout, &other.geometry)
    }
}

impl LayoutDocument {
    /// Reads a layout file.
    ///
    /// # Errors
    /// Fails if the file cannot be read or is not a valid layout.
    pub fn read(path: impl AsRef<Path>) -> Result<Self, LayoutError> {
        Self::read_mapped(path, "")
    }

    /// Like [`Self::read`], with a mapping that says what the columns of a seat list mean, such as
    /// `Wagon=coach, Note=ignore, Status:held=blocked`. See `docs/booking/layout-imports.md`.
    ///
    /// # Errors
    /// A column or value that is still unknown gives [`Problem::OpenMapping`].
    pub fn read_mapped(path: impl AsRef<Path>, columns: &str) -> Result<Self, LayoutError> {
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
        Self::from_bytes_mapped(&file, &bytes, columns)
    }

    /// Parses the content of a file in UTF-8, UTF-16 with a byte order mark, or Windows-1252.
    /// `file` is used only in error messages.
    ///
    /// # Errors
    /// Fails if the content is not a valid layout.
    pub fn from_bytes(file: &str, bytes: &[u8]) -> Result<Self, LayoutError> {
        Self::from_bytes_mapped(file, bytes, "")
    }

    /// Like [`Self::from_bytes`], with the mapping of [`Self::read_mapped`].
    ///
    /// # Errors
    /// Fails if the content is not a valid layout.
    pub fn from_bytes_mapped(file: &str, bytes: &[u8], columns: &str) -> Result<Self, LayoutError> {
        check_file(file, bytes)?;
        let Some(text) = text_encoding::decode(bytes) else {
            let offset = utf8_text_length(bytes);
            return Err(refused(file, Location::default(), Problem::NotText { offset }));
        };
        Self::parse_mapped(file, &text, columns, MAX_SEATS)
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
        Self::parse_mapped(file, text, "", max_seats)
    }

    /// Like [`Self::parse_limited`], with the mapping of [`Self::read_mapped`].
    ///
    /// # Errors
    /// Fails if the text is not a valid layout.
    pub fn parse_mapped(
        file: &str,
        text: &str,
        columns: &str,
        max_seats: usize,
    ) -> Result<Self, LayoutError> {
        check_file(file, text.as_bytes())?;
        let text = normalized(text);
        if text.trim().is_empty() {
            return Err(refused(file, Location::default(), Problem::EmptyFile));
        }
        // A title can make a seat list begin like any other format, so it is tried last.
        match parse_json_or_drawing(file, &text, max_seats) {
            Ok(document) if columns.trim().is_empty() => Ok(document),
            Ok(_) => {
                let found = "a column mapping".into();
                let allowed = "none, because the file is not a seat list";
                Err(refused(file, Location::default(), Problem::WrongType { found, allowed }))
            }
            Err(error) => match seat_list::read(&text, columns, max_seats) {
                Some(list) => list.map_err(|error| error.into_error(file, &text)),
                None => Err(error),
            },
        }
    }

    /// The text to store for a file from which this document was parsed with the mapping `columns`.
    /// [`Self::parse_stored`] and [`Self::parse`] both read it as this document.
    #[must_use]
    pub fn text_to_store(&self, text: &str, columns: &str) -> String {
        let zones = Vec::from_iter(self.layout.zones.iter().map(|zone| zone.name.clone()));
        let is_read_alike =
            || Self::parse_stored(text, self.places(), &zones).is_ok_and(|stored| stored == *self);
        if columns.trim().is_empty() && is_read_alike() {
            return text.to_owned();
        }
        // Even an empty mapping shows that no earlier release stored the file.
        seat_list::with_mapping(&normalized(text), columns)
    }

    /// Parses a file that had this many places and these zones when it was stored. A seat list
    /// keeps them even if the release that stored it read its columns or cells differently.
    /// [`Self::text_to_store`] gives the text for a new file.
    ///
    /// # Errors
    /// As for [`Self::parse`].
    pub fn parse_stored(text: &str, places: u64, zones: &[String]) -> Result<Self, LayoutError> {
        let is_unchanged = |document: &Self| {
            document.places() == places && document.layout.zones.iter().map(|it| &it.name).eq(zones)
        };
        let text = normalized(text);
        if seat_list::has_mapping(&text)
            && let Ok(document) = Self::parse("file", &text)
            && is_unchanged(&document)
        {
            return Ok(document);
        }
        let parsed = parse_json_or_drawing("file", &text, MAX_SEATS).or_else(|error| {
            let list = seat_list::read_as_0_5(&text, MAX_SEATS).ok_or(error)?;
            list.map_err(|error| error.into_error("file", &text))
        });
        if parsed.as_ref().is_ok_and(is_unchanged) {
            return parsed;
        }
        let earlier = seat_list::read_as_0_3(&text, MAX_SEATS).filter(is_unchanged);
        earlier.or_else(|| seat_list::read_as_0_2(&text, MAX_SEATS)).map_or(parsed, Ok)
    }

    fn places(&self) -> u64 {
        self.layout.seat_count() as u64 + self.layout.general_admission_capacity()
    }

    /// Converts the layout and its geometry to protobuf, for opening or updating a trip.
    #[must_use]
    pub fn to_wire(&self) -> pb::Layout {
        pb::Layout { geometry: self.geometry.clone(), ..wire_layout(&self.layout) }
    }
}

fn check_file(file: &str, bytes: &[u8]) -> Result<(), LayoutError> {
    let found_bytes = bytes.len() as u64;
    if found_bytes > MAX_FILE_BYTES {
        return Err(refused(file, Location::default(), Problem::FileTooLarge { found_bytes }));
    }
    if SPREADSHEET_SIGNATURES.iter().any(|signature| bytes.starts_with(signature)) {
        let found = "a spreadsheet (.xlsx, .ods, .xls) or another archive".into();
        let problem = Problem::WrongType { found, allowed: "text; save the sheet as CSV" };
        return Err(refused(file, Location::default(), problem));
    }
    Ok(())
}

/// How many of the first bytes are valid UTF-8 without a NUL.
fn utf8_text_length(bytes: &[u8]) -> usize {
    let valid = bytes.utf8_chunks().next().map_or("", |chunk| chunk.valid());
    valid.find('\0').unwrap_or(valid.len())
}

/// Drops a byte order mark, and converts a text whose lines end in carriage returns alone.
fn normalized(text: &str) -> Cow<'_, str> {
    let text = text.strip_prefix('\u{feff}').unwrap_or(text);
    if !text.contains('\n') && text.contains('\r') {
        text.replace('\r', "\n").into()
    } else {
        text.into()
    }
}

fn parse_json_or_drawing(
    file: &str,
    text: &str,
    max_seats: usize,
) -> Result<LayoutDocument, LayoutError> {
    let mut text = Cow::Borrowed(text);
    let document = if json::is_json(&text) {
        let root = json::parse(&mut text).map_err(|e| syntax_error(file, &e))?;
        let read = if pretix::is_plan(&root) { pretix::read } else { native::read };
        read(&Cursor::root(&root), Builder::new(max_seats))
    } else {
        text::read(&text, Builder::new(max_seats))
    };
    document.map_err(|error| error.into_error(file, &text))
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
