//! Decides which sections of two layouts are the same, so that their owners keep the seats with the
//! same row and number. A section that was divided or merged is in several pairs.
//!
//! `label_match.rs` applies the rules in this order, the most certain first. It links the seats of
//! each pair before the next rule runs, and a linked seat is never linked again.
//!
//! 1. [`by_passed_labels`]: unchanged sections have passed their labels along. This must come
//!    first, because rule 2 would pair two different sections.
//! 2. [`by_label`]: the sections have the same label.
//! 3. [`by_seat_names`]: most seats have the same name, row and number.
//! 4. [`by_equal_seats`]: a renamed section has exactly the same rows and numbers. Its seats also
//!    have the same positions and zones, or else the same positions, or else the same zones.
//! 5. The sections share most rows and numbers; see `section_similarity.rs`.
//!
//! # Example
//! A hall has Top with A1 to A2, Circle with A1 to A5, Stalls, and Balcony with A1 to A10. Its new
//! plan has other seat names, and calls them Circle, Dress, Stalls and Gallery. Gallery lacks A10.
//!
//! - Ann has Top A1 and Ben has Circle A1. By rule 1 she gets Circle A1, and he gets Dress A1.
//! - Cem has Stalls A3, and keeps it by rule 2.
//! - Dia has Balcony A4. Rule 4 fails because of A10, and rule 5 gives her Gallery A4.

use std::collections::{BTreeMap, BTreeSet};

use proto::ids::ZoneNo;

use super::seat_links::{Links, NEW, OLD};
use super::sections::{LabelState, Section, SectionPair, Sections, Votes};
use super::shown_seats::{Label, SeatKey, Shown};

/// Rule 1: the sections of each chain of renames, in which one takes the label of the next. `Top`
/// becomes `Circle`, and `Circle` becomes `Dress`.
pub(super) fn by_passed_labels<'a>(sections: &'a Sections<'a>) -> Vec<SectionPair<'a>> {
    let [old_sections, new_sections] = &sections.sides;
    let removes_label = old_sections.iter().any(|it| it.label_state == LabelState::Removed);
    let adds_label = new_sections.iter().any(|it| it.label_state == LabelState::Added);
    // A chain needs both, and most updates have neither.
    if !removes_label || !adds_label {
        return Vec::new();
    }
    let renames = possible_renames(sections);
    let mut by_old_label = BTreeMap::from_iter(renames.iter().map(|&it| (it[OLD].label, it)));
    let mut pairs = Vec::new();
    for &[old, new] in &renames {
        // A chain begins with a section that gives up its label for that of another section.
        let gives_up_label = old.label_state == LabelState::Removed;
        let takes_used_label = new.label_state == LabelState::Kept;
        if gives_up_label && takes_used_label {
            pairs.extend(complete_chain([old, new], &mut by_old_label));
        }
    }
    pairs
}

/// The sections that have the same seats under another label.
fn possible_renames<'a>(sections: &'a Sections<'a>) -> Vec<SectionPair<'a>> {
    let mut unchanged = BTreeSet::new();
    for [old, new] in by_label(sections) {
        if seats_with_zones(old) == seats_with_zones(new) {
            unchanged.insert(old.label);
        }
    }
    sections.pair_by(|_, section| {
        // A section that has kept its label and seats was not renamed, even if others look alike.
        if unchanged.contains(&section.label) {
            return None;
        }
        Some(seats_with_zones(section))
    })
}

fn seats_with_zones(section: &Section<'_>) -> Vec<(SeatKey, Option<ZoneNo>)> {
    section.all_seats().map(|seat| (seat.key(), seat.zone)).collect()
}

/// Follows the renames from `first` to a label that is new, and takes them out of `by_old_label`.
/// Empty if they do not lead to one.
fn complete_chain<'a>(
    first: SectionPair<'a>,
    by_old_label: &mut BTreeMap<Label, SectionPair<'a>>,
) -> Vec<SectionPair<'a>> {
    let mut chain = vec![first];
    let mut last = first[NEW];
    while let Some(next) = by_old_label.remove(&last.label) {
        chain.push(next);
        last = next[NEW];
    }
    // The section that had the last label is not found under another one. It may have only changed
    // its seats, so its label stays the better evidence.
    if last.label_state != LabelState::Added {
        return Vec::new();
    }
    chain
}

/// Rule 2: the sections with the same label, whatever their seats.
pub(super) fn by_label<'a>(sections: &'a Sections<'a>) -> Vec<SectionPair<'a>> {
    sections.pair_by(|_, section| Some(section.label))
}

/// Rule 3: the sections in which most seats are unmatched, and keep their name, row and number.
pub(super) fn by_seat_names<'a>(sections: &'a Sections<'a>, links: &Links) -> Vec<SectionPair<'a>> {
    let mut unmatched_new_seats = BTreeMap::new();
    for section in &sections.sides[NEW] {
        for seat in section.all_seats().filter(|seat| links.is_free(NEW, seat)) {
            unmatched_new_seats.insert(seat.seat, (section, seat));
        }
    }
    let mut votes = Votes::default();
    for old_section in &sections.sides[OLD] {
        for old in old_section.all_seats().filter(|seat| links.is_free(OLD, seat)) {
            let Some(namesake) = old.namesake else { continue };
            let Some(&(new_section, new)) = unmatched_new_seats.get(&namesake) else { continue };
            // A name such as `S2-A-1` tells only where its section is in the file.
            let keeps_name = old.has_name_of(new);
            // The seats of a pair are linked by row and number, so no other seat supports it.
            let keeps_row_and_number = old.key() == new.key();
            if keeps_name && keeps_row_and_number {
                votes.add(old_section.index, new_section.index);
            }
        }
    }
    votes.winners(sections)
}

/// What the seats of a renamed section must keep, besides their rows and numbers. Those alone are
/// no evidence, because many sections have the same ones.
#[derive(Clone, Copy)]
pub(super) enum Evidence {
    PositionAndZone,
    Position,
    Zone,
}

/// The properties of a seat that rule 4 compares. Those that the [`Evidence`] ignores are `None`.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
struct ComparedSeat {
    key: SeatKey,
    position: Option<[i64; 2]>,
    zone: Option<ZoneNo>,
}

impl Evidence {
    pub(super) const STRONGEST_FIRST: [Self; 3] =
        [Self::PositionAndZone, Self::Position, Self::Zone];

    /// `None` if it needs a position, and the seat has none.
    fn of(self, seat: &Shown) -> Option<ComparedSeat> {
        let (position, zone) = match self {
            Self::PositionAndZone => (Some(seat.at?), seat.zone),
            Self::Position => (Some(seat.at?), None),
            Self::Zone => (None, seat.zone),
        };
        Some(ComparedSeat { key: seat.key(), position, zone })
    }
}

/// Rule 4: the renamed sections whose seats are all equal. Unlike rule 5, it does not compare each
/// section with every other, so it also handles an arena whose sections are all renamed.
pub(super) fn by_equal_seats<'a>(
    sections: &'a Sections<'a>,
    links: &Links,
    evidence: Evidence,
) -> Vec<SectionPair<'a>> {
    sections.pair_by(|side, section| {
        // A section whose label both layouts have was not simply renamed.
        if section.label_state == LabelState::Kept {
            return None;
        }
        let mut seats = Vec::new();
        for seat in section.all_seats() {
            // Nor was one of which an earlier rule has found a part.
            if !links.is_free(side, seat) {
                return None;
            }
            seats.push(evidence.of(seat)?);
        }
        Some(seats)
    })
}
