//! What a replica does about damage to its stored data, whichever reader has found it.
//!
//! The replica keeps its log and its vote, so the group keeps its quorum. It hands the leadership
//! to a replica in a better condition, and repairs itself:
//!
//! * Snapshots are repaired shard by shard; see [`snapshots`].
//! * A damaged segment of the log is recycled, once a verified snapshot covers its entries.
//!
//! Nothing is overwritten until its replacement has been verified. Without one, the replica stays
//! as it is, and tries again. Its group [goes on](lost) meanwhile.

mod lost;
mod rebuild;
mod records;
mod snapshots;
mod source;
mod voters;

use std::collections::BTreeMap;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use mutants::FaultMutant;
use openraft::AsyncRuntime as _;
use proto::pb::{RecallResponse, ReplicaCondition};
use tokio::time::Instant;
use tracing::{error, info, warn};

use self::snapshots::{Attempt, KnownDamage};
use super::Replica;
use super::shard_log::ShardLog as _;
use crate::damage::DamageFlag;
use crate::machine::Machine;
use crate::runtime::Runtime;
use crate::snapshot::ShardSnapshots;

/// How often a damaged leader looks for a better replica.
const STEP_DOWN_INTERVAL: Duration = Duration::from_millis(500);

/// The delay between attempts doubles from the first value to the second.
const FIRST_RETRY_DELAY: Duration = Duration::from_millis(250);
const MAX_RETRY_DELAY: Duration = Duration::from_secs(15);

/// The delay is also this many times as long as the scans of an attempt, which bounds their cost.
const DELAY_PER_SCAN_TIME: u32 = 10;

/// How long a reader waits for an attempt to end, and how often it checks.
const MAX_WAIT: Duration = Duration::from_secs(5);
const POLL_INTERVAL: Duration = Duration::from_millis(20);

#[derive(Debug, Default)]
pub(super) struct RepairState {
    is_running: AtomicBool,
    /// The next snapshot must release the whole log.
    wants_snapshot: AtomicBool,
}

impl<M: Machine> Replica<M> {
    /// What the replica knows to be damaged in its log or in the snapshots of its group.
    #[doc(hidden)]
    #[must_use]
    pub fn damage(&self) -> Option<String> {
        let halted = || self.lacks_entries().then(|| "a shard is being reloaded".to_owned());
        self.damage_flags().find_map(DamageFlag::reason).or_else(halted)
    }

    /// Whether [`Replica::damage`] has something.
    #[doc(hidden)]
    #[must_use]
    pub fn is_damaged(&self) -> bool {
        self.damage_flags().any(DamageFlag::is_set) || self.lacks_entries()
    }

    /// Whether the repair of the log waits for a call of [`Replica::write_snapshot`].
    #[doc(hidden)]
    #[must_use]
    pub fn wants_snapshot(&self) -> bool {
        self.inner.repair.wants_snapshot.load(Ordering::Acquire)
    }

    /// Waits a few seconds for the first attempt to repair the snapshots of this shard.
    #[doc(hidden)]
    pub async fn wait_for_repair(&self) {
        let store = self.snapshots();
        let deadline = Instant::now() + MAX_WAIT;
        while store.is_damaged() && !store.is_beyond_repair() && Instant::now() < deadline {
            tokio::time::sleep(POLL_INTERVAL).await;
        }
    }

    /// The disk space that a repair or a snapshot from the leader waits for.
    pub(super) fn missing_disk_bytes(&self) -> u64 {
        self.inner.shards.stores().map(ShardSnapshots::missing_disk_bytes).max().unwrap_or(0)
    }

    pub(super) fn lacks_entries(&self) -> bool {
        self.is_halted() || self.inner.shards.stores().any(ShardSnapshots::needs_reload)
    }

    fn lacks_pieces(&self) -> bool {
        self.inner.shards.stores().any(ShardSnapshots::lacks_pieces)
    }

    fn is_halted(&self) -> bool {
        self.inner.shards.stores().any(ShardSnapshots::is_behind)
    }

    fn damage_flags(&self) -> impl Iterator<Item = &DamageFlag> {
        let shards = &self.inner.shards;
        let shared = [shards.wal.damage(), self.snapshots().index_damage()];
        shards.stores().map(ShardSnapshots::damage).chain(shared)
    }

