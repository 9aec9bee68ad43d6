//! The segments of a booking are all live or all ended, and agree in everything but their places
//! and legs. Those of a plain split booking cover one ride without gaps. Those of a booking with a
//! stored ride lie on that ride, which lists exactly the places missing on its remaining legs.
//! Those of an exchange that shares places lie within what it has asked for, until its confirm.

use std::collections::{BTreeMap, BTreeSet};

use actors::ids::{HoldId, TripId};
use actors::seat_map::{ChangeKind, HoldView, Ride};

use super::bookings::{Booking, booking_of, covers, live_bookings};
use super::{Event, Invariant, Observation, Subject};

#[derive(Default)]
pub(super) struct SplitSegments {
    /// The later segments to which the feed has given places, by booking.
    later: BTreeMap<(TripId, HoldId), BTreeSet<HoldId>>,
    /// The bookings with segments or a ride that the apply being decided has changed.
    changed: BTreeSet<HoldId>,
}

impl Invariant for SplitSegments {
    fn name(&self) -> &'static str {
        "split_segments"
    }

    fn demands(&self) -> &'static str {
        "the segments of a booking are always in step with each other and with its ride"
    }

    fn subject(&self) -> Subject {
        Subject::Decision
    }

    fn observe(&mut self, observation: &Observation<'_>) -> Result<(), String> {
        use ChangeKind::{Held, Reacquired, SwappedIn, SwappedOut};
        let Observation::Emitted { trip, change } = *observation else { return Ok(()) };
        let Some((booking, record)) = booking_of(change).zip(change.change.hold) else {
            return Ok(());
        };
        let key = (trip.clone(), booking);
        if record != booking {
            let later = self.later.entry(key.clone()).or_default();
            match change.change.kind {
                Held | Reacquired | SwappedIn => _ = later.insert(record),
                SwappedOut => _ = later.remove(&record),
                _ => {}
            }
        } else if change.change.kind == Held && change.options.exchange.is_some() {
            // The confirm has replaced the segments with the part itself.
            self.later.entry(key.clone()).and_modify(BTreeSet::clear);
        }
        if self.later.contains_key(&key) || change.options.sold_ride().is_some() {
            self.changed.insert(booking);
        }
        Ok(())
    }

    fn look(&mut self, event: &Event<'_>) -> Result<(), String> {
        let Event::Decided { trip, position, map, .. } = *event else { return Ok(()) };
        if self.changed.is_empty() {
            return Ok(());
        }
        let live = live_bookings(map);
        let departed_stops = map.progress(map.clock()).map_or(0, |it| it.departed_stops);
        for id in std::mem::take(&mut self.changed) {
            let key = (trip.clone(), id);
            let Some(booking) = live.get(&id) else {
                self.later.remove(&key);
                continue;
            };
            let mut expected = self.later.get(&key).into_iter().flatten().chain([&id]);
            let has_all = expected.all(|id| booking.records.iter().any(|it| it.id == *id));
            if !has_all || !is_in_step(booking, departed_stops) {
                let Booking { records, ride, .. } = booking;
                return Err(format!("trip {trip} at {position}: {id} has {records:?} on {ride:?}"));
            }
        }
        Ok(())
    }
}

fn is_in_step(booking: &Booking, departed_stops: u16) -> bool {
    let shared = |it: &HoldView| (it.state, it.fence, it.expires_at, it.buyer.clone());
    let continues = |first: &HoldView, next: &HoldView| {
        first.legs.to() == next.legs.from() && first.places.count() == next.places.count()
    };
    let is_within_part = |segment: &HoldView| {
        let part = &booking.records[0];
        part.legs.from() <= segment.legs.from()
            && segment.legs.to() <= part.legs.to()
            && segment.places.count() <= part.places.count()
            && segment.places.seats().iter().all(|seat| part.places.seats().contains(seat))
    };
    booking.records.is_sorted_by(|first, next| shared(first) == shared(next))
        && match &booking.ride {
            Some(ride) => matches_ride(booking, ride, departed_stops),
            None if booking.is_sharing => booking.seated.iter().all(is_within_part),
            None => booking.records.is_sorted_by(continues),
        }
}

fn matches_ride(booking: &Booking, ride: &Ride, departed_stops: u16) -> bool {
    let Some(legs) = ride.legs() else { return booking.seated.is_empty() };
    let is_on_ride = |it: &HoldView| legs.from() <= it.legs.from() && it.legs.to() <= legs.to();
    let is_accounted_for = |leg: u16| {
        let gaps = ride.missing.iter().filter(|gap| covers(gap.legs(), leg));
        booking.places_on(leg) + gaps.map(|gap| gap.count).sum::<u32>() == ride.quantity()
    };
    let mut remaining = legs.from().max(departed_stops.saturating_sub(1))..legs.to();
    booking.seated.iter().all(is_on_ride) && remaining.all(is_accounted_for)
}
