//! The selection rules: whole units (`units.rs`) and no single gaps (`gaps.rs`).
//!
//! They apply to choices: holds, swaps and offers. Blocks, cancels and late confirms do not follow
//! them, and reseating has its own rules for units.

use proto::ids::{Legs, SeatNo, ZoneNo};

use crate::seat_map::commands::fares::channel::Access;
use crate::seat_map::model::limits::MAX_UNIT_SEATS;
use crate::seat_map::model::{
    Attributes, BodyRef, OpRef, OptionsRef, Refusal, Reply, stored_wording,
};
use crate::seat_map::state::SeatMap;

/// A rule's search costs about as much for each seat as comparing this many seats.
const WORK_PER_SEAT: u32 = 4;

/// The rules as they apply to one choice of seats.
#[derive(Clone, Copy)]
pub(crate) struct Selection<'a> {
    pub(crate) map: &'a SeatMap,
    pub(crate) access: Access<'a>,
    pub(crate) legs: Legs,
    pub(crate) whole_units: bool,
    pub(crate) no_single_gaps: bool,
    /// In a swap, the seats that the hold keeps and those that it gives up, ascending.
    pub(crate) kept: &'a [SeatNo],
    pub(crate) given: &'a [SeatNo],
}

impl<'a> Selection<'a> {
    #[inline]
    pub(crate) fn new(
        map: &'a SeatMap,
        access: Access<'a>,
        options: &OptionsRef<'_>,
        legs: Legs,
    ) -> Self {
        let follows_lead = || options.bundle.as_ref().is_some_and(|mark| mark.follows_lead);
        Self {
            map,
            access,
            legs,
            whole_units: map.policy.whole_units && !options.override_rules,
            no_single_gaps: map.policy.no_single_gaps && !options.override_rules && !follows_lead(),
            kept: &[],
            given: &[],
        }
    }

    /// Checks free seats, which are ascending.
    pub(crate) fn check(self, seats: &[SeatNo]) -> Result<(), Refusal> {
        let is_ordinary = |seat| {
            self.map.layout().restrictions(seat) == Attributes::NONE && self.access.allows(seat)
        };
        if let Some(seat) = self.abandoned_unit() {
            return Err(stored_wording::unit_abandoned(self.name(seat)));
        }
        if let Some(seat) = self.divided_unit(seats) {
            let whole = self.with_whole_units(seats, seat);
            let whole = self.without_gaps(&whole, &is_ordinary).map_or(whole, |(_, seats)| seats);
            let is_usable = (self.given.is_empty() || whole.len() == seats.len())
                && (!self.judges_whole_party() || self.check_party(&whole, &is_ordinary).is_ok());
            let alternatives = self.alternatives(if is_usable { &whole } else { &[] });
            return Err(stored_wording::unit_divided(self.name(seat), alternatives));
        }
        if self.judges_whole_party() {
            return self.check_party(seats, &is_ordinary);
        }
        match self.without_gaps(seats, &is_ordinary) {
            Some((single, better)) => {
                Err(stored_wording::single_gap(self.name(single), None, self.alternatives(&better)))
            }
            None => Ok(()),
        }
    }

    /// Whether the seat is sold only with its unit.
    #[inline]
    pub(crate) fn is_in_unit(self, seat: SeatNo) -> bool {
        self.whole_units && self.map.layout().unit_of(seat).is_some()
    }

    /// The names of the seats that a refusal offers instead; none if they are too many.
    pub(crate) fn alternatives(self, instead: &[SeatNo]) -> Vec<String> {
        let instead = if instead.len() <= MAX_UNIT_SEATS { instead } else { &[] };
        instead.iter().map(|&seat| self.name(seat).to_owned()).collect()
    }

    pub(crate) fn name(self, seat: SeatNo) -> &'a str {
        &self.map.layout().seats()[seat.index()].name
    }
}

/// The work of the rules' searches for a command that has just got this reply. It decides outcomes,
/// so it is a fixed estimate: all seats that were searched for a unit, or in vain for a choice that
/// leaves no gap.
pub(crate) fn search_work(map: &SeatMap, body: &BodyRef<'_>, reply: &Reply) -> u32 {
    let (Reply::Held(grant) | Reply::Swapped(grant)) = reply else { return 0 };
    let layout = map.layout();
    let seats = grant.places.seats();
    let access = Access::or_general(map, map.clock, "");
    let rules = Selection::new(map, access, &body.options, grant.legs);
    let mut zones: Vec<ZoneNo> = seats
        .iter()
        .filter(|&&seat| {
            rules.no_single_gaps && !rules.is_in_unit(seat) && rules.isolated_by(&[seat]).is_some()
        })
        .map(|&seat| layout.zone_of(seat))
        .collect();
    zones.sort_unstable();
    zones.dedup();
    let for_gaps: u32 = zones.into_iter().map(|zone| layout.capacity(zone)).sum();
    let for_units = match (&body.op, seats.iter().find(|&&seat| rules.is_in_unit(seat))) {
        (OpRef::HoldBest(best), Some(&seat)) => match best.zone {
            Some(_) => layout.capacity(layout.zone_of(seat)),
            None => layout.seats().len() as u32,
        },
        _ => 0,
    };
    for_gaps.max(for_units) * WORK_PER_SEAT
}
