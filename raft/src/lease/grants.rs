//! The leader's read lease, as granted by each follower.
//!
//! A follower that accepts a request refuses to vote for its own maximum election timeout, and
//! states that period in its response. The leader counts it from when it sent the request, and
//! serves local reads only while a quorum's grants are valid. Nodes may therefore use different
//! timeouts. [`super::startup`] upholds a grant across a restart, and
//! [`super::suspension`] voids the grants from before a suspension of the host.

use std::collections::BTreeMap;
use std::time::Duration;

use mutants::hook;
use parking_lot::Mutex;
use tokio::time::Instant;

use super::suspension::Suspensions;
use crate::config::lease_for;
use crate::types::{Membership, Vote};

/// The latest grant of each follower of one group.
#[derive(Debug)]
pub(crate) struct LeaseGrants {
    /// This node's maximum election timeout. Caps every grant, which a follower that lost its data
    /// relies on.
    own_timeout: Duration,
    grants: Mutex<BTreeMap<u64, Grant>>,
    /// The latest of the grants that were renewals; see [`super::granted`].
    renewals: Mutex<BTreeMap<u64, Grant>>,
    suspensions: Mutex<Suspensions>,
}

/// Ordered by recency.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
struct Grant {
    term: u64,
    sent_at: Instant,
    timeout: Duration,
}

impl LeaseGrants {
    pub(crate) fn new(own_timeout: Duration) -> Self {
        let suspensions = Mutex::new(Suspensions::new());
        Self { own_timeout, grants: Mutex::default(), renewals: Mutex::default(), suspensions }
    }

    /// Records that `follower` accepted a request of `term` and reported `timeout_ms`.
    pub(crate) fn record(&self, follower: u64, term: u64, sent_at: Instant, timeout_ms: u64) {
        let grant = self.grant(term, sent_at, timeout_ms);
        // Heartbeats and entries use separate sessions, so responses can be reordered.
        let mut grants = self.grants.lock();
        grants.entry(follower).and_modify(|latest| *latest = grant.max(*latest)).or_insert(grant);
    }

    /// Like [`Self::record`], for a renewal.
    pub(crate) fn record_renewal(
        &self,
        follower: u64,
        term: u64,
        sent_at: Instant,
        timeout_ms: u64,
    ) {
        self.record(follower, term, sent_at, timeout_ms);
        self.renewals.lock().insert(follower, self.grant(term, sent_at, timeout_ms));
    }

    /// Whether `follower` granted the renewal of the last tick, so that it needs no heartbeat.
    pub(crate) fn is_renewed(&self, follower: u64, term: u64, heartbeat: Duration) -> bool {
        self.renewals.lock().get(&follower).is_some_and(|grant| {
            // Allow half an interval of jitter.
            grant.term == term && grant.sent_at.elapsed() < (heartbeat * 3).min(grant.timeout) / 2
        })
    }

    fn grant(&self, term: u64, sent_at: Instant, timeout_ms: u64) -> Grant {
        let reported = Duration::from_millis(timeout_ms);
        hook!(let reported = super::planted::ignore_reported(reported, self.own_timeout));
        Grant { term, sent_at, timeout: reported.min(self.own_timeout) }
    }

    /// Whether the leader of `vote` and the followers with valid grants form a quorum.
    pub(crate) fn has_quorum(&self, vote: Vote, membership: &Membership) -> bool {
        let grants = self.grants.lock();
        let now = Instant::now();
        let leader = vote.leader_id;
        let resumed_at = self.suspensions.lock().latest();
        let is_valid = |grant: &Grant| {
            grant.term == leader.term
                && now < grant.sent_at + lease_for(grant.timeout)
                && resumed_at < Some(grant.sent_at)
        };
        let counts = |id: u64| id == leader.node_id || grants.get(&id).is_some_and(is_valid);
        let configs = membership.get_joint_config();
        hook!(let configs = super::planted::keep_new_voters(configs));
        configs.iter().all(|voters| crate::quorum::has_majority(voters, counts))
    }

    /// The shortest election timeout among the followers that have responded in `term`.
    pub(crate) fn shortest_timeout(&self, term: u64) -> Option<Duration> {
        let grants = self.grants.lock();
        grants.values().filter(|grant| grant.term == term).map(|grant| grant.timeout).min()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The lease in milliseconds of a leader in term 2 whose own timeout is one second.
    async fn lease_ms(granted_in_term: u64, reported_ms: &[u64]) -> u64 {
        let grants = LeaseGrants::new(Duration::from_secs(1));
        for (follower, &ms) in (2..).zip(reported_ms) {
            grants.record(follower, granted_in_term, Instant::now(), ms);
        }
        let voters = (1..=reported_ms.len() as u64 + 1).collect();
        let membership = Membership::new_with_defaults(vec![voters], []);
        let mut ms = 0;
        while grants.has_quorum(Vote::new_committed(2, 1), &membership) {
            tokio::time::advance(Duration::from_millis(1)).await;
            ms += 1;
        }
        ms
    }

    #[tokio::test(start_paused = true)]
    async fn the_lease_lasts_while_a_quorum_refuses_to_vote() {
        assert_eq!(lease_ms(2, &[100, 300]).await, 270);
        assert_eq!(lease_ms(2, &[100, 200, 300, 400]).await, 270);
        assert_eq!(lease_ms(2, &[0, 0]).await, 0, "no timeout is reported");
        assert_eq!(lease_ms(2, &[u64::MAX; 2]).await, 900, "capped by the leader's timeout");
        assert_eq!(lease_ms(1, &[300, 300]).await, 0, "granted in an earlier term");
    }
}