    pub(super) fn condition(&self) -> ReplicaCondition {
        if self.is_halted() {
            ReplicaCondition::Halted
        } else if self.is_damaged() {
            ReplicaCondition::Damaged
        } else {
            ReplicaCondition::Intact
        }
    }

    /// Starts the repair if one is needed and none is running.
    pub(crate) fn check_damage(&self) {
        let is_running = &self.inner.repair.is_running;
        if is_running.load(Ordering::Acquire) || !(self.is_damaged() || self.lacks_pieces()) {
            return;
        }
        is_running.store(true, Ordering::Release);
        let replica = self.clone();
        // Through `Runtime`, so that a simulated pause stops it.
        drop(Runtime::spawn(async move {
            let work = async {
                replica.fetch_pieces().await;
                if replica.is_damaged() {
                    replica.handle_damage().await;
                }
            };
            tokio::select! {
                biased;
                () = replica.stopping() => {}
                () = work => {}
            }
            replica.inner.repair.is_running.store(false, Ordering::Release);
        }));
    }

    /// Returns once the machines lack no pieces, or the replica is damaged.
    async fn fetch_pieces(&self) {
        let is_due = || self.lacks_pieces() && !self.is_damaged();
        let mut delay = FIRST_RETRY_DELAY;
        while is_due() {
            for shard in self.inner.shards.ids() {
                self.fetch_pieces_of(shard).await;
            }
            pause_while(delay, is_due).await;
            delay = MAX_RETRY_DELAY.min(2 * delay);
        }
    }

    async fn fetch_pieces_of(&self, shard: u32) {
        if self.inner.shards.slot(shard).snapshots.lacks_pieces()
            && let Err(error) = Attempt::new(self, shard).ask_machine(false).await
        {
            warn!(shard, %error, "cannot repair a damaged snapshot yet");
        }
    }

    /// Returns once the replica is intact.
    async fn handle_damage(&self) {
        let shard = self.group();
        let why = self.damage().unwrap_or_default();
        error!(shard, why, "a replica has damaged data and is repairing it");
        self.step_down().await;
        // The replica may be elected again, and a better one may appear later.
        let keep_stepping_down = async {
            loop {
                tokio::time::sleep(STEP_DOWN_INTERVAL).await;
                self.step_down().await;
                self.release_blocked_split().await;
            }
        };
        tokio::select! {
            biased;
            () = self.repair() => {}
            never = keep_stepping_down => never,
        }
        info!(shard, "the damaged data of a replica is repaired");
    }

    /// Hands the leadership to a voter in a better condition, if there is one.
    async fn step_down(&self) {
        if !self.leadership().leads || FaultMutant::LeadsWithDamage.is_planted() {
            return;
        }
        let Some(links) = self.inner.links.upgrade() else { return };
        let committed = self.commit_index();
        let mut peers = links.recall(self.group(), &self.other_voters(), &[]).await;
        // A transfer to a voter that is behind would stop the writes until an election.
        peers.retain(|&node, _| self.check_successor(node, committed).is_ok());
        if let Some(to) = better_voter(self.condition(), &peers)
            && self.leadership().leads
        {
            warn!(shard = self.group(), to, "the leader has damaged data and steps down");
            // Fails only if the replica has stopped.
            let _ = self.transfer_leadership(to).await;
        }
    }

    /// The other voters, with their addresses.
    fn other_voters(&self) -> BTreeMap<u64, String> {
        let known = self.inner.links.upgrade().map(|links| links.addresses()).unwrap_or_default();
        let mut voters = self.status().voters;
        voters.remove(&self.node_id());
        for (voter, addr) in &mut voters {
            if let Some(current) = known.get(voter) {
                addr.clone_from(current);
            }
        }
        voters
    }

