//! Decides which parties of a restore had a table or compartment to themselves, and which lose it.
//!
//! A party is judged among those that chose their places in the same layout, and on the same side
//! of the mistake. It has a loss if it gets fewer seats in units of its own than it had.
//!
//! # Example
//! A family had the table K1 to K4 when the trip was deleted, and Bob has bought K1 since. He never
//! shared the table with them. If he keeps K1 and they get open seats, they have a loss.

use super::group::{Conflict, Group, Seated, Segment, record_of};
use crate::seat_map::commands::reseat::occupants::{Occupants, seat_count};
use crate::seat_map::model::Seating;
use crate::seat_map::state::SeatMap;

/// How the parties shared tables and compartments on the places that they chose.
pub(super) struct ChosenUnits<'a>(Vec<Period<'a>>);

/// The groups that chose their places in one layout, and on one side of the mistake.
struct Period<'a> {
    first: &'a Group<'a>,
    occupants: Occupants<'a>,
}

impl Period<'_> {
    fn includes(&self, group: &Group<'_>) -> bool {
        let has_same_layout = std::ptr::eq(self.first.basis, group.basis);
        has_same_layout && self.first.is_later == group.is_later
    }
}

impl<'a> ChosenUnits<'a> {
    pub(super) fn new(groups: &'a [Group<'a>]) -> Self {
        let mut periods = Vec::<Period<'_>>::new();
        for group in groups {
            let known = periods.iter().position(|period| period.includes(group));
            let index = known.unwrap_or(periods.len());
            if known.is_none() {
                let open = &group.basis.replaced.open;
                let occupants = Occupants::none(&open.layout, open.leg_count());
                periods.push(Period { first: group, occupants });
            }
            let occupants = &mut periods[index].occupants;
            for Segment { claim, .. } in &group.segments {
                let Seating { places, legs } = &claim.seating;
                // After two deletions, two later sales can have chosen the same seat.
                let are_free = places.seats().iter().all(|&seat| occupants.is_free(seat, *legs));
                if are_free {
                    occupants.add(&record_of(claim), places.seats(), *legs);
                }
            }
        }
        Self(periods)
    }

    /// The occupants of any period; `None` if there are no groups.
    pub(super) fn any(&self) -> Option<&Occupants<'a>> {
        self.0.first().map(|period| &period.occupants)
    }

    /// The occupants of the group's period.
    pub(super) fn around(&self, group: &Group<'a>) -> &Occupants<'a> {
        let period = self.0.iter().find(|period| period.includes(group));
        &period.expect("every group was added").occupants
    }

    /// Marks the parties that had units to themselves, and get fewer seats in such units.
    pub(super) fn mark_losses(&self, backup: &SeatMap, groups: &[Group<'a>], all: &mut [Seated]) {
        let mut new = Occupants::none(backup.layout(), backup.open.leg_count());
        for (group, to) in groups.iter().zip(&*all) {
            for (one, to) in group.segments.iter().zip(to.seatings.iter().flatten()) {
                new.add(&record_of(&one.claim), to.places.seats(), to.legs);
            }
        }
        for (group, to) in groups.iter().zip(all) {
            let loses_unit = |(one, to): (&Segment<'_>, &Seating)| {
                let had = seat_count(&self.around(group).private_units(&record_of(&one.claim)));
                new.private_seats(to.places.seats(), to.legs) < had
            };
            if group.segments.iter().zip(to.seatings.iter().flatten()).any(loses_unit) {
                to.conflict = Some(Conflict::LostUnit);
            }
        }
    }
}
