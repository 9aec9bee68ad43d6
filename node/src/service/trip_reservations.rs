//! The trips that this node may add to a tenant's count, and that its shards do not have yet.

use std::collections::{BTreeMap, HashMap};
use std::sync::Arc;
use std::time::Duration;

use parking_lot::Mutex;
use proto::ids::{ShardId, TripId};
use tokio::time::Instant;

/// How long a leader may use its spare reservations.
const SPARE_LIFETIME: Duration = Duration::from_secs(1);

/// After this time, an admitted trip either exists or has failed to open.
const OPENING_TIME: Duration = Duration::from_secs(5);

/// By the tenant's prefix.
#[derive(Default)]
pub(crate) struct TripReservations(Mutex<HashMap<String, Arc<Reservations>>>);

impl TripReservations {
    pub(super) fn of(&self, prefix: &str) -> Arc<Reservations> {
        Arc::clone(self.0.lock().entry(prefix.to_owned()).or_default())
    }

    pub(super) fn get(&self, prefix: &str) -> Option<Arc<Reservations>> {
        self.0.lock().get(prefix).cloned()
    }
}

/// The reservations of one tenant.
#[derive(Default)]
pub(super) struct Reservations {
    /// How many trips were left at the last count. One check at a time holds the lock.
    pub(super) room: tokio::sync::Mutex<u64>,
    shards: Mutex<BTreeMap<ShardId, OnShard>>,
}

#[derive(Default)]
struct OnShard {
    /// The size of the [`Claim`] that is being checked.
    claimed: u64,
    spare: Option<Spare>,
    /// The admitted trips, and when each was last admitted.
    opening: BTreeMap<TripId, Instant>,
}

/// Trips that may be admitted without another count.
struct Spare {
    trips: u64,
    /// The tenant's limit at the count.
    limit: u64,
    since: Instant,
}

impl Reservations {
    /// Runs `work` on the reservations of `shard` that have not expired.
    fn on<T>(&self, shard: ShardId, work: impl FnOnce(&mut OnShard) -> T) -> T {
        let mut all = self.shards.lock();
        let own = all.entry(shard).or_default();
        own.opening.retain(|_, since| since.elapsed() < OPENING_TIME);
        own.spare.take_if(|spare| spare.since.elapsed() >= SPARE_LIFETIME);
        work(own)
    }

    pub(super) fn count(&self, shard: ShardId) -> u64 {
        self.on(shard, |own| {
            let spare = own.spare.as_ref().map_or(0, |spare| spare.trips);
            own.claimed + spare + own.opening.len() as u64
        })
    }

    pub(super) fn opening(&self, shard: ShardId) -> Vec<TripId> {
        self.on(shard, |own| own.opening.keys().cloned().collect())
    }

    /// Ends the reservations of trips that the shard now counts itself.
    pub(super) fn opened(&self, shard: ShardId, trips: &[TripId]) {
        self.on(shard, |own| {
            for trip in trips {
                own.opening.remove(trip);
            }
        });
    }

    /// Admits `trip` if it already has a reservation, or a spare one is left.
    pub(super) fn try_admit(&self, shard: ShardId, trip: &TripId, limit: u64) -> bool {
        self.on(shard, |own| {
            if !own.opening.contains_key(trip) {
                match &mut own.spare {
                    Some(spare) if spare.trips > 0 && spare.limit == limit => spare.trips -= 1,
                    _ => return false,
                }
            }
            own.opening.insert(trip.clone(), Instant::now());
            true
        })
    }

    /// Makes every count from now on include `trips` more. The caller must hold [`Self::room`].
    pub(super) fn claim(&self, shard: ShardId, trips: u64) -> Claim<'_> {
        self.on(shard, |own| {
            own.claimed = trips;
            own.spare = None;
        });
        Claim { reservations: self, shard }
    }
}

/// Is withdrawn on drop.
pub(super) struct Claim<'a> {
    reservations: &'a Reservations,
    shard: ShardId,
}

impl Claim<'_> {
    /// Turns the claim into reservations for `trip` and for `spare` further trips.
    pub(super) fn grant(self, trip: &TripId, spare: u64, limit: u64) {
        self.reservations.on(self.shard, |own| {
            let since = Instant::now();
            own.opening.insert(trip.clone(), since);
            own.spare = Some(Spare { trips: spare, limit, since });
        });
    }
}

impl Drop for Claim<'_> {
    fn drop(&mut self) {
        self.reservations.on(self.shard, |own| own.claimed = 0);
    }
}
