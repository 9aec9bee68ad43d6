//! Seats the present and the returning records of a trip in the layout of its backup.
//!
//! Each first asks for the places that its buyer chose, the preferred side before the other. One
//! that loses them stays where it is if it can, and is otherwise reseated as in an update.

use std::cmp::min_by_key;
use std::sync::Arc;

use proto::ids::{Legs, LogPosition, Timestamp};

use super::room::{is_free, occupy};
use crate::seat_map::commands::reseat::companions;
use crate::seat_map::commands::reseat::occupants::{Occupants, seat_count};
use crate::seat_map::commands::reseat::party::Party;
use crate::seat_map::commands::reseat::units::UnitSeating;
use crate::seat_map::commands::update::plan::Redefinition;
use crate::seat_map::model::stored_wording::{NO_ROOM, NO_STOP};
use crate::seat_map::model::{
    Attributes, Claim, ClusterVersion, HoldState, Places, Record, Seating,
};
use crate::seat_map::state::SeatMap;
use crate::seat_map::state::revisions::map_legs;

const TAKEN: &str = "another booking or block has its places";
const MISSING: &str = "the restored layout does not have its places";
const OTHER_UNITS: &str = "the restored layout has other tables or compartments there";
const NO_UNIT: &str = "its party no longer has a table or compartment to itself";

/// Who keeps a place that was sold both before and after the mistake.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
#[non_exhaustive]
pub enum Prefer {
    /// The booking that had it first.
    #[default]
    Earlier,
    /// The later sale.
    Later,
}

/// A hold, block or booking with all its segments.
pub(super) struct Group<'a> {
    pub(super) segments: Vec<Segment<'a>>,
    /// How the layout and stops that the claims refer to relate to those of the backup.
    pub(super) basis: &'a Redefinition,
    /// The live records that end, so that the segments can return. A step cannot divide a ride
    /// whose segments an update has joined.
    pub(super) joined: Vec<&'a Record>,
    pub(super) is_later: bool,
    pub(super) is_unpaid: bool,
    /// Whether it is live and keeps its places in any case.
    pub(super) stays: bool,
}

/// Who comes first when there is too little room.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Rank {
    /// A live booking.
    Live,
    /// A hold whose payment has begun.
    Paying,
    /// A booking that returns. Its buyer may have been refunded.
    Returning,
    /// Any other hold, or a block.
    Other,
}

impl Group<'_> {
    fn is_booking(&self) -> bool {
        !self.is_unpaid && !self.segments[0].claim.is_block
    }

    fn rank(&self) -> Rank {
        let present = self.segments[0].present;
        match self.is_booking() {
            true if present.is_some() || !self.joined.is_empty() => Rank::Live,
            true => Rank::Returning,
            false if present.is_some_and(|it| it.state == HoldState::Paying) => Rank::Paying,
            false => Rank::Other,
        }
    }

    /// Whether both chose their places in the same layout, and on the same side of the mistake.
    fn was_sold_with(&self, other: &Self) -> bool {
        std::ptr::eq(self.basis, other.basis) && self.is_later == other.is_later
    }
}

/// How the parties shared tables and compartments on the places that they chose.
struct ChosenUnits<'a>(Vec<(&'a Group<'a>, Occupants<'a>)>);

impl<'a> ChosenUnits<'a> {
    fn new(groups: &'a [Group<'a>]) -> Self {
        let mut all = Vec::<(&Group<'_>, Occupants<'_>)>::new();
        for group in groups {
            let at = all.iter().position(|(first, _)| first.was_sold_with(group));
            let at = at.unwrap_or_else(|| {
                let open = &group.basis.replaced.open;
                all.push((group, Occupants::none(&open.layout, open.leg_count())));
                all.len() - 1
            });
            for Segment { claim, .. } in &group.segments {
                let (seats, legs) = (claim.seating.places.seats(), claim.seating.legs);
                // After two deletions, two later sales can have chosen the same seat.
                if seats.iter().all(|&seat| all[at].1.is_free(seat, legs)) {
                    all[at].1.add(&record_of(claim), seats, legs);
                }
            }
        }
        Self(all)
    }

    fn around(&self, group: &Group<'a>) -> &Occupants<'a> {
        let found = self.0.iter().find(|(first, _)| first.was_sold_with(group));
        &found.expect("every group was added").1
    }

    /// Marks the parties that had units to themselves, and get fewer seats in such units.
    fn mark_losses(&self, backup: &SeatMap, groups: &[Group<'a>], all: &mut [Seated]) {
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
                (to.loses_unit, to.conflict) = (true, NO_UNIT);
            }
        }
    }
}

