//! What a shard does when a stored record that it needs is damaged.
//!
//! The failed read has already told the replica, which steps down and repairs the record. A command
//! or read of that trip is redirected, and the other trips are served as before. Only a committed
//! entry cannot be refused. The shard then halts until the replica restores it and replays the log.

use raft::{Leadership, MachineFailed};
use tracing::warn;

use super::{ReadFailure, Shard, ShardMessage};
use crate::trips::directory::Directory;
use crate::trips::record::BadRecord;

impl Shard {
    /// Fails, stopping the actor, for any other cause than damage.
    pub(super) fn dispatch_or_halt(&mut self, message: ShardMessage) -> Result<(), MachineFailed> {
        if self.directory.snapshots().is_halted() {
            self.release_callers();
            // The state is not that of any log index. A dropped reply aborts the snapshot.
            if matches!(message, ShardMessage::Apply(..) | ShardMessage::TakeRecords { .. }) {
                return Ok(());
            }
        }
        let is_apply = matches!(message, ShardMessage::Apply(..));
        let done = self.dispatch(message);
        let done = done.and_then(|()| self.directory.spill.check().map_err(MachineFailed));
        let Err(why) = done else { return Ok(()) };
        if !self.directory.snapshots().is_damaged() {
            return Err(why);
        }
        self.directory.spill.clear_failure();
        // Nothing but apply changes the state.
        if is_apply {
            warn!(shard = %self.id, %why, "a shard has halted until its data is repaired");
            self.directory.snapshots().halt();
            self.release_callers();
        }
        Ok(())
    }

    /// Ends the commands and watches that wait for entries, so that they move to another replica.
    fn release_callers(&mut self) {
        self.abandon_proposals();
        self.changes.group_replies.clear();
        self.readers.end_watches(&mut self.directory);
    }

    /// Whether the shard lacks entries that its replica has applied. It then serves no read.
    pub(super) fn is_behind(&self) -> bool {
        self.directory.snapshots().is_behind()
    }

    /// A shard that is behind acts as a follower, even if its replica leads.
    pub(super) fn unless_behind(&self, leadership: Leadership) -> Leadership {
        if leadership.leads && self.is_behind() {
            return Leadership { term: leadership.term, ..Leadership::default() };
        }
        leadership
    }

    /// Loads a trip, and returns whether that has failed for damage. A command for such a trip must
    /// not be proposed, because applying it would halt the shard.
    pub(super) fn is_unreadable(&mut self, number: u32) -> bool {
        self.directory.activate(number).is_err() && self.directory.snapshots().is_damaged()
    }
}

/// The failure of a read whose trip cannot be loaded. After damage, another replica can serve it.
pub(super) fn unreadable(directory: &Directory, bad: BadRecord) -> ReadFailure {
    if directory.snapshots().is_damaged() {
        return ReadFailure::NotLeader { leader: None, leads: false };
    }
    ReadFailure::Damaged(bad.0)
}
