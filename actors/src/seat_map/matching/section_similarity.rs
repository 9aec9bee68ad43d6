//! Pairs the sections that share most rows and numbers. This is the last rule of
//! `section_match.rs`, and finds sections that were divided, merged, or renamed and changed.
//!
//! Only unmatched seats count. The steps are:
//!
//! 1. Seats with the same row and number are rivals, in whichever section they are.
//! 2. Each old and new section get a [`Score`] for the rivals that they share, unless they cannot
//!    be the same.
//! 3. An old and a new rival vote for their sections if each is the other's best choice by that
//!    score. Equally good ones are paired in their order, if both layouts have equally many.
//! 4. Two sections are a pair if most seats of the smaller one have voted for it.
//!
//! # Example
//! Stalls has A1, A2, B1 and B2. The new layout has Front with A1 and A2, and Rear with B1 and B2.
//! Row A votes for Stalls and Front, and row B for Stalls and Rear. So Ann's B2 is now in Rear.
//! If it had Left and Right instead, each with A1 and A2, Ben's A1 would have two equally good
//! choices. It would not vote, so this rule would not find his seat.

use std::cmp::Reverse;

use super::seat_links::{Links, NEW, OLD};
use super::sections::{LabelState, Section, SectionPair, Sections, Votes};
use super::shown_seats::{Shown, groups, is_most};

/// The most pairs of seats that one search compares. It runs in `apply`, and delays every command
/// of the shard.
const MAX_COMPARISONS: usize = 1_000_000;

/// An unmatched seat.
#[derive(Clone, Copy)]
struct Rival<'a> {
    /// The index of its section.
    section: usize,
    seat: &'a Shown,
}

/// The old and the new seats with one row and number, in order of their sections.
type Rivals<'a> = [Vec<Rival<'a>>; 2];

/// The most similar pairs come first, and so have the first choice of seats.
///
/// With `is_same_hall`, a section may change its label, position and zone at once.
pub(super) fn by_similar_seats<'a>(
    sections: &'a Sections<'a>,
    links: &Links,
    is_same_hall: bool,
) -> Vec<SectionPair<'a>> {
    let unmatched = [OLD, NEW].map(|side| unmatched_seats(sections, side, links));
    let all_rivals = groups(&unmatched, |_, rival| Some(rival.seat.key()));
    let comparisons: usize = all_rivals.iter().map(|[old, new]| old.len() * new.len()).sum();
    if comparisons > MAX_COMPARISONS {
        return Vec::new();
    }
    let scores = Scores::new(sections, &all_rivals, is_same_hall);
    let mut votes = Votes::default();
    for rivals in &all_rivals {
        vote(rivals, &scores, &mut votes);
    }
    let mut pairs = votes.winners(sections);
    pairs.sort_by_key(|[old, new]| Reverse(scores.of(old.index, new.index)));
    pairs
}

/// Of a section's seats with one row and number it takes only one, as [`Section::size`] counts.
fn unmatched_seats<'a>(sections: &Sections<'a>, side: usize, links: &Links) -> Vec<Rival<'a>> {
    let mut unmatched = Vec::new();
    for section in &sections.sides[side] {
        for seats in section.seats.values() {
            if let Some(&seat) = seats.iter().find(|seat| links.is_free(side, seat)) {
                unmatched.push(Rival { section: section.index, seat });
            }
        }
    }
    unmatched
}

/// Adds a vote for each old and new rival that choose each other.
fn vote([old_rivals, new_rivals]: &Rivals<'_>, scores: &Scores, votes: &mut Votes) {
    let choices_of_new = Vec::from_iter(
        new_rivals.iter().map(|new| best_sections(old_rivals, |old| scores.of(old, new.section))),
    );
    for old in old_rivals {
        let best_new = best_sections(new_rivals, |new| scores.of(old.section, new));
        // No section with this row and number can be the same as its own.
        let Some(first_choice) = best_new.first() else { continue };
        let best_old = &choices_of_new[first_choice.rival];
        // Another old section is more like that one, so this seat may be gone.
        let Ok(place_in_tie) = best_old.binary_search_by_key(&old.section, |it| it.section) else {
            continue;
        };
        // The order of the sections decides a tie. It means nothing if one was added or removed.
        if best_old.len() != best_new.len() {
            continue;
        }
        votes.add(old.section, best_new[place_in_tie].section);
    }
}

/// A rival in the other layout whose section has the best score.
struct Choice {
    /// Its index among the rivals.
    rival: usize,
    /// The index of its section.
    section: usize,
}

/// All rivals that tie for the best score, in their order. `score` takes the index of a section.
fn best_sections(rivals: &[Rival<'_>], score: impl Fn(usize) -> Option<Score>) -> Vec<Choice> {
    let Some(best) = rivals.iter().filter_map(|rival| score(rival.section)).max() else {
        return Vec::new();
    };
    let mut choices = Vec::new();
    for (rival, &Rival { section, .. }) in rivals.iter().enumerate() {
        if score(section) == Some(best) {
            choices.push(Choice { rival, section });
        }
    }
    choices
}

/// The rivals that two sections share.
#[derive(Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord)]
struct Overlap {
    seats: usize,
    same_position: usize,
    same_zone: usize,
}

/// How alike two sections are. It is compared field by field, and higher is better.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
struct Score {
    /// The shared seats over the seats of both sections, with 32 binary places.
    share: u64,
    overlap: Overlap,
}

impl Score {
    /// `None` if the sections cannot be the same.
    fn new([old, new]: SectionPair<'_>, overlap: Overlap, is_same_hall: bool) -> Option<Self> {
        // Both layouts have both labels, and those have decided which section is which.
        let both_keep_labels =
            old.label_state == LabelState::Kept && new.label_state == LabelState::Kept;
        if both_keep_labels {
            return None;
        }
        // One train's first class must not be taken for the second class of another.
        let shares_position_or_zone = overlap.same_position > 0 || overlap.same_zone > 0;
        if !is_same_hall && !shares_position_or_zone {
            return None;
        }
        // Most sections have a few rows and numbers in common, such as A1.
        let shares_most_seats = is_most(overlap.seats, [old.size(), new.size()]);
        if !shares_most_seats {
            return None;
        }
        let share = ((overlap.seats as u64) << 32) / (old.size() + new.size()) as u64;
        Some(Self { share, overlap })
    }
}

/// The score of each old section with each new one.
struct Scores(Vec<Vec<Option<Score>>>);

impl Scores {
    fn new(sections: &Sections<'_>, all_rivals: &[Rivals<'_>], is_same_hall: bool) -> Self {
        let [old_sections, new_sections] = &sections.sides;
        let mut overlaps = vec![vec![Overlap::default(); new_sections.len()]; old_sections.len()];
        for [old_rivals, new_rivals] in all_rivals {
            for old in old_rivals {
                for new in new_rivals {
                    let overlap = &mut overlaps[old.section][new.section];
                    overlap.seats += 1;
                    overlap.same_position += usize::from(old.seat.has_position_of(new.seat));
                    overlap.same_zone += usize::from(old.seat.has_zone_of(new.seat));
                }
            }
        }
        let scores_of =
            |old: &Section<'_>| {
                Vec::from_iter(new_sections.iter().map(|new| {
                    Score::new([old, new], overlaps[old.index][new.index], is_same_hall)
                }))
            };
        Self(old_sections.iter().map(scores_of).collect())
    }

    fn of(&self, old_index: usize, new_index: usize) -> Option<Score> {
        self.0[old_index][new_index]
    }
}