fn record_of(claim: &Claim) -> Record {
    claim.to_record(Timestamp::default(), LogPosition::default())
}

pub(super) struct Segment<'a> {
    pub(super) claim: Claim,
    /// Its live record; `None` if it is to return.
    pub(super) present: Option<&'a Record>,
}

/// Where a [`Group`] goes.
#[derive(Clone, Default)]
pub(super) struct Seated {
    /// One for each segment; `None` if there is no room.
    pub(super) seatings: Option<Vec<Seating>>,
    /// Why it does not get the places that it chose; empty if it does.
    pub(super) conflict: &'static str,
    /// Whether it loses a unit that was sold whole.
    pub(super) loses_unit: bool,
}

/// The result for each group, in their order. `present` relates the present trip to the backup.
///
/// If a booking finds no room, the search is repeated with holds and blocks last. If a live one
/// still finds none, it is repeated in the order of [`Rank`]. The last attempt leaves the live ones
/// where they are.
pub(super) fn seat_all<'a>(
    backup: &SeatMap,
    present: &Redefinition,
    groups: &'a [Group<'a>],
    prefer: Prefer,
) -> Vec<Seated> {
    use Rank::{Live, Other, Paying, Returning};
    let chosen = ChosenUnits::new(groups);
    let attempt = |tiers: &[&[Rank]], staying: &[Rank]| {
        let mut seater = Seater::new(backup, present, &chosen, prefer);
        let mut all = vec![Seated::default(); groups.len()];
        for (group, to) in groups.iter().zip(&mut all) {
            if group.stays || staying.contains(&group.rank()) {
                *to = seater.keep(group);
            }
        }
        for ranks in tiers {
            let is_next =
                |&at: &usize| all[at].seatings.is_none() && ranks.contains(&groups[at].rank());
            seater.seat(groups, (0..groups.len()).filter(is_next).collect(), &mut all);
        }
        all
    };
    let lost = |all: &Vec<Seated>| {
        let unseated = groups.iter().zip(all).filter(|(_, to)| to.seatings.is_none());
        let count = |rank| unseated.clone().filter(|(group, _)| group.rank() == rank).count();
        [Live, Paying, Returning].map(count)
    };
    let mut best = attempt(&[&[Live, Paying, Returning, Other]], &[]);
    if lost(&best) != [0; 3] {
        best = min_by_key(best, attempt(&[&[Live, Paying, Returning], &[Other]], &[]), lost);
    }
    for staying in [&[][..], &[Live, Paying]] {
        if lost(&best)[..2] != [0; 2] {
            let by_rank = attempt(&[&[Live], &[Paying], &[Returning], &[Other]], staying);
            best = min_by_key(best, by_rank, lost);
        }
    }
    if backup.policy.whole_units {
        chosen.mark_losses(backup, groups, &mut best);
    }
    best
}

/// The trip under the definition of the backup, with the places that are assigned so far.
struct Seater<'a> {
    room: SeatMap,
    present: &'a Redefinition,
    chosen: &'a ChosenUnits<'a>,
    /// `None` if the backup has no units.
    units: Option<UnitSeating<'a>>,
    prefer: Prefer,
}

