//! Adapts the metadata state to Raft's state machine interface.

use std::sync::Arc;

use bytes::Bytes;
use prost::Message as _;
use proto::pb::ProposeMetadataResponse as Outcome;
use raft::snapshot::{Item, SnapshotView, SnapshotWriter};
use raft::{Committed, Machine, MachineFailed};
use tokio::sync::{broadcast, watch};
use tracing::error;

use super::ProposeError;
use super::state::{Command, Decodes, Entry, State};
use crate::directory::Directory;

/// The key of the only snapshot record.
const RECORD: &[u8] = b"state";

/// Outcomes that wait for their proposers. A proposer that misses its outcome retries.
const OUTCOMES_QUEUED: usize = 256;

pub(crate) struct MetadataMachine {
    pub(super) state: watch::Sender<Arc<State>>,
    /// The outcome of each applied entry, with its proposal id.
    outcomes: broadcast::Sender<(u64, Outcome)>,
    directory: Arc<Directory>,
    decodes: Decodes,
}

impl MetadataMachine {
    pub(super) fn new(directory: Arc<Directory>, decodes: Decodes) -> Self {
        let outcomes = broadcast::Sender::new(OUTCOMES_QUEUED);
        Self { state: watch::Sender::default(), outcomes, directory, decodes }
    }

    /// Returns the proposal id and the command of an entry whose values can all be decoded.
    pub(super) fn decode(&self, entry: Bytes) -> Result<(u64, Command), String> {
        let (proposal, command) = decode(entry)?;
        command.check_values(self.decodes)?;
        Ok((proposal, command))
    }

    /// Waits for the outcome of a proposal that is applied after this call.
    pub(super) fn outcome_of(
        &self,
        proposal: u64,
    ) -> impl Future<Output = Option<Outcome>> + use<> {
        let mut outcomes = self.outcomes.subscribe();
        async move {
            loop {
                let (applied, outcome) = outcomes.recv().await.ok()?;
                if applied == proposal {
                    return Some(outcome);
                }
            }
        }
    }

    /// Updates the directory first, so that a proposer that waits for the state also sees its map.
    fn publish(&self, state: State) {
        if let Some(Err(why)) = state.map.as_ref().map(|map| self.directory.offer(map)) {
            error!(why, "ignoring the map of the metadata group");
        }
        self.state.send_replace(Arc::new(state));
    }
}

/// Returns the proposal id and the command of an entry.
pub(super) fn decode(entry: Bytes) -> Result<(u64, Command), String> {
    let entry = Entry::decode(entry).map_err(|e| format!("invalid metadata entry: {e}"))?;
    let command = entry.command.ok_or("unknown metadata command; upgrade this node")?;
    Ok((entry.proposal, command))
}

fn failed(error: impl ToString) -> MachineFailed {
    MachineFailed(error.to_string())
}

impl Machine for MetadataMachine {
    async fn apply(&self, entries: Vec<Committed>) -> Result<(), MachineFailed> {
        let mut state = State::clone(&self.state.borrow());
        let mut outcomes = Vec::new();
        for Committed { index, payload } in entries {
            // The snapshot record may be newer than its manifest.
            if index <= state.index {
                continue;
            }
            let (proposal, command) = self.decode(payload).map_err(MachineFailed)?;
            let mut outcome = Outcome { index, ..Outcome::default() };
            match state.apply(proposal, command) {
                Ok(()) => {}
                Err(ProposeError::Conflict) => outcome.conflict = true,
                Err(error) => outcome.invalid = error.to_string(),
            }
            state.index = index;
            outcomes.push((proposal, outcome));
        }
        self.publish(state);
        for outcome in outcomes {
            // Sending fails if no proposer waits on this node.
            drop(self.outcomes.send(outcome));
        }
        Ok(())
    }

    async fn settle(&self) -> Result<(), MachineFailed> {
        Ok(())
    }

    async fn write_snapshot(
        &self,
        mut writer: SnapshotWriter,
    ) -> Result<SnapshotWriter, MachineFailed> {
        let state = self.state.borrow().clone();
        let write = move || writer.put(RECORD, &state.encode_to_vec()).map(|()| writer);
        raft::runtime::blocking(write).await.map_err(failed)?.map_err(failed)
    }

    fn snapshot_done(&self, _committed: bool) {}

    async fn restore(&self, view: Option<SnapshotView>) -> Result<(), MachineFailed> {
        let read = move || {
            let mut state = State::default();
            for item in view.iter().flat_map(SnapshotView::records) {
                if let Item::Record(_, value) = item.map_err(failed)? {
                    state = State::decode(&value[..]).map_err(failed)?;
                }
            }
            Ok::<_, MachineFailed>(state)
        };
        let state = raft::runtime::blocking(read).await.map_err(failed)??;
        state.check_values(self.decodes).map_err(MachineFailed)?;
        // A repair restores an older snapshot. Going back would briefly undo revocations.
        if state.index >= self.state.borrow().index {
            self.publish(state);
        }
        Ok(())
    }
}
