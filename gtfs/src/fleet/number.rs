//! Compares train numbers as people write them.
//!
//! A name is split into runs of letters and runs of digits. Spaces, punctuation, letter case and
//! leading zeros do not count. An entry of a rule has one of three forms:
//!
//! 1. A number or a range matches any run of digits in the train's number.
//! 2. A name with digits matches if its runs follow each other in the train's route and number.
//! 3. Any other name, and one with `*`, is compared with the whole number like a route.
//!
//! For example, `EN 476 Aurora /406` matches `476`, `406`, `470-479`, `en476` and `476 Aurora`. It
//! matches neither `47` nor `NJ 476`.

use std::ops::RangeInclusive;

use super::pattern::{Pattern, folded};
use super::selector::SelectorError;

/// Word processors replace the hyphen with a dash or a minus sign.
const DASHES: [char; 6] = ['-', '‐', '‒', '–', '—', '−'];

/// The zeros of the Arabic, Persian, Devanagari, Bengali and Thai digits.
const ZEROS: [char; 6] = ['0', '\u{660}', '\u{6f0}', '\u{966}', '\u{9e6}', '\u{e50}'];

/// An entry of a rule's `numbers`.
#[derive(Clone, Debug)]
pub(super) enum Number {
    Range(RangeInclusive<u64>),
    Runs(Vec<Run>),
    Text(Pattern),
}

impl Number {
    pub(super) fn new(entry: &str) -> Result<Self, SelectorError> {
        let text = with_ascii_digits(&folded(entry));
        let (first, last) = text.split_once(DASHES).unwrap_or((&text, &text));
        if let (Ok(first), Ok(last)) = (first.trim().parse::<u64>(), last.trim().parse()) {
            if first > last {
                return Err(SelectorError::BackwardRange(entry.to_owned()));
            }
            return Ok(Self::Range(first..=last));
        }
        let has_digits = text.contains(|it: char| it.is_ascii_digit());
        if has_digits && !text.contains('*') {
            return Ok(Self::Runs(runs(&text)));
        }
        Ok(Self::Text(Pattern::new(&text)))
    }

    pub(super) fn matches(&self, train: &TrainNumber) -> bool {
        match self {
            Self::Range(range) => train.values.iter().any(|value| range.contains(value)),
            Self::Runs(own) => train.runs.windows(own.len()).any(|runs| runs == own),
            Self::Text(pattern) => pattern.matches(&train.text),
        }
    }
}

/// What a feed calls a train.
pub(super) struct TrainNumber {
    text: String,
    /// The runs of digits in `text`.
    values: Vec<u64>,
    /// Those of the route's name, and then those of the number.
    runs: Vec<Run>,
}

impl TrainNumber {
    /// The name of the route stands in for an empty `number`.
    pub(super) fn new(route: &str, number: &str) -> Self {
        let route = with_ascii_digits(&folded(route));
        let number = with_ascii_digits(&folded(number));
        let all = [runs(&route), runs(&number)].concat();
        let text = if number.is_empty() { route } else { number };
        let values = runs(&text).into_iter().filter_map(|run| match run {
            Run::Digits(value) => Some(value),
            Run::Letters(_) => None,
        });
        Self { values: values.collect(), text, runs: all }
    }
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum Run {
    Digits(u64),
    Letters(String),
}

fn runs(text: &str) -> Vec<Run> {
    let mut runs = Vec::new();
    for word in text.split(|it: char| !it.is_alphanumeric()) {
        let letters = Vec::from_iter(word.chars());
        for run in letters.chunk_by(|a, b| a.is_ascii_digit() == b.is_ascii_digit()) {
            let run = String::from_iter(run);
            runs.push(run.parse().map_or(Run::Letters(run), Run::Digits));
        }
    }
    runs
}

fn with_ascii_digits(text: &str) -> String {
    let digit = |letter: char| {
        let mut values =
            ZEROS.iter().filter_map(|&zero| u32::from(letter).checked_sub(zero.into()));
        values.find_map(|value| char::from_digit(value, 10))
    };
    text.chars().map(|letter| digit(letter).unwrap_or(letter)).collect()
}
