//! The SDK rebuilds every trip from its feed alone.

use std::collections::BTreeMap;

use actors::ids::{HoldId, ShardId, TripId};
use actors::seat_map::{BundleStage, ChangeKind, SeatMap};
use client_sdk::TripReplica;
use node::simulation::{feed_change, owners};
use proto::pb;

use super::{Event, Invariant, Observation, Subject};

#[derive(Default)]
pub(super) struct FeedReplica {
    /// Each trip as a consumer of the feed has it.
    trips: BTreeMap<TripId, TripReplica>,
    /// The shard's outage total. Outages postpone deadlines without a change.
    outage_ms: u64,
}

impl Invariant for FeedReplica {
    fn name(&self) -> &'static str {
        "feed_replica"
    }

    fn demands(&self) -> &'static str {
        "a consumer of the feed alone has the seat map after every command"
    }

    fn subject(&self) -> Subject {
        Subject::Decision
    }

    fn observe(&mut self, observation: &Observation<'_>) -> Result<(), String> {
        match *observation {
            Observation::Deciding { settings, .. } => self.outage_ms = settings.outage_ms,
            Observation::Emitted { trip, change } => {
                if change.change.kind == ChangeKind::Opened {
                    self.trips.insert(trip.clone(), TripReplica::default());
                }
                if let Some(replica) = self.trips.get_mut(trip) {
                    let change = feed_change(change.clone(), ShardId::new(0), true);
                    replica.apply_feed(&change).map_err(|error| format!("trip {trip}: {error}"))?;
                }
            }
            _ => {}
        }
        Ok(())
    }

    fn look(&mut self, event: &Event<'_>) -> Result<(), String> {
        let Event::Decided { trip, position, map, .. } = event else { return Ok(()) };
        let Some(replica) = self.trips.get(*trip).filter(|_| !map.is_removed()) else {
            return Ok(());
        };
        if self.is_equal(replica, map) {
            return Ok(());
        }
        let has = Vec::from_iter(replica.owners());
        let wanted = owners(map);
        Err(format!("trip {trip} at {position}: the consumer has {has:?}, but the log {wanted:?}"))
    }
}

impl FeedReplica {
    fn is_equal(&self, replica: &TripReplica, map: &SeatMap) -> bool {
        let mut has: BTreeMap<_, _> = replica.owners().map(|own| (&own.hold_id[..], own)).collect();
        let has_owner = |wanted: pb::Owner| {
            has.remove(&wanted.hold_id[..]).is_some_and(|own| {
                let postponed_ms = wanted.expires_at_ms.checked_sub(own.expires_at_ms);
                postponed_ms.is_some_and(|ms| ms <= self.outage_ms || is_pinned(map, &wanted))
                    && *own == pb::Owner { expires_at_ms: own.expires_at_ms, ..wanted }
            })
        };
        let stops = map.trip().stops.iter().enumerate();
        let stops = stops.map(|(index, stop)| (&*stop.name, &map.trip_details().stop(index).id));
        replica.version() == map.version()
            && replica.stops().iter().map(|stop| (&*stop.name, &stop.id)).eq(stops)
            && owners(map).into_iter().all(has_owner)
            && has.is_empty()
    }
}

/// The deadline of a pinned part and of its segments moves without a change.
fn is_pinned(map: &SeatMap, owner: &pb::Owner) -> bool {
    let Ok(id) = HoldId::from_slice(&owner.hold_id) else { return false };
    let part = map.view().hold_options(id).split_of().unwrap_or(id);
    map.view().hold_options(part).bundle.is_some_and(|mark| mark.stage() != BundleStage::Open)
}
