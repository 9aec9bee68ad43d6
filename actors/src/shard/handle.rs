//! The node's interface to a shard.

use std::fmt;
use std::ops::Bound;
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;

use ractor::{Actor as _, ActorCell, ActorRef, SpawnErr};
use raft::ShardLog;
use raft::snapshot::ShardSnapshots;
use tokio::sync::{mpsc, oneshot};

use super::machine::ShardMachine;
use super::read_queue::{PendingQuery, Query, Read, ReadLimiter};
use super::{
    CommandBatch, Counts, Mailbox, Page, Retention, Shard, ShardActor, ShardArgs, ShardMessage,
    ShardScheduler, Signals, TenantLimits,
};
use crate::ids::{ShardId, TripId};
use crate::limits::{
    MAX_WAIT_AGAIN_MS, MAX_WAIT_MS, MAX_WAIT_QUIET_MS, MAX_WAIT_READS_MS, TICK_MS, WATCH_QUEUE,
};
use crate::log::clock::Clock;
use crate::request::{Answer, CommandRequest, Failure, ReadFailure, Waiter};
use crate::seat_map::SeatMap;
use crate::telemetry::metrics::ShardMetrics;
use crate::trips::audit::Audit;
use crate::trips::watch::{TripEvent, WatchEvent, WatchQueue};

/// Shard configuration.
pub struct ShardSettings {
    /// The shard id.
    pub shard: ShardId,
    /// The time source.
    pub clock: Arc<dyn Clock>,
    /// The records of passive trips.
    pub snapshots: ShardSnapshots,
    /// The first proposal id. Must be unique across replicas and restarts.
    pub first_proposal: u64,
    /// Idle time after which a trip is unloaded.
    pub passivate_after: Duration,
    /// Memory limit for idempotency records. The oldest are spilled, and at the limit holds are shed.
    pub remember_bytes: usize,
}

/// A handle to a shard actor. Cheap to clone.
#[derive(Clone)]
pub struct ShardHandle {
    shard: ShardId,
    actor: ActorRef<ShardMessage>,
    pub(super) mailbox: Arc<Mailbox>,
    pub(super) read_limiter: Arc<ReadLimiter>,
    pub(super) signals: Arc<Signals>,
    pub(super) clock: Arc<dyn Clock>,
}

impl fmt::Debug for ShardHandle {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "ShardHandle({})", self.shard)
    }
}

impl ShardHandle {
    /// Starts the actor of a shard under a supervisor.
    ///
    /// # Errors
    /// When the supervisor has stopped.
    pub async fn spawn(settings: ShardSettings, supervisor: ActorCell) -> Result<Self, SpawnErr> {
        Self::spawn_with(settings, Retention::default(), supervisor).await
    }

    /// Like [`ShardHandle::spawn`], with retention settings.
    pub async fn spawn_with(
        settings: ShardSettings,
        retention: Retention,
        supervisor: ActorCell,
    ) -> Result<Self, SpawnErr> {
        Self::spawn_in(ShardScheduler::start(), settings, retention, supervisor).await
    }

    /// Like [`ShardHandle::spawn_with`], for a shard that shares a scheduler with others.
    pub async fn spawn_in(
        scheduler: ShardScheduler,
        settings: ShardSettings,
        retention: Retention,
        supervisor: ActorCell,
    ) -> Result<Self, SpawnErr> {
        let signals = Arc::<Signals>::default();
        let mailbox = Arc::new(Mailbox::default());
        let read_limiter = Arc::new(ReadLimiter::default());
        let ticks = settings.passivate_after.as_millis() / u128::from(TICK_MS);
        let args = ShardArgs {
            shard: settings.shard,
            clock: Arc::clone(&settings.clock),
            snapshots: settings.snapshots,
            first_proposal: settings.first_proposal,
            passivate_after_ticks: u64::try_from(ticks).unwrap_or(u64::MAX),
            remember_bytes: settings.remember_bytes,
            retention,
            scheduler,
            signals: Arc::clone(&signals),
            mailbox: Arc::clone(&mailbox),
            read_limiter: Arc::clone(&read_limiter),
        };
        let (actor, _) = ShardActor::spawn_linked(None, ShardActor, args, supervisor).await?;
        Ok(Self {
            shard: settings.shard,
            actor,
            mailbox,
            read_limiter,
            signals,
            clock: settings.clock,
        })
    }

    /// The shard's number.
    #[must_use]
    pub fn shard(&self) -> ShardId {
        self.shard
    }

    /// The state machine for the shard's Raft replica.
    #[must_use]
    pub fn machine(&self) -> ShardMachine {
        ShardMachine::new(self.actor.clone())
    }

    /// Gives the actor its log, once the replica runs.
    pub fn attach(&self, log: Arc<dyn ShardLog>) {
        self.tell(ShardMessage::Attach(log));
    }

