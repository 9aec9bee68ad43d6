//! The messages of a shard's mailbox.

use std::sync::Arc;

use raft::{Committed, ProposeError, ShardLog};
use tokio::sync::oneshot;

use super::changes::GroupReply;
use super::machine::ApplyPermit;
use super::read_queue::{Read, ReadPermit};
use super::restored::Restored;
use super::snapshot::RecordStep;
use super::trip_budget::TripBudget;
use super::{CommandBatch, Counts, TenantLimits};
use crate::feed::GroupCommand;
use crate::ids::{LogPosition, Timestamp, TripId};
use crate::request::Failure;
use crate::telemetry::metrics::ShardMetrics;
use crate::trips::audit::{Audit, AuditProgress};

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
    /// Builds the next summaries that enquiries wait for.
    SummaryStep,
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
    /// Counts the shard's trips towards this budget.
    SetTripBudget(TripBudget),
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
    /// Runs a step of a repair. It changes no replicated state.
    Repair(Box<dyn FnOnce(&mut super::Shard) + Send>),
    /// Makes a trip's next command panic. Replies whether the trip is active.
    InjectPanic(TripId, oneshot::Sender<bool>),
    /// Replaces the state with a snapshot.
    Restore(Box<Restored>, oneshot::Sender<()>),
}

// Never sent to another node, so it needs no serialization.
impl ractor::Message for ShardMessage {}
