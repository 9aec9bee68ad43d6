//! Replicates to a quorum immediately and batches small entries for the other followers.
//!
//! Commit latency depends only on a quorum. Thrifty Paxos omits the other replicas (Moraru,
//! Andersen and Kaminsky, *There Is More Consensus in Egalitarian Parliaments*, SOSP 2013). Here
//! they instead receive small entries in batches, which saves messages, fsyncs and wake-ups. The
//! batching delay grows with the quorum's latency, and therefore with load. Large entries, and the
//! first entry after an idle period, go to all followers immediately.
//!
//! The quorum consists of the followers that campaign first on failover, so those have the newest
//! entries. Batching stops while any of them is unresponsive, lagging or slower than the follower
//! that would be delayed.

use std::collections::BTreeSet;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::time::Duration;

use parking_lot::RwLock;
use tokio::time::Instant;

use crate::config::MAX_REQUEST_ENTRIES;
use crate::rank::rank_among;
use crate::types::{AppendRequest, EntryPayload};
use crate::wal::GroupId;

/// The batching delay is this multiple of the quorum's latency.
const DELAY_FACTOR: u32 = 8;
pub(super) const MIN_BATCH_DELAY: Duration = Duration::from_millis(2);

/// Also the most that a stalled quorum member can add to a commit.
const MAX_BATCH_DELAY: Duration = Duration::from_millis(20);

/// A quorum member is unresponsive after this long without an acknowledgement, or after the
/// batching delay if that is longer.
const MIN_ACK_TIMEOUT: Duration = Duration::from_millis(5);

/// How much slower a quorum member may be than a follower that is delayed.
const LATENCY_TOLERANCE: Duration = Duration::from_millis(2);

/// Payload size from which a request is not worth batching further.
const FULL_REQUEST_BYTES: usize = 256 << 10;

/// The followers that a leader replicates to without delay.
#[derive(Debug)]
pub(crate) struct ThriftyQuorum {
    started_at: Instant,
    /// The followers that form a majority of every voter set with the leader, by ascending id.
    first: RwLock<Vec<Member>>,
}

#[derive(Debug)]
struct Member {
    peer: u64,
    /// Last acknowledgement, in microseconds since `started_at`.
    answered_us: AtomicU64,
    /// Its smoothed acknowledgement latency, in microseconds.
    latency_us: AtomicU64,
    /// Its last request was full, so its acknowledgements are for old entries.
    is_behind: AtomicBool,
}

impl ThriftyQuorum {
    pub(crate) fn new() -> Self {
        Self { started_at: Instant::now(), first: RwLock::default() }
    }

    /// The quorum of a leader whose fellow voters are `peers`.
    #[cfg(test)]
    pub(crate) fn of(group: GroupId, peers: &[u64]) -> Self {
        let quorum = Self::new();
        quorum.select(group, 0, &[peers.iter().copied().chain([0]).collect()]);
        quorum
    }

    /// Selects the quorum that `leader` needs in a membership with `voter_sets`.
    pub(crate) fn select(&self, group: GroupId, leader: u64, voter_sets: &[BTreeSet<u64>]) {
        let mut selected = BTreeSet::new();
        for voters in voter_sets {
            let peers: Vec<u64> = voters.iter().copied().filter(|&id| id != leader).collect();
            let needed = (voters.len() / 2 + usize::from(!voters.contains(&leader))) as u32;
            let is_first =
                |&peer: &u64| rank_among(&peers, peer, group).is_some_and(|turn| turn < needed);
            selected.extend(peers.iter().copied().filter(is_first));
        }
        let member = |peer| Member {
            peer,
            answered_us: AtomicU64::new(0),
            latency_us: AtomicU64::new(0),
            is_behind: AtomicBool::new(false),
        };
        let mut first = self.first.write();
        if !first.iter().map(|member| &member.peer).eq(&selected) {
            *first = selected.into_iter().map(member).collect();
        }
    }

    /// Records an acknowledgement, and the peer's smoothed latency.
    pub(super) fn answered(&self, peer: u64, latency: Duration) {
        if let Some(member) = self.first.read().iter().find(|member| member.peer == peer) {
            member.answered_us.store(micros(self.started_at.elapsed()), Ordering::Relaxed);
            member.latency_us.store(micros(latency), Ordering::Relaxed);
        }
    }

    /// The current batching delay.
    pub(super) fn batch_delay(&self) -> Duration {
        batch_delay_at(latency_of(&self.first.read()))
    }

    /// The earliest time for the next request to `peer`, if it should be delayed. `latency` is the
    /// peer's smoothed latency.
    pub(super) fn delay_after(
        &self,
        request: &AppendRequest,
        peer: u64,
        latency: Duration,
    ) -> Option<Instant> {
        let first = self.first.read();
        if let Some(member) = first.iter().find(|member| member.peer == peer) {
            member.is_behind.store(is_full(request), Ordering::Relaxed);
            return None;
        }
        let quorum_latency = latency_of(&first);
        let delay = batch_delay_at(quorum_latency);
        let since = micros(self.started_at.elapsed().saturating_sub(delay.max(MIN_ACK_TIMEOUT)));
        let keeps_up = |member: &Member| {
            let answers = member.answered_us.load(Ordering::Relaxed) > since;
            answers && !member.is_behind.load(Ordering::Relaxed)
        };
        let is_small = !request.entries.is_empty() && !is_full(request);
        let is_quorum_fast = quorum_latency <= latency + LATENCY_TOLERANCE;
        (is_small && is_quorum_fast && first.iter().all(keeps_up)).then(|| Instant::now() + delay)
    }
}

