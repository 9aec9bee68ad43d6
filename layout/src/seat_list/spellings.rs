//! Finds one name that is written in two ways. It would divide a zone, or sell a seat twice.

use std::collections::HashMap;

use strsim::osa_distance;
use unicode_normalization::UnicodeNormalization as _;

use super::cells::{bad_cell, folded};
use super::header::Release;
use super::warnings::{Warnings, quoted};
use crate::cursor::{ParseError, Place};

/// A shorter name is too often one letter away from another.
const MIN_TYPO_CHARS: usize = 5;
/// A name on one line is suspected of a typo only beside a name on this many.
const MIN_USUAL_LINES: usize = 3;

/// Refuses names, given with their lines, that differ only in case, accents, spaces, punctuation
/// or leading zeros. A stored file gets a warning.
pub(super) fn check<'a>(
    noun: &'static str,
    names: impl Iterator<Item = (&'a String, u32)>,
    release: Release,
    warnings: &mut Warnings,
) -> Result<(), ParseError> {
    let mut spellings = HashMap::new();
    for (name, line) in names {
        let first = *spellings.entry(key(name)).or_insert((name, line));
        if first.0 == name {
            continue;
        }
        if release == Release::Current {
            return Err(refuse(noun, (name, line), first));
        }
        let both = format!("{} and {}", quoted(name), quoted(first.0));
        warnings.add(line, &format!("{both} are sold as two different {noun}s"));
    }
    Ok(())
}

/// A zone's name, its first line, and how many lines have it.
pub(super) struct ZoneUse {
    pub(super) name: String,
    pub(super) line: u32,
    pub(super) lines: usize,
}

/// Refuses a zone on a single line that is one slip away from a usual zone, as `Frist` is.
pub(super) fn check_typos(zones: &[&ZoneUse]) -> Result<(), ParseError> {
    let usual = zones.iter().filter(|zone| zone.lines >= MIN_USUAL_LINES);
    let usual = Vec::from_iter(usual.map(|zone| (folded(&zone.name), zone)));
    for rare in zones.iter().filter(|zone| zone.lines == 1) {
        let name = folded(&rare.name);
        if let Some((_, zone)) = usual.iter().find(|(other, _)| is_typo(&name, other)) {
            return Err(refuse("zone", (&rare.name, rare.line), (&zone.name, zone.line)));
        }
    }
    Ok(())
}

/// Names such as `Lower` and `Tower`, or `Box A` and `Box B`, are different zones.
fn is_typo(name: &str, usual: &str) -> bool {
    let is_word =
        |it: &str| it.chars().count() >= MIN_TYPO_CHARS && it.chars().all(char::is_alphabetic);
    let words = Vec::from_iter(name.split(' '));
    let usual_words = Vec::from_iter(usual.split(' '));
    let different = Vec::from_iter(words.iter().zip(&usual_words).filter(|(a, b)| a != b));
    let [(word, usual_word)] = different[..] else { return false };
    let has_same_ends = word.chars().next() == usual_word.chars().next()
        && word.chars().last() == usual_word.chars().last();
    // `CatIII` follows `CatII`.
    let is_numeral = word.ends_with("ii");
    words.len() == usual_words.len()
        && is_word(usual_word)
        && has_same_ends
        && !is_numeral
        && osa_distance(word, usual_word) == 1
}

fn refuse(noun: &'static str, (name, line): (&String, u32), first: (&String, u32)) -> ParseError {
    let (first, first_line) = first;
    let why = format!(
        "is spelt {} on line {first_line}; use one spelling, or names that differ more",
        quoted(first)
    );
    bad_cell(noun, name, &why, &Place::Line(line))
}

/// Keeps the signs that tell names apart, as in `A+`, `A-` and `1.5`.
fn key(name: &str) -> String {
    let is_accent = |it: &char| ('\u{300}'..='\u{36f}').contains(it);
    let plain = String::from_iter(folded(name).nfd().filter(|it| !is_accent(it)));
    // Text that was pasted from Markdown may be bold. `First*` may be a zone of its own.
    let plain = plain.strip_prefix("**").and_then(|it| it.strip_suffix("**")).unwrap_or(&plain);
    let is_separator = |it: char| it.is_whitespace() || ".,;:'’_-".contains(it);
    let mut key = String::new();
    for part in plain.split(is_separator) {
        let is_digit = |it: char| it.is_ascii_digit();
        if key.ends_with(is_digit) && part.starts_with(is_digit) {
            key.push('.');
        }
        let mut chars = part.chars().peekable();
        while let Some(char) = chars.next() {
            let precedes_digit = chars.peek().is_some_and(char::is_ascii_digit);
            let is_leading_zero = char == '0' && precedes_digit && !key.ends_with(is_digit);
            if !is_leading_zero {
                key.push(char);
            }
        }
    }
    if plain.ends_with('-') {
        key.push('-');
    }
    key
}
