//! A shard's actor: hosts the shard's trips on one node.
//!
//! All work arrives through the mailbox: client commands ([`admit`], or [`awaiting_leader`] during
//! a leader change), committed entries ([`apply`]), timers ([`tick`]), snapshot steps
//! ([`snapshot`]) and reads ([`read_queue`]). The actor is never restarted on its own, because its
//! state must match the log. If it dies, the replica stops; after [`damage`] it halts instead.

mod admit;
mod apply;
mod audit;
mod awaiting_leader;
mod batch;
mod cpu_budget;
mod damage;
mod deletion;
mod eviction;
mod expire;
mod fairness;
mod feed;
mod finality;
mod handle;
mod history;
mod lease_backoff;
mod lookahead;
pub mod machine;
mod mailbox;
mod passivation;
#[cfg(feature = "mutants")]
mod planted;
mod prefetch;
mod read;
mod read_queue;
mod reply_batch;
mod restored;
mod retention;
mod scheduler;
mod session;
mod snapshot;
mod stalled;
mod tenants;
mod tick;
mod time;
mod trace;
mod trip_restore;
mod upgrade;

use std::collections::BTreeMap;
use std::sync::Arc;

use bytes::Bytes;
use mutants::{Mutant, planted};
use ractor::{Actor, ActorProcessingErr, ActorRef};
use raft::snapshot::ShardSnapshots;
use raft::{Committed, Leadership, MachineFailed, ProposeError, ShardLog};
use tokio::sync::oneshot;

pub use batch::CommandBatch;
pub use handle::{ShardHandle, ShardSettings};
#[doc(hidden)]
pub use mailbox::Overload;
pub use read::Page;
pub use retention::Retention;
pub use scheduler::ShardScheduler;
#[doc(hidden)]
pub use session::SessionFailure;
pub use tenants::TenantLimits;

use self::audit::Audits;
use self::awaiting_leader::AwaitingLeader;
use self::eviction::Eviction;
use self::feed::GroupReply;
use self::lease_backoff::LeaseBackoff;
use self::machine::ApplyPermit;
use self::mailbox::Mailbox;
use self::read_queue::{Read, ReadLimiter, ReadPermit, ReadQueue};
use self::reply_batch::ReplyBatch;
use self::restored::Restored;
use self::retention::Signals;
use self::scheduler::{Member, Proposal, run_other_tasks};
use self::session::Positions;
use self::snapshot::{RecordStep, SnapshotThrottle};
use crate::feed::{Feed, GroupCommand, Groups};
use crate::ids::{LogPosition, ShardId, Timestamp, TripId};
use crate::log::clock::{Clock, LogClock};
use crate::log::entry::{EntryReader, History};
use crate::log::outage::GapTotals;
use crate::log::rounds::Backlog;
use crate::log::sequencer::{Sequencer, Stamp};
use crate::request::Failure;
pub use crate::request::ReadFailure;
use crate::seat_map::limits::REMEMBER_MS;
use crate::seat_map::{ClusterVersion, EntrySettings};
use crate::telemetry::hot_trips::HotTrips;
use crate::telemetry::metrics::ShardMetrics;
use crate::telemetry::spans;
use crate::trips::audit::{Audit, AuditProgress};
use crate::trips::directory::Directory;
use crate::trips::expiry::Expiry;

