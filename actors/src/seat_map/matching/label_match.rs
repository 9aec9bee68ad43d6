//! Finds the seats of one layout in another by what a visitor sees, from cluster version 6 on.
//!
//! Importers generate seat names, so a name is weak evidence. The steps are, in this order:
//!
//! 1. Seats without labels are matched by name, and so are rows that were renumbered in place.
//! 2. Seats with the same section, row and number are the same.
//! 3. Sections that were renamed, divided or merged are found by their rows and numbers.
//! 4. The remaining seats are matched by name, unless a name has passed to another seat.
//! 5. A row with a new label is found by its place among the other rows.
//!
//! # Example
//! Ann has `s17`, shown as Stalls, row B, seat 4. A new export lacks one seat of row A and counts
//! its seats again, so Stalls B 4 is now `s16`. By step 2 Ann gets `s16`, and not the new `s17`.

use std::collections::{BTreeMap, BTreeSet};

use proto::ids::SeatNo;

use super::seat_links::{Links, NEW, OLD};
use super::section_match::{Evidence, by_equal_seats, by_label, by_passed_labels, by_seat_names};
use super::section_similarity::by_similar_seats;
use super::sections::{Section, SectionPair, Sections};
use super::shown_seats::{
    Label, Shown, groups, is_most, shown_seats, unambiguous_pairs, without_leading_zeros,
};
use crate::seat_map::model::Layout;

/// Each round can find the sections that a better match of the previous round had hidden.
const SIMILARITY_ROUNDS: usize = 3;

/// The old seats that must not be matched by name. Each has the new seat with another name, or
/// `None` if it is gone and another seat has its name. No new seat is matched twice.
///
/// With `is_same_hall`, a section or row may change its label and all its zones at once.
pub(crate) fn match_by_labels(
    old: &Layout,
    new: &Layout,
    is_same_hall: bool,
) -> BTreeMap<SeatNo, Option<SeatNo>> {
    let seats = &shown_seats(old, new);
    if is_unchanged(seats) {
        return BTreeMap::new();
    }
    let mut matcher = Matcher { seats, links: Links::new(seats), pairs: Vec::new(), is_same_hall };
    matcher.link_namesakes(|old, new| !old.has_label || !new.has_label);
    let rows = renumbered_rows(seats);
    matcher.link_namesakes(|old, new| old.stays_as(new) && rows.contains(&[old.section, old.row]));
    let sections = Sections::new(seats);
    matcher.link_sections(by_passed_labels(&sections));
    matcher.link_sections(by_label(&sections));
    if matcher.names_are_stable() {
        matcher.link_sections(by_seat_names(&sections, &matcher.links));
    }
    for evidence in Evidence::STRONGEST_FIRST {
        matcher.link_sections(by_equal_seats(&sections, &matcher.links, evidence));
    }
    for _ in 0..SIMILARITY_ROUNDS {
        matcher.link_sections(by_similar_seats(&sections, &matcher.links, is_same_hall));
    }
    if matcher.names_are_stable() {
        matcher.link_namesakes(Shown::has_name_of);
        matcher.link_padded_names([old, new]);
    }
    matcher.link_renamed_rows();
    let found = seats[OLD].iter().map(|seat| (seat, matcher.links.partner(OLD, seat)));
    found.filter(|(seat, to)| seat.namesake != *to).map(|(seat, to)| (seat.seat, to)).collect()
}

/// Whether every seat keeps its number, name, labels and position.
fn is_unchanged([old, new]: &[Vec<Shown>; 2]) -> bool {
    let is_same = |(old, new): (&Shown, &Shown)| {
        old.namesake == Some(new.seat) && old.at == new.at && old.labels() == new.labels()
    };
    old.len() == new.len() && old.iter().zip(new).all(is_same)
}

/// The section and row of the seats that keep their names and places, and pass their labels along:
/// row C becomes D, and D becomes E. By their labels, the seats of row C would be gone.
fn renumbered_rows(seats: &[Vec<Shown>; 2]) -> BTreeSet<[Label; 2]> {
    // The new labels of each seat that stays, by its old ones.
    let mut steps = BTreeMap::new();
    for old in &seats[OLD] {
        let Some(namesake) = old.namesake else { continue };
        let new = &seats[NEW][namesake.index()];
        if old.stays_as(new) && old.labels() != new.labels() {
            steps.insert(old.labels(), new.labels());
        }
    }
    let mut rows = BTreeSet::new();
    if steps.is_empty() {
        return rows;
    }
    let [old, new] = seats.each_ref().map(|all| BTreeSet::from_iter(all.iter().map(Shown::labels)));
    let vanished = Vec::from_iter(steps.keys().copied().filter(|labels| !new.contains(labels)));
    for first in vanished {
        let chain = Vec::from_iter(std::iter::successors(Some(first), |last| steps.remove(last)));
        let last = chain[chain.len() - 1];
        let passes_labels_along = chain.len() > 2;
        let changes_section =
            first[0] != last[0] && has_section(&new, first[0]) && has_section(&old, last[0]);
        // A plain rename is left to the later steps, which find all seats of the section or row.
        if !passes_labels_along && !changes_section {
            continue;
        }
        // Without a new label at its end, a seat was deleted and ids that count seats moved up.
        let ends_with_new_label = !old.contains(&last);
        if ends_with_new_label {
            rows.extend(chain.into_iter().map(|[section, row, _]| [section, row]));
        }
    }
    rows
}

