//! The follower's side of a lease, which its leader can renew without involving openraft.
//!
//! openraft refuses votes for the maximum election timeout after it accepts a request. A renewal
//! extends that period here instead, so every vote and campaign must pass [`GrantedLease::admit`].
//! A lease is renewable only if openraft accepted a heartbeat from the leader, no vote was admitted
//! since that heartbeat arrived, and the lease has not expired in between.

use std::time::Duration;

use mutants::{Mutant, planted};
use parking_lot::Mutex;
use tokio::time::Instant;

use crate::types::Vote;

/// The lease that one replica has granted to its leader.
#[derive(Debug)]
pub(crate) struct GrantedLease {
    /// This node's maximum election timeout.
    timeout: Duration,
    state: Mutex<State>,
}

#[derive(Debug, Default)]
struct State {
    grant: Option<Grant>,
    /// Admitted votes that openraft may not have received yet.
    open_votes: u32,
    /// When the last admitted vote ended.
    voted_at: Option<Instant>,
}

#[derive(Clone, Copy, Debug)]
struct Grant {
    leader: Vote,
    expires_at: Instant,
    is_renewable: bool,
}

/// Keeps the lease from being renewed while a vote is processed.
pub(crate) struct VoteGuard<'a>(&'a GrantedLease);

impl GrantedLease {
    pub(crate) fn new(timeout: Duration) -> Self {
        Self { timeout, state: Mutex::default() }
    }

    /// Records that openraft accepted a heartbeat from `leader` that arrived at `received_at`.
    pub(crate) fn grant(&self, leader: Vote, received_at: Instant) {
        let mut state = self.state.lock();
        let may_have_voted = state.open_votes > 0 || state.voted_at >= Some(received_at);
        if may_have_voted || state.grant.is_some_and(|grant| grant.leader > leader) {
            return;
        }
        let expires_at = received_at + self.timeout;
        let expires_at = state.grant.map_or(expires_at, |grant| grant.expires_at.max(expires_at));
        state.grant = Some(Grant { leader, expires_at, is_renewable: true });
    }

    /// Extends the lease of `leader`. Returns false if that needs a regular heartbeat.
    pub(crate) fn renew(&self, leader: Vote) -> bool {
        let mut state = self.state.lock();
        let now = Instant::now();
        match &mut state.grant {
            Some(grant)
                if grant.leader == leader && grant.is_renewable && now < grant.expires_at =>
            {
                grant.expires_at = now + self.timeout;
                true
            }
            _ => false,
        }
    }

    /// Admits a vote or a campaign, unless the lease forbids it. A leadership transfer is always
    /// admitted.
    pub(crate) fn admit(&self, is_transfer: bool) -> Option<VoteGuard<'_>> {
        let mut state = self.state.lock();
        if let Some(grant) = state.grant.as_mut()
            && !planted(Mutant::VotesDespiteRenewals)
        {
            if !is_transfer && Instant::now() < grant.expires_at {
                return None;
            }
            grant.is_renewable = false;
        }
        state.open_votes += 1;
        Some(VoteGuard(self))
    }

    /// Ends the lease of `leader`, which has given it up to transfer leadership.
    pub(crate) fn release(&self, leader: Vote) {
        if let Some(grant) = self.state.lock().grant.as_mut().filter(|it| it.leader == leader) {
            grant.expires_at = grant.expires_at.min(Instant::now());
        }
    }

    /// Whether the lease is in force, or ended less than `within` ago.
    pub(crate) fn ended_within(&self, within: Duration) -> bool {
        self.state.lock().grant.is_some_and(|grant| Instant::now() < grant.expires_at + within)
            && !planted(Mutant::VotesDespiteRenewals)
    }
}

impl Drop for VoteGuard<'_> {
    fn drop(&mut self) {
        let mut state = self.0.state.lock();
        state.open_votes -= 1;
        state.voted_at = Some(Instant::now());
    }
}

#[cfg(test)]
mod tests {
    use tokio::time::advance;

    use super::*;

    const TIMEOUT: Duration = Duration::from_millis(300);
    const MOMENT: Duration = Duration::from_millis(1);

    fn leader(term: u64) -> Vote {
        Vote::new_committed(term, 1)
    }

    fn granted() -> GrantedLease {
        let lease = GrantedLease::new(TIMEOUT);
        assert!(!lease.renew(leader(2)), "no heartbeat has arrived");
        lease.grant(leader(2), Instant::now());
        lease
    }

    #[tokio::test(start_paused = true)]
    async fn a_renewal_blocks_votes_for_a_whole_timeout() {
        let lease = granted();
        advance(TIMEOUT - MOMENT).await;
        assert!(lease.renew(leader(2)) && !lease.renew(leader(1)) && !lease.renew(leader(3)));
        advance(TIMEOUT - MOMENT).await;
        assert!(lease.admit(false).is_none());
        advance(MOMENT).await;
        assert!(!lease.renew(leader(2)), "it has expired");
        assert!(lease.admit(false).is_some());
    }

    #[tokio::test(start_paused = true)]
    async fn a_heartbeat_that_overlaps_a_vote_grants_nothing() {
        let lease = GrantedLease::new(TIMEOUT);
        let before = Instant::now();
        let vote = lease.admit(false);
        advance(MOMENT).await;
        lease.grant(leader(2), Instant::now());
        drop(vote);
        lease.grant(leader(2), before);
        assert!(!lease.renew(leader(2)));
        advance(MOMENT).await;
        lease.grant(leader(2), Instant::now());
        assert!(lease.renew(leader(2)));
    }

    #[tokio::test(start_paused = true)]
    async fn only_its_own_leader_ends_a_lease_early() {
        let lease = granted();
        assert!(lease.admit(true).is_some() && !lease.renew(leader(2)));
        lease.release(leader(1));
        assert!(lease.admit(false).is_none(), "the transfer may be a delayed duplicate");
        lease.release(leader(2));
        assert!(lease.admit(false).is_some());
    }
}