/// Messages to the shard actor.
pub(crate) enum ShardMessage {
    /// Provides the log once the replica is running, and the new one after a split.
    Attach(Arc<dyn ShardLog>),
    /// Takes the log away after the replica has stopped.
    Detach,
    /// Client commands and their enqueue time in monotonic milliseconds.
    Admit(CommandBatch, u64),
    /// Committed entries and a permit that is held until they are applied.
    Apply(Vec<Committed>, ApplyPermit),
    /// Barrier: replies once all earlier entries are applied.
    Settle(oneshot::Sender<()>),
    /// An entry will not be applied by this leader.
    ProposalFailed {
        /// The proposal id.
        proposal: u64,
        /// The cause.
        error: ProposeError,
    },
    /// The lease backoff has elapsed.
    RetryProposals,
    /// The leader may have changed.
    CheckLeader,
    /// The wait for a leader has timed out.
    StopWaiting,
    /// Runs periodic work.
    Tick,
    /// A proposal round has begun, in which the shard takes part.
    Propose,
    /// Runs the next expiry step.
    ExpiryStep,
    /// A read and its queue permit.
    Read(Read, ReadPermit),
    /// Serves queued reads.
    ReadStep,
    /// Sets the node's history id, and the position after which a new history starts.
    SetHistory(u64, LogPosition),
    /// Sets log time back, in a restore.
    SetTimeBack(Timestamp, oneshot::Sender<Result<(), String>>),
    /// Replaces the tenants.
    SetTenants(Arc<[TenantLimits]>),
    /// Proposes a consumer group command.
    Group(GroupCommand, GroupReply),
    /// Proposes an audit mark and replies with its index.
    StartAudit(oneshot::Sender<Result<u64, Failure>>),
    /// Requests the audit result for a mark.
    GetAudit(u64, oneshot::Sender<Option<Audit>>),
    /// Requests the progress of the audit for a mark.
    GetAuditProgress(u64, oneshot::Sender<Option<AuditProgress>>),
    /// Runs the next audit step.
    AuditStep,
    /// Unloads the next idle trips.
    PassivationStep,
    /// Requests statistics.
    Count(oneshot::Sender<Counts>),
    /// Requests statistics and metrics.
    Measure(oneshot::Sender<(Counts, Box<ShardMetrics>)>),
    /// Replaces the limits of the idempotency records and of the feed, in bytes.
    SetBudgets(usize, usize),
    /// Requests the next changed records for a snapshot.
    TakeRecords {
        /// The first trip to scan.
        from: u32,
        /// The step ends after this many trip records.
        max_records: usize,
        /// Receives the records.
        reply: oneshot::Sender<RecordStep>,
    },
    /// A snapshot was committed or aborted.
    SnapshotDone {
        /// Whether it was committed.
        committed: bool,
    },
    /// Makes a trip's next command panic. Replies whether the trip is active.
    InjectPanic(TripId, oneshot::Sender<bool>),
    /// Replaces the state with a snapshot.
    Restore(Box<Restored>, oneshot::Sender<()>),
}

/// Shard statistics.
#[derive(Clone, Copy, Debug, Default)]
pub struct Counts {
    /// Trips, active or not.
    pub trips: usize,
    /// Trips in memory.
    pub active: usize,
    /// Holds that have not ended, of active trips.
    pub live_holds: usize,
    /// Entries in the expiry queue, including stale ones.
    pub deadlines: usize,
    /// Memory used by the idempotency records, including the index of spilled ones.
    pub remembered_bytes: usize,
    /// The guaranteed idempotency window. Before cluster version 3, the current one.
    pub remember_ms: u64,
    /// Trips that are fenced.
    pub fenced: usize,
    /// Commands queued for proposal.
    pub waiting: usize,
    /// In-flight log entries.
    pub in_flight: usize,
    /// Watchers of trips.
    pub watchers: usize,
    /// Commands in the mailbox.
    pub mailbox: usize,
    /// Commands rejected by the mailbox since startup.
    pub mailbox_refused: u64,
    /// Queued reads, lists and new watches.
    pub waiting_reads: usize,
    /// Reads rejected by a full queue since startup.
    pub refused_reads: u64,
}

