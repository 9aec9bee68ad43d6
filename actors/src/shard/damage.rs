//! What a shard does when a stored record that it needs is damaged.
//!
//! The failed read has already told the replica, which steps down and repairs the record. A command
//! or read of that trip is redirected, and fails once the repair has found no intact copy. The
//! other trips are served as before.
//!
//! Only a committed command cannot be refused. If its trip is damaged, the shard
//! [skips](super::skipping) it. If a record that all trips share is damaged, the shard halts until
//! the replica restores it and replays the log.

use raft::{Leadership, MachineFailed};
use tracing::warn;

use super::{ReadFailure, Shard, ShardHandle, ShardMessage};
use crate::ids::{LogPosition, TripId};
use crate::trips::damaged::Lack;
use crate::trips::directory::Slot;
use crate::trips::record::{self, BadRecord, Passive};

impl Shard {
    /// Fails, stopping the actor, for any other cause than damage.
    pub(super) fn dispatch_or_halt(&mut self, message: ShardMessage) -> Result<(), MachineFailed> {
        if self.directory.snapshots().is_halted() {
            self.release_callers();
            if matches!(message, ShardMessage::Apply(..)) {
                return Ok(());
            }
        }
        // The state is not that of any log index. A dropped reply aborts the snapshot.
        if matches!(message, ShardMessage::TakeRecords { .. })
            && self.directory.snapshots().needs_reload()
        {
            return Ok(());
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
    /// not be proposed, because this replica would not learn its outcome.
    pub(super) fn is_unreadable(&mut self, number: u32) -> bool {
        self.directory.activate(number).is_err() && self.is_damage(number)
    }

    /// Whether damage explains why a trip could not be loaded.
    pub(super) fn is_damage(&self, number: u32) -> bool {
        self.directory.snapshots().is_damaged() || self.directory.damaged.get(number).is_some()
    }

    /// Whether there is no point in asking another replica for a damaged trip. A leader that still
    /// leads after a failed repair has found none in a better condition.
    pub(super) fn is_beyond_repair(&self, number: u32) -> bool {
        let is_left_out = self.directory.damaged.get(number) == Some(Lack::LeftOut);
        is_left_out || self.leadership().leads && self.directory.snapshots().is_beyond_repair()
    }

    /// The failure of a read whose trip cannot be loaded.
    pub(super) fn unreadable(&self, number: u32, bad: BadRecord) -> ReadFailure {
        if !self.is_damage(number) {
            ReadFailure::Damaged(bad.0)
        } else if self.is_beyond_repair(number) {
            ReadFailure::TripDamaged
        } else {
            self.redirect_read()
        }
    }

    /// Sends a read to the leader, or to the successor of this one.
    pub(super) fn redirect_read(&self) -> ReadFailure {
        let Leadership { leader, leads, .. } = self.leadership();
        // A damaged leader does not know its successor yet.
        let leader = if leads { None } else { leader };
        ReadFailure::NotLeader { leader, leads: false }
    }

    /// Adds a trip whose seat map the loaded snapshot lacks.
    pub(super) fn add_left_out(&mut self, id: TripId, mut header: Passive) {
        let mut lack = Lack::LeftOut;
        if header.position == LogPosition::default() {
            lack = Lack::StandIn;
            // Later commands are replayed, and then skipped. The snapshot's index is that of the
            // group, so it can be beyond the last entry of this shard.
            let index = self.progress.replayed_index.min(self.progress.applied.index);
            header.position = self.progress.history.last_position(index);
        }
        let number = self.directory.add(id, Slot::Passive(Box::new(header.into())));
        self.directory.damaged.insert(number, lack);
    }

    /// Asks for a reload once the records behind the stand-ins have been repaired.
    pub(super) fn replace_stand_ins(&self) {
        let has_stand_ins = self.directory.damaged.iter().any(|(_, lack)| lack == Lack::StandIn);
        let store = self.directory.snapshots();
        if has_stand_ins && !store.is_damaged() && !store.is_behind() {
            store.skip();
        }
    }

    /// See [`ShardHandle::left_out_record`].
    fn left_out_record(&self, trip: &str, snapshot_index: u64) -> Option<Vec<u8>> {
        let store = self.directory.snapshots();
        let number = self.directory.find(trip)?;
        if !store.is_beyond_repair() && self.directory.damaged.get(number) != Some(Lack::LeftOut) {
            return None;
        }
        let Slot::Passive(header) = &self.directory.cells()[number as usize].slot else {
            return None;
        };
        // The header describes the newest record, and the exported snapshot may have an older one.
        let is_newest = store.current()?.manifest().last?.index == snapshot_index;
        let is_unchanged = header.position <= self.progress.history.last_position(snapshot_index);
        (is_newest || is_unchanged).then(|| record::encode_left_out(header))
    }
}

impl ShardHandle {
    /// What a backup of the snapshot at `snapshot_index` has in place of a trip's damaged record.
    /// `None` while a repair or a later snapshot may still supply the trip.
    #[doc(hidden)]
    pub async fn left_out_record(&self, trip: &str, snapshot_index: u64) -> Option<Vec<u8>> {
        let trip = trip.to_owned();
        self.inspect(move |shard| shard.left_out_record(&trip, snapshot_index)).await.ok()?
    }
}
