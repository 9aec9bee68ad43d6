//! A shard's actor: hosts the trips of one Raft group on one node.
//!
//! Everything reaches it through its mailbox, in batches: commands from clients ([`admit`], or
//! [`awaiting_leader`] while the leadership moves), committed entries from the log ([`apply`]), ticks for what is
//! due ([`tick`]), steps of a snapshot ([`snapshot`]), reads ([`read_queue`]). The node's supervisor restarts
//! nothing behind a shard's back: when the actor dies the replica stops, for its state is only right
//! together with the log.

mod admit;
mod apply;
mod audit;
mod awaiting_leader;
mod eviction;
mod expire;
mod handle;
mod lease_backoff;
mod lookahead;
mod mailbox;
mod prefetch;
mod read;
mod read_queue;
mod reply_batch;
mod snapshot;
mod tick;
mod trace;
mod upgrade;

use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use mutants::{Mutant, planted};
use ractor::{Actor, ActorProcessingErr, ActorRef};
use raft::snapshot::ShardSnapshots;
use raft::{Committed, Leadership, MachineFailed, ProposeError, ShardLog};
use tokio::sync::{OwnedSemaphorePermit, oneshot};

pub use handle::{ReadFailure, ShardHandle, ShardSettings};
pub use read::Page;
pub(crate) use snapshot::RecordStep;

use self::audit::Audits;
use self::awaiting_leader::AwaitingLeader;
use self::eviction::Forgetting;
use self::lease_backoff::LeaseBackoff;
use self::mailbox::Mailbox;
use self::read_queue::{Line, Place, Read, Readers};
use self::snapshot::Meanwhile;
use crate::ids::{ShardId, Timestamp, TripId};
use crate::limits::MAX_JOURNAL_CHANGES;
use crate::log::clock::{Clock, LogClock};
use crate::log::entry::EntryReader;
use crate::log::machine::Restored;
use crate::log::sequencer::Sequencer;
use crate::request::{CommandRequest, Failure};
use crate::seat_map::{ClusterVersion, Journal};
use crate::shard::reply_batch::ReplyBatch;
use crate::telemetry::metrics::ShardMetrics;
use crate::telemetry::spans;
use crate::trips::audit::Audit;
use crate::trips::directory::Directory;
use crate::trips::expiry::Expiry;

/// What a shard's actor is told.
pub(crate) enum ShardMessage {
    /// The replica runs: this is its log.
    Attach(Arc<dyn ShardLog>),
    /// Commands of clients, and since when they wait in the mailbox, in milliseconds of the clock.
    Admit(Vec<CommandRequest>, u64),
    /// Committed entries, and the place that they take until they are applied.
    Apply(Vec<Committed>, OwnedSemaphorePermit),
    /// Answer: what came before is applied.
    Settle(oneshot::Sender<()>),
    /// An entry will not be applied by this leader.
    ProposalFailed {
        /// Which entry.
        proposal: u64,
        /// Why.
        error: ProposeError,
    },
    /// The log may take again what it has not taken.
    AskLogAgain,
    /// The leadership may have moved.
    LookForLeader,
    /// Commands have waited for a leader for as long as they may.
    StopWaiting,
    /// Time has passed.
    Tick,
    /// What waits for its entry has gathered.
    Gathered,
    /// More is due than one turn has expired.
    GoOnExpiring,
    /// Somebody wants to see something, and has a place among those who do.
    Read(Read, Place),
    /// Go on with reads.
    ReadStep,
    /// Put an audit mark into the log; answer with its index.
    StartAudit(oneshot::Sender<Result<u64, Failure>>),
    /// What was found at a mark.
    GetAudit(u64, oneshot::Sender<Option<Audit>>),
    /// Go on with the audit.
    AuditStep,
    /// Numbers for people.
    Count(oneshot::Sender<Counts>),
    /// Numbers for metrics.
    Measure(oneshot::Sender<(Counts, Box<ShardMetrics>)>),
    /// Give the next changed records to a snapshot: `from` is where the step before ended.
    TakeRecords {
        /// The first trip to look at.
        from: u32,
        /// Where the records go.
        reply: oneshot::Sender<RecordStep>,
    },
    /// A snapshot is committed or lost.
    SnapshotDone {
        /// Whether it counts.
        committed: bool,
    },
    /// Make the next turn of a trip panic; answer whether the trip is active.
    InjectPanic(TripId, oneshot::Sender<bool>),
    /// Start from these records.
    Restore(Box<Restored>, oneshot::Sender<()>),
}