    /// Stops the actor after its replica has stopped. Every command still gets a reply.
    pub async fn stop(&self) {
        self.tell(ShardMessage::Detach);
        // This fails only if the actor has already stopped.
        let _ = self.actor.drain_and_wait(None).await;
    }

    /// Submits commands. Each gets a reply, immediately or later.
    pub fn admit(&self, requests: Vec<CommandRequest>) {
        self.admit_batch(requests.into_iter().collect());
    }

    #[doc(hidden)]
    pub fn admit_batch(&self, mut batch: CommandBatch) {
        if !self.mailbox.enter(batch.requests.len(), MAX_WAIT_MS) {
            self.enter_with_priority(&mut batch);
        }
        let count = batch.requests.len();
        if count == 0 {
            return;
        }
        let message = ShardMessage::Admit(batch, self.clock.monotonic_ms());
        if let Err(stopped) = self.actor.cast(message) {
            self.mailbox.leave(count);
            if let ractor::MessagingErr::SendErr(ShardMessage::Admit(batch, _)) = stopped {
                batch.refuse(Failure::Stopped);
            }
        }
    }

    /// Sheds commands, lowest priority first, and leaves those that have entered the mailbox.
    fn enter_with_priority(&self, batch: &mut CommandBatch) {
        let hot = Arc::clone(&self.mailbox.hot.lock());
        for max_wait_ms in [MAX_WAIT_QUIET_MS, MAX_WAIT_AGAIN_MS] {
            self.reject_overloaded(batch.remove(|it| hot.max_wait_ms(it) < max_wait_ms));
            if self.mailbox.enter(batch.requests.len(), max_wait_ms) {
                return;
            }
        }
        self.reject_overloaded(std::mem::take(batch).waiters);
    }

    /// While set, commands that create a hold get `OVERLOADED`. Retries of known ones do not.
    pub fn shed_holds(&self, shed: bool) {
        self.mailbox.sheds_holds.store(shed, Ordering::Relaxed);
    }

    /// Replaces the tenants, which must be sorted and whose prefixes must not overlap.
    pub fn set_tenants(&self, tenants: Arc<[TenantLimits]>) {
        self.tell(ShardMessage::SetTenants(tenants));
    }

    /// The number of trips whose id starts with `prefix` and, if that is a tenant's, the idempotency
    /// records that count towards its limit.
    pub async fn usage(&self, prefix: String) -> Result<(u64, u64), ReadFailure> {
        self.inspect(move |Shard { directory, admission, .. }| {
            let tenants = &admission.tenants;
            let trips = directory.in_order(Bound::Included(&prefix));
            let trips = trips.take_while(|cell| cell.id.as_str().starts_with(&prefix)).count();
            let tenant = tenants.find(&prefix).filter(|&at| tenants.prefix(at) == prefix);
            (trips as u64, tenant.map_or(0, |at| tenants.records(at)))
        })
        .await
    }

