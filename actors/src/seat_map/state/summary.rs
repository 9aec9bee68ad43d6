//! A copy of the state that has its counts, limits and times, but none of its records.
//!
//! Whatever is copied in part is destructured without `..`, so a new field does not compile until
//! it is kept or left out here. Keep it if it can change the answer to an enquiry. Otherwise a
//! passive trip would answer differently from an active one.

use std::sync::{Arc, LazyLock};

use proto::ids::{Legs, SeatNo, ZoneNo};

use super::map::SeatMap;
use super::occupancy::Occupancy;
use crate::seat_map::model::{Class, HoldState, Open, Route, Stop, StopDetails, TripDetails};

/// The details of every copy without suspensions.
static NO_DETAILS: LazyLock<Arc<TripDetails>> = LazyLock::new(Arc::default);

impl SeatMap {
    /// A state that gives the same counts and searches for an anonymous party. Its stops have no
    /// names, and no command may be applied to it.
    pub(in crate::seat_map) fn without_records(&self) -> Self {
        let Self {
            // Kept: an enquiry is never answered for an earlier time than this.
            clock,
            // Kept: they tell which state of which trip the copy was made from.
            position,
            version,
            opened_by,
            // Kept: they decide whether the trip is on sale.
            frozen,
            has_suspensions,
            closed,
            cancelled,
            // Kept: they select the rules by which places are counted and chosen.
            settings,
            policy,
            terms,
            // Kept: they limit the places that a seller can hold.
            channels,
            classes,
            // Kept: it has the taken and blocked places of each zone.
            counters,
            // Kept in part: which seats are taken or blocked, but not by whom.
            occupancy,
            // Kept in part: when and where passengers can board.
            open,
            trip_details,
            // Derived again from the times of the copy.
            first_ride_ends_at: _,
            // Left out: an enquiry reads no record, and only records need these.
            registry: _,
            revisions: _,
            has_splits: _,
            // Left out: a passive trip has no hold that could expire.
            deadlines: _,
            outage_ms: _,
            // Left out: the party of an enquiry is anonymous.
            buyers: _,
            // Left out: a waiting party takes no place until it gets a hold.
            waitlist: _,
            // Left out: a displaced booking has taken every free place that it can use.
            displaced: _,
            // Left out: a pause delays holds, but refuses none for good.
            pauses: _,
            // Left out: it concerns only the bookings of a cancelled trip.
            stranded_after: _,
            // Left out: an enquiry reads no changes.
            journal: _,
            last_change: _,
            // Left out: only retries and guards of commands compare them.
            opened_at: _,
            first_definition: _,
            has_reused_stop_indexes: _,
            // Left out: a running restore sets `frozen`.
            restore: _,
            // Left out: they describe the last command, and no command runs on the copy.
            decided_at: _,
            swept: _,
            removed: _,
            replayed: _,
            has_stalled: _,
            report: _,
            // Left out: it is zero between commands.
            search_work: _,
        } = self;
        let open = definition_for_enquiries(open, trip_details);
        Self {
            clock: *clock,
            position: *position,
            version: *version,
            frozen: *frozen,
            has_suspensions: *has_suspensions,
            closed: *closed,
            cancelled: *cancelled,
            settings: *settings,
            policy: *policy,
            terms: terms.clone(),
            channels: channels.clone(),
            classes: classes.clone(),
            counters: counters.clone(),
            occupancy: occupancy.without_owners(self.blocked_seats().as_ref()),
            trip_details: details_for_enquiries(trip_details),
            ..Self::empty(Arc::new(open), *opened_by)
        }
    }

    /// The seats and legs of all blocks; `None` if nothing is blocked.
    fn blocked_seats(&self) -> Option<Occupancy> {
        let mut zones = (0..).map(ZoneNo::new).take(self.layout().zones().len());
        if !zones.any(|zone| self.has_blocks(zone, self.terms.whole())) {
            return None;
        }
        let mut blocked = Occupancy::new(self.layout().seats().len(), self.terms.leg_count);
        for (_, record) in self.registry.seated_records() {
            if record.state == HoldState::Blocked {
                record
                    .places
                    .seats()
                    .iter()
                    .for_each(|&seat| blocked.mark_taken(seat, record.legs));
            }
        }
        Some(blocked)
    }

