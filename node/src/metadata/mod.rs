//! The metadata group: a Raft group of its own, in `<data-dir>/metadata/`, that stores the cluster
//! map and a small key-value space. Every member has a replica. Selling does not depend on it.

pub(crate) mod adoption;
pub(crate) mod changes;
pub(crate) mod group;
pub(crate) mod machine;
mod mount;
pub(crate) mod seed;
mod state;

use std::sync::{Arc, OnceLock};
use std::time::Duration;

use actors::clock::Clock as _;
use bytes::Bytes;
use prost::Message as _;
use proto::pb::{self, ClusterMap, Code, Problem};
use raft::{Replica, ShardLog as _};
use thiserror::Error;
use tokio::sync::{oneshot, watch};
use tokio::time::{Instant, sleep, timeout, timeout_at};

use self::machine::MetadataMachine;
pub(crate) use self::seed::has_seed;
pub(crate) use self::state::{Command, State, Transaction};
use self::state::{Entry, MapChange};
use crate::clock::SystemClock;
use crate::directory::Directory;
use crate::placement::map;

/// Largest log entry. A WAL record must fit in half a segment.
const MAX_ENTRY_BYTES: usize = 448 << 10;

/// Time limit for a proposal with its retries. Below the SDK's default deadline, so that callers
/// see the reason.
const PROPOSE_TIMEOUT: Duration = Duration::from_secs(4);

const ATTEMPT_TIMEOUT: Duration = Duration::from_secs(2);
const RETRY_DELAY: Duration = Duration::from_millis(25);

/// Why a proposal had no effect, or may have had none.
#[derive(Clone, Debug, Error, PartialEq, Eq)]
pub(crate) enum ProposeError {
    /// The state is not the expected one. Read it again and retry.
    #[error("the metadata was changed concurrently")]
    Conflict,
    #[error("{0}")]
    Invalid(String),
    /// The outcome is unknown.
    #[error("the metadata group is unavailable: {0}")]
    Unavailable(String),
}

impl From<ProposeError> for Problem {
    fn from(error: ProposeError) -> Self {
        let is_invalid = matches!(error, ProposeError::Invalid(_));
        Self::new(if is_invalid { Code::TooLarge } else { Code::Unavailable }, error.to_string())
    }
}

/// A cheaply cloneable handle to the local replica, which may not be running.
#[derive(Clone)]
pub(crate) struct Metadata {
    machine: Arc<MetadataMachine>,
    replica: Arc<OnceLock<Replica<MetadataMachine>>>,
    directory: Arc<Directory>,
    /// A recent log time, and when it was read.
    log_time: Arc<parking_lot::Mutex<(u64, Instant)>>,
}

impl Metadata {
    pub(crate) fn new(directory: Arc<Directory>, decodes: state::Decodes) -> Self {
        let machine = Arc::new(MetadataMachine::new(Arc::clone(&directory), decodes));
        let log_time = Arc::new((SystemClock::start().wall_ms(), Instant::now()).into());
        Self { machine, replica: Arc::default(), directory, log_time }
    }

    /// Writes are dated in log time, like the entries with which they are restored.
    pub(crate) fn set_log_time(&self, now_ms: u64) {
        *self.log_time.lock() = (now_ms, Instant::now());
    }

    /// The locally applied state, which may lag.
    pub(crate) fn state(&self) -> Arc<State> {
        self.machine.state.borrow().clone()
    }

    pub(crate) fn watch(&self) -> watch::Receiver<Arc<State>> {
        self.machine.state.subscribe()
    }

    /// Waits until the local state includes the entry at `index`, or gives up after a while.
    pub(crate) async fn await_applied(&self, index: u64) {
        drop(timeout(ATTEMPT_TIMEOUT, self.watch().wait_for(|state| state.index >= index)).await);
    }

    pub(crate) fn replica(&self) -> Option<&Replica<MetadataMachine>> {
        self.replica.get()
    }

