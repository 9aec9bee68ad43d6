//! A shard's actor: hosts the shard's trips on one node.
//!
//! All work arrives through the mailbox: client commands ([`admit`], or [`awaiting_leader`] during
//! a leader change), committed entries ([`apply`]), timers ([`tick`]), snapshot steps
//! ([`snapshot`]) and reads ([`read_queue`]). The actor is never restarted on its own, because its
//! state must match the log. If it dies, the replica stops; [`damage`] does not end it.

mod admit;
mod answers;
mod apply;
mod audit;
mod awaiting_leader;
mod batch;
mod changes;
mod closed;
mod cpu_budget;
mod damage;
mod deletion;
mod departures;
mod discard;
mod enquiries;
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
mod message;
mod passivation;
mod pieces;
#[cfg(feature = "mutants")]
mod planted;
mod prefetch;
mod progress;
mod proposer;
mod read;
mod read_loads;
mod read_queue;
mod readers;
mod reply_batch;
mod restored;
mod retention;
mod scheduler;
mod seal;
mod search;
mod session;
mod skipping;
mod snapshot;
mod stalled;
mod summaries;
mod tenants;
mod tick;
mod time;
mod trace;
mod trip_budget;
mod trip_restore;
mod unused_layouts;
mod upgrade;

use std::sync::Arc;

use ractor::{Actor, ActorProcessingErr, ActorRef};
use raft::snapshot::ShardSnapshots;
use raft::{Leadership, MachineFailed};

pub use batch::CommandBatch;
#[doc(hidden)]
pub use departures::DepartureSearch;
#[doc(hidden)]
pub use enquiries::{EnquiryFailure, EnquiryItem, EnquiryOutcome, EnquirySink, Recency};
pub use handle::{ShardHandle, ShardSettings};
#[doc(hidden)]
pub use mailbox::Overload;
pub use read::{Counts, Page};
pub use retention::Retention;
pub use scheduler::ShardScheduler;
#[doc(hidden)]
pub use search::{Candidates, HoldSearch};
#[doc(hidden)]
pub use session::SessionFailure;
pub use tenants::TenantLimits;
#[doc(hidden)]
pub use trip_budget::TripBudget;

use self::admit::Admission;
use self::answers::Answers;
use self::changes::Changes;
use self::mailbox::Mailbox;
pub(crate) use self::message::ShardMessage;
use self::progress::Progress;
use self::proposer::Proposer;
use self::read_queue::ReadLimiter;
use self::readers::Readers;
use self::retention::Signals;
use self::scheduler::run_other_tasks;
use self::snapshot::SnapshotWriter;
use self::tick::Upkeep;
use crate::ids::{ShardId, Timestamp};
use crate::log::clock::{Clock, LogClock};
use crate::log::sequencer::Sequencer;
pub use crate::request::ReadFailure;
use crate::seat_map::limits::REMEMBER_MS;
use crate::trips::directory::Directory;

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

