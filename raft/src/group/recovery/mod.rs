//! Recovery of a replica that may have lost acknowledged data.
//!
//! Raft assumes stable storage. A replica that lost its log could help elect a leader that lacks a
//! committed entry. One that lost its vote could acknowledge a leader that it helped depose. A
//! replica therefore stays in recovery, across restarts, while data may be missing:
//!
//! * It neither votes nor campaigns.
//! * It rejects all leaders until it has queried its peers, and then those below the highest vote
//!   reported. The responses must come from intact peers that intersect every quorum, so that one
//!   of them has every entry that this replica helped commit; see [`quorum`].
//!
//! Recovery ends when either:
//!
//! * the replica has applied the newest entry those peers reported and an entry of the current
//!   leader's term, and so has every committed entry it ever acknowledged; or
//! * it is an initial voter and all initial voters report a blank shard. A new shard therefore
//!   needs all of them up once. So does a restored one; see [`crate::backup::seed`].
//!
//! The replica has also lost the record of the lease that it granted. That lease is no longer than
//! the leader's election timeout, so recovery lasts at least that long if its own is shorter.
//!
//! A new replica starts in recovery because it cannot tell a new disk from a wiped one. A replica
//! that joined later, was removed before, or found a damaged log or snapshot never reports itself
//! blank, which prevents the shard from being initialized again. With three voters, one recovering
//! and one down, the shard is unavailable: the third alone does not know what was committed.

#[cfg(feature = "mutants")]
mod planted;
mod quorum;
mod seed;

use std::collections::{BTreeMap, BTreeSet};
use std::io;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::time::Duration;

use mutants::{Mutant, planted};
use openraft::async_runtime::watch::WatchReceiver as _;
use parking_lot::Mutex;
use proto::pb::{GroupRange, RecallResponse};
use quorum::{Horizon, Responses};
use seed::SeedCheck;
use tokio::time::Instant;
use tracing::{info, warn};

use crate::group::Replica;
use crate::log::marker::RecoveryMarker;
use crate::log::{codec, range};
use crate::machine::Machine;
use crate::transport::LinkError;
use crate::transport::links::Links;
use crate::types::{LogId, Membership, Vote};

/// How often a recovering replica checks its progress.
const POLL_INTERVAL: Duration = Duration::from_millis(50);

/// How long a replica waits for its peers before it tells the operator, and then repeats that.
const FIRST_WARNING: Duration = Duration::from_secs(10);
const WARNING_INTERVAL: Duration = Duration::from_secs(60);

const NO_COPY_HINT: &str = "start the other nodes; if they wait too, stop them all and run \
                            `seatgrid data inspect` on their data directories";

/// The in-memory recovery state of one replica.
#[derive(Debug, Default)]
pub(super) struct RecoveryState {
    may_vote: AtomicBool,
    /// All leaders are rejected until it is known.
    horizon: Mutex<Option<Horizon>>,
    /// Whether a leader was rejected since the peers were last queried.
    rejected_a_leader: AtomicBool,
    /// The longest election timeout that a leader reported during recovery.
    leader_timeout_ms: AtomicU64,
}

impl RecoveryState {
    pub(super) fn new(may_vote: bool) -> Self {
        Self { may_vote: AtomicBool::new(may_vote), ..Self::default() }
    }
}

impl<M: Machine> Replica<M> {
    /// Whether the replica takes part in elections. False while it recovers from data loss, and
    /// until a new replica has caught up.
    #[must_use]
    pub fn may_vote(&self) -> bool {
        self.inner.recovery.may_vote.load(Ordering::Acquire) && self.shards().contains(&self.shard)
    }