/// Startup arguments of the shard actor.
pub(crate) struct ShardArgs {
    /// The shard id.
    pub(crate) shard: ShardId,
    /// The time source.
    pub(crate) clock: Arc<dyn Clock>,
    /// The records of passive trips.
    pub(crate) snapshots: ShardSnapshots,
    /// Unique across replicas and restarts, so that local proposals can be recognized.
    pub(crate) first_proposal: u64,
    /// Idle ticks after which a trip is passivated.
    pub(crate) passivate_after_ticks: u64,
    /// Memory limit for idempotency records.
    pub(crate) remember_bytes: usize,
    pub(crate) retention: Retention,
    pub(crate) scheduler: ShardScheduler,
    pub(crate) signals: Arc<Signals>,
    /// Commands in the mailbox, shared with the handles.
    pub(crate) mailbox: Arc<Mailbox>,
    /// Read queue occupancy, shared with the handles.
    pub(crate) read_limiter: Arc<ReadLimiter>,
}

/// The state of a shard's actor.
pub(crate) struct Shard {
    id: ShardId,
    myself: ActorRef<ShardMessage>,
    log: Option<Arc<dyn ShardLog>>,
    clock: LogClock,
    /// The active cluster version.
    version: ClusterVersion,
    /// The last term in which the clock was synchronized with the end of the log.
    clock_synced_term: u64,
    /// The last term for which it was compared with the clocks of the voters.
    clock_set_term: Option<u64>,
    directory: Directory,
    sequencer: Sequencer,
    /// Empty between actor messages.
    replies: ReplyBatch,
    scheduler: Member,
    lease_backoff: LeaseBackoff,
    expiry: Expiry,
    /// Whether an expiry step is scheduled.
    expiring: bool,
    eviction: Eviction,
    tenants: tenants::Tenants,
    load: fairness::LoadSampler,
    feed: Feed,
    groups: Groups,
    /// Callers of proposed group commands, by token.
    group_replies: BTreeMap<u64, GroupReply>,
    retention: Retention,
    signals: Arc<Signals>,
    /// The newest entry that the state includes. After a restore, older ones are replayed, because
    /// trip records can be older than the rest of their snapshot.
    applied: Applied,
    /// The history of that entry.
    history: History,
    positions: Positions,
    /// Removed trips that the snapshot being written has deleted.
    removals_written: usize,
    audits: Audits,
    /// Ticks since the start.
    tick: u64,
    /// The next trip to scan for passivation.
    passivation_from: usize,
    passivation: passivation::Passivation,
    passivate_after_ticks: u64,
    /// Reset at the start of each snapshot.
    snapshot_throttle: SnapshotThrottle,
    /// Trips in the snapshot being written.
    writing: Vec<u32>,
    /// Trips with watchers.
    watched: Vec<u32>,
    mailbox: Arc<Mailbox>,
    read_limiter: Arc<ReadLimiter>,
    read_queue: ReadQueue,
    metrics: Box<ShardMetrics>,
    hot_trips: HotTrips,
    /// The last leader that was known.
    leader: Option<u64>,
    awaiting_leader: AwaitingLeader,
}

#[derive(Clone, Copy, Default)]
struct Applied {
    index: u64,
    at: Timestamp,
    gaps: GapTotals,
}

// Never sent to another node, so it needs no serialization.
impl ractor::Message for ShardMessage {}

/// The ractor actor of a shard.
pub(crate) struct ShardActor;

impl Actor for ShardActor {
    type Msg = ShardMessage;
    type State = Shard;
    type Arguments = ShardArgs;