    /// Reads a trip. With `stale` any replica serves its local state; otherwise only the leader
    /// does.
    ///
    /// # Errors
    /// See [`ReadFailure`].
    pub async fn read<T: Send + 'static>(
        &self,
        trip: TripId,
        stale: bool,
        query: impl FnOnce(&SeatMap) -> T + Send + 'static,
    ) -> Result<T, ReadFailure> {
        self.read_trip(query, |query| Read::Trip { trip, stale, query }).await
    }

    /// Submits the read that `request` makes of `query`, unless commands are waiting too long.
    pub(super) async fn read_trip<T: Send + 'static>(
        &self,
        query: impl FnOnce(&SeatMap) -> T + Send + 'static,
        request: impl FnOnce(Box<dyn Query>) -> Read,
    ) -> Result<T, ReadFailure> {
        if self.mailbox.is_late(MAX_WAIT_READS_MS) {
            self.read_limiter.count_refusal();
            return Err(ReadFailure::Overloaded);
        }
        self.submit_read(|reply| request(Box::new(PendingQuery { query, reply }))).await?
    }

    /// Trips after an id, in order.
    ///
    /// # Errors
    /// [`ReadFailure::Overloaded`] and [`ReadFailure::Stopped`].
    pub async fn list(
        &self,
        after: String,
        prefix: String,
        limit: usize,
    ) -> Result<Page, ReadFailure> {
        self.inspect(move |shard| shard.list(&after, &prefix, limit)).await
    }

    /// Whether this replica leads and may answer linearizable reads. If so, any later read of it
    /// includes every command that was acknowledged before this call.
    ///
    /// # Errors
    /// [`ReadFailure::Overloaded`] and [`ReadFailure::Stopped`].
    pub async fn is_confirmed_leader(&self) -> Result<bool, ReadFailure> {
        self.inspect(|shard| shard.leadership().may_answer).await
    }

    /// Whether the replica should write a snapshot soon. Spilled records, feed pages and changed
    /// trips stay in memory until it does.
    #[must_use]
    pub fn wants_snapshot(&self) -> bool {
        self.signals.wants_snapshot.load(Ordering::Relaxed)
    }

    /// Runs a function on the actor, as a read.
    pub(super) async fn inspect<T: Send + 'static>(
        &self,
        read: impl FnOnce(&Shard) -> T + Send + 'static,
    ) -> Result<T, ReadFailure> {
        self.submit_read(|reply| {
            Read::Shard(Box::new(|shard| {
                if !reply.is_closed() {
                    drop(reply.send(read(shard)));
                }
            }))
        })
        .await
    }

    /// Watches a trip on this replica from the version that the watcher has.
    ///
    /// # Errors
    /// See [`ReadFailure`].
    pub async fn watch(
        &self,
        trip: TripId,
        has: Option<u64>,
    ) -> Result<mpsc::Receiver<WatchEvent>, ReadFailure> {
        self.add_watcher(trip, has, WatchQueue::Plain).await
    }

    /// Like [`ShardHandle::watch`], with the state of each change's owner.
    pub async fn watch_events(
        &self,
        trip: TripId,
        has: Option<u64>,
    ) -> Result<mpsc::Receiver<TripEvent>, ReadFailure> {
        self.add_watcher(trip, has, WatchQueue::Full).await
    }

    async fn add_watcher<T>(
        &self,
        trip: TripId,
        has: Option<u64>,
        queue: fn(mpsc::Sender<T>) -> WatchQueue,
    ) -> Result<mpsc::Receiver<T>, ReadFailure> {
        let (sender, events) = mpsc::channel(WATCH_QUEUE);
        let queue = queue(sender);
        self.submit_read(|reply| Read::Watch { trip, has, queue, reply }).await??;
        Ok(events)
    }

    /// Proposes an audit mark and returns its index once it is applied locally.
    ///
    /// # Errors
    /// When this replica does not lead or loses leadership.
    pub async fn start_audit(&self) -> Result<u64, Failure> {
        self.request(ShardMessage::StartAudit).await.unwrap_or(Err(Failure::Stopped))
    }

    /// This replica's audit result for a mark; `None` if unfinished or no longer retained.
    pub async fn audit(&self, index: u64) -> Option<Audit> {
        self.request(|reply| ShardMessage::GetAudit(index, reply)).await.flatten()
    }

    /// Fault injection: makes the trip's next command panic on this replica. Returns false if the
    /// trip is not active.
    pub async fn inject_panic(&self, trip: TripId) -> bool {
        self.request(|reply| ShardMessage::InjectPanic(trip, reply)).await.unwrap_or(false)
    }

    /// Replaces [`ShardSettings::remember_bytes`] and [`Retention::feed_bytes`], for a node whose
    /// number of replicas has changed.
    pub fn set_budgets(&self, remember_bytes: usize, feed_bytes: usize) {
        self.tell(ShardMessage::SetBudgets(remember_bytes, feed_bytes));
    }

    /// Why the shard last rejected a command with [`Failure::Overloaded`].
    #[doc(hidden)]
    #[must_use]
    pub fn overload(&self) -> super::Overload {
        self.mailbox.overload()
    }

    /// Current shard statistics.
    pub async fn count(&self) -> Counts {
        self.request(ShardMessage::Count).await.unwrap_or_default()
    }

    /// Statistics and metrics; `None` if the shard has stopped.
    pub async fn measure(&self) -> Option<(Counts, Box<ShardMetrics>)> {
        self.request(ShardMessage::Measure).await
    }

    fn reject_overloaded(&self, waiters: Vec<Waiter>) {
        self.mailbox.refused(waiters.len());
        waiters.into_iter().for_each(|waiter| waiter.answer(Answer::Failed(Failure::Overloaded)));
    }

    /// Queues a read and awaits its result. Fails if the queue is full.
    async fn submit_read<T>(
        &self,
        read: impl FnOnce(oneshot::Sender<T>) -> Read,
    ) -> Result<T, ReadFailure> {
        let permit = self.read_limiter.enter().ok_or(ReadFailure::Overloaded)?;
        let seen = self.request(|reply| ShardMessage::Read(read(reply), permit)).await;
        seen.ok_or(ReadFailure::Stopped)
    }

    pub(super) fn tell(&self, message: ShardMessage) {
        // An actor that has stopped drops the message and with it the caller's reply channel.
        let _ = self.actor.cast(message);
    }

    pub(super) async fn request<T>(
        &self,
        message: impl FnOnce(oneshot::Sender<T>) -> ShardMessage,
    ) -> Option<T> {
        let (reply, answer) = oneshot::channel();
        self.tell(message(reply));
        answer.await.ok()
    }
}
