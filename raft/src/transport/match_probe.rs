//! Finds a follower's match index in one round trip after an election.
//!
//! openraft uses a binary search, with one round trip carrying entries per step. A follower almost
//! always has the whole log as of the election, so the leader probes for that once and answers the
//! search steps locally.

use std::time::Duration;

use tokio::time::Instant;

use crate::log::store::LogStore;
use crate::types::{AppendRequest, LogId, Vote};

/// Probe state for one follower.
#[derive(Debug)]
pub(super) struct MatchProbe {
    /// See [`crate::RaftConfig::ack_reuse_window`].
    valid_for: Duration,
    /// The vote under which the follower was probed.
    vote: Option<Vote>,
    /// The result of a successful probe.
    known: Option<Known>,
}

#[derive(Clone, Copy, Debug)]
struct Known {
    last: LogId,
    confirmed_at: Instant,
}

impl MatchProbe {
    /// Creates a probe whose result may be reused for `valid_for`.
    pub(super) fn new(valid_for: Duration) -> Self {
        Self { valid_for, vote: None, known: None }
    }

    /// The log id to probe before sending `request`: the last entry of a previous leader. Returns
    /// it at most once per vote.
    pub(super) fn next_probe(&mut self, request: &AppendRequest, log: &LogStore) -> Option<LogId> {
        let reaches = request.entries.last()?.log_id.index;
        if self.vote == Some(request.vote) {
            return None;
        }
        self.vote = Some(request.vote);
        self.known = None;
        log.last_before(request.vote).filter(|last| last.index > reaches)
    }

    /// Records that the follower's log matches up to `last`.
    pub(super) fn has(&mut self, last: LogId, confirmed_at: Instant) {
        self.known = Some(Known { last, confirmed_at });
    }

    /// Answers `request` locally if the follower is known to have all its entries.
    pub(super) fn answer(&self, request: &AppendRequest) -> Option<LogId> {
        let known = self.known.filter(|known| known.confirmed_at.elapsed() < self.valid_for)?;
        let last = request.entries.last()?.log_id;
        (self.vote == Some(request.vote) && last.index <= known.last.index).then_some(last)
    }
}

#[cfg(test)]
mod tests {
    use std::path::Path;
    use std::sync::Arc;

    use openraft::entry::RaftEntry as _;
    use openraft::storage::RaftLogStorageExt as _;

    use super::*;
    use crate::disk::MemDisk;
    use crate::types::{Entry, log_id};
    use crate::wal::{Options, Wal};

    const VALID_FOR: Duration = Duration::from_millis(25);

    /// A log of entries 0 to 9 of node 1 in term 1, and 10 to 12 of node 2 in term 2.
    async fn log() -> LogStore {
        let opened = Wal::open(Arc::new(MemDisk::new()), Path::new("wal"), Options::default());
        let mut log = LogStore::new(opened.expect("a new log opens").0, 0);
        let old = 0..10;
        let new = 10..13;
        let old = old.map(|index| Entry::new_blank(log_id(1, 1, index)));
        let new = new.map(|index| Entry::new_blank(log_id(2, 2, index)));
        log.blocking_append(old.chain(new)).await.expect("entries are appended");
        log
    }

    fn request(vote: Vote, entries: std::ops::Range<u64>) -> AppendRequest {
        let entries = entries.map(|index| Entry::new_blank(log_id(1, 1, index))).collect();
        AppendRequest { vote, prev_log_id: None, entries, leader_commit: None }
    }

    #[tokio::test]
    async fn a_follower_is_asked_once_in_a_leadership_for_what_is_older() {
        let log = log().await;
        let mut probe = MatchProbe::new(VALID_FOR);
        let vote = Vote::new_committed(2, 2);
        assert_eq!(probe.next_probe(&request(vote, 0..0), &log), None, "a heartbeat");
        assert_eq!(probe.next_probe(&request(vote, 4..6), &log), Some(log_id(1, 1, 9)));
        assert_eq!(probe.next_probe(&request(vote, 4..6), &log), None, "it was asked");
        let later = Vote::new_committed(3, 1);
        assert_eq!(probe.next_probe(&request(later, 4..6), &log), Some(log_id(2, 2, 12)));
        let reaches_the_end = request(Vote::new_committed(4, 1), 8..13);
        assert_eq!(probe.next_probe(&reaches_the_end, &log), None);
    }

    #[tokio::test(start_paused = true)]
    async fn an_answer_is_reused_only_for_what_it_covers_and_until_it_expires() {
        let log = log().await;
        let mut probe = MatchProbe::new(VALID_FOR);
        let vote = Vote::new_committed(2, 2);
        let last = probe.next_probe(&request(vote, 4..6), &log).expect("it is asked");
        assert_eq!(probe.answer(&request(vote, 4..6)), None, "nothing is known yet");
        probe.has(last, Instant::now());
        assert_eq!(probe.answer(&request(vote, 4..6)), Some(log_id(1, 1, 5)));
        assert_eq!(probe.answer(&request(vote, 8..10)), Some(log_id(1, 1, 9)));
        assert_eq!(probe.answer(&request(vote, 8..11)), None, "more than it was asked for");
        assert_eq!(probe.answer(&request(vote, 6..6)), None, "a heartbeat is sent");
        assert_eq!(probe.answer(&request(Vote::new_committed(3, 2), 4..6)), None);
        tokio::time::advance(VALID_FOR).await;
        assert_eq!(probe.answer(&request(vote, 4..6)), None, "too long ago");
    }
}