    async fn pre_start(
        &self,
        myself: ActorRef<ShardMessage>,
        args: ShardArgs,
    ) -> Result<Shard, ActorProcessingErr> {
        let mut sequencer = Sequencer::new(args.first_proposal);
        sequencer.idempotency_window_ms = args.retention.idempotency_window_ms.min(REMEMBER_MS);
        sequencer.outage.cap_ms = args.retention.max_outage_credit_ms;
        Ok(Shard {
            id: args.shard,
            scheduler: args.scheduler.join(myself.clone()),
            myself,
            log: None,
            clock: LogClock::new(args.clock),
            version: ClusterVersion::V1,
            clock_synced_term: 0,
            clock_set_term: None,
            directory: Directory::new(args.snapshots, Default::default()),
            sequencer,
            feed: Feed::default(),
            groups: Groups::default(),
            group_replies: BTreeMap::new(),
            retention: args.retention,
            signals: args.signals,
            applied: Applied::default(),
            history: History::default(),
            positions: Positions::default(),
            removals_written: 0,
            replies: ReplyBatch::default(),
            hot_trips: HotTrips::default(),
            lease_backoff: LeaseBackoff::default(),
            expiry: Expiry::default(),
            expiring: false,
            eviction: Eviction::new(args.remember_bytes),
            tenants: Default::default(),
            load: Default::default(),
            audits: Audits::default(),
            tick: 0,
            passivation_from: 0,
            passivation: Default::default(),
            passivate_after_ticks: args.passivate_after_ticks,
            snapshot_throttle: SnapshotThrottle::default(),
            writing: Vec::new(),
            watched: Vec::new(),
            mailbox: args.mailbox,
            read_limiter: args.read_limiter,
            read_queue: ReadQueue::default(),
            metrics: Box::default(),
            leader: None,
            awaiting_leader: AwaitingLeader::None,
        })
    }

    async fn handle(
        &self,
        _myself: ActorRef<ShardMessage>,
        message: ShardMessage,
        shard: &mut Shard,
    ) -> Result<(), ActorProcessingErr> {
        let is_step = matches!(
            message,
            ShardMessage::ReadStep | ShardMessage::AuditStep | ShardMessage::PassivationStep
        );
        let done = shard.dispatch_or_halt(message);
        shard.replies.send();
        done?;
        if shard.scheduler.report(shard.backlog()) {
            shard.propose();
            shard.replies.send();
        }
        if is_step {
            // Steps queue further steps, and the scheduler may be waiting for this thread.
            run_other_tasks().await;
        }
        Ok(())
    }
}

impl Shard {
    /// Fails, stopping the actor, if a committed entry cannot be applied.
    fn dispatch(&mut self, message: ShardMessage) -> Result<(), MachineFailed> {
        match message {
            ShardMessage::Attach(log) => self.attach(log),
            ShardMessage::Detach => self.detach(),
            ShardMessage::Admit(requests, since_ms) => self.receive(requests, since_ms),
            ShardMessage::Apply(entries, _permit) => self.apply(&entries)?,
            ShardMessage::Settle(reply) => drop(reply.send(())),
            ShardMessage::ProposalFailed { proposal, error } => self.failed(proposal, error),
            ShardMessage::RetryProposals => self.lease_backoff.paused = false,
            ShardMessage::CheckLeader => self.check_leader(),
            ShardMessage::StopWaiting => self.stop_waiting(),
            ShardMessage::Tick => self.tick(),
            ShardMessage::Propose => self.propose(),
            ShardMessage::ExpiryStep => self.expiry_step(),
            ShardMessage::Read(read, permit) => self.enqueue_read(read, permit),
            ShardMessage::ReadStep => self.read_step(),
            ShardMessage::SetHistory(id, after) => {
                self.sequencer.history.wanted = id;
                self.sequencer.history.after = after;
            }
            ShardMessage::SetTimeBack(to, reply) => drop(reply.send(self.set_time_back(to))),
            ShardMessage::SetTenants(tenants) => self.tenants.set(tenants),
            ShardMessage::Group(command, reply) => self.propose_group_command(command, reply),
            ShardMessage::StartAudit(reply) => self.start_audit(reply),
            ShardMessage::GetAudit(index, reply) => {
                drop(reply.send(self.audits.get(index)));
            }
            ShardMessage::GetAuditProgress(index, reply) => {
                let _ = reply.send(self.audits.progress(index));
            }
            ShardMessage::AuditStep => self.audit_step(),
            ShardMessage::PassivationStep => self.passivation_step(),
            ShardMessage::Count(reply) => drop(reply.send(self.count())),
            ShardMessage::SetBudgets(remember_bytes, feed_bytes) => {
                self.eviction.set_limit(remember_bytes);
                self.retention.feed_bytes = feed_bytes;
            }
            ShardMessage::Measure(reply) => drop(reply.send((self.count(), self.measure()))),
            ShardMessage::TakeRecords { from, max_records, reply } => {
                drop(reply.send(self.take_records(from, max_records)))
            }
            ShardMessage::SnapshotDone { committed } => self.snapshot_done(committed),
            ShardMessage::InjectPanic(trip, reply) => {
                let _ = reply.send(self.directory.make_faulty(trip.as_str()));
            }
            ShardMessage::Restore(restored, reply) => {
                self.restore(*restored);
                let _ = reply.send(());
            }
        }
        Ok(())
    }

