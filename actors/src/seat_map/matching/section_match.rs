//! Decides which sections of two layouts are the same. A section that was divided or merged is in
//! several pairs.
//!
//! `label_match.rs` asks for pairs in this order, each time among the seats that are unmatched:
//! chains of renames, equal labels, equal seat names, equal seats, and then similar seats.
//!
//! # Example
//! The section Balcony has the seats A1 to A10. The new layout has no Balcony, but a new section
//! Circle with A1 to A9 in the same zone. They share most seats, so Ann keeps her A4 in Circle.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};

use super::seat_links::{Candidates, Links, NEW, OLD};
use super::shown_seats::{Label, SeatKey, Shown, groups, is_most, unambiguous_pairs};

/// The most pairs of seats that one search for similar sections compares.
const MAX_COMPARISONS: usize = 1_000_000;

/// All decks with one label.
pub(super) struct Section<'a> {
    pub(super) label: Label,
    /// Its position among the sections of its layout.
    index: usize,
    /// Whether both layouts have its label.
    lasts: bool,
    /// Its labelled seats. Several can have the same row and number.
    pub(super) seats: BTreeMap<SeatKey, Vec<&'a Shown>>,
}

/// An old and a new section.
pub(super) type SectionPair<'a> = [&'a Section<'a>; 2];

impl<'a> Section<'a> {
    /// The unmatched seats that have the same row and number in both sections.
    pub(super) fn candidates(pair: SectionPair<'a>, links: &Links) -> Vec<Candidates<'a>> {
        let smaller = pair[usize::from(pair[NEW].seats.len() < pair[OLD].seats.len())];
        let all = smaller.seats.keys().map(|key| {
            [OLD, NEW].map(|side| {
                let seats = pair[side].seats.get(key).into_iter().flatten().copied();
                Vec::from_iter(seats.filter(|seat| links.is_free(side, seat)))
            })
        });
        all.filter(|[old, new]| !old.is_empty() && !new.is_empty()).collect()
    }

    fn all_seats(&self) -> impl Iterator<Item = &'a Shown> {
        self.seats.values().flatten().copied()
    }

    /// The row, number and zone of each seat.
    fn form(&self) -> impl Ord + use<> {
        Vec::from_iter(self.all_seats().map(|seat| (seat.key(), seat.zone)))
    }
}

/// The old and the new sections, each in order of first appearance.
pub(super) struct Sections<'a> {
    sides: [Vec<Section<'a>>; 2],
}

impl<'a> Sections<'a> {
    pub(super) fn new(seats: &'a [Vec<Shown>; 2]) -> Self {
        let labelled = |side: usize| seats[side].iter().filter(|seat| seat.has_label);
        let labels =
            [OLD, NEW].map(|side| BTreeSet::from_iter(labelled(side).map(|it| it.section)));
        let sides = [OLD, NEW].map(|side| {
            let mut sections = Vec::new();
            let mut indexes = BTreeMap::new();
            for seat in labelled(side) {
                let label = seat.section;
                let index = *indexes.entry(label).or_insert(sections.len());
                if index == sections.len() {
                    let lasts = labels.iter().all(|labels| labels.contains(&label));
                    sections.push(Section { label, index, lasts, seats: BTreeMap::new() });
                }
                sections[index].seats.entry(seat.key()).or_default().push(seat);
            }
            sections
        });
        Self { sides }
    }

