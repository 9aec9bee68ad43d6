//! Finds the other parts of a bundle that a new ride no longer connects with.
//!
//! A part counts as a connection if, by the timetable, it ends before the old ride began or begins
//! after that ended. It is missed if its expected times overlap those of the new ride, or pass it.

use std::collections::BTreeMap;

use actors::seat_map::rebook::{Party, RideTimes};
use futures::{StreamExt as _, TryStreamExt as _, stream};
use proto::pb::{self, Code, Problem};

use super::Run;

/// The trips that are read at the same time.
const CONCURRENT_READS: usize = 16;

/// For the id of each bundle, the trips and times of its other bookings.
pub(super) struct Connections(BTreeMap<Vec<u8>, Vec<(String, RideTimes)>>);

impl Run {
    pub(super) async fn connections(&self, parties: &[Party]) -> Result<Connections, Problem> {
        let mut by_trip = BTreeMap::<String, pb::ListPartiesRequest>::new();
        for party in parties {
            for trip in party.other_trips.iter().filter(|trip| self.reach.has(trip)) {
                by_trip.entry(trip.clone()).or_default().hold_ids.push(party.hold.clone().into());
            }
        }
        let read = |(trip, request): (String, pb::ListPartiesRequest)| async move {
            let request = pb::ListPartiesRequest { trip_id: trip.clone(), ..request };
            match self.list_parties(request).await {
                Ok(parts) => Ok((trip, parts.list)),
                // An earlier part can have been archived.
                Err(why) if matches!(why.code(), Code::TripNotFound | Code::TripFenced) => {
                    Ok((trip, Vec::new()))
                }
                Err(why) => Err(why),
            }
        };
        let reads = stream::iter(by_trip).map(read).buffered(CONCURRENT_READS);
        let found: Vec<(String, Vec<Party>)> = reads.try_collect().await?;
        let mut connections = BTreeMap::<_, Vec<_>>::new();
        for (trip, parts) in found {
            for part in parts {
                connections.entry(part.hold).or_default().push((trip.clone(), part.times));
            }
        }
        Ok(Connections(connections))
    }
}

impl Connections {
    /// The trips that a party misses after its move, sorted.
    pub(super) fn missed(&self, party: &Party, new: &pb::Rebooking) -> Vec<String> {
        let old = party.times;
        let is_missed = |other: &RideTimes| {
            let comes_before = are_in_order(other.planned_arrival_ms, old.planned_departure_ms);
            let comes_after = are_in_order(old.planned_arrival_ms, other.planned_departure_ms);
            let arrives_too_late = comes_before && is_later(other.arrival_ms, new.departure_ms);
            let leaves_too_early = comes_after && is_later(new.arrival_ms, other.departure_ms);
            arrives_too_late || leaves_too_early
        };
        let others = self.0.get(&party.hold).into_iter().flatten();
        others.filter(|(_, times)| is_missed(times)).map(|(trip, _)| trip.clone()).collect()
    }
}

/// False if either time is unknown.
fn are_in_order(first_ms: u64, second_ms: u64) -> bool {
    first_ms != 0 && first_ms <= second_ms
}

/// False if either time is unknown.
fn is_later(time_ms: u64, other_ms: u64) -> bool {
    other_ms != 0 && time_ms > other_ms
}
