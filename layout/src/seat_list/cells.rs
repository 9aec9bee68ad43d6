//! The values in the cells of a seat list: numbers, ranges, placeholders and attributes.

use std::borrow::Cow;

use unicode_normalization::UnicodeNormalization as _;

use crate::attribute::Attribute;
use crate::builder::{canonical, check_count};
use crate::cursor::{ParseError, Place};
use crate::error::Problem;
use crate::limits::MAX_PLACES_PER_ROW;

const RANGE_SEPARATORS: [&str; 5] = ["..", "-", "–", "—", " to "];
/// How other languages and typesetters write a range. `1 A 12` may be the name of one seat, so the
/// words are in lower case.
const OTHER_RANGE_SEPARATORS: &str = " a | al | au | bis | tot | t/m | til | till | do | hasta \
    | até | ate\u{301} |à|a\u{300}|до|至|~|〜|～|…|‐|‑|‒|−";
const LIST_SEPARATORS: [char; 10] = ['-', '–', '—', '/', '&', '+', ',', ';', ' ', '\u{a0}'];
const CONJUNCTIONS: &str = "to thru through and bis und";
/// A spreadsheet turns `1-12` into a date such as `12-Jan`.
const MONTHS: &str = "jan feb mar apr may jun jul aug sep oct nov dec mrz mai okt dez";
/// The longest number at an end of a range.
const MAX_DIGITS: usize = 9;
const PLACEHOLDERS: &str = "aisle gangway gap gang stairs pillar empty none n/a nan";
/// As a heading, these may also be the entrance through which a seat is reached.
pub(super) const AISLES: &str = "aisle gang couloir pasillo corridoio gangpad";
/// The keywords of each attribute, in a heading or a cell.
const ATTRIBUTES: [(Attribute, &str); 10] = [
    (
        Attribute::Accessible,
        "accessible accessibility wheelchair wheelchairspace wheelchairplace wheelchairseat \
        wheelchairaccessible ada rollstuhl rollstuhlplatz pmr",
    ),
    (Attribute::Companion, "companion companionseat carer begleitung begleitplatz"),
    (Attribute::LimitedView, "limitedview restrictedview obstructedview"),
    (Attribute::ExtraLegroom, "extralegroom"),
    (Attribute::Aisle, "aisleseat gangplatz"),
    (Attribute::Aisle, AISLES),
    (
        Attribute::Window,
        "window windowseat fenster fensterplatz fenêtre ventana ventanilla finestrino raam",
    ),
    (Attribute::BerthLower, "lowerberth"),
    (Attribute::BerthMiddle, "middleberth"),
    (Attribute::BerthUpper, "upperberth"),
];

/// A cell in lower case, without spaces and punctuation.
pub(super) fn keyword(cell: &str) -> String {
    canonical(cell).chars().filter(|it| it.is_alphanumeric()).flat_map(char::to_lowercase).collect()
}

/// Ignores case and compatibility forms such as full width.
pub(super) fn folded(name: &str) -> String {
    name.nfkc().collect::<String>().to_lowercase()
}

pub(super) fn attribute(keyword: &str) -> Option<Attribute> {
    ATTRIBUTES.iter().find(|(_, words)| is_among(words, keyword)).map(|(found, _)| *found)
}

pub(super) fn number(text: &str) -> Option<u32> {
    text.parse().ok().filter(|_| !text.starts_with('+'))
}

/// Such as `#N/A`, `#REF!` or `###`.
pub(super) fn is_formula_error(cell: &str) -> bool {
    is_among("#n/a #nv", cell) || cell.starts_with('#') && cell.ends_with(['!', '?', '#'])
}

/// Whether a cell is empty or says that there is no seat.
pub(super) fn is_placeholder(cell: &str) -> bool {
    cell.chars().all(|it| "-–—_*?|".contains(it))
        || is_among(PLACEHOLDERS, cell)
        || is_formula_error(cell)
}

pub(super) fn is_range(cell: &str) -> bool {
    Range::parse(cell).is_some()
}

/// Writes a range such as `1 à 12` as `1-12`.
pub(super) fn with_hyphen(cell: &str) -> Cow<'_, str> {
    let ends = OTHER_RANGE_SEPARATORS.split('|').filter_map(|it| cell.split_once(it));
    let mut ranges = ends.map(|(first, last)| format!("{first}-{last}"));
    ranges.find(|it| is_range(it)).map_or(cell.into(), Cow::Owned)
}

/// Whether two numbers have other text between them than in the names `1.5` and `101-B-12`.
pub(super) fn may_be_range(cell: &str) -> bool {
    let is_joiner = |it: char| it.is_ascii_uppercase() || "-./_".contains(it);
    let is_digit = |it| matches!(it, '0'..='9' | '０'..='９');
    cell.trim_matches(|it| !is_digit(it)).contains(|it| !is_digit(it) && !is_joiner(it))
}