    fn pairs_by<K: Ord>(
        &'a self,
        key: impl Fn(usize, &'a Section<'a>) -> Option<K>,
    ) -> Vec<SectionPair<'a>> {
        let sides = self.sides.each_ref().map(Vec::from_iter);
        unambiguous_pairs(groups(&sides, key)).map(Into::into).collect()
    }

    pub(super) fn with_same_label(&'a self) -> Vec<SectionPair<'a>> {
        self.pairs_by(|_, section| Some(section.label))
    }

    /// The unchanged sections of a chain of renames, in which each takes the label of the next:
    /// `Top` becomes `Circle`, and `Circle` becomes `Dress`.
    pub(super) fn with_passed_labels(&'a self) -> Vec<SectionPair<'a>> {
        // A chain begins with a label that is gone, and ends with a new one.
        let has_own_label = |sections: &Vec<Section<'_>>| sections.iter().any(|it| !it.lasts);
        if !self.sides.iter().all(has_own_label) {
            return Vec::new();
        }
        let same = self.with_same_label().into_iter().filter(|[old, new]| old.form() == new.form());
        let same = BTreeSet::from_iter(same.map(|[old, _]| old.label));
        let renames =
            self.pairs_by(|_, it| if same.contains(&it.label) { None } else { Some(it.form()) });
        let mut by_old_label = BTreeMap::from_iter(renames.iter().map(|&it| (it[OLD].label, it)));
        let mut pairs = Vec::new();
        for &first in renames.iter().filter(|[old, new]| !old.lasts && new.lasts) {
            let next = |pair: &SectionPair<'a>| by_old_label.remove(&pair[NEW].label);
            let chain = Vec::from_iter(std::iter::successors(Some(first), next));
            if chain.last().is_some_and(|[_, new]| !new.lasts) {
                pairs.extend(chain);
            }
        }
        pairs
    }

    /// The sections in which most seats have the same name, row and number.
    pub(super) fn with_same_names(&'a self, links: &Links) -> Vec<SectionPair<'a>> {
        let mut by_name = BTreeMap::new();
        for section in &self.sides[NEW] {
            let free = section.all_seats().filter(|seat| links.is_free(NEW, seat));
            by_name.extend(free.map(|seat| (seat.seat, (section.index, seat))));
        }
        let mut counts = BTreeMap::new();
        for section in &self.sides[OLD] {
            for seat in section.all_seats().filter(|seat| links.is_free(OLD, seat)) {
                if let Some(&(index, new)) = seat.namesake.and_then(|it| by_name.get(&it))
                    && seat.has_name_of(new)
                    && seat.key() == new.key()
                {
                    *counts.entry([section.index, index]).or_default() += 1;
                }
            }
        }
        self.with_most_seats(counts)
    }

    /// The renamed sections with the same rows and numbers, and the same `detail` of each seat.
    /// Unlike [`Sections::most_similar`], this also handles an arena whose sections are all
    /// renamed.
    pub(super) fn with_same_seats<K: Ord>(
        &'a self,
        links: &Links,
        detail: impl Fn(&Shown) -> Option<K>,
    ) -> Vec<SectionPair<'a>> {
        self.pairs_by(|side, section| {
            let describe = |seat: &Shown| {
                // A section that keeps its label, or has a matched seat, was not simply renamed.
                if section.lasts || !links.is_free(side, seat) {
                    return None;
                }
                Some((seat.key(), detail(seat)?))
            };
            section.all_seats().map(describe).collect::<Option<Vec<_>>>()
        })
    }

    /// The sections that are each other's best match for most seats of the smaller one. Ties are
    /// paired in their order, if both layouts have equally many.
    pub(super) fn most_similar(
        &'a self,
        links: &Links,
        is_same_hall: bool,
    ) -> Vec<SectionPair<'a>> {
        let unmatched = [OLD, NEW].map(|side| {
            let seats = self.sides[side].iter().flat_map(|section| {
                let seats = section.seats.values();
                let free =
                    seats.filter_map(move |all| all.iter().find(|it| links.is_free(side, it)));
                free.map(move |&seat| (section.index, seat))
            });
            Vec::from_iter(seats)
        });
        let rivals = groups(&unmatched, |_, (_, seat)| Some(seat.key()));
        if rivals.iter().map(|[old, new]| old.len() * new.len()).sum::<usize>() > MAX_COMPARISONS {
            return Vec::new();
        }
        let scores = self.scores(&rivals, is_same_hall);
        let mut counts = BTreeMap::new();
        for [old, new] in &rivals {
            let targets = old.iter().map(|from| highest(new.iter().map(|to| scores[from.0][to.0])));
            let sources = new.iter().map(|to| highest(old.iter().map(|from| scores[from.0][to.0])));
            let sources = Vec::from_iter(sources);
            for (index, targets) in targets.enumerate() {
                let Some(sources) = targets.first().map(|&first| &sources[first]) else { continue };
                if let Ok(tie) = sources.binary_search(&index)
                    && sources.len() == targets.len()
                {
                    *counts.entry([old[index].0, new[targets[tie]].0]).or_default() += 1;
                }
            }
        }
        let mut pairs = self.with_most_seats(counts);
        pairs.sort_by_key(|[old, new]| Reverse(scores[old.index][new.index]));
        pairs
    }

    /// For each old and new section; `None` if they cannot be the same.
    fn scores(&self, rivals: &[Rivals<'_>], is_same_hall: bool) -> Vec<Vec<Option<Score>>> {
        let [old_sections, new_sections] = &self.sides;
        let mut overlaps = vec![vec![Overlap::default(); new_sections.len()]; old_sections.len()];
        for [old, new] in rivals {
            for (from, to) in old.iter().flat_map(|from| new.iter().map(move |to| (from, to))) {
                let overlap = &mut overlaps[from.0][to.0];
                overlap.seats += 1;
                overlap.same_position += usize::from(from.1.has_position_of(to.1));
                overlap.same_zone += usize::from(from.1.has_zone_of(to.1));
            }
        }
        let score = |old: &Section<'_>, new: &Section<'_>| {
            // Two sections that both keep their labels are different ones.
            if old.lasts && new.lasts {
                return None;
            }
            let overlap = overlaps[old.index][new.index];
            let sizes = [old, new].map(|it| it.seats.len());
            // One train's first class must not be taken for the second class of another.
            let is_related = is_same_hall || overlap.same_position + overlap.same_zone > 0;
            if !is_related || !is_most(overlap.seats, sizes) {
                return None;
            }
            let share = ((overlap.seats as u64) << 32) / (sizes[OLD] + sizes[NEW]) as u64;
            Some(Score { share, overlap })
        };
        let row = |old| new_sections.iter().map(|new| score(old, new)).collect();
        old_sections.iter().map(row).collect()
    }

    /// `counts` has a number of seats for the indexes of an old and a new section.
    fn with_most_seats(&'a self, counts: BTreeMap<[usize; 2], usize>) -> Vec<SectionPair<'a>> {
        let mut pairs = Vec::new();
        for (indexes, count) in counts {
            let pair = [OLD, NEW].map(|side| &self.sides[side][indexes[side]]);
            if is_most(count, pair.map(|section| section.seats.len())) {
                pairs.push(pair);
            }
        }
        pairs
    }
}

/// The old and new seats with one row and number, each with the index of its section.
type Rivals<'a> = [Vec<(usize, &'a Shown)>; 2];

/// The unmatched seats that two sections share.
#[derive(Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord)]
struct Overlap {
    seats: usize,
    same_position: usize,
    same_zone: usize,
}

/// Compared field by field; higher is better.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
struct Score {
    /// Grows with the part of their seats that both sections have.
    share: u64,
    overlap: Overlap,
}

/// The indexes of the highest score, ascending.
fn highest(scores: impl Iterator<Item = Option<Score>> + Clone) -> Vec<usize> {
    let best = scores.clone().max().flatten();
    let indexes = scores.enumerate().filter(|(_, score)| score.is_some() && *score == best);
    indexes.map(|(index, _)| index).collect()
}
