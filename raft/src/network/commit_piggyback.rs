//! Commit indexes that ride with the entries that follow them.
//!
//! openraft tells a follower in a request of its own that what it has is committed, as soon as it is. Where
//! entries follow each other, the next request says so, too: half of all requests and answers need not be
//! sent. So such a request waits a little for the next one. And where entries follow each other closely, not
//! every request says what is committed: a follower that applies several at once wakes fewer threads. It applies an entry
//! so much later; nobody waits for that.
//!
//! openraft may take an answer to an earlier request for a sign that the follower has heard this one at the
//! time when it was made. So it waits no longer than leases are shortened for the like:
//! [`RaftConfig::shared_for`](crate::config::RaftConfig::shared_for).

use std::time::Duration;

use tokio::time::Instant;

use crate::types::{AppendRequest, LogId, Vote};

/// How long a follower may not hear that what it has is committed, at most.
const MAX_WAIT: Duration = Duration::from_millis(5);

/// While entries follow each other a follower hears what is committed at most so often.
const COMMIT_INTERVAL: Duration = Duration::from_millis(2);

/// What a session has sent, and what waits in it.
#[derive(Debug)]
pub(super) struct CommitPiggyback {
    wait: Duration,
    /// In which leadership, and what the follower has after that.
    sent: Option<(Vote, Option<LogId>)>,
    /// A request that waits, and for how long.
    held: Option<(AppendRequest, Instant)>,
    /// What the follower knows to be committed, and since when.
    told: Option<(Option<LogId>, Instant)>,
}

impl CommitPiggyback {
    /// Nothing is sent yet. No request waits longer than this.
    pub(super) fn new(at_most: Duration) -> Self {
        Self { wait: MAX_WAIT.min(at_most), sent: None, held: None, told: None }
    }

    /// A request that openraft makes, if it is to be sent at once. What waits is not sent any more then: this
    /// one says the same, or what is committed after it will.
    pub(super) fn pass(&mut self, mut request: AppendRequest) -> Option<AppendRequest> {
        let has = request.entries.last().map(|entry| entry.log_id).or(request.prev_log_id);
        let sent = self.sent.replace((request.vote, has));
        let until = self.held.take().map(|(_, until)| until);
        // The first request of a session is also a question: whether the follower has what comes before.
        if request.entries.is_empty() && sent == self.sent {
            self.held = Some((request, until.unwrap_or_else(|| Instant::now() + self.wait)));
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

    /// Until when a request waits.
    pub(super) fn until(&self) -> Option<Instant> {
        self.held.as_ref().map(|(_, until)| *until)
    }

    /// The request that waits.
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

    fn request(vote: Vote, prev: u64, entries: u64, commit: u64) -> AppendRequest {
        let id = |index| log_id(1, 1, index);
        let entries = (prev + 1..=prev + entries).map(|index| Entry::new_blank(id(index)));
        let (prev_log_id, leader_commit) = (Some(id(prev)), Some(id(commit)));
        AppendRequest { vote, prev_log_id, entries: entries.collect(), leader_commit }
    }

    #[tokio::test(start_paused = true)]
    async fn only_commit_only_requests_are_delayed() {
        let (mut piggyback, vote) =
            (CommitPiggyback::new(Duration::MAX), Vote::new_committed(1, 1));
        assert!(piggyback.pass(request(vote, 4, 0, 4)).is_some(), "it asks whether 4 is there");
        assert!(piggyback.pass(request(vote, 4, 2, 4)).is_some());
        assert!(piggyback.pass(request(vote, 6, 0, 5)).is_none());
        let until = piggyback.until().expect("it waits");
        tokio::time::advance(MAX_WAIT / 2).await;
        assert!(piggyback.pass(request(vote, 6, 0, 6)).is_none());
        assert_eq!(piggyback.until(), Some(until), "no longer than the first");
        assert!(piggyback.pass(request(vote, 6, 1, 6)).is_some());
        assert_eq!(piggyback.until(), None, "it rode");
        assert!(piggyback.pass(request(vote, 3, 0, 6)).is_some(), "it asks for something else");
        assert!(piggyback.pass(request(Vote::new_committed(2, 1), 3, 0, 6)).is_some());
        assert!(piggyback.pass(request(Vote::new_committed(2, 1), 3, 0, 7)).is_none());
        let held = piggyback.take().and_then(|held| held.leader_commit);
        assert_eq!((held, piggyback.until()), (Some(log_id(1, 1, 7)), None));
        assert_eq!(CommitPiggyback::new(MAX_WAIT / 2).wait, MAX_WAIT / 2);
    }

    #[tokio::test(start_paused = true)]
    async fn entries_that_follow_closely_do_not_all_say_what_is_committed() {
        let (mut piggyback, vote) =
            (CommitPiggyback::new(Duration::MAX), Vote::new_committed(1, 1));
        let mut told = |prev, entries, commit| {
            let passed = piggyback.pass(request(vote, prev, entries, commit));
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
        let next = piggyback.pass(request(vote, 8, 1, 9)).and_then(|passed| passed.leader_commit);
        assert_eq!(next, Some(log_id(1, 1, 8)));
    }
}
