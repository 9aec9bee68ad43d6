//! The ride and places of a booking that a restore follows and plans as a whole.

use proto::ids::HoldId;

use crate::seat_map::commands::displaced::booking::Booking;
use crate::seat_map::commands::displaced::stretches::{Stretches, between};
use crate::seat_map::model::{ChangeKind, Claim, Ride, Seating, TripChange};
use crate::seat_map::state::SeatMap;

/// A ride and its places, in the numbering of one definition.
#[derive(Clone, Debug)]
pub(super) struct Itinerary {
    pub(super) ride: Ride,
    pub(super) segments: Vec<Seating>,
}

impl Itinerary {
    /// Of the live booking whose first segment is in `slot`.
    pub(super) fn of(map: &SeatMap, slot: u32) -> Self {
        let Booking { ride, places, .. } = Booking::of(map, slot);
        Self { ride, segments: places.0 }
    }

    /// With the ride that the segments of a booking without one stand for.
    pub(super) fn implied(map: &SeatMap, claim: &Claim, segments: Vec<Seating>) -> Option<Self> {
        let legs = between(segments.first()?.legs.from(), segments.last()?.legs.to())?;
        let mut whole = claim.clone();
        whole.seating = Seating { places: segments[0].places.clone(), legs };
        whole.options.split = None;
        Some(Self { ride: map.ride_of(&whole.to_record(map.clock, map.position)), segments })
    }

    /// Makes the party smaller, if it is unknown who has left it. Needs are kept longest.
    pub(super) fn shrink_to(&mut self, quantity: u32) {
        let mut left = quantity;
        for group in &mut self.ride.groups {
            group.count = group.count.min(left);
            left -= group.count;
        }
        self.ride.groups.retain(|group| group.count > 0);
        self.ride.missing.iter_mut().for_each(|gap| gap.count = gap.count.min(quantity));
        let places = Stretches(self.segments.clone());
        if self.segments.iter().any(|one| places.count_on(one.legs.from()) > quantity) {
            self.segments.clear();
        }
    }

    /// Keeps only the permissions for other zones that `earlier` had. Later ones are being undone,
    /// and so are the places that came with them.
    pub(super) fn limit_zones_to(&mut self, earlier: &Ride) {
        for group in &mut self.ride.groups {
            let same = earlier.groups.iter().find(|it| it.zone == group.zone);
            group.allowed_zones = same.map(|it| it.allowed_zones.clone()).unwrap_or_default();
        }
        let is_allowed = |zone| self.ride.groups.iter().any(|it| it.allowed_zones.contains(zone));
        if !self.ride.other_zones.iter().all(is_allowed) {
            self.segments.clear();
        }
    }
}

/// The hold, booking or block that a change belongs to.
pub(super) fn booking_of(one: &TripChange) -> Option<HoldId> {
    use ChangeKind::{WaitlistDropped, WaitlistJoined, WaitlistLeft, WaitlistOffered};
    match one.change.kind {
        WaitlistJoined | WaitlistOffered | WaitlistLeft | WaitlistDropped => None,
        _ => one.options.split_of().or(one.change.hold),
    }
}
