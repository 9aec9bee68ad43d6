//! What an actor needs of its shard's log, and is told by it.

use std::fmt;

use bytes::Bytes;
use futures::future::BoxFuture;

/// Why a proposal was not applied by this leader.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum ProposeError {
    /// It did not enter the log, for this replica does not lead. The leader, where known.
    NotLeader(Option<u64>),
    /// It did not enter the log, for no quorum has confirmed this leader of late. The payload: it may be proposed
    /// again.
    Lapsed(Bytes),
    /// It entered the log, but another leader may or may not commit it.
    Unknown,
}

/// The replica has stopped for good.
#[derive(Clone, Debug)]
pub struct Stopped;

impl fmt::Display for Stopped {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("the replica has stopped")
    }
}

impl std::error::Error for Stopped {}

/// Called when a proposal fails. A proposal that succeeds is seen by the machine.
pub type OnFailure = Box<dyn FnOnce(ProposeError) + Send>;

/// Who leads a shard, and what this replica may do.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Leadership {
    /// The leader as this replica knows it.
    pub leader: Option<u64>,
    /// The current term.
    pub term: u64,
    /// This replica leads.
    pub leads: bool,
    /// A quorum confirmed it within the lease.
    pub confirmed: bool,
    /// This replica leads, a quorum confirmed it within the lease, and everything that earlier leaders
    /// committed is applied: it may answer from memory.
    pub may_answer: bool,
    /// This replica leads, but has asked another to: the log takes nothing from it any more.
    pub handing_over: bool,
}

impl Leadership {
    /// Whether commands can go somewhere: into the log here, or to another leader that is known.
    #[must_use]
    pub fn is_settled(&self) -> bool {
        if self.leads { !self.handing_over } else { self.leader.is_some() }
    }
}

/// What an actor needs of its shard's log.
pub trait ShardLog: Send + Sync + 'static {
    /// Hands a payload to the log, if this replica leads in this term. At most one of "the machine applies it"
    /// and `failed` happens first; after [`ProposeError::Unknown`] the machine may still see it.
    fn propose(
        &self,
        term: u64,
        payload: Bytes,
        failed: OnFailure,
    ) -> BoxFuture<'_, Result<(), Stopped>>;

    /// The newest payload in this replica's log, committed or not. `None`: the machine has every one that it had.
    ///
    /// # Errors
    /// When the log cannot be read. It stops then.
    fn newest_payload(&self) -> Result<Option<Bytes>, Stopped>;

    /// Who leads now. Cheap: no I/O, no waiting.
    fn leadership(&self) -> Leadership;

    /// Completes when what [`ShardLog::leadership`] says may have changed since this was called.
    fn leadership_moves(&self) -> BoxFuture<'static, ()>;
}
