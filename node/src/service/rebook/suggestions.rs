//! Suggests targets: the next departures for the rides that the most passengers have to make.

use std::cmp::Reverse;
use std::collections::BTreeMap;

use actors::seat_map::rebook::Party;
use proto::pb::{self, Problem};

use super::Run;
use crate::wire::departures;
use crate::wire::rebooking::MAX_TARGETS;

/// Each ride takes up to two searches of all shards.
const MAX_RIDES: usize = 8;

const DEPARTURES_PER_RIDE: usize = 5;

/// The parties that travel between the same two stops.
struct Ride<'a> {
    /// One of them.
    party: &'a Party,
    passengers: u32,
}

impl Run {
    /// A trip is listed once, with the most common of the rides that it serves.
    pub(super) async fn suggest(&self, parties: &[Party]) -> Result<Vec<pb::Departure>, Problem> {
        let mut suggestions = Vec::<pb::Departure>::new();
        for ride in most_common_rides(parties) {
            for departure in self.next_departures(ride.party).await? {
                if suggestions.iter().all(|known| known.trip_id != departure.trip_id) {
                    suggestions.push(departure);
                }
            }
        }
        suggestions.truncate(MAX_TARGETS);
        departures::sort(&mut suggestions);
        Ok(suggestions)
    }

    /// A replacement service often has the names of the stops, but not their ids.
    async fn next_departures(&self, party: &Party) -> Result<Vec<pb::Departure>, Problem> {
        let mut searches = vec![party.stations(), party.stop_names()];
        searches.dedup();
        searches.retain(|stops| !stops.contains(&""));
        let now_ms = self.leaders.node().now().as_unix_ms();
        let mut found = Vec::new();
        for [from_stop, to_stop] in searches {
            let request = pb::ListDeparturesRequest {
                from_stop: from_stop.to_owned(),
                to_stop: to_stop.to_owned(),
                after_ms: party.ready_ms().max(now_ms),
                prefix: self.prefix.clone(),
                // The source can be one of them.
                page_size: DEPARTURES_PER_RIDE as u32 + 1,
                ..Default::default()
            };
            found.extend(self.leaders.departures(request).await?.departures);
        }
        found.retain(|departure| departure.trip_id != self.request.source.as_str());
        departures::sort(&mut found);
        found.dedup_by(|a, b| a.trip_id == b.trip_id);
        found.truncate(DEPARTURES_PER_RIDE);
        Ok(found)
    }
}

fn most_common_rides(parties: &[Party]) -> Vec<Ride<'_>> {
    let mut rides = BTreeMap::new();
    for party in parties {
        let ride = rides.entry(party.stations()).or_insert(Ride { party, passengers: 0 });
        ride.passengers += party.quantity();
    }
    let mut rides = Vec::from_iter(rides.into_values());
    rides.sort_by_key(|ride| Reverse(ride.passengers));
    rides.truncate(MAX_RIDES);
    rides
}