/// The state of a shard's actor. The parts that every command uses come first.
///
/// A method of a part changes only that part and its arguments. A method of `Shard` is a step that
/// combines parts.
#[repr(C)]
pub(crate) struct Shard {
    /// The trips.
    directory: Directory,
    progress: Progress,
    clock: LogClock,
    answers: Answers,
    admission: Admission,
    proposer: Proposer,
    changes: Changes,
    upkeep: Upkeep,
    snapshot: SnapshotWriter,
    readers: Readers,
    id: ShardId,
    myself: ActorRef<ShardMessage>,
    /// Shared with the handles.
    signals: Arc<Signals>,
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
        let mut sequencer = Sequencer::new(args.first_proposal);
        sequencer.idempotency_window_ms = args.retention.idempotency_window_ms.min(REMEMBER_MS);
        sequencer.outage.cap_ms = args.retention.max_outage_credit_ms;
        let scheduler = args.scheduler.join(myself.clone());
        Ok(Shard {
            directory: Directory::new(args.snapshots, Default::default()),
            progress: Progress::new(),
            clock: LogClock::new(args.clock),
            answers: Answers::default(),
            admission: Admission::new(args.mailbox),
            proposer: Proposer::new(sequencer, scheduler, Arc::clone(&args.signals)),
            changes: Changes::new(args.retention),
            upkeep: Upkeep::new(args.remember_bytes, args.passivate_after_ticks),
            snapshot: SnapshotWriter::default(),
            readers: Readers::new(args.read_limiter),
            id: args.shard,
            myself,
            signals: args.signals,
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
            ShardMessage::ReadStep
                | ShardMessage::SummaryStep
                | ShardMessage::AuditStep
                | ShardMessage::PassivationStep
        );
        let done = shard.dispatch_or_halt(message);
        shard.answers.send();
        done?;
        if shard.proposer.scheduler.report(shard.proposer.backlog(shard.id)) {
            shard.propose();
            shard.answers.send();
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
            ShardMessage::RetryProposals => self.proposer.resume(),
            ShardMessage::CheckLeader => self.check_leader(),
            ShardMessage::StopWaiting => self.stop_waiting(),
            ShardMessage::Tick => self.tick(),
            ShardMessage::Propose => self.propose(),
            ShardMessage::ExpiryStep => self.expiry_step(),
            ShardMessage::Read(read, permit) => self.enqueue_read(read, permit),
            ShardMessage::ReadStep => self.read_step(),
            ShardMessage::SummaryStep => self.summary_step(),
            ShardMessage::SetHistory(id, after) => self.proposer.want_history(id, after),
            ShardMessage::SetTimeBack(to, reply) => drop(reply.send(self.set_time_back(to))),
            ShardMessage::SetTenants(tenants) => self.admission.tenants.set(tenants),
            ShardMessage::Group(command, reply) => self.propose_group_command(command, reply),
            ShardMessage::StartAudit(reply) => self.start_audit(reply),
            ShardMessage::GetAudit(index, reply) => {
                drop(reply.send(self.upkeep.audits.get(index)));
            }
            ShardMessage::GetAuditProgress(index, reply) => {
                let _ = reply.send(self.upkeep.audits.progress(index));
            }
            ShardMessage::AuditStep => self.audit_step(),
            ShardMessage::PassivationStep => self.passivation_step(),
            ShardMessage::Count(reply) => drop(reply.send(self.count())),
            ShardMessage::SetBudgets(remember_bytes, feed_bytes) => {
                self.upkeep.eviction.set_limit(remember_bytes);
                self.changes.retention.feed_bytes = feed_bytes;
            }
            ShardMessage::SetTripBudget(budget) => self.upkeep.passivation.join(budget),
            ShardMessage::Measure(reply) => drop(reply.send((self.count(), self.measure()))),
            ShardMessage::TakeRecords { from, max_records, reply } => {
                drop(reply.send(self.take_records(from, max_records)))
            }
            ShardMessage::SnapshotDone { committed } => self.snapshot_done(committed),
            ShardMessage::Repair(step) => step(self),
            ShardMessage::InjectPanic(trip, reply) => {
                let _ = reply.send(self.directory.make_faulty(trip.as_str()));
            }
            ShardMessage::Restore(restored, reply) => {
                self.restore(*restored);
                self.note_lacking_pieces();
                let _ = reply.send(());
            }
        }
        Ok(())
    }

    fn leadership(&self) -> Leadership {
        let leadership = self.proposer.log.as_ref().map(|log| log.leadership()).unwrap_or_default();
        // Older data is served only after a majority has stored an entry of a live version.
        let may_answer = leadership.may_answer && self.has_live_version();
        self.unless_behind(Leadership { may_answer, ..leadership })
    }

    fn now(&self) -> Timestamp {
        self.clock.now()
    }
}
