//! The identity of a route's stops, also for requests and trips that have no stop ids.

use std::collections::HashSet;

use base::error::{Error, Result};
use base::ids;
use unicode_normalization::UnicodeNormalization as _;
use unicode_normalization::char::is_combining_mark;

/// What a stop is recognised by.
pub(super) struct Identity<'a> {
    pub(super) id: &'a str,
    pub(super) name: &'a str,
    /// From the first departure to the arrival here.
    pub(super) minutes: u64,
}

/// A new id that is not among the `taken` ones. It is derived from the stop's first name, so a
/// route and its trips agree on it even if both were stored without ids.
pub(super) fn assign(route: &str, name: &str, taken: &mut HashSet<String>) -> String {
    let mut id = format!("{route}/{name}");
    loop {
        id = format!("{:.12}", ids::hash(&id));
        if taken.insert(id.clone()) {
            return id;
        }
    }
}

/// The old index of each new stop: by id, then by name, and then by the words of its name.
pub(super) fn find(old: &[Identity<'_>], new: &[Identity<'_>]) -> Vec<Option<usize>> {
    let rules: [fn(&Identity<'_>, &Identity<'_>) -> bool; 5] = [
        |old, new| old.id == new.id && old.name == new.name,
        |old, new| old.id == new.id,
        |old, new| old.name == new.name && old.minutes == new.minutes,
        |old, new| old.name == new.name,
        |old, new| words(old.name) == words(new.name),
    ];
    let mut found = vec![None; new.len()];
    for is_same in rules {
        for (index, stop) in new.iter().enumerate() {
            let fits = |&at: &usize| !found.contains(&Some(at)) && is_same(&old[at], stop);
            found[index] = found[index].or_else(|| (0..old.len()).find(fits));
        }
    }
    found
}

/// Refuses a list without ids in which a stop resembles the one that it replaces. Only staff know
/// whether "Manchester Airport" is a new name for "Manchester", or another place.
pub(super) fn ensure_unambiguous(old: &[Identity<'_>], new: &[Identity<'_>]) -> Result<()> {
    if new.iter().any(|stop| !stop.id.is_empty()) {
        return Ok(());
    }
    let found = find(old, new);
    for (index, stop) in new.iter().enumerate().filter(|&(index, _)| found[index].is_none()) {
        // Only the stops between the same neighbours are candidates, and only the first few.
        let from = found[..index].iter().flatten().next_back().map_or(0, |at| at + 1);
        let gap = (from..old.len()).take_while(|at| !found.contains(&Some(*at))).take(4);
        if let Some(similar) = gap.map(|at| &old[at]).find(|old| is_similar(old, stop)) {
            let reason = format!(
                "is required, because {:?} may be a new name for {:?}; send {:?} to rename that \
                stop and keep its bookings, or \"new\" to replace it",
                stop.name, similar.name, similar.id
            );
            return Err(Error::invalid(&format!("stops[{index}].id"), reason));
        }
    }
    Ok(())
}

/// Compares only the words that differ, so that "Leeds North" is not "Leeds South".
fn is_similar(old: &Identity<'_>, new: &Identity<'_>) -> bool {
    let [before, after] = [old.name, new.name].map(words);
    let [removed, added] = [(&before, &after), (&after, &before)].map(|(these, those)| {
        String::from_iter(these.iter().filter(|word| !those.contains(word)).map(String::as_str))
    });
    if removed.is_empty() != added.is_empty() {
        return old.minutes == new.minutes;
    }
    let length = removed.chars().count().max(added.chars().count());
    removed.matches(char::is_numeric).eq(added.matches(char::is_numeric))
        && strsim::osa_distance(&removed, &added) <= (length / 4).min(2)
}

/// Without case, accents and punctuation.
fn words(name: &str) -> Vec<String> {
    let plain = String::from_iter(name.nfkd().filter(|c| !is_combining_mark(*c)));
    let plain = plain.to_lowercase().replace('ß', "ss");
    let words = plain.split(|c: char| !c.is_alphanumeric());
    words.filter(|word| !word.is_empty()).map(str::to_owned).collect()
}