    fn has_blocks(&self, zone: ZoneNo, legs: Legs) -> bool {
        let blocked = self.counters.starting_at(zone, legs.from(), Class::Blocked);
        blocked[..legs.count().into()].iter().any(|&count| count > 0)
    }

    /// For each owner of the seat on the legs, whether it is a block.
    fn owners_are_blocks(&self, seat: SeatNo, legs: Legs) -> impl Iterator<Item = bool> {
        let claims = self.occupancy.claims_on(seat).filter(move |claim| claim.legs.overlaps(legs));
        claims.map(|claim| self.registry.record(claim.owner).state == HoldState::Blocked)
    }

    /// Whether a hold or booking has the seat on any of the legs.
    pub(in crate::seat_map) fn has_party(&self, seat: SeatNo, legs: Legs) -> bool {
        match self.occupancy.has_owners() {
            false => self.occupancy.has_party(seat, legs),
            true => self.owners_are_blocks(seat, legs).any(|is_block| !is_block),
        }
    }

    /// The seats of the zone that are blocked on any of the legs. For general admission, the
    /// blocked places of the first of the fullest legs.
    pub(in crate::seat_map) fn count_blocked(&self, zone: ZoneNo, legs: Legs) -> u32 {
        if !self.has_blocks(zone, legs) {
            return 0;
        }
        if !self.layout().is_numbered(zone) {
            let counts = (legs.from()..legs.to()).map(|leg| self.view().zone(zone, leg));
            return counts.min_by_key(|counts| counts.free()).map_or(0, |counts| counts.blocked);
        }
        let has_block = |&seat: &SeatNo| match self.occupancy.has_owners() {
            false => self.occupancy.has_block(seat, legs),
            true => self.owners_are_blocks(seat, legs).any(|is_block| is_block),
        };
        let seats = self.layout().runs_of(zone).iter().cloned().flatten().map(SeatNo::new);
        seats.filter(has_block).count() as u32
    }
}

fn details_for_enquiries(details: &TripDetails) -> Arc<TripDetails> {
    if details.suspensions.is_empty() {
        return Arc::clone(&NO_DETAILS);
    }
    Arc::new(TripDetails { suspensions: details.suspensions.clone(), ..TripDetails::default() })
}

/// The definition without stop names. Each stop departs at the time at which it counts as left, so
/// the copy needs no details of stops.
fn definition_for_enquiries(open: &Open, details: &TripDetails) -> Open {
    let Open {
        // Kept: the seats and zones that are counted.
        layout,
        // Kept: the sale window and the limits of a hold.
        rules,
        // Kept in part, by `stop_for_enquiries`.
        stops,
        // Kept: a list of departures shows it.
        title,
    } = open;
    let TripDetails {
        // Kept in part, by `stop_for_enquiries`.
        stops: _,
        // Kept through `Route::leaving_time`.
        correction: _,
        // Left out: it identifies the trip for a sync.
        source_key: _,
        // Left out: it concerns the holds and bookings from before a change of times.
        retimed_at_ms: _,
        // Kept by `details_for_enquiries`.
        suspensions: _,
    } = details;
    let route = Route { stops, details };
    Open {
        title: title.clone(),
        stops: (0..stops.len()).map(|index| stop_for_enquiries(route, index)).collect(),
        layout: Arc::clone(layout),
        rules: rules.clone(),
    }
}

fn stop_for_enquiries(route: Route<'_>, index: usize) -> Stop {
    let Stop {
        // Kept: a ride can begin or end only where they allow it.
        boarding,
        alighting,
        // Kept through `Route::reaching_time`: a list of departures shows it.
        arrives_at: _,
        // Kept through `Route::leaving_time`: a sale can close when its stop is left.
        departs_at: _,
        // Left out: `Summary` packs the names of all stops into one text.
        name: _,
    } = route.stops[index];
    let StopDetails {
        // Kept through the same two, in place of the planned times.
        expected_arrival_ms: _,
        expected_departure_ms: _,
        // Left out: `Summary` packs them with the names.
        id: _,
        station: _,
        // Left out: it is only displayed.
        platform: _,
    } = route.details.stop(index);
    let departs_at = route.leaving_time(index);
    let arrives_at = route.reaching_time(index);
    Stop { name: Box::default(), arrives_at, departs_at, boarding, alighting }
}
