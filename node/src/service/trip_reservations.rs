//! The trips that this node may add to a tenant's count, and that its shards do not have yet.

use std::collections::{BTreeMap, HashMap};
use std::sync::Arc;
use std::time::Duration;

use actors::request::{Answer, AnswerSink};
use actors::seat_map::ReplyStatus;
use parking_lot::Mutex;
use proto::ids::{ShardId, TripId};
use tokio::time::Instant;

/// How long a leader may use its spare reservations.
const SPARE_LIFETIME: Duration = Duration::from_secs(1);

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
    /// The admitted trips, each with the number of its [`Opening`]s.
    opening: BTreeMap<TripId, usize>,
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
        own.spare.take_if(|spare| spare.since.elapsed() >= SPARE_LIFETIME);
        work(own)
    }

    pub(super) fn count(&self, shard: ShardId) -> u64 {
        self.on(shard, |own| {
            let spare = own.spare.as_ref().map_or(0, |spare| spare.trips);
            own.claimed + spare + own.opening.len() as u64
        })
    }

    /// Shares the reservation of another command that is opening `trip`, if there is one.
    pub(super) fn join(self: &Arc<Self>, shard: ShardId, trip: &TripId) -> Option<Opening> {
        self.on(shard, |own| {
            let is_opening = own.opening.contains_key(trip);
            is_opening.then(|| Opening::new(self, shard, own, trip))
        })
    }

    /// Admits `trip` if a spare reservation is left.
    pub(super) fn take_spare(
        self: &Arc<Self>,
        shard: ShardId,
        trip: &TripId,
        limit: u64,
    ) -> Option<Opening> {
        self.on(shard, |own| {
            let spare = own.spare.as_mut().filter(|it| it.trips > 0 && it.limit == limit)?;
            spare.trips -= 1;
            Some(Opening::new(self, shard, own, trip))
        })
    }

    /// Makes every count from now on include `trips` more. The caller must hold [`Self::room`].
    pub(super) fn claim(self: &Arc<Self>, shard: ShardId, trips: u64) -> Claim<'_> {
        self.on(shard, |own| {
            own.claimed = trips;
            own.spare = None;
        });
        Claim { reservations: self, shard }
    }
}

/// Is withdrawn on drop.
pub(super) struct Claim<'a> {
    reservations: &'a Arc<Reservations>,
    shard: ShardId,
}

impl Claim<'_> {
    /// Turns the claim into reservations for `trip` and for `spare` further trips.
    pub(super) fn grant(self, trip: &TripId, spare: u64, limit: u64) -> Opening {
        self.reservations.on(self.shard, |own| {
            own.spare = Some(Spare { trips: spare, limit, since: Instant::now() });
            Opening::new(self.reservations, self.shard, own, trip)
        })
    }
}

impl Drop for Claim<'_> {
    fn drop(&mut self) {
        self.reservations.on(self.shard, |own| own.claimed = 0);
    }
}

/// Reserves a trip for one command that opens it. The reservation ends on drop.
pub(super) struct Opening {
    reservations: Arc<Reservations>,
    shard: ShardId,
    trip: TripId,
}

impl Opening {
    fn new(
        reservations: &Arc<Reservations>,
        shard: ShardId,
        own: &mut OnShard,
        trip: &TripId,
    ) -> Self {
        *own.opening.entry(trip.clone()).or_default() += 1;
        Self { reservations: Arc::clone(reservations), shard, trip: trip.clone() }
    }

    /// Keeps the reservation until the shard answers `sink`, even if the caller stops waiting.
    #[cold]
    pub(super) fn until_answered(self, sink: Arc<dyn AnswerSink>) -> Arc<dyn AnswerSink> {
        Arc::new(OpeningSink { sink, opening: Mutex::new(Some(self)) })
    }
}

impl Drop for Opening {
    fn drop(&mut self) {
        self.reservations.on(self.shard, |own| {
            let Some(commands) = own.opening.get_mut(&self.trip) else { return };
            *commands -= 1;
            if *commands == 0 {
                own.opening.remove(&self.trip);
            }
        });
    }
}

/// Ends the reservation before it passes the answer on, so that the caller's next open has room.
struct OpeningSink {
    sink: Arc<dyn AnswerSink>,
    opening: Mutex<Option<Opening>>,
}

impl AnswerSink for OpeningSink {
    fn proposed(&self, commands: usize) {
        self.sink.proposed(commands);
    }

    fn answer(&self, tag: u32, answer: Answer) {
        *self.opening.lock() = None;
        self.sink.answer(tag, answer);
    }

    fn answer_with_status(&self, tag: u32, answer: Answer, status: Box<ReplyStatus>) {
        *self.opening.lock() = None;
        self.sink.answer_with_status(tag, answer, status);
    }
}