fn has_section(labels: &BTreeSet<[Label; 3]>, section: Label) -> bool {
    labels.range([section, 0, 0]..).next().is_some_and(|first| first[0] == section)
}

struct Matcher<'a> {
    seats: &'a [Vec<Shown>; 2],
    links: Links,
    /// The sections that were matched, the most certain first.
    pairs: Vec<SectionPair<'a>>,
    is_same_hall: bool,
}

/// The label of a row, and its seats.
type Row<'a> = (Label, Vec<&'a Shown>);

impl<'a> Matcher<'a> {
    fn link_sections(&mut self, pairs: Vec<SectionPair<'a>>) {
        for pair in pairs {
            self.links.link_all(&Section::candidates(pair, &self.links));
            self.pairs.push(pair);
        }
    }

    /// False if a matched seat has given its name to another, or taken that of another. Then the
    /// names count the seats of the file, or depend on its order in some other way.
    fn names_are_stable(&self) -> bool {
        let [old, new] = self.seats;
        old.iter().all(|seat| {
            let Some(namesake) = seat.namesake else { return true };
            let old_partner = self.links.partner(OLD, seat);
            let new_partner = self.links.partner(NEW, &new[namesake.index()]);
            let gives_name_away = old_partner.is_some_and(|it| it != namesake);
            let name_is_taken = new_partner.is_some_and(|it| it != seat.seat);
            !gives_name_away && !name_is_taken
        })
    }

    fn link_namesakes(&mut self, is_same: impl Fn(&Shown, &Shown) -> bool) {
        let [old, new] = self.seats;
        for seat in old {
            let namesake = seat.namesake.map(|it| &new[it.index()]);
            if let Some(namesake) = namesake.filter(|it| is_same(seat, it)) {
                self.links.link(seat, namesake);
            }
        }
    }

    /// Links names that differ only in leading zeros, for layouts without labels.
    fn link_padded_names(&mut self, layouts: [&Layout; 2]) {
        let free = [OLD, NEW].map(|side| {
            Vec::from_iter(self.seats[side].iter().filter(|seat| self.links.is_free(side, seat)))
        });
        let name = |side: usize, seat: &Shown| &*layouts[side].seats()[seat.seat.index()].name;
        let is_padded = |name: &str| without_leading_zeros(name) != name;
        if ![OLD, NEW].iter().any(|&side| free[side].iter().any(|it| is_padded(name(side, it)))) {
            return;
        }
        let same = groups(&free, |side, seat| Some(without_leading_zeros(name(side, seat))));
        for (old, new) in unambiguous_pairs(same) {
            // Where both have labels, those have decided.
            let both_have_labels = old.has_label && new.has_label;
            if !both_have_labels {
                self.links.link(old, new);
            }
        }
    }

    /// Looks only at the first match of each section, which bounds the work.
    fn link_renamed_rows(&mut self) {
        let mut seen = [BTreeSet::new(), BTreeSet::new()];
        for [old, new] in std::mem::take(&mut self.pairs) {
            let is_first_of_old = seen[OLD].insert(old.label);
            let is_first_of_new = seen[NEW].insert(new.label);
            if is_first_of_old && is_first_of_new {
                self.link_rows_between([old, new].map(rows));
            }
        }
    }

    /// Pairs the unmatched rows that follow the same lasting row.
    fn link_rows_between(&mut self, rows: [Vec<Row<'a>>; 2]) {
        let labels = rows.each_ref().map(|rows| BTreeSet::from_iter(rows.iter().map(|row| row.0)));
        let unmatched = [OLD, NEW].map(|side| {
            let mut previous = None;
            let mut unmatched = Vec::new();
            for (label, seats) in &rows[side] {
                let lasts = labels.iter().all(|labels| labels.contains(label));
                if lasts {
                    previous = Some(*label);
                } else if seats.iter().all(|seat| self.links.is_free(side, seat)) {
                    unmatched.push((previous, seats));
                }
            }
            unmatched
        });
        let gaps = groups(&unmatched, |_, (previous, _)| Some(previous));
        for ((_, old), (_, new)) in unambiguous_pairs(gaps) {
            let seats = groups(&[old.clone(), new.clone()], |_, seat| Some(seat.number));
            let shared = seats.iter().map(|[old, new]| old.len().min(new.len())).sum();
            // Numbers alone are no evidence, because most rows have the same ones.
            let is_related = seats.iter().any(|[old, new]| {
                self.is_same_hall || old[0].has_zone_of(new[0]) || old[0].has_position_of(new[0])
            });
            if is_related && is_most(shared, [old.len(), new.len()]) {
                self.links.link_all(&seats);
            }
        }
    }
}

/// The rows of a section in order of first appearance, however the file divides them.
fn rows<'a>(section: &Section<'a>) -> Vec<Row<'a>> {
    let mut rows = BTreeMap::<Label, Vec<&Shown>>::new();
    for (&(row, _), seats) in &section.seats {
        rows.entry(row).or_default().extend(seats);
    }
    let mut rows = Vec::from_iter(rows);
    rows.sort_by_cached_key(|(_, seats)| seats.iter().map(|seat| seat.seat).min());
    rows
}