    async fn repair(&self) {
        let shards = &self.inner.shards;
        let mut delay = FIRST_RETRY_DELAY;
        let mut known = BTreeMap::<u32, KnownDamage>::new();
        while self.is_damaged() {
            let mut scan_time = Duration::ZERO;
            for shard in shards.ids() {
                scan_time += self.repair_snapshots(shard, known.entry(shard).or_default()).await;
            }
            // The scrubber has already tried to rewrite it, perhaps without enough free space.
            if self.snapshots().index_damage().is_set() {
                let started_at = Instant::now();
                if let Err(error) = self.snapshots().scrub_index().await {
                    warn!(%error, "cannot rewrite the index of a snapshot store yet");
                }
                scan_time += started_at.elapsed();
            }
            if shards.wal.damage().is_set() {
                shards.wal.roll_past_damage();
                // The snapshot inherits unchanged records unread, and drops the older generation.
                let is_safe = self.are_snapshots_intact(&mut scan_time).await;
                self.inner.repair.wants_snapshot.store(is_safe, Ordering::Release);
            }
            // The damage may end meanwhile, and the next one must not inherit this delay.
            let is_unchanged =
                || self.is_damaged() && !shards.stores().any(ShardSnapshots::take_retry);
            pause_while(delay.max(scan_time * DELAY_PER_SCAN_TIME), is_unchanged).await;
            delay = MAX_RETRY_DELAY.min(2 * delay);
        }
    }

    /// Makes one attempt if the shard needs it, and returns the duration of its scans.
    async fn repair_snapshots(&self, shard: u32, known: &mut KnownDamage) -> Duration {
        let store = &self.inner.shards.slot(shard).snapshots;
        if !store.is_damaged() && !store.needs_reload() {
            self.fetch_pieces_of(shard).await;
            return Duration::ZERO;
        }
        let mut attempt = Attempt::new(self, shard);
        match attempt.run(known).await {
            Ok(()) => {
                known.clear();
                store.forget_shortage();
            }
            Err(error) => {
                warn!(shard, %error, "cannot repair a damaged snapshot yet");
                store.note_failed_repair();
            }
        }
        attempt.scan_time
    }

    /// If the log is being repaired, makes both generations of each shard equal to the newest one,
    /// and returns the index up to which the log is then no longer needed.
    pub(super) async fn release_damaged_log(&self) -> Option<u64> {
        let is_wanted = self.inner.repair.wants_snapshot.swap(false, Ordering::AcqRel);
        let mut scan_time = Duration::ZERO;
        // The older generation and its log may be the only way to repair the newest one.
        if !is_wanted || !self.are_snapshots_intact(&mut scan_time).await {
            return None;
        }
        let mut upto = u64::MAX;
        for shard in self.inner.shards.ids() {
            let store = &self.inner.shards.slot(shard).snapshots;
            let staged = store.stage_unchanged().await.ok()??;
            upto = upto.min(staged.commit().await.ok()?.manifest().last?.index);
        }
        Some(upto)
    }
}

/// Sleeps for `delay`, or until `goes_on` no longer holds.
async fn pause_while(delay: Duration, goes_on: impl Fn() -> bool) {
    let end = Instant::now() + delay;
    while goes_on() && Instant::now() < end {
        tokio::time::sleep(FIRST_RETRY_DELAY).await;
    }
}

/// The voter to take over from a leader in the condition `own`: the best one, and among equals the
/// one with the longest log. Equal conditions are no reason, or the leadership would never rest.
fn better_voter(own: ReplicaCondition, peers: &BTreeMap<u64, RecallResponse>) -> Option<u64> {
    let better = peers.iter().filter(|(_, peer)| peer.whole && peer.condition() < own);
    let best =
        better.min_by_key(|(_, peer)| (peer.condition(), std::cmp::Reverse(peer.last_index)));
    best.map(|(&node, _)| node)
}

#[cfg(test)]
mod tests {
    use ReplicaCondition::{Damaged, Halted, Intact};

    use super::*;

    #[test]
    fn the_leadership_moves_only_to_a_voter_in_a_better_condition() {
        let peer = |condition: ReplicaCondition, whole, last_index| RecallResponse {
            condition: condition.into(),
            whole,
            last_index,
            ..RecallResponse::default()
        };
        let choose = |own, two, three| better_voter(own, &BTreeMap::from([(2, two), (3, three)]));
        assert_eq!(choose(Damaged, peer(Intact, true, 5), peer(Intact, true, 9)), Some(3));
        assert_eq!(choose(Halted, peer(Intact, true, 5), peer(Damaged, true, 9)), Some(2));
        assert_eq!(choose(Halted, peer(Halted, true, 9), peer(Damaged, true, 5)), Some(3));
        assert_eq!(choose(Damaged, peer(Damaged, true, 9), peer(Halted, true, 9)), None);
        assert_eq!(choose(Damaged, peer(Intact, false, 0), peer(Damaged, true, 9)), None);
    }
}