    /// Checks whether the replica accepts requests from the leader of `vote`.
    pub(crate) fn admit_leader(&self, vote: Vote) -> Result<(), LinkError> {
        let recovery = &self.inner.recovery;
        let is_admitted = self.may_vote()
            || recovery.horizon.lock().is_some_and(|horizon| horizon.leader <= vote.leader_id)
            || planted(Mutant::ListensToADeposedLeader);
        if !is_admitted {
            recovery.rejected_a_leader.store(true, Ordering::Release);
            let why = "the replica is being rebuilt and rejects leaders of this term";
            return Err(LinkError(why.to_owned()));
        }
        self.admit_epoch(vote.leader_id.term)
    }

    /// Checks that `term` belongs to this replica's history; see [`crate::log::epoch`].
    pub(crate) fn admit_epoch(&self, term: u64) -> Result<(), LinkError> {
        let is_empty = || matches!(self.log().last_log_id(), Ok(None)) && !self.has_snapshots();
        self.inner.fence.admit(term, is_empty)
    }

    /// Records a leader's election timeout.
    pub(crate) fn note_leader_timeout(&self, ms: u64) {
        if !self.may_vote() {
            self.inner.recovery.leader_timeout_ms.fetch_max(ms, Ordering::AcqRel);
        }
    }

    /// The replica's part of a recall response.
    pub(crate) fn log_state(&self) -> io::Result<RecallResponse> {
        // Read first, so that `whole` never vouches for an earlier state.
        let whole = self.may_vote();
        let blank = self.is_blank();
        // From the WAL, because openraft's metrics are empty until its core has started.
        let vote = self.log().vote()?;
        let last = self.log().last_log_id()?;
        let stored = self.stored_membership();
        let membership = stored.log_id().map(|_| codec::encode_membership(stored.membership()));
        let seed = self.log().seed();
        Ok(RecallResponse {
            range: Some(self.inner.shards.range.borrow().clone()),
            seed: seed.id,
            at_seed: seed.is_current,
            blank,
            condition: self.condition().into(),
            whole: whole && (last.is_none() || membership.is_some()),
            term: vote.map_or(0, |vote| vote.leader_id.term),
            vote_node_id: vote.map_or(0, |vote| vote.leader_id.node_id),
            last_index: last.map_or(0, |last| last.index),
            last: last.map(codec::log_id_to_wire),
            membership: membership.unwrap_or_default(),
            ..RecallResponse::default()
        })
    }

    /// Whether this is an initial voter whose log has never held more than the first entry.
    fn is_blank(&self) -> bool {
        !self.inner.initial_voters.is_empty()
            && !self.log().has_past()
            && self.log().last_log_id().is_ok_and(|last| last.is_none_or(|last| last.index == 0))
            && !self.has_snapshots()
    }

    fn has_snapshots(&self) -> bool {
        self.inner.shards.stores().any(|store| store.current().is_some())
    }

    /// While the range is provisional, drops the responses of peers that have another. Returns the
    /// range to confirm once the remaining ones suffice.
    fn screen_ranges(&self, responses: &mut Responses) -> Option<GroupRange> {
        let own = Some(self.inner.shards.range.borrow().clone()).filter(|it| it.provisional)?;
        let range_of = |peer: &RecallResponse| range::or_single(own.first, peer.range.clone());
        responses.retain(|_, peer| range_of(peer).end == own.end);
        Some(responses.values().find(|peer| peer.whole).map(range_of).unwrap_or(own))
    }

    /// Whether the replica has applied entry `last` or a newer one, and an entry of the current
    /// leader's term.
    pub(crate) fn has_caught_up(&self, last: Option<LogId>) -> bool {
        let metrics = self.inner.raft.metrics();
        let metrics = metrics.borrow_watched();
        let own_term = |id: &LogId| id.leader_id == metrics.vote.leader_id;
        metrics.vote.committed
            && metrics.last_applied >= last
            && metrics.last_applied.is_some_and(|id| own_term(&id))
    }

    /// Whether enough peers have all data of another group for a recovery of it on this node.
    pub(super) async fn could_recover(&self, group: u32) -> bool {
        let Some(links) = self.inner.links.upgrade() else { return false };
        let responses = self.query_peers(&links, group, None).await;
        quorum::horizon(self.node_id(), &BTreeSet::new(), &responses).is_some()
    }