/// Numbers about a shard.
#[derive(Clone, Copy, Debug, Default)]
pub struct Counts {
    /// Trips, active or not.
    pub trips: usize,
    /// Trips in memory.
    pub active: usize,
    /// Holds that have not ended, of active trips.
    pub live_holds: usize,
    /// Deadlines under which trips will be looked at, also outdated ones.
    pub deadlines: usize,
    /// Bytes of memory of what has ended, of active trips.
    pub remembered_bytes: usize,
    /// How long it is remembered now, in milliseconds: a day, or less where it takes more memory than it may.
    pub remember_ms: u64,
    /// Trips that are fenced.
    pub fenced: usize,
    /// Commands that wait for their entry.
    pub waiting: usize,
    /// Entries under way in the log.
    pub in_flight: usize,
    /// Watchers of trips.
    pub watchers: usize,
    /// Commands in the mailbox.
    pub mailbox: usize,
    /// Commands that found the mailbox full, since the start.
    pub mailbox_refused: u64,
    /// Reads, lists and new watches that wait for their turn.
    pub waiting_reads: usize,
    /// Those that found too many waiting, since the start.
    pub refused_reads: u64,
}

/// What a shard's actor starts with.
pub(crate) struct ShardArgs {
    /// Its number.
    pub(crate) shard: ShardId,
    /// Where time comes from.
    pub(crate) clock: Arc<dyn Clock>,
    /// The records of passive trips.
    pub(crate) snapshots: ShardSnapshots,
    /// A number that no other start of a replica of this shard has: it tells own entries from others.
    pub(crate) first_proposal: u64,
    /// Passivate a trip after so many ticks without a turn.
    pub(crate) passivate_after_ticks: u64,
    /// What has ended may take so much memory.
    pub(crate) remember_bytes: usize,
    /// Commands in the mailbox, shared with the handles.
    pub(crate) mailbox: Arc<Mailbox>,
    /// Reads that wait, shared with the handles.
    pub(crate) readers: Arc<Readers>,
}

/// The state of a shard's actor.
pub(crate) struct Shard {
    id: ShardId,
    myself: ActorRef<ShardMessage>,
    log: Option<Arc<dyn ShardLog>>,
    clock: LogClock,
    /// The active cluster version.
    version: ClusterVersion,
    /// The term in which this replica's clock goes by the stamps of the leaders before.
    stamps_known_in: u64,
    directory: Directory,
    sequencer: Sequencer,
    /// Empty between turns.
    outbox: ReplyBatch,
    /// It will be told when what waits has gathered.
    gathering: bool,
    lapse: LeaseBackoff,
    expiry: Expiry,
    /// What is due has another turn soon.
    expiring: bool,
    forgetting: Forgetting,
    /// The last changes of all trips.
    journal: Journal,
    audits: Audits,
    /// Ticks since the start.
    tick: u64,
    /// Where the walk for idle trips goes on.
    passivation_from: usize,
    passivate_after_ticks: u64,
    /// Since the last snapshot began.
    meanwhile: Meanwhile,
    /// Trips whose records a snapshot has that is being written.
    writing: Vec<u32>,
    /// Trips with watchers.
    watched: Vec<u32>,
    mailbox: Arc<Mailbox>,
    readers: Arc<Readers>,
    line: Line,
    measures: Box<ShardMetrics>,
    /// The last leader that was known.
    leader: Option<u64>,
    vacancy: AwaitingLeader,
}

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
        Ok(Shard {
            id: args.shard,
            myself,
            log: None,
            clock: LogClock::new(args.clock),
            version: ClusterVersion::V1,
            stamps_known_in: 0,
            directory: Directory::new(args.snapshots),
            sequencer: Sequencer::new(args.first_proposal),
            outbox: ReplyBatch::default(),
            gathering: false,
            lapse: LeaseBackoff::default(),
            expiry: Expiry::default(),
            expiring: false,
            forgetting: Forgetting::new(args.remember_bytes),
            journal: Journal::new(MAX_JOURNAL_CHANGES),
            audits: Audits::default(),
            tick: 0,
            passivation_from: 0,
            passivate_after_ticks: args.passivate_after_ticks,
            meanwhile: Meanwhile::default(),
            writing: Vec::new(),
            watched: Vec::new(),
            mailbox: args.mailbox,
            readers: args.readers,
            line: Line::default(),
            measures: Box::default(),
            leader: None,
            vacancy: AwaitingLeader::None,
        })
    }

    async fn handle(
        &self,
        _myself: ActorRef<ShardMessage>,
        message: ShardMessage,
        shard: &mut Shard,
    ) -> Result<(), ActorProcessingErr> {
        let done = shard.turn(message);
        shard.outbox.send();
        done?;
        shard.propose().await;
        Ok(())
    }
}

