//! Finds the headings of a seat list and the meaning of each column.

use super::cells::{attribute, is_among, keyword};
use super::records::cells;
use crate::layout::attribute::Attribute;
use crate::layout::limits::{MAX_LAYOUT_NAME_BYTES, MAX_STRING_BYTES};

/// The header must be within this many lines that are not blank.
const HEADER_LINES: usize = 20;

const DELIMITERS: [u8; 3] = [b',', b';', b'\t'];

// The headings of each column as keywords, the preferred one first.
const SECTION: &str = "section sectionname block deck coach";
const OTHER_SECTION: &str = "sec sect sector area level car carriage bereich wagen secteur rang";
const ROW: &str = "row rownumber rowno rowname rowlabel";
const OTHER_ROW: &str = "rownum rownr rowletter reihe rangée rang fila rij table tablenumber tisch";
const SEAT: &str = "seat seatnumber seatno seatlabel";
const OTHER_SEAT: &str = "seatnum seatnr firstseat fromseat seatfrom startseat seatnumbers platz \
    platznummer platznr sitz sitzplatz siège place asiento posto stoel from von seats";
const LAST_SEAT: &str = "lastseat toseat seatto endseat to bis";
/// Headings that name the first and the last seat only if both are present.
const RANGE_ENDS: &str = "start-end first-last begin-end seatstart-seatend startnumber-endnumber \
    anfang-ende début-fin de-à desde-hasta da-a van-tot";
const ZONE: &str = "zone zonename category pricezone pricecategory pricelevel priceband pricetier \
    pricecode seatcategory seatclass class kategorie preiskategorie preisgruppe klasse catégorie \
    categoría categoria zona";
/// Those of [`ZONE`] that release 0.2.0 read.
const LEGACY_ZONE: &str = "zone zonename category pricezone pricecategory";
const CAPACITY: &str = "capacity standingplaces places quantity qty kapazität anzahl capacité";
const ATTRIBUTES: &str = "attributes features seattype type";

/// The release whose rules apply. A stored file keeps the seats that its release read.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Release {
    /// Reads a cell such as `-` or `aisle` as a seat.
    V0_2,
    /// Reads `1 à 12` as one seat, and `Total capacity` as a standing area.
    V0_3,
    Current,
}

/// The header line of a seat list, with the indexes of the columns that are used.
#[derive(Clone)]
pub(super) struct Header<'a> {
    /// The text from the header line on.
    pub(super) table: &'a str,
    pub(super) line: u32,
    pub(super) title: Option<String>,
    /// The lines above it that have other text than the title.
    pub(super) unused_lines: Vec<u32>,
    pub(super) delimiter: u8,
    pub(super) headings: Vec<String>,
    pub(super) section: Option<usize>,
    pub(super) row: usize,
    pub(super) seat: usize,
    pub(super) last_seat: Option<usize>,
    pub(super) zone: Option<usize>,
    pub(super) capacity: Option<usize>,
    pub(super) rank: Option<usize>,
    /// The columns with attributes, each with the one that a `yes` stands for.
    pub(super) attributes: Vec<(usize, Option<Attribute>)>,
    /// Whether the seat's heading is one of [`RANGE_ENDS`].
    pub(super) has_range_ends: bool,
    pub(super) release: Release,
}

impl<'a> Header<'a> {
    /// Looks for a line with the headings of a row and a seat.
    pub(super) fn find(text: &'a str) -> Option<Self> {
        let mut offset = 0;
        let mut above = Vec::new();
        for (number, line) in (1..).zip(text.split_inclusive('\n')) {
            let table = &text[offset..];
            offset += line.len();
            if line.chars().all(|it| it.is_whitespace() || matches!(it, ',' | ';' | '"')) {
                continue;
            }
            if above.len() == HEADER_LINES || line.len() > MAX_STRING_BYTES {
                break;
            }
            let parse = |delimiter| Self::new(table, number, delimiter, cells(line, delimiter));
            if let Some(mut header) = DELIMITERS.into_iter().find_map(parse) {
                above.into_iter().for_each(|(number, line)| header.read_title(number, line));
                return Some(header);
            }
            above.push((number, line));
        }
        None
    }