    /// Queries every node in the address book, and the members that it lacks.
    async fn query_peers(
        &self,
        links: &Links,
        group: u32,
        reported: Option<&Membership>,
    ) -> Responses {
        let own = self.stored_membership();
        let members = own.nodes().chain(reported.into_iter().flat_map(Membership::nodes));
        let mut peers: BTreeMap<_, _> = members.map(|(id, it)| (*id, it.addr.clone())).collect();
        peers.extend(links.addresses());
        let initial: Vec<u64> = self.inner.initial_voters.iter().copied().collect();
        let mut responses = links.recall(group, &peers, &initial).await;
        responses.retain(|&id, it| links.check_release(id, it.supported_cluster_version).is_ok());
        responses
    }
}

/// Runs recovery and then enables voting. Returns `false` if the replica stops first.
pub(crate) async fn recover<M: Machine>(
    marker: RecoveryMarker,
    replica: Replica<M>,
    links: Arc<Links>,
    own_timeout: Duration,
) -> bool {
    let started_at = Instant::now();
    let shard = replica.group();
    let state = &replica.inner.recovery;
    let initial = replica.initial_voters();
    let mut horizon = None::<Horizon>;
    let mut reported = None;
    let mut seeds = SeedCheck::default();
    let mut warn_at = started_at + FIRST_WARNING;
    loop {
        tokio::time::sleep(POLL_INTERVAL).await;
        if replica.has_stopped() {
            return false;
        }
        if horizon.is_none() && marker.has_past() && warn_at <= Instant::now() {
            warn_at = Instant::now() + WARNING_INTERVAL;
            warn!(shard, hint = NO_COPY_HINT, "too few peers have the data that a replica lacks");
        }
        // The voter that reported the highest vote may have been removed since. Every horizon
        // is sufficient by itself, so a later one may replace it.
        let is_outdated = state.rejected_a_leader.load(Ordering::Acquire) || horizon.is_none();
        if is_outdated || replica.is_blank() || replica.log().seed().is_current {
            let mut responses = replica.query_peers(&links, shard, reported.as_ref()).await;
            let is_seeded = seeds.screen(&replica, &mut responses);
            let is_new = |all: &_| quorum::is_new_group(replica.node_id(), initial, all);
            let is_unused = replica.is_blank() && is_new(&responses);
            let range = replica.screen_ranges(&mut responses);
            let confirm_range =
                || range.into_iter().for_each(|it| replica.inner.shards.confirm(it));
            if is_seeded || is_unused && is_new(&responses) {
                confirm_range();
                break;
            }
            reported = quorum::newest_membership(responses.values()).or(reported);
            if is_outdated
                && let Some(found) = quorum::horizon(replica.node_id(), initial, &responses)
            {
                if horizon.replace(found).is_none() {
                    let upto = found.last.map_or(0, |last| last.index);
                    let term = found.leader.term;
                    info!(
                        shard,
                        term, upto, "replica is catching up; voting is disabled until then"
                    );
                }
                confirm_range();
                *state.horizon.lock() = horizon;
                state.rejected_a_leader.store(false, Ordering::Release);
            }
        }
        let leader_timeout_ms = state.leader_timeout_ms.load(Ordering::Acquire);
        if horizon.is_some_and(|horizon| replica.has_caught_up(horizon.last))
            && Duration::from_millis(leader_timeout_ms) <= own_timeout.max(started_at.elapsed())
        {
            break;
        }
    }
    let mut durable = None;
    replica.unless_stopping(|| durable = Some(marker.mark_intact()));
    if let Some(durable) = durable
        && durable.await.is_ok()
    {
        state.may_vote.store(true, Ordering::Release);
        replica.enable_elections();
        info!(shard, "replica is up to date; voting is enabled");
        return true;
    }
    false
}
