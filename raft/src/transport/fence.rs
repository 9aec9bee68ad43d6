//! Rejects the requests of another recovery epoch; see [`crate::log::epoch`].

use std::sync::atomic::{AtomicU32, Ordering};

use tokio::sync::watch;

use super::LinkError;
use crate::log::epoch::epoch_of;

/// The rejection of a request from an earlier epoch. Senders match on this text.
const STALE_EPOCH: &str = "the sender's replica predates an unsafe recovery";

/// Why a replica of an earlier epoch stops.
pub(crate) const SUPERSEDED: &str = "its data predates an unsafe recovery of the cluster; move \
    the data directory away and join the cluster as a new node";

/// Admits requests of one recovery epoch.
#[derive(Debug, Default)]
pub(crate) struct EpochFence {
    epoch: AtomicU32,
    superseded: watch::Sender<bool>,
}

impl EpochFence {
    /// A fence for a replica whose highest stored term is `term`.
    pub(crate) fn new(term: u64) -> Self {
        Self { epoch: AtomicU32::new(epoch_of(term)), superseded: watch::Sender::new(false) }
    }

    /// Checks a request of `term`. Only a replica without data may enter a later epoch.
    pub(crate) fn admit(&self, term: u64, is_empty: impl Fn() -> bool) -> Result<(), LinkError> {
        let theirs = epoch_of(term);
        let ours = self.epoch.load(Ordering::Acquire);
        if theirs < ours {
            return Err(LinkError(STALE_EPOCH.to_owned()));
        }
        if theirs > ours {
            if !is_empty() {
                self.superseded.send_replace(true);
                return Err(LinkError("the replica predates an unsafe recovery".to_owned()));
            }
            self.epoch.fetch_max(theirs, Ordering::AcqRel);
        }
        Ok(())
    }

    /// Inspects a peer's reason for rejecting a request.
    pub(crate) fn note_rejection(&self, why: &str) {
        if why.contains(STALE_EPOCH) {
            self.superseded.send_replace(true);
        }
    }

    pub(crate) fn is_superseded(&self) -> bool {
        *self.superseded.borrow()
    }
}