    fn new(table: &'a str, line: u32, delimiter: u8, headings: Vec<String>) -> Option<Self> {
        let keywords = Vec::from_iter(headings.iter().map(|heading| keyword(heading)));
        let column = |names: &str| {
            names.split(' ').find_map(|name| keywords.iter().position(|it| it == name))
        };
        let row = column(ROW).or(column(OTHER_ROW))?;
        let named_seat = column(SEAT).or(column(OTHER_SEAT));
        let (seat, last_seat) = if let Some(seat) = named_seat {
            (seat, column(LAST_SEAT).filter(|last| *last == seat + 1))
        } else {
            let mut pairs = RANGE_ENDS.split(' ').filter_map(|pair| pair.split_once('-'));
            pairs.find_map(|(first, last)| Some((column(first)?, Some(column(last)?))))?
        };
        let mut attributes = Vec::from_iter(column(ATTRIBUTES).map(|column| (column, None)));
        for (column, found) in keywords.iter().map(|it| attribute(it)).enumerate() {
            if found.is_some() && attributes.iter().all(|(_, known)| *known != found) {
                attributes.push((column, found));
            }
        }
        Some(Self {
            table,
            line,
            title: None,
            unused_lines: Vec::new(),
            delimiter,
            headings,
            section: column(SECTION).or(column(OTHER_SECTION)).filter(|it| *it != row),
            row,
            seat,
            last_seat,
            zone: column(ZONE),
            capacity: column(CAPACITY),
            rank: column("rank"),
            attributes,
            has_range_ends: named_seat.is_none(),
            release: Release::Current,
        })
    }

    /// With only the columns that release 0.2.0 read.
    pub(super) fn legacy(self) -> Self {
        let is = |column: usize, names| is_among(names, &keyword(&self.headings[column]));
        let section = self.section.filter(|it| is(*it, SECTION));
        let zone = self.zone.filter(|it| is(*it, LEGACY_ZONE));
        let release = Release::V0_2;
        Self {
            section,
            zone,
            last_seat: Default::default(),
            capacity: Default::default(),
            rank: Default::default(),
            attributes: Default::default(),
            release,
            ..self
        }
    }

    /// The title is the first cell above the header. Excel reads `sep=;` as the delimiter.
    fn read_title(&mut self, number: u32, line: &str) {
        for cell in cells(line, self.delimiter) {
            let cell = cell.replace(char::is_control, " ");
            let cell = cell[..cell.floor_char_boundary(MAX_LAYOUT_NAME_BYTES)].trim();
            if cell.is_empty() || cell.starts_with("sep=") {
                continue;
            }
            if self.title.is_some() {
                return self.unused_lines.push(number);
            }
            self.title = Some(cell.to_owned());
        }
    }

    /// A section column that is used only if the list is invalid without it. Earlier releases read
    /// such lists without the column, and their seats must keep their names.
    pub(super) fn optional_section(&self) -> Option<usize> {
        let is = |column: usize, names| is_among(names, &keyword(&self.headings[column]));
        self.section.filter(|it| is(*it, OTHER_SECTION) && is(self.row, ROW) && is(self.seat, SEAT))
    }

    /// A zone column that is also the section if the list is invalid otherwise. Halls that publish
    /// `zone,row,start,end` call their sections zones, and start each with the same row.
    pub(super) fn zone_as_section(&self) -> Option<usize> {
        let zone = self.zone.filter(|it| is_among("zone zona", &keyword(&self.headings[*it])));
        zone.filter(|_| self.has_range_ends && self.section.is_none())
    }

    pub(super) fn used_columns(&self) -> Vec<usize> {
        let optional = [self.section, self.last_seat, self.zone, self.capacity, self.rank];
        let attributes = self.attributes.iter().map(|(column, _)| *column);
        optional.into_iter().flatten().chain([self.row, self.seat]).chain(attributes).collect()
    }
}
