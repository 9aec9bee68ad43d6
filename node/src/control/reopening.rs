//! Decides when a closed history opens.
//!
//! The metadata group records which histories were reopened, and which edges exist. Each node
//! copies the reopening into its own history file, so that it sells after a restart without waiting
//! for that group.

use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use prost::Message as _;
use proto::pb::{self, Code, Problem};
use tracing::warn;

use crate::directory::Directory;
use crate::metadata::{Metadata, ProposeError, State, Transaction};

/// Followed by a history id. A backup can bring back only the keys of earlier histories.
const REOPENED_PREFIX: &str = "reopened/";

/// Followed by the name of an edge. The value is the newest history that it has reconciled.
pub(super) const EDGE_PREFIX: &str = "edge/";

const MAX_EDGES: usize = 256;
const MAX_EDGE_NAME_BYTES: usize = 128;

/// How soon a history file is written again after an error.
const RETRY_INTERVAL: Duration = Duration::from_secs(1);

fn reopened_key(history: u64) -> String {
    format!("{REOPENED_PREFIX}{history}")
}

fn reconciled_history(value: &Bytes) -> u64 {
    u64::decode(&value[..]).expect("the metadata holds only values that decode")
}

/// The keys of the edges that have not reconciled `history`.
fn unfinished_edges(state: &State, history: u64) -> Vec<&str> {
    let edges = state.scan(EDGE_PREFIX);
    edges.filter(|(_, value)| reconciled_history(value) < history).map(|(key, _)| key).collect()
}

/// Serves the calls for reopening, and follows their result.
#[derive(Clone)]
pub(crate) struct Reopening {
    pub(crate) metadata: Metadata,
    pub(crate) directory: Arc<Directory>,
}

impl Reopening {
    /// Opens this node's history once the metadata says so. Never returns.
    pub(crate) async fn follow(self) {
        let mut states = self.metadata.watch();
        let mut histories = self.directory.history.watch();
        loop {
            let has_failed = self.open_if_recorded().is_err();
            tokio::select! {
                Ok(()) = states.changed() => {}
                Ok(()) = histories.changed() => {}
                () = tokio::time::sleep(RETRY_INTERVAL), if has_failed => {}
                else => return,
            }
        }
    }

    fn open_if_recorded(&self) -> std::io::Result<()> {
        let history = &self.directory.history;
        let id = history.id();
        // A restored node that waits for its history still has the id of the backup.
        let is_own_id = history.waits_for().is_none();
        let is_recorded = self.metadata.state().get(&reopened_key(id)).is_some();
        if is_own_id && is_recorded && history.is_closed() {
            history.open_sales(id).inspect_err(|error| warn!(%error, "cannot reopen; retrying"))?;
        }
        Ok(())
    }

    pub(crate) async fn reopen(
        &self,
        request: pb::ReopenRequest,
    ) -> Result<pb::ReopenResponse, Problem> {
        let history = &self.directory.history;
        history.check(request.history)?;
        let opened = pb::ReopenResponse { open: true, unfinished_edges: Vec::new() };
        if !history.is_closed() {
            return Ok(opened);
        }
        let state = self.metadata.current_state().await?;
        let key = reopened_key(request.history);
        if state.get(&key).is_some() {
            return Ok(opened);
        }
        let unfinished = unfinished_edges(&state, request.history);
        let names = unfinished.iter().map(|key| key[EDGE_PREFIX.len()..].to_owned());
        let unfinished_edges = Vec::from_iter(names);
        let waits_for_edges = !unfinished.is_empty() && !request.force;
        if request.dry_run || waits_for_edges {
            return Ok(pb::ReopenResponse { open: false, unfinished_edges });
        }
        // An edge that no longer exists must not hold up the next restore too.
        let forget_edges = unfinished.into_iter().fold(Transaction::default(), Transaction::delete);
        self.metadata.transact(forget_edges.put(key, Bytes::new())).await?;
        Ok(pb::ReopenResponse { open: true, unfinished_edges })
    }

    pub(crate) async fn report_edge(&self, request: pb::ReportEdgeRequest) -> Result<(), Problem> {
        let pb::ReportEdgeRequest { name, reconciled_history: reported } = request;
        if name.is_empty() || name.len() > MAX_EDGE_NAME_BYTES || name.contains(char::is_control) {
            let why = format!("must have 1 to {MAX_EDGE_NAME_BYTES} bytes of plain text");
            return Err(Problem::invalid("name", why));
        }
        // An edge that has followed a later history has not reconciled this one.
        if reported > self.directory.history.id() {
            return Err(Problem::invalid("reconciled_history", "is later than the cluster's"));
        }
        let key = format!("{EDGE_PREFIX}{name}");
        loop {
            let state = self.metadata.current_state().await?;
            let stored = state.get(&key);
            if stored.is_some_and(|value| reconciled_history(value) >= reported) {
                return Ok(());
            }
            if stored.is_none() && state.scan(EDGE_PREFIX).count() >= MAX_EDGES {
                let why = format!("the cluster knows {MAX_EDGES} edges already");
                return Err(Problem::new(Code::TooLarge, why));
            }
            let unchanged = Transaction::default().expect(&key, stored.cloned());
            let write = unchanged.put(&key, reported.encode_to_vec().into());
            match self.metadata.transact(write).await {
                Err(ProposeError::Conflict) => {}
                result => return Ok(result?),
            }
        }
    }
}