impl Shard {
    /// `Err`: a committed entry cannot be applied. The actor ends.
    fn turn(&mut self, message: ShardMessage) -> Result<(), MachineFailed> {
        match message {
            ShardMessage::Attach(log) => self.log = Some(log),
            ShardMessage::Admit(asks, since_ms) => self.receive(asks, since_ms),
            ShardMessage::Apply(entries, _place) => self.apply(&entries)?,
            ShardMessage::Settle(reply) => drop(reply.send(())),
            ShardMessage::ProposalFailed { proposal, error } => self.failed(proposal, error),
            ShardMessage::AskLogAgain => self.lapse.pauses = false,
            ShardMessage::LookForLeader => self.look_for_leader(),
            ShardMessage::StopWaiting => self.stop_waiting(),
            ShardMessage::Tick => self.tick(),
            ShardMessage::Gathered => {
                self.gathering = false;
                self.sequencer.gathered();
            }
            ShardMessage::GoOnExpiring => self.go_on_expiring(),
            ShardMessage::Read(read, place) => self.line_up(read, place),
            ShardMessage::ReadStep => self.read_step(),
            ShardMessage::StartAudit(reply) => self.start_audit(reply),
            ShardMessage::GetAudit(index, reply) => {
                drop(reply.send(self.audits.get(index)));
            }
            ShardMessage::AuditStep => {
                self.audit_step();
                self.audit_goes_on();
            }
            ShardMessage::Count(reply) => drop(reply.send(self.count())),
            ShardMessage::Measure(reply) => {
                drop(reply.send((self.count(), self.measures.clone())));
            }
            ShardMessage::TakeRecords { from, reply } => drop(reply.send(self.take_records(from))),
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

    /// Hands full and waiting entries to the log as long as it has room for them.
    async fn propose(&mut self) {
        if self.lapse.pauses || !self.sequencer.has_something() {
            return;
        }
        let Some(log) = self.log.clone() else { return };
        let leadership = log.leadership();
        // A candidate does, too: it may lead when the log takes what it proposes.
        if leadership.term != self.stamps_known_in {
            let Ok(newest) = log.newest_payload() else { return };
            self.heed_stamp(newest);
            self.stamps_known_in = leadership.term;
        }
        while let Some((proposal, payload)) =
            self.sequencer.next(self.clock.micros(), || (self.clock.stamp(), self.clock.micros()))
        {
            if spans::is_followed() {
                self.trace_proposal(&payload);
            }
            let actor = self.myself.clone();
            let failed = move |error| {
                // When the actor has gone, so has everybody who waited.
                let _ = actor.cast(ShardMessage::ProposalFailed { proposal, error });
            };
            if log.propose(leadership.term, payload, Box::new(failed)).await.is_err() {
                self.failed(proposal, ProposeError::Unknown);
                self.outbox.send();
            }
        }
        self.gather();
    }

    /// What a new leader has not applied yet may have later stamps than its clock would give.
    fn heed_stamp(&mut self, newest: Option<Bytes>) {
        let newest = newest.filter(|_| !planted(Mutant::IgnoresOldStamps));
        // One that cannot be read is told of when it is applied.
        if let Some(Ok(entry)) = newest.as_deref().map(EntryReader::new) {
            self.clock.observe(entry.at, false);
            self.sequencer.raise_version(entry.version);
        }
    }

    /// Sees to it that what waits goes into the log when it has gathered, also when nothing else happens.
    fn gather(&mut self) {
        if let Some(micros) = self.sequencer.gathers_for(self.clock.micros())
            && !self.gathering
        {
            self.gathering = true;
            self.myself.send_after(Duration::from_micros(micros), || ShardMessage::Gathered);
        }
    }

    fn leadership(&self) -> Leadership {
        self.log.as_ref().map(|log| log.leadership()).unwrap_or_default()
    }

    fn now(&self) -> Timestamp {
        self.clock.now()
    }
}
