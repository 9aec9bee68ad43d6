//! Recognises headings and ids that were probably meant as others.

use std::collections::HashMap;

use strsim::osa_distance;
use unicode_normalization::UnicodeNormalization as _;

/// A shorter heading, such as `type`, is part of too many names to stand for one of them.
const MIN_PART_LETTERS: usize = 6;

/// A name of this length is still recognisable after two typing errors.
const LONG_NAME_LETTERS: usize = 9;

/// More unknown ids than this are left over from removed trips, not typing errors.
const MAX_MISTYPED_IDS: usize = 3;

/// Longer ids are generated, not typed. The limit also bounds the work of a comparison.
const MAX_TYPED_ID_BYTES: usize = 64;

/// Whether `heading` is `column` with typing errors, a part of it, or it with a suffix.
pub(super) fn resembles(heading: &str, column: &str) -> bool {
    let heading = letters(heading);
    let column = letters(column);
    let is_part = heading.len() >= MIN_PART_LETTERS && column.contains(&heading);
    let max_errors = if column.len() >= LONG_NAME_LETTERS { 2 } else { 1 };
    is_part || heading.starts_with(&column) || is_within(&heading, &column, max_errors)
}

/// Pairs the index of each `unknown` id with those of the `known` ids that it may stand for.
pub(super) fn intended_ids(unknown: &[&str], known: &[&str]) -> Vec<(usize, usize)> {
    if unknown.is_empty() {
        return Vec::new();
    }
    // A spreadsheet drops the leading zeros of every id in a column.
    let plain = |id: &str| letters(id).trim_start_matches('0').to_owned();
    let by_plain_id: HashMap<String, usize> = unknown.iter().map(|id| plain(id)).zip(0..).collect();
    let mut pairs = Vec::new();
    for (index, id) in known.iter().enumerate() {
        if let Some(&found) = by_plain_id.get(&plain(id)) {
            pairs.push((found, index));
        } else if unknown.len() <= MAX_MISTYPED_IDS && id.len() <= MAX_TYPED_ID_BYTES {
            let mistyped = unknown.iter().position(|other| is_within(other, id, 1));
            pairs.extend(mistyped.map(|found| (found, index)));
        }
    }
    pairs
}

fn is_within(a: &str, b: &str, max_errors: usize) -> bool {
    // Comparing the lengths first bounds the work for a very long text.
    a.len().abs_diff(b.len()) <= 2 * max_errors && osa_distance(a, b) <= max_errors
}

fn letters(name: &str) -> String {
    name.nfkc().filter(|letter| letter.is_alphanumeric()).flat_map(char::to_lowercase).collect()
}
