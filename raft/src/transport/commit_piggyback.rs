//! Piggybacks commit index updates on later entries.
//!
//! openraft sends a separate request whenever the commit index advances. Under load the next entry
//! carries the same information, so briefly holding commit-only requests halves the message count.
//! Updates on closely spaced entries are also rate-limited: a follower that applies in batches
//! wakes fewer threads, and no client waits for a follower to apply.
//!
//! openraft may credit a response to an earlier request to the held one. The delay is therefore
//! capped at [`crate::RaftConfig::ack_reuse_window`].

use std::time::Duration;

use tokio::time::Instant;

use crate::types::{AppendRequest, LogId, Vote};

/// Delay of a commit-only request, unless the batching delay is longer.
const MIN_WAIT: Duration = Duration::from_millis(5);

/// Minimum interval between commit index updates while entries are flowing.
const COMMIT_INTERVAL: Duration = Duration::from_millis(2);

/// Piggybacking state of one session.
#[derive(Debug)]
pub(super) struct CommitPiggyback {
    max_wait: Duration,
    /// The vote and last log id of the previous request.
    sent: Option<(Vote, Option<LogId>)>,
    /// The held request and its deadline.
    held: Option<(AppendRequest, Instant)>,
    /// The commit index last sent, and when.
    told: Option<(Option<LogId>, Instant)>,
}

impl CommitPiggyback {
    /// Creates a state that holds requests no longer than `max_wait`.
    pub(super) fn new(max_wait: Duration) -> Self {
        Self { max_wait, sent: None, held: None, told: None }
    }

    /// Returns `request` if it must be sent now, or holds it. Any previously held request is
    /// dropped, since this one or a later commit update supersedes it. `batch_delay` is that of
    /// [`super::thrifty_replication`], and exceeds the interval between entries under load.
    pub(super) fn pass(
        &mut self,
        mut request: AppendRequest,
        batch_delay: Duration,
    ) -> Option<AppendRequest> {
        let has = request.entries.last().map(|entry| entry.log_id).or(request.prev_log_id);
        let sent = self.sent.replace((request.vote, has));
        let until = self.held.take().map(|(_, until)| until);
        // A session's first request is never held, because it also checks log consistency.
        if request.entries.is_empty() && sent == self.sent {
            let wait = batch_delay.max(MIN_WAIT).min(self.max_wait);
            self.held = Some((request, until.unwrap_or_else(|| Instant::now() + wait)));
            return None;
        }
        match self.told {
            Some((commit, at))
                if !request.entries.is_empty() && Instant::now() < at + COMMIT_INTERVAL =>
            {
                request.leader_commit = commit;
            }
            _ => self.told = Some((request.leader_commit, Instant::now())),
        }
        Some(request)
    }

    /// The deadline of the held request.
    pub(super) fn until(&self) -> Option<Instant> {
        self.held.as_ref().map(|(_, until)| *until)
    }

    /// Takes the held request for sending.
    pub(super) fn take(&mut self) -> Option<AppendRequest> {
        let (request, _) = self.held.take()?;
        self.told = Some((request.leader_commit, Instant::now()));
        Some(request)
    }
}

#[cfg(test)]
mod tests {
    use openraft::entry::RaftEntry as _;

    use super::*;
    use crate::types::{Entry, log_id};

    const ZERO: Duration = Duration::ZERO;

    fn request(vote: Vote, prev: u64, entries: u64, commit: u64) -> AppendRequest {
        let id = |index| log_id(1, 1, index);
        let entries = (prev + 1..=prev + entries).map(|index| Entry::new_blank(id(index)));
        let prev_log_id = Some(id(prev));
        let leader_commit = Some(id(commit));
        AppendRequest { vote, prev_log_id, entries: entries.collect(), leader_commit }
    }

    #[tokio::test(start_paused = true)]
    async fn only_commit_only_requests_are_delayed() {
        let mut piggyback = CommitPiggyback::new(Duration::MAX);
        let vote = Vote::new_committed(1, 1);
        assert!(
            piggyback.pass(request(vote, 4, 0, 4), ZERO).is_some(),
            "it asks whether 4 is there"
        );
        assert!(piggyback.pass(request(vote, 4, 2, 4), ZERO).is_some());
        assert!(piggyback.pass(request(vote, 6, 0, 5), ZERO).is_none());
        let until = piggyback.until().expect("it waits");
        tokio::time::advance(MIN_WAIT / 2).await;
        assert!(piggyback.pass(request(vote, 6, 0, 6), ZERO).is_none());
        assert_eq!(piggyback.until(), Some(until), "no longer than the first");
        assert!(piggyback.pass(request(vote, 6, 1, 6), ZERO).is_some());
        assert_eq!(piggyback.until(), None, "it was piggybacked");
        assert!(
            piggyback.pass(request(vote, 3, 0, 6), ZERO).is_some(),
            "it asks for something else"
        );
        assert!(piggyback.pass(request(Vote::new_committed(2, 1), 3, 0, 6), ZERO).is_some());
        assert!(piggyback.pass(request(Vote::new_committed(2, 1), 3, 0, 7), ZERO).is_none());
        let held = piggyback.take().and_then(|held| held.leader_commit);
        assert_eq!((held, piggyback.until()), (Some(log_id(1, 1, 7)), None));
    }

    #[tokio::test(start_paused = true)]
    async fn the_wait_follows_the_batching_delay_up_to_a_limit() {
        let vote = Vote::new_committed(1, 1);
        let ms = Duration::from_millis;
        for (limit, batch_delay, wait) in [(25, 2, 5), (25, 20, 20), (10, 20, 10), (3, 2, 3)] {
            let mut piggyback = CommitPiggyback::new(ms(limit));
            piggyback.pass(request(vote, 4, 1, 4), ms(batch_delay));
            piggyback.pass(request(vote, 5, 0, 5), ms(batch_delay));
            assert_eq!(piggyback.until(), Some(Instant::now() + ms(wait)));
        }
    }

    #[tokio::test(start_paused = true)]
    async fn commit_notifications_of_consecutive_entries_are_coalesced() {
        let mut piggyback = CommitPiggyback::new(Duration::MAX);
        let vote = Vote::new_committed(1, 1);
        let mut told = |prev, entries, commit| {
            let passed = piggyback.pass(request(vote, prev, entries, commit), ZERO);
            passed.and_then(|passed| passed.leader_commit).map(|id| id.index)
        };
        assert_eq!(told(4, 1, 4), Some(4));
        assert_eq!(told(5, 1, 5), Some(4), "it heard of 4 just now");
        assert_eq!(told(6, 0, 6), None, "it waits");
        tokio::time::advance(COMMIT_INTERVAL).await;
        assert_eq!(told(6, 1, 6), Some(6));
        assert_eq!(told(7, 1, 7), Some(6));
        assert_eq!(told(8, 0, 8), None);
        let held = piggyback.take().and_then(|held| held.leader_commit);
        assert_eq!(held, Some(log_id(1, 1, 8)), "the last one is told when it has waited");
        let next =
            piggyback.pass(request(vote, 8, 1, 9), ZERO).and_then(|passed| passed.leader_commit);
        assert_eq!(next, Some(log_id(1, 1, 8)));
    }
}