    /// The leader, if it was in contact a moment ago.
    pub(crate) fn live_leader(&self) -> Option<u64> {
        self.replica().filter(|replica| replica.has_live_leader())?.leadership().leader
    }

    /// The group's voters, ascending; empty if they are not known.
    pub(crate) fn voters(&self) -> Vec<u64> {
        self.replica().into_iter().flat_map(|replica| replica.membership().voters()).collect()
    }

    /// The same, but only the new voters while they change.
    pub(crate) fn chosen_voters(&self) -> Vec<u64> {
        let newest = self.replica().and_then(|replica| replica.membership().voter_sets.pop());
        newest.into_iter().flatten().collect()
    }

    /// Writes to the key-value space. Like every proposal it works on any member, takes effect at
    /// most once, and returns when the local state includes it.
    pub(crate) async fn transact(&self, transaction: Transaction) -> Result<(), ProposeError> {
        let (log_time_ms, read_at) = *self.log_time.lock();
        let now_ms = log_time_ms + read_at.elapsed().as_millis() as u64;
        self.propose(Command::Transact(transaction.at(now_ms))).await.map(drop)
    }

    /// The cluster map, or an error if the group does not exist yet.
    pub(crate) fn adopted_map(&self) -> Result<Arc<ClusterMap>, Problem> {
        let why = "the cluster has no metadata group yet; it is created once all configured nodes \
                   have started";
        let known = self.directory.map();
        if map::is_adopted(&known) { Ok(known) } else { Err(Problem::new(Code::Unavailable, why)) }
    }

    /// Returns once the local state has every earlier transaction, if the group exists.
    pub(crate) async fn catch_up(&self) -> Result<(), ProposeError> {
        if !map::is_adopted(&self.directory.map()) {
            return Ok(());
        }
        let index = self.propose(Command::Transact(Transaction::default())).await?;
        if self.state().index < index {
            return Err(self.behind());
        }
        Ok(())
    }

    /// The state with every earlier change, and with the records of a restored backup.
    pub(crate) async fn current_state(&self) -> Result<Arc<State>, Problem> {
        self.adopted_map()?;
        if has_seed(self.directory.history.data_dir()) {
            let why = "the cluster is still loading the metadata of its backup";
            return Err(Problem::new(Code::Unavailable, why));
        }
        self.catch_up().await?;
        Ok(self.state())
    }

    /// Stores `new` as the revision after `old`, unless they are equal.
    pub(crate) async fn replace_map(
        &self,
        old: &ClusterMap,
        new: ClusterMap,
    ) -> Result<(), ProposeError> {
        let Some(change) = MapChange::between(old, new) else { return Ok(()) };
        self.propose(Command::ChangeMap(change)).await.map(drop)
    }

    /// Raises the revision of the map, if it still is that of `old`. Every change that was prepared
    /// from `old` then fails, and a later one sees all that was stored before this call.
    pub(crate) async fn raise_revision(&self, old: &ClusterMap) -> Result<(), ProposeError> {
        self.propose(Command::ChangeMap(MapChange::empty(old))).await.map(drop)
    }

    /// Waits until the local state has reached `known`. The directory can get a map earlier.
    pub(crate) async fn await_map(&self, known: &ClusterMap) -> Result<(), ProposeError> {
        let has_map =
            |state: &Arc<State>| state.map.as_ref().is_some_and(|it| it.revision >= known.revision);
        let is_reached = timeout(ATTEMPT_TIMEOUT, self.watch().wait_for(has_map)).await.is_ok();
        if is_reached { Ok(()) } else { Err(self.behind()) }
    }

    fn behind(&self) -> ProposeError {
        ProposeError::Unavailable(format!("the replica on node {} is behind", self.directory.id))
    }