    fn backlog(&self) -> Backlog {
        let backlog = self.sequencer.backlog();
        let may_propose = !self.lease_backoff.paused && self.log.is_some();
        let group = self.log.as_ref().and_then(|log| log.group_id());
        let shares_log = group.is_some_and(|group| group != self.id.get());
        Backlog { waiting: if may_propose { backlog.waiting } else { 0 }, shares_log, ..backlog }
    }

    /// Contributes the next entry to a round.
    fn propose(&mut self) {
        let proposal = self.seal();
        self.scheduler.answer(proposal, self.backlog());
    }

    fn seal(&mut self) -> Option<Proposal> {
        let log = self.log.clone().filter(|_| !self.lease_backoff.paused)?;
        let term = log.leadership().term;
        // Candidates synchronize too: they may be elected before the log receives the proposal.
        if term != self.clock_synced_term {
            // An unreadable log stops the replica. Until then, do not begin round after round.
            let newest = log.newest_payload().inspect_err(|_| self.lease_backoff.paused = true);
            self.observe_last_entry(newest.ok()?);
            self.clock_synced_term = term;
        }
        if !self.set_clock_for(term) {
            if !self.back_off() {
                self.redirect_pending(None);
            }
            return None;
        }
        self.sequencer.outage.stepped(self.clock.take_steps_ms());
        self.sequencer.outage.skipped = self.clock.follow_advance();
        let stamp = || Stamp { at: self.clock.stamp(), micros: self.clock.micros() };
        let (id, payload) = self.sequencer.next(stamp)?;
        if spans::is_followed() {
            self.trace_proposal(&payload);
        }
        if proto::trace::is_enabled() {
            self.sequencer.announce_proposal();
        }
        Some(Proposal { log, term, id, payload, actor: self.myself.clone() })
    }

    /// Adopts the time and version of the last log entry, which a new leader may not have applied.
    fn observe_last_entry(&mut self, newest: Option<Bytes>) {
        let newest = newest.filter(|_| !planted(Mutant::IgnoresOldStamps));
        let Applied { mut at, mut gaps, .. } = self.applied;
        let mut history = self.history;
        // A malformed entry is reported when it is applied.
        if let Some(Ok(entry)) = newest.as_deref().map(EntryReader::new) {
            self.clock.observe(entry.at, false);
            self.sequencer.raise_version(entry.version);
            at = entry.at;
            gaps = GapTotals::of(&entry.settings);
            history = history.max(entry.history);
        }
        self.sequencer.history.last = (history, at);
        self.sequencer.outage.begin_term(at, gaps);
    }

    /// The settings for reading a trip between two entries, under the rules of `version`.
    fn read_settings(&self, version: ClusterVersion) -> EntrySettings {
        EntrySettings { retention_lag: self.applied.gaps.retention_lag, ..version.into() }
    }

    fn leadership(&self) -> Leadership {
        let leadership = self.log.as_ref().map(|log| log.leadership()).unwrap_or_default();
        self.unless_behind(leadership)
    }

    fn now(&self) -> Timestamp {
        self.clock.now()
    }
}
