//! The words in the attribute columns of a seat list, and how stored files are read with them.
//! [`super::marks`] reads new files.

use super::cells::{self, is_among, keyword};
use super::columns::Columns;
use super::header::Header;
use super::totals::ends_in_total;
use super::warnings::{Warnings, quoted};
use crate::attribute::Attribute::{Aisle, BerthLower, BerthMiddle, BerthUpper, Window};
use crate::attribute::{Attribute, Attributes};
use crate::cursor::ParseError;

pub(super) const YES: &str = "yes y x 1 true ja j wahr oui sí si ✓ ✔";
pub(super) const NO: &str = "no n 0 false nein falsch non - none standard regular normal seat";
pub(super) const MIDDLE: &str = "middle middleseat centre center mitte milieu";
/// Words that are clear only in a column of positions.
pub(super) const POSITIONS: &[(&str, &[Attribute])] = &[
    ("w", &[Window]),
    ("a", &[Aisle]),
    ("m", &[]),
    ("single solo windowaisle einzelplatz isolée", &[Window, Aisle]),
];
/// Words that are clear only in a column of berths. A side berth lies along the aisle.
pub(super) const LEVELS: &[(&str, &[Attribute])] = &[
    ("lower lb bottom unten bas basse", &[BerthLower]),
    ("middle mb mitte milieu", &[BerthMiddle]),
    ("upper ub top oben haut haute", &[BerthUpper]),
    ("sidelower sl", &[BerthLower, Aisle]),
    ("sidemiddle sm", &[BerthMiddle, Aisle]),
    ("sideupper su", &[BerthUpper, Aisle]),
];

pub(super) fn words(cell: &str) -> impl Iterator<Item = &str> {
    cell.split([',', ';', '|']).map(str::trim).filter(|word| !word.is_empty())
}

/// The attributes that a word sets in a column whose `yes` stands for `own`. `None` if the word is
/// unknown.
pub(super) fn meaning(
    columns: &Columns,
    column: usize,
    own: Option<Attribute>,
    word: &str,
) -> Option<Attributes> {
    if own.is_some() && is_among(YES, word) {
        return Some(own.into_iter().collect());
    }
    let key = keyword(word);
    let special = if columns.berth == Some(column) {
        LEVELS
    } else if columns.position == Some(column) {
        POSITIONS
    } else {
        &[]
    };
    if let Some((_, found)) = special.iter().find(|(names, _)| is_among(names, &key)) {
        return Some(found.iter().copied().collect());
    }
    if let Some(found) = cells::attribute(&key) {
        return Some(Attributes::from_iter([found]));
    }
    (is_among(NO, word) || is_among(MIDDLE, &key)).then_some(Attributes::NONE)
}

pub(super) fn berth_levels(attributes: Attributes) -> usize {
    [BerthLower, BerthMiddle, BerthUpper].into_iter().filter(|it| attributes.contains(*it)).count()
}

/// Drops each ambiguous column that has an unknown number or letter. In a hall, `Aisle` may be the
/// number of an entrance, and its `1` does not mean yes.
pub(super) fn without_misread_columns<'a>(
    header: &Header<'a>,
    warnings: &mut Warnings,
) -> Result<Header<'a>, ParseError> {
    let columns = &header.columns;
    let ambiguous = [columns.aisle, columns.position, columns.berth];
    let mut checked = header.clone();
    if ambiguous.iter().all(Option::is_none) {
        return Ok(checked);
    }
    let kept = &mut checked.columns.attributes;
    let mut records = header.records();
    while let Some((line, record)) = records.read()? {
        for column in ambiguous.into_iter().flatten() {
            let Some(index) = kept.iter().position(|(it, _)| *it == column) else { continue };
            let (_, own) = kept[index];
            let cell = cells::value(record.get(column).unwrap_or_default());
            let heading = &header.headings[column];
            let mut unknown = words(cell).filter(|it| meaning(columns, column, own, it).is_none());
            let has_code = unknown.any(is_code);
            // A line of totals may count the marks.
            if !has_code || cell == heading || record.iter().any(ends_in_total) {
                continue;
            }
            let message = format!("{} is not a known value of {}", quoted(cell), quoted(heading));
            warnings.add(line, &message);
            kept.remove(index);
        }
    }
    Ok(checked)
}

fn is_code(word: &str) -> bool {
    word.chars().count() == 1 || word.starts_with(|it: char| it.is_ascii_digit())
}
