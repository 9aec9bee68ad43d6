//! Lists the columns of a table, each with some of its values and with what the mapping says of it.

use std::collections::HashMap;

use super::cells::{self, keyword};
use super::columns::NUMBER;
use super::mapping::{self, Entry, Meaning, Target};
use super::marks::Mark;
use super::table::Table;
use super::totals;
use crate::builder::check_count;
use crate::cursor::{ParseError, Place};
use crate::limits::MAX_COLUMNS;

/// How many different values of a column are kept.
const MAX_VALUES: usize = 32;

#[derive(Clone, Default)]
pub(super) struct Column {
    pub(super) heading: String,
    /// What a mapping calls it: its heading if that is unique, and otherwise its position.
    pub(super) name: String,
    pub(super) keyword: String,
    /// Its first different values. Empty if the column is.
    pub(super) values: Vec<String>,
    pub(super) has_more_values: bool,
    /// Whether it is a first column that numbers the lines. Data frames save one without a heading.
    pub(super) is_index: bool,
    /// Set by the mapping, and later also by the heading or the values.
    pub(super) meaning: Option<Meaning>,
    /// Whether `meaning` is from the mapping.
    pub(super) is_mapped: bool,
    /// By [`mapping::key`].
    pub(super) mapped_values: HashMap<String, Mark>,
    /// The keys of the values that select the lines to read. Empty selects all.
    pub(super) only: Vec<String>,
}

impl Column {
    /// Whether it has values, and all of them pass the test.
    pub(super) fn has_only(&self, test: impl Fn(&str) -> bool) -> bool {
        !self.values.is_empty() && !self.has_more_values && self.values.iter().all(|it| test(it))
    }
}

pub(super) fn survey(table: &Table<'_>, entries: &[Entry]) -> Result<Vec<Column>, ParseError> {
    let headed = table.headings.iter().rposition(|it| !it.is_empty()).map_or(0, |last| last + 1);
    check_count("columns", headed, MAX_COLUMNS, &Place::Line(table.line))?;
    let mut columns = Vec::from_iter(table.headings[..headed].iter().map(|heading| Column {
        heading: heading.clone(),
        keyword: keyword(heading),
        ..Column::default()
    }));
    collect_values(table, &mut columns)?;
    if let Some(first) = columns.first_mut() {
        let is_unnamed = table.has_headings() && matches!(&*first.keyword, "" | "unnamed0");
        let is_counter = is_unnamed || cells::is_among(NUMBER, &first.keyword);
        first.is_index = is_counter && first.values.iter().all(|it| cells::number(it).is_some());
    }
    let keys = Vec::from_iter(columns.iter().map(|it| mapping::key(&it.heading)));
    for (index, column) in columns.iter_mut().enumerate() {
        let is_unique = keys.iter().filter(|key| **key == keys[index]).count() == 1;
        column.name = if is_unique && !column.keyword.is_empty() {
            mapping::name(&column.heading)
        } else {
            format!("#{}", index + 1)
        };
    }
    for entry in entries {
        let index = find(entry, &keys, &columns)?;
        apply(entry, &mut columns[index])?;
    }
    check_meanings(entries, &keys, &columns)?;
    Ok(columns)
}

fn collect_values(table: &Table<'_>, columns: &mut Vec<Column>) -> Result<(), ParseError> {
    let mut records = table.records();
    while let Some((line, record)) = records.read()? {
        let filled =
            || record.iter().map(cells::value).enumerate().filter(|(_, it)| !it.is_empty());
        // The header may be repeated on each page.
        let is_header =
            filled().all(|(index, cell)| table.headings.get(index).is_some_and(|it| it == cell));
        let is_total = filled().next().is_some_and(|(_, cell)| totals::ends_in_total(cell));
        if line == table.line && table.has_headings() || is_header || is_total {
            continue;
        }
        for (index, cell) in filled() {
            if index >= columns.len() {
                check_count("columns", index + 1, MAX_COLUMNS, &Place::Line(line))?;
                columns.resize_with(index + 1, Column::default);
            }
            let column = &mut columns[index];
            if column.has_more_values || column.values.iter().any(|it| it == cell) {
                continue;
            }
            if column.values.len() < MAX_VALUES {
                column.values.push(cell.to_owned());
            } else {
                column.has_more_values = true;
            }
        }
    }
    Ok(())
}

/// The index of the column that an entry names.
fn find(entry: &Entry, keys: &[String], columns: &[Column]) -> Result<usize, ParseError> {
    let wanted = mapping::key(&entry.column);
    let found = match entry.position() {
        Some(index) if index < keys.len() => vec![index],
        Some(_) => Vec::new(),
        None => Vec::from_iter((0..keys.len()).filter(|index| keys[*index] == wanted)),
    };
    let names = |indexes: Vec<usize>| {
        Vec::from_iter(indexes.into_iter().map(|index| columns[index].name.as_str())).join(", ")
    };
    match found[..] {
        [index] => Ok(index),
        [] => {
            let all = names(Vec::from_iter(0..keys.len()));
            Err(entry.refuse(format!("names no column; the list has {all}")))
        }
        _ => Err(entry.refuse(format!("fits several columns; name one of {}", names(found)))),
    }
}

/// The first entry for a column or value counts, so the caller's mapping overrides the file's.
fn apply(entry: &Entry, column: &mut Column) -> Result<(), ParseError> {
    match &entry.target {
        Target::Column(meaning) => {
            column.meaning.get_or_insert(*meaning);
            column.is_mapped = true;
        }
        Target::Value { key, mark } => {
            column.mapped_values.entry(key.clone()).or_insert(*mark);
        }
        Target::Only { key } => {
            let is_listed = column.values.iter().any(|it| mapping::key(it) == *key);
            if !is_listed && !column.has_more_values {
                return Err(entry.refuse("selects no line"));
            }
            column.only.push(key.clone());
        }
    }
    Ok(())
}

/// Refuses a meaning that only one column can have, if another column has it too.
fn check_meanings(
    entries: &[Entry],
    keys: &[String],
    columns: &[Column],
) -> Result<(), ParseError> {
    let role = |meaning| if meaning == Meaning::SeatCount { Meaning::Seat } else { meaning };
    for entry in entries {
        let index = find(entry, keys, columns)?;
        let Some(meaning) = columns[index].meaning else { continue };
        if matches!(meaning, Meaning::Ignore | Meaning::Marks(_)) {
            continue;
        }
        let has_role = |it: &&Column| it.meaning.map(role) == Some(role(meaning));
        if let Some(other) = columns[..index].iter().find(has_role) {
            let why =
                format!("repeats the meaning of {}, which one column has at most", other.name);
            return Err(entry.refuse(why));
        }
    }
    Ok(())
}
