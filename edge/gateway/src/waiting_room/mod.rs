//! First-come, first-served queues, in front of a show or of a trip's picker tokens.
//!
//! SQL has each buyer's arrival number and the number that is being served. A waiting buyer's polls
//! compare the two without SQL: the first is signed, and each process caches the second.

pub mod admission;
mod arrivals;
mod pace;
pub mod queue;
mod routes;
mod serving;
pub(crate) mod trips;

use base::store::Store;

use self::arrivals::Arrivals;
use self::serving::ServingCache;
use crate::app::Service;

pub const SERVICE: Service = Service {
    direct_routes: routes::routes,
    browse: &["/waiting-rooms/"],
    tasks: |tasks| tasks.every("admission to trips", admission::INTERVAL_MS, trips::admit),
    expired: &[
        "DELETE FROM queue_entries WHERE expires_at < $1
        OR show_id IN (SELECT show_id FROM queues WHERE trip_id IS NOT NULL AND status = 'closed')",
    ],
    ..Service::NONE
};

/// What a queue needs to know of its show or trip.
#[derive(Clone)]
pub struct Room {
    pub id: String,
    pub tenant_id: String,
    /// Of the trip. Places do not carry over to another trip with the same id.
    pub incarnation: Option<i64>,
    pub admit_per_minute: Option<u32>,
    /// Whether the first arrival creates the queue.
    pub opens_on_arrival: bool,
}

impl Room {
    /// Whether a queue of this incarnation is for the room's trip. The oldest have none.
    pub fn has(&self, incarnation: Option<i64>) -> bool {
        self.incarnation.zip(incarnation).is_none_or(|(own, other)| own == other)
    }
}

pub(crate) struct WaitingRooms {
    arrivals: Arrivals,
    serving: ServingCache,
}

impl WaitingRooms {
    pub(crate) fn new(store: &Store) -> Self {
        Self { arrivals: Arrivals::new(store.clone()), serving: ServingCache::new() }
    }
}
