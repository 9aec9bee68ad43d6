//! The sections of two layouts, with their labelled seats.

use std::collections::{BTreeMap, BTreeSet};

use super::seat_links::{Candidates, Links, NEW, OLD};
use super::shown_seats::{Label, SeatKey, Shown, groups, is_most, unambiguous_pairs};

/// All decks with one label.
pub(super) struct Section<'a> {
    pub(super) label: Label,
    pub(super) label_state: LabelState,
    /// Its position among the sections of its layout.
    pub(super) index: usize,
    /// Its labelled seats; never empty. Several can have the same row and number.
    pub(super) seats: BTreeMap<SeatKey, Vec<&'a Shown>>,
}

/// Which layouts have the label of a section.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum LabelState {
    /// Both.
    Kept,
    /// Only the old one.
    Removed,
    /// Only the new one.
    Added,
}

/// An old and a new section.
pub(super) type SectionPair<'a> = [&'a Section<'a>; 2];

impl<'a> Section<'a> {
    /// The unmatched seats that have the same row and number in both sections.
    pub(super) fn candidates([old, new]: SectionPair<'a>, links: &Links) -> Vec<Candidates<'a>> {
        // Either section has all shared keys, and the smaller one needs fewer lookups.
        let smaller = if new.size() < old.size() { new } else { old };
        let mut candidates = Vec::new();
        for key in smaller.seats.keys() {
            let old_seats = old.unmatched_seats_at(key, OLD, links);
            let new_seats = new.unmatched_seats_at(key, NEW, links);
            if !old_seats.is_empty() && !new_seats.is_empty() {
                candidates.push([old_seats, new_seats]);
            }
        }
        candidates
    }

    /// In order of their rows and numbers.
    pub(super) fn all_seats(&self) -> impl Iterator<Item = &'a Shown> {
        self.seats.values().flatten().copied()
    }

    /// The number of its seats. Those with the same row and number count once.
    pub(super) fn size(&self) -> usize {
        self.seats.len()
    }

    fn unmatched_seats_at(&self, key: &SeatKey, side: usize, links: &Links) -> Vec<&'a Shown> {
        let Some(seats) = self.seats.get(key) else { return Vec::new() };
        seats.iter().copied().filter(|seat| links.is_free(side, seat)).collect()
    }
}

/// The sections of both layouts.
pub(super) struct Sections<'a> {
    /// The old and the new ones, each in order of first appearance.
    pub(super) sides: [Vec<Section<'a>>; 2],
}

impl<'a> Sections<'a> {
    pub(super) fn new([old, new]: &'a [Vec<Shown>; 2]) -> Self {
        let old_sections = sections_of(old, &section_labels(new), LabelState::Removed);
        let new_sections = sections_of(new, &section_labels(old), LabelState::Added);
        Self { sides: [old_sections, new_sections] }
    }

    /// Pairs the sections with the same key, and leaves out those without one. Several with one key
    /// are paired in their order, if both layouts have equally many.
    pub(super) fn pair_by<K: Ord>(
        &'a self,
        key: impl Fn(usize, &'a Section<'a>) -> Option<K>,
    ) -> Vec<SectionPair<'a>> {
        let sides = self.sides.each_ref().map(Vec::from_iter);
        unambiguous_pairs(groups(&sides, key)).map(|(old, new)| [old, new]).collect()
    }
}

fn section_labels(seats: &[Shown]) -> BTreeSet<Label> {
    seats.iter().filter(|seat| seat.has_label).map(|seat| seat.section).collect()
}

/// The sections of one layout. Those whose label the other layout lacks get the state `if_unique`.
fn sections_of<'a>(
    seats: &'a [Shown],
    other_labels: &BTreeSet<Label>,
    if_unique: LabelState,
) -> Vec<Section<'a>> {
    let mut sections = Vec::new();
    let mut indexes = BTreeMap::new();
    for seat in seats.iter().filter(|seat| seat.has_label) {
        let label = seat.section;
        let index = *indexes.entry(label).or_insert(sections.len());
        let is_first_seat = index == sections.len();
        if is_first_seat {
            let is_in_both = other_labels.contains(&label);
            let label_state = if is_in_both { LabelState::Kept } else { if_unique };
            sections.push(Section { label, label_state, index, seats: BTreeMap::new() });
        }
        sections[index].seats.entry(seat.key()).or_default().push(seat);
    }
    sections
}

/// Counts the seats that suggest that an old and a new section are the same.
#[derive(Default)]
pub(super) struct Votes {
    /// By the indexes of the old and the new section.
    counts: BTreeMap<(usize, usize), usize>,
}

impl Votes {
    pub(super) fn add(&mut self, old_index: usize, new_index: usize) {
        *self.counts.entry((old_index, new_index)).or_default() += 1;
    }

    /// The pairs that have the votes of most seats of their smaller section. The smaller one counts
    /// so that each part of a divided section can be paired with the whole.
    pub(super) fn winners<'a>(self, sections: &'a Sections<'a>) -> Vec<SectionPair<'a>> {
        let mut pairs = Vec::new();
        for ((old_index, new_index), count) in self.counts {
            let old = &sections.sides[OLD][old_index];
            let new = &sections.sides[NEW][new_index];
            if is_most(count, [old.size(), new.size()]) {
                pairs.push([old, new]);
            }
        }
        pairs
    }
}