    /// Applies `edit` to the current map, again after each conflict, and returns the result.
    pub(crate) async fn change_map(
        &self,
        edit: impl Fn(&mut ClusterMap) -> Result<(), Problem>,
    ) -> Result<Arc<ClusterMap>, Problem> {
        self.adopted_map()?;
        // An edit that fails or changes nothing is never proposed, so it must see a current map.
        self.catch_up().await?;
        let deadline = Instant::now() + PROPOSE_TIMEOUT;
        loop {
            let old = self.directory.map();
            let mut new = ClusterMap::clone(&old);
            edit(&mut new)?;
            match self.replace_map(&old, new).await {
                Ok(()) => return Ok(self.directory.map()),
                Err(ProposeError::Conflict) if Instant::now() < deadline => {
                    sleep(RETRY_DELAY).await
                }
                Err(error) => return Err(error.into()),
            }
        }
    }

    /// Returns the entry's index.
    async fn propose(&self, command: Command) -> Result<u64, ProposeError> {
        let entry = Entry { proposal: rand::random(), command: Some(command) };
        let entry = Bytes::from(entry.encode_to_vec());
        let deadline = Instant::now() + PROPOSE_TIMEOUT;
        let outcome = loop {
            let until = deadline.min(Instant::now() + ATTEMPT_TIMEOUT);
            let attempt = timeout_at(until, self.send_to_leader(entry.clone())).await;
            match attempt.unwrap_or_else(|_| Err("its leader does not respond".to_owned())) {
                Ok(outcome) => break outcome,
                Err(why) if Instant::now() + RETRY_DELAY >= deadline => {
                    return Err(ProposeError::Unavailable(why));
                }
                Err(_) => sleep(RETRY_DELAY).await,
            }
        };
        // The outcome stands even if the local replica lags.
        self.await_applied(outcome.index).await;
        match outcome {
            outcome if outcome.conflict => Err(ProposeError::Conflict),
            outcome if outcome.invalid.is_empty() => Ok(outcome.index),
            outcome => Err(ProposeError::Invalid(outcome.invalid)),
        }
    }

    async fn send_to_leader(&self, entry: Bytes) -> Result<pb::ProposeMetadataResponse, String> {
        let leader = self.live_leader().ok_or_else(|| self.why_leaderless())?;
        if leader == self.directory.id {
            return self.append(entry).await;
        }
        let request =
            pb::ProposeMetadataRequest { cluster_id: self.directory.peer_cluster_id(), entry };
        let response = self.directory.client_of(leader)?.propose_metadata(request).await;
        response.map(tonic::Response::into_inner).map_err(|status| status.message().to_owned())
    }

    fn why_leaderless(&self) -> String {
        match self.replica().is_some_and(|replica| replica.unreachable_quorum().is_empty()) {
            true => format!("node {} is not in contact with its leader", self.directory.id),
            false => "it has no leader; start a majority of the nodes".to_owned(),
        }
    }

    /// On the leader, appends an encoded entry and waits for its outcome.
    pub(crate) async fn append(&self, entry: Bytes) -> Result<pb::ProposeMetadataResponse, String> {
        // An entry that cannot be stored or applied would stop every replica.
        let proposal = match self.machine.decode(entry.clone()) {
            Ok((proposal, _)) if entry.len() <= MAX_ENTRY_BYTES => proposal,
            decoded => {
                let too_large =
                    || format!("a metadata entry is limited to {MAX_ENTRY_BYTES} bytes");
                let invalid = decoded.err().unwrap_or_else(too_large);
                return Ok(pb::ProposeMetadataResponse { invalid, ..Default::default() });
            }
        };
        let changed = || "its leader has changed".to_owned();
        let replica = self.replica().ok_or_else(changed)?;
        let outcome = self.machine.outcome_of(proposal);
        let (fail, failed) = oneshot::channel();
        let on_failure = Box::new(move |error| drop(fail.send(error)));
        replica
            .propose(replica.leadership().term, entry, on_failure)
            .await
            .map_err(|_| changed())?;
        tokio::select! {
            outcome = outcome => outcome.ok_or_else(changed),
            Ok(_) = failed => Err(changed()),
        }
    }
}