impl<'a> Seater<'a> {
    fn new(
        backup: &'a SeatMap,
        present: &'a Redefinition,
        chosen: &'a ChosenUnits<'a>,
        prefer: Prefer,
    ) -> Self {
        let mut room = SeatMap::empty(Arc::clone(&backup.open), backup.opened_by);
        room.policy = backup.policy;
        room.configure(ClusterVersion::LATEST.into());
        room.set_channels(backup.channel_specs());
        let old = chosen.0.first().filter(|_| backup.layout().has_units());
        let units =
            old.map(|(_, old)| UnitSeating::new(old, &backup.open, room.policy.whole_units));
        Self { room, present, chosen, units, prefer }
    }

    /// The units, related to the layout in which `group` chose its places.
    fn units_for(&mut self, group: &Group<'a>) -> Option<&mut UnitSeating<'a>> {
        let units = self.units.as_mut()?;
        units.old = self.chosen.around(group);
        Some(units)
    }

    /// Seats the groups with the indexes in `order`.
    fn seat(&mut self, groups: &[Group<'a>], mut order: Vec<usize>, all: &mut [Seated]) {
        let yields = |group: &Group<'_>| group.is_later != (self.prefer == Prefer::Later);
        order.sort_by_key(|&index| (yields(&groups[index]), !groups[index].is_booking()));
        for &index in &order {
            all[index] = self.take_chosen(&groups[index]);
        }
        order.retain(|&index| all[index].seatings.is_none());
        order.sort_by_key(|&index| !groups[index].is_booking());
        for &index in &order {
            let group = &groups[index];
            let seatings = self.present_seatings(group).filter(|it| self.suits_units(group, it));
            all[index].seatings = self.take(group, seatings);
        }
        order.retain(|&index| all[index].seatings.is_none());
        for index in order {
            let group @ Group { segments, basis, .. } = &groups[index];
            self.units_for(group);
            match segments.iter().map(|one| self.reseat(basis, &one.claim)).collect() {
                Ok(seatings) => all[index].seatings = self.take(group, Some(seatings)),
                Err(reason) => all[index].conflict = reason,
            }
        }
    }

    /// `None` unless the group is live, and the backup has its places.
    fn present_seatings(&self, group: &Group<'a>) -> Option<Vec<Seating>> {
        let present =
            |one: &Segment<'_>| self.carry_over(self.present, &Claim::of(one.present?)).ok();
        group.segments.iter().map(present).collect()
    }

    /// Whether the group neither loses a unit nor divides one on these places.
    fn suits_units(&mut self, group: &Group<'a>, seatings: &[Seating]) -> bool {
        self.units_for(group);
        group.segments.iter().zip(seatings).all(|(one, to)| self.may_keep(&one.claim, to))
    }

    /// Needs [`Seater::units_for`] first.
    fn may_keep(&self, claim: &Claim, to: &Seating) -> bool {
        let units = self.units.as_ref().filter(|_| !claim.is_block);
        units.is_none_or(|units| units.may_keep(&record_of(claim), to.places.seats()))
    }

    /// Takes the places that a live group has now.
    fn keep(&mut self, group: &Group<'a>) -> Seated {
        let chosen = |one: &Segment<'_>| self.carry_over(group.basis, &one.claim).ok();
        let seatings = self.present_seatings(group);
        let has_chosen = seatings == group.segments.iter().map(chosen).collect();
        let conflict = if has_chosen || group.stays { "" } else { TAKEN };
        Seated { seatings: self.take(group, seatings), conflict, loses_unit: false }
    }

    /// A block takes the chosen seats that are free. All others take all their places or none.
    fn take_chosen(&mut self, group: &Group<'a>) -> Seated {
        let chosen = group.segments.iter().map(|one| self.carry_over(group.basis, &one.claim));
        let mut chosen: Vec<_> = match chosen.collect() {
            Ok(chosen) => chosen,
            Err(conflict) => return Seated { conflict, ..Seated::default() },
        };
        if !self.suits_units(group, &chosen) {
            return Seated { conflict: OTHER_UNITS, ..Seated::default() };
        }
        let claim = &group.segments[0].claim;
        let is_complete = |first: &Seating| first.places.count() == claim.seating.places.count();
        let conflict = if is_complete(&chosen[0]) { TAKEN } else { MISSING };
        if let (true, Seating { places: Places::Seats(seats), legs }) =
            (claim.is_block, &mut chosen[0])
        {
            let free = seats.iter().filter(|&&seat| self.room.occupancy.is_free(seat, *legs));
            *seats = free.copied().collect();
        }
        let seatings = self.take(group, Some(chosen));
        let has_all = seatings.as_ref().is_some_and(|taken| is_complete(&taken[0]));
        Seated { seatings, conflict: if has_all { "" } else { conflict }, loses_unit: false }
    }

    /// Segments share no leg, so they cannot compete with each other.
    fn take(&mut self, group: &Group<'a>, seatings: Option<Vec<Seating>>) -> Option<Vec<Seating>> {
        let fits = |one: &Seating| one.places.count() > 0 && is_free(&self.room, one);
        let seatings = seatings.filter(|all| all.iter().all(fits))?;
        seatings.iter().for_each(|one| occupy(&mut self.room, one));
        if let Some(units) = self.units_for(group) {
            for (one, to) in group.segments.iter().zip(&seatings) {
                units.assign(&record_of(&one.claim), to.places.seats(), to.legs);
            }
        }
        Some(seatings)
    }

    /// The same places and ride in the numbering of the backup.
    fn carry_over(&self, basis: &Redefinition, claim: &Claim) -> Result<Seating, &'static str> {
        let (layouts, legs) = (basis.layouts(), self.carry_legs(basis, claim).ok_or(NO_STOP)?);
        let places = match &claim.seating.places {
            Places::Seats(seats) if claim.is_block => {
                let mut left = Vec::from_iter(seats.iter().filter_map(|&it| layouts.find_seat(it)));
                left.sort_unstable();
                left.dedup();
                Places::Seats(left.into())
            }
            places => layouts.places(places).ok_or(MISSING)?,
        };
        Ok(Seating { places, legs })
    }

    fn carry_legs(&self, basis: &Redefinition, claim: &Claim) -> Option<Legs> {
        let replaced = &basis.replaced;
        if claim.is_block && claim.seating.legs == replaced.open.whole() {
            return Some(self.room.legs());
        }
        let legs = map_legs(&replaced.stops, claim.seating.legs)?;
        let (stops, split) = (&self.room.open.stops, claim.options.split.as_ref());
        // A party stays on board where it changes seats.
        let boards =
            stops[usize::from(legs.from())].boarding || split.is_some_and(|it| it.index > 0);
        let alights = stops[usize::from(legs.to())].alighting
            || split.is_some_and(|it| it.index + 1 < it.count);
        (claim.is_block || boards && alights).then_some(legs)
    }

    /// Free places for one segment: those that it chose, or others of the same zone and kind.
    fn reseat(&self, basis: &Redefinition, claim: &Claim) -> Result<Seating, &'static str> {
        let chosen = self.carry_over(basis, claim);
        let seats = claim.seating.places.seats();
        if claim.is_block || seats.is_empty() {
            return Err(chosen.err().unwrap_or(if claim.is_block { TAKEN } else { NO_ROOM }));
        }
        let free = chosen.ok().filter(|chosen| is_free(&self.room, chosen));
        if let Some(free) = free.clone().filter(|free| self.may_keep(claim, free)) {
            return Ok(free);
        }
        let (layouts, legs) = (basis.layouts(), self.carry_legs(basis, claim).ok_or(NO_STOP)?);
        let has = |kind| companions::seat_with(layouts.old, seats, kind).is_some();
        let party = Party {
            new: &self.room,
            layouts,
            units: self.units.as_ref(),
            record: &record_of(claim),
            seats,
            spare_zone: None,
            legs,
            is_accompanied: has(Attributes::ACCESSIBLE) && has(Attributes::COMPANION),
        };
        party.reseat(None).map(|places| Seating { places, legs }).or_else(|why| free.ok_or(why))
    }
}