/// Refuses a cell that names several rows, coaches or compartments.
pub(super) fn check_single(
    [noun, plural]: [&'static str; 2],
    cell: &str,
    is_range: bool,
    at: &Place,
) -> Result<(), ParseError> {
    if is_range || names_several(cell) {
        let why = format!("looks like several {plural} or a date; expected one {noun} per line");
        return Err(bad_cell(noun, cell, &why, at));
    }
    Ok(())
}

/// A cell without surrounding space. The whole number `12.0` is `12`.
pub(super) fn value(cell: &str) -> &str {
    let cell = cell.trim();
    cell.strip_suffix(".0").filter(|digits| number(digits).is_some()).unwrap_or(cell)
}

/// Divides a name such as `14A`, `C12` or `AA-7` into its row and its label in that row.
pub(super) fn row_and_label(seat: &str) -> Option<(&str, &str)> {
    let is_digit = |it: char| it.is_ascii_digit();
    let starts_with_digit = seat.starts_with(is_digit);
    let end =
        seat.find(|it: char| if starts_with_digit { !is_digit(it) } else { !it.is_alphabetic() })?;
    let (row, rest) = seat.split_at(end);
    let label = rest.strip_prefix(['-', ' ', '_']).unwrap_or(rest);
    let are_letters = |it: &str, max| {
        (1..=max).contains(&it.chars().count()) && it.chars().all(char::is_alphabetic)
    };
    let is_pair = if starts_with_digit {
        are_letters(label, 1)
    } else {
        are_letters(row, 2) && number(label).is_some()
    };
    is_pair.then_some((row, label))
}

/// Whether a name has a digit, and how many words it has.
pub(super) fn form(name: &str) -> (bool, usize) {
    (name.contains(|it: char| it.is_ascii_digit()), name.split_whitespace().count())
}

/// The labels of the seats that a cell names.
pub(super) fn seats(cell: &str, at: &Place) -> Result<Vec<String>, ParseError> {
    if let Some(range) = Range::parse(cell) {
        let count = range.first.abs_diff(range.last) as usize + 1;
        check_count("seats in the range", count, MAX_PLACES_PER_ROW, at)?;
        return Ok(range.labels());
    }
    if names_several(cell) {
        let why = "looks like a list or a date; expected one seat, or a range such as 1-12 or A-F";
        return Err(bad_cell("seat", cell, why, at));
    }
    Ok(vec![cell.to_owned()])
}

pub(super) fn bad_cell(what: &'static str, cell: &str, why: &str, at: &Place) -> ParseError {
    let found = cell.chars().take(80).collect();
    let why = why.to_owned();
    ParseError::new(at.clone(), Problem::BadName { what, found, why })
}

/// Two numbers, or two letters of the same case, in either order.
struct Range {
    first: u32,
    last: u32,
    /// The digits to which numbers are padded. `None` for letters.
    width: Option<usize>,
}

impl Range {
    fn parse(cell: &str) -> Option<Self> {
        let (from, to) = RANGE_SEPARATORS.iter().find_map(|it| cell.split_once(*it))?;
        let from = from.trim_end_matches(' ');
        let to = to.trim_start_matches(' ');
        if let (Some(first), Some(last)) = (range_end(from), range_end(to)) {
            let lowest = if first <= last { from } else { to };
            return Some(Self { first, last, width: Some(lowest.len()) });
        }
        let (&[first], &[last]) = (from.as_bytes(), to.as_bytes()) else { return None };
        let ends = [first, last];
        let are_letters =
            ends.iter().all(u8::is_ascii_uppercase) || ends.iter().all(u8::is_ascii_lowercase);
        are_letters.then_some(Self { first: first.into(), last: last.into(), width: None })
    }

    fn labels(&self) -> Vec<String> {
        let label = |value: u32| match self.width {
            Some(width) => format!("{value:0width$}"),
            None => char::from(value as u8).to_string(),
        };
        if self.first <= self.last {
            (self.first..=self.last).map(label).collect()
        } else {
            (self.last..=self.first).rev().map(label).collect()
        }
    }
}

fn range_end(text: &str) -> Option<u32> {
    let is_plain = text.len() <= MAX_DIGITS && text.bytes().all(|it| it.is_ascii_digit());
    text.parse().ok().filter(|_| is_plain)
}

/// Whether two neighbouring parts are numbers or a date, or all parts are single letters.
fn names_several(cell: &str) -> bool {
    // One dot may be a decimal point.
    let has_dots = cell.matches('.').count() > 1;
    let parts = cell.split(|it: char| LIST_SEPARATORS.contains(&it) || has_dots && it == '.');
    let parts = Vec::from_iter(parts.filter(|it| !it.is_empty() && !is_among(CONJUNCTIONS, it)));
    let is_numeric =
        |part: &&str| part.bytes().any(|it| it.is_ascii_digit()) || is_among(MONTHS, part);
    let is_letter = |part: &&str| matches!(part.as_bytes(), [it] if it.is_ascii_alphabetic());
    parts.windows(2).any(|pair| pair.iter().all(is_numeric))
        || parts.len() > 1 && parts.iter().all(is_letter)
}

pub(super) fn is_among(words: &str, word: &str) -> bool {
    words.split(' ').any(|it| it.eq_ignore_ascii_case(word))
}
