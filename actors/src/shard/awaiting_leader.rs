//! Briefly buffers commands during a leader change.
//!
//! Otherwise a client that gets no leader hint, or a premature one, would back off for longer than
//! the election takes.

use std::time::Duration;

use tokio::task::AbortHandle;

use super::{CommandBatch, Shard, ShardMessage};
use crate::limits::MAX_VACANCY_MS;

/// Whether a shard waits for a leader.
#[derive(Default)]
pub(super) enum AwaitingLeader {
    /// A leader is known, or no command has arrived since it was lost.
    #[default]
    None,
    /// Commands are buffered. They count towards the mailbox limit.
    Waiting {
        /// Batches and their arrival times, in order.
        batches: Vec<(CommandBatch, u64)>,
        /// The task that watches for leader changes.
        watch_task: AbortHandle,
    },
    /// The wait timed out; commands are no longer buffered.
    TimedOut,
}

impl Shard {
    /// Admits commands, or buffers them until a leader is known.
    pub(super) fn receive(&mut self, requests: CommandBatch, since_ms: u64) {
        if self.leadership().is_settled() {
            self.end_leader_wait(AwaitingLeader::None);
            return self.admit(requests, since_ms);
        }
        if matches!(self.admission.awaiting_leader, AwaitingLeader::None)
            && let Some(watch_task) = self.spawn_leader_watch()
        {
            self.admission.awaiting_leader =
                AwaitingLeader::Waiting { batches: Vec::new(), watch_task };
        }
        match &mut self.admission.awaiting_leader {
            AwaitingLeader::Waiting { batches, .. } => batches.push((requests, since_ms)),
            AwaitingLeader::None | AwaitingLeader::TimedOut => self.admit(requests, since_ms),
        }
    }

    /// Ends the wait if leadership has settled.
    pub(super) fn check_leader(&mut self) {
        if self.leadership().is_settled() {
            self.end_leader_wait(AwaitingLeader::None);
        }
    }

    /// Handles the timeout of the wait.
    pub(super) fn stop_waiting(&mut self) {
        if matches!(self.admission.awaiting_leader, AwaitingLeader::Waiting { .. }) {
            self.end_leader_wait(AwaitingLeader::TimedOut);
        }
    }

    fn end_leader_wait(&mut self, next: AwaitingLeader) {
        let ended = std::mem::replace(&mut self.admission.awaiting_leader, next);
        if let AwaitingLeader::Waiting { batches, watch_task } = ended {
            watch_task.abort();
            for (requests, since_ms) in batches {
                self.admit(requests, since_ms);
            }
        }
    }

    /// Spawns a task that notifies the shard of leader changes and of the timeout.
    fn spawn_leader_watch(&self) -> Option<AbortHandle> {
        let log = self.proposer.log.clone()?;
        let actor = self.myself.clone();
        let watch = async move {
            loop {
                // Subscribe before checking, so that no change is missed.
                let moved = log.leadership_moves();
                if actor.cast(ShardMessage::CheckLeader).is_err() {
                    return;
                }
                moved.await;
            }
        };
        let actor = self.myself.clone();
        let watch_task = tokio::spawn(async move {
            let longest = Duration::from_millis(MAX_VACANCY_MS);
            if tokio::time::timeout(longest, watch).await.is_err() {
                // The actor may have stopped.
                let _ = actor.cast(ShardMessage::StopWaiting);
            }
        });
        Some(watch_task.abort_handle())
    }
}
