//! Station autocomplete that tolerates typos and missing accents.

use std::array;
use std::cmp::Reverse;
use std::collections::HashMap;

use serde::Serialize;
use utoipa::ToSchema;

use super::names;

/// These bound the work of a query: each of its words is compared with each distinct word once.
const MAX_WORDS: usize = 6;
const MAX_WORD_CHARS: usize = 24;

#[derive(Clone, Serialize, ToSchema)]
pub(super) struct Station {
    pub(super) name: String,
    pub(super) time_zone: String,
}

struct Entry {
    station: Station,
    folded: String,
    /// Indexes into the vocabulary.
    words: Vec<usize>,
}

pub(super) struct Suggester {
    entries: Vec<Entry>,
    /// The distinct words of all folded and expanded names.
    vocabulary: Vec<String>,
}

impl Suggester {
    /// Of stations that match equally well, the earlier one is suggested first.
    pub(super) fn new(stations: Vec<Station>) -> Self {
        let mut vocabulary = Vec::new();
        let mut indexes = HashMap::new();
        let mut index_of = |word: &str| {
            *indexes.entry(word.to_owned()).or_insert_with(|| {
                vocabulary.push(word.to_owned());
                vocabulary.len() - 1
            })
        };
        let entries = Vec::from_iter(stations.into_iter().map(|station| {
            let folded = names::fold(&station.name);
            let expanded = names::expand(&station.name);
            let umlauts = expanded.split_whitespace().filter(|word| !folded.contains(word));
            let words = folded.split_whitespace().chain(umlauts).map(&mut index_of).collect();
            Entry { station, folded, words }
        }));
        Self { entries, vocabulary }
    }

    /// The best matches first. Without words, the stations with the most calls.
    pub(super) fn suggest(&self, text: &str, limit: usize) -> Vec<Station> {
        let folded = names::fold(text);
        let bonus = |entry: &Entry| usize::from(entry.folded.starts_with(&folded));
        let mut found = Vec::from_iter(self.entries.iter().map(|entry| (bonus(entry), entry)));
        for word in folded.split_whitespace().take(MAX_WORDS) {
            let typed = Vec::from_iter(word.chars().take(MAX_WORD_CHARS));
            let mut scores = vec![None; self.vocabulary.len()];
            let mut cached = |&at: &usize| {
                *scores[at].get_or_insert_with(|| score(&typed, &self.vocabulary[at]))
            };
            found.retain_mut(|(total, entry)| {
                let best = entry.words.iter().map(&mut cached).max().unwrap_or(0);
                *total += best;
                best > 0
            });
        }
        found.sort_by_key(|&(total, _)| Reverse(total));
        found.iter().take(limit).map(|(_, entry)| entry.station.clone()).collect()
    }
}

/// Zero unless `word` starts like `typed`. Fewer typos count most, then a match of the whole word.
fn score(typed: &[char], word: &str) -> usize {
    let typos = match typed.len() {
        0..=3 => 0,
        4..=6 => 1,
        _ => 2,
    };
    let (prefix, whole) = distances(typed, word, typos);
    4 * (typos + 1).saturating_sub(prefix)
        + usize::from(whole <= typos.min(1))
        + usize::from(whole == 0)
}

/// The optimal string alignment distances from `typed` to the closest prefix of `word` and to all
/// of it, exact up to `max`. `strsim` has neither prefix distances nor an early exit.
pub(super) fn distances(typed: &[char], word: &str, max: usize) -> (usize, usize) {
    let end = typed.len();
    let mut row: [usize; MAX_WORD_CHARS + 1] = array::from_fn(|column| column);
    let mut above = row;
    let mut previous = None;
    let mut prefix = end;
    for letter in word.chars() {
        let two_above = std::mem::replace(&mut above, row);
        row[0] += 1;
        for (at, &wanted) in typed.iter().enumerate() {
            let replaced = above[at] + usize::from(wanted != letter);
            row[at + 1] = replaced.min(above[at + 1] + 1).min(row[at] + 1);
            if at > 0 && previous == Some(wanted) && typed[at - 1] == letter {
                row[at + 1] = row[at + 1].min(two_above[at - 1] + 1);
            }
        }
        if row[..=end].iter().all(|&distance| distance > max) {
            break;
        }
        prefix = prefix.min(row[end]);
        previous = Some(letter);
    }
    (prefix, row[end])
}
