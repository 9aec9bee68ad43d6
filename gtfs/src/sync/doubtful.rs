//! Finds the reasons to keep a departure or a trip off sale, and stores them with the trip.
//!
//! A duplicate (`repeats`, `copies`) and a guess belong to the departure. A wrong vehicle
//! (`layouts`) and a change that waits belong to the trip on sale.
//!
//! For example, a feed drops the last stop of a trip, and a booking ends there. Until the sync gets
//! consent, rides to that stop are off sale. The others still sell.

use client_sdk::ids::TripId;
use client_sdk::{Error, UpdateTrip, pb};

use super::closures::{Cause, Closing, Closure, Rides};
use super::progress::has_arrived;
use super::source_key::SourceKey;
use super::stops::{self, StopMatch};
use super::survey::OnSale;
use super::{Importer, Mode, Outcome};
use crate::TripInstance;

impl Importer<'_> {
    /// The closures that the feed itself calls for.
    pub(super) fn closures_of(&self, departure: &TripInstance) -> Vec<Closure> {
        let duplicate = self.repeats.get(&departure.trip_key).map(|it| it.closure(departure));
        duplicate.into_iter().chain(guess(departure)).collect()
    }

    /// What `closures` mean for a trip that will have these stops.
    pub(super) fn closing(
        &self,
        current: &pb::GetTripResponse,
        stops: &[pb::Stop],
        closures: &[Closure],
    ) -> Closing {
        let marks = SourceKey::of(current).map(|key| key.marks).unwrap_or_default();
        Closing::new(current, marks, stops, closures, &self.import.sell_anyway)
    }

    /// Gives a trip these closures and the `key`, or else its present key. It changes nothing else.
    pub(super) async fn close(
        &self,
        trip: &TripId,
        current: &pb::GetTripResponse,
        key: Option<SourceKey>,
        closures: &[Closure],
        outcome: &mut Outcome,
    ) -> Result<(), Error> {
        let has_new_key = key.is_some();
        let mut key = key.unwrap_or_else(|| SourceKey::or_from_id(self.import.feed, current));
        let mut closing = Closing { marks: key.marks, ..Closing::default() };
        // A trip that has arrived is a record, and sells nothing.
        if !has_arrived(current) {
            closing = self.closing(current, &current.stops, closures);
        }
        let has_new_marks = key.marks != closing.marks;
        key.marks = closing.marks;
        let is_key_outdated = (has_new_key || has_new_marks) && key.encode() != current.source_key;
        if self.import.mode == Mode::Sync && (is_key_outdated || closing.changes_sale()) {
            let update = pb::TripUpdate {
                source_key: Some(key.encode()),
                suspend: closing.suspend,
                resume: closing.resume,
                ..Default::default()
            };
            self.client.update_trip(UpdateTrip::new(trip, update)).await?;
        }
        outcome.closed = closing.closed;
        Ok(())
    }

    /// Takes a trip off sale that has no certain departure. Its other closures stay.
    pub(super) async fn close_unmatched(
        &self,
        trip: &OnSale,
        reason: String,
        outcome: &mut Outcome,
    ) -> Result<(), Error> {
        let current = self.read(trip).await?;
        if current.cancelled || has_arrived(&current) {
            return Ok(());
        }
        let mut key = SourceKey::or_from_id(self.import.feed, &current);
        let pending = [Closure::whole(Cause::Pending, reason)];
        let closing = self.closing(&current, &current.stops, &pending);
        if self.import.mode == Mode::Sync && !closing.suspend.is_empty() {
            key.marks.copy(Cause::Pending, closing.marks);
            let source_key = Some(key.encode());
            let update =
                pb::TripUpdate { source_key, suspend: closing.suspend, ..Default::default() };
            self.client.update_trip(UpdateTrip::new(&trip.id, update)).await?;
        }
        outcome.closed.retain(|it| it.cause != Cause::Pending);
        outcome.closed.extend(closing.closed);
        Ok(())
    }
}

fn guess(departure: &TripInstance) -> Option<Closure> {
    // A doubt about the whole trip comes first.
    let first = departure.doubts.iter().min_by_key(|doubt| doubt.stop)?;
    let others = match departure.doubts.len() - 1 {
        0 => String::new(),
        count => format!(", and {count} more"),
    };
    let reason = format!("{first}{others}; {}", first.guess.remedy());
    let mut subjects = Vec::from_iter(departure.doubts.iter().map(|doubt| {
        let stop = doubt.stop.map_or("", |at| &departure.stops[at].name);
        format!("{} {stop}", doubt.guess.code())
    }));
    subjects.sort();
    let stops = stops::to_wire(departure);
    let visits = departure.doubts.iter().map(|doubt| Some(stops[doubt.stop?].clone()));
    let rides = visits.collect::<Option<_>>().map_or(Rides::All, Rides::At);
    Some(Closure { cause: Cause::Guess, reason, subject: subjects.join("\n"), rides })
}

/// The rides that a change would remove or retime, with its `differences` as the reason.
pub(super) fn pending(
    old: &[pb::Stop],
    new: &[pb::Stop],
    matched: &StopMatch,
    swaps_vehicle: bool,
    differences: &[String],
) -> Closure {
    let reason = format!("a change of the timetable waits: {}", differences.join("; "));
    let closure = Closure::whole(Cause::Pending, reason);
    // Any further sale could leave one more booking without a place in the new vehicle.
    if swaps_vehicle {
        return closure;
    }
    let mut affected = vec![true; old.len()];
    for (old_at, new_at) in matched.pairs() {
        let was = &old[old_at];
        let is = &new[new_at];
        // A stop that becomes an end of the trip loses one of its times, and keeps its rides.
        let is_moved = |was: u64, is: u64| was != 0 && is != 0 && was != is;
        let is_retimed =
            is_moved(was.arrival_ms, is.arrival_ms) || is_moved(was.departure_ms, is.departure_ms);
        let loses_boarding = is.no_boarding && !was.no_boarding && is.departure_ms != 0;
        let loses_alighting = is.no_alighting && !was.no_alighting && is.arrival_ms != 0;
        affected[old_at] = is_retimed || loses_boarding || loses_alighting;
    }
    let visits = old.iter().zip(affected).filter(|(_, is_affected)| *is_affected);
    Closure { rides: Rides::At(visits.map(|(stop, _)| stop.clone()).collect()), ..closure }
}

/// Whether an update would give a booking the time of one of these stops.
pub(super) fn retimes_at(retimings: &[pb::Retiming], stops: &[&pb::Stop]) -> bool {
    retimings.iter().any(|it| {
        stops.iter().any(|stop| {
            let departs_then = it.new_departure_ms == stop.departure_ms;
            let arrives_then = it.new_arrival_ms == stop.arrival_ms;
            (departs_then && it.departure_ms != it.new_departure_ms)
                || (arrives_then && it.arrival_ms != it.new_arrival_ms)
        })
    })
}