/// The latency of the slowest member.
fn latency_of(quorum: &[Member]) -> Duration {
    let slowest = quorum.iter().map(|member| member.latency_us.load(Ordering::Relaxed)).max();
    Duration::from_micros(slowest.unwrap_or(0))
}

fn batch_delay_at(quorum_latency: Duration) -> Duration {
    (quorum_latency * DELAY_FACTOR).clamp(MIN_BATCH_DELAY, MAX_BATCH_DELAY)
}

fn micros(duration: Duration) -> u64 {
    u64::try_from(duration.as_micros()).unwrap_or(u64::MAX)
}

/// Whether the request is too large to benefit from batching.
fn is_full(request: &AppendRequest) -> bool {
    let bytes = request.entries.iter().map(|entry| match &entry.payload {
        EntryPayload::Normal(payload) => payload.as_bytes().len(),
        EntryPayload::Blank | EntryPayload::Membership(_) => 0,
    });
    request.entries.len() as u64 >= MAX_REQUEST_ENTRIES
        || bytes.sum::<usize>() >= FULL_REQUEST_BYTES
}

#[cfg(test)]
mod tests {
    use openraft::entry::RaftEntry as _;

    use super::*;
    use crate::types::{Entry, Vote, log_id};

    fn request(entries: u64, bytes: usize) -> AppendRequest {
        let entry = |index| {
            let payload = EntryPayload::Normal(bytes::Bytes::from(vec![0; bytes]).into());
            Entry::new(log_id(1, 1, index), payload)
        };
        let entries = (1..=entries).map(entry).collect();
        let vote = Vote::new_committed(1, 1);
        AppendRequest { vote, prev_log_id: None, entries, leader_commit: None }
    }

    fn first(group: GroupId, peers: &[u64]) -> Vec<u64> {
        ThriftyQuorum::of(group, peers).first.read().iter().map(|member| member.peer).collect()
    }

    #[test]
    fn the_quorum_holds_the_first_followers_in_campaign_order() {
        assert_eq!((first(0, &[2, 3]), first(1, &[2, 3])), (vec![2], vec![3]));
        assert_eq!((first(0, &[1, 2, 4, 5]), first(3, &[1, 2, 4, 5])), (vec![1, 2], vec![1, 5]));
        assert_eq!((first(5, &[2]), first(0, &[])), (vec![2], vec![]));
    }

    #[test]
    fn a_joint_quorum_has_a_majority_of_both_voter_sets() {
        let quorum = ThriftyQuorum::new();
        quorum.select(0, 1, &[BTreeSet::from([1, 2, 3]), BTreeSet::from([4, 5, 6])]);
        assert!(quorum.first.read().iter().map(|member| member.peer).eq([2, 4, 5]));
    }

    #[tokio::test(start_paused = true)]
    async fn other_followers_are_delayed_while_the_quorum_keeps_up() {
        let quorum = ThriftyQuorum::of(0, &[2, 3]);
        tokio::time::advance(Duration::from_secs(1)).await;
        let rest = |request, peer| {
            quorum.delay_after(&request, peer, Duration::ZERO).map(|until| until - Instant::now())
        };
        assert_eq!(rest(request(1, 100), 3), None, "no acknowledgement yet");
        quorum.answered(3, Duration::ZERO);
        assert_eq!(rest(request(1, 100), 3), None, "the quorum has not responded");
        quorum.answered(2, Duration::ZERO);
        assert_eq!(rest(request(1, 100), 3), Some(MIN_BATCH_DELAY));
        assert_eq!(rest(request(1, 100), 2), None, "the leader waits for its answer");
        assert_eq!(rest(request(0, 0), 3), None, "a question");
        assert_eq!(rest(request(1, FULL_REQUEST_BYTES), 3), None, "a large entry");
        assert_eq!(rest(request(MAX_REQUEST_ENTRIES, 1), 3), None, "there are more");
        assert_eq!(rest(request(MAX_REQUEST_ENTRIES, 1), 2), None);
        assert_eq!(rest(request(1, 100), 3), None, "the first is behind");
        assert_eq!(rest(request(1, 100), 2), None);
        assert_eq!(rest(request(1, 100), 3), Some(MIN_BATCH_DELAY), "it is no more");
        tokio::time::advance(MIN_ACK_TIMEOUT).await;
        assert_eq!(rest(request(1, 100), 3), None, "it does not answer any more");
    }

    #[tokio::test(start_paused = true)]
    async fn the_delay_follows_the_latency_unless_the_other_follower_is_faster() {
        let quorum = ThriftyQuorum::of(0, &[2, 3]);
        let ms = Duration::from_millis;
        tokio::time::advance(Duration::from_secs(1)).await;
        let delay = |other| {
            quorum.delay_after(&request(1, 100), 3, ms(other)).map(|until| until - Instant::now())
        };
        quorum.answered(2, ms(1));
        assert_eq!(delay(1), Some(ms(8)));
        quorum.answered(2, ms(10));
        assert_eq!(delay(8), Some(MAX_BATCH_DELAY));
        assert_eq!(delay(7), None, "the other follower commits sooner");
        tokio::time::advance(MAX_BATCH_DELAY - ms(1)).await;
        assert_eq!(delay(10), Some(MAX_BATCH_DELAY));
        tokio::time::advance(ms(1)).await;
        assert_eq!(delay(10), None, "the quorum has stalled");
    }
}
