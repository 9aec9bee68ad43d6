//! Goes on without a trip whose committed command this replica cannot apply.
//!
//! No outcome of one trip depends on another trip, so the others stay exact. The replica can lead,
//! and sell them. What depends on the skipped commands is withheld:
//!
//! * The trip itself, even if its record becomes readable.
//! * The feed, because the number of skipped changes is not known. Its consumer groups can be read,
//!   and changed up to the last known offset.
//! * Snapshots, so that the log keeps the skipped commands.
//!
//! That ends when a repair reloads the shard, or when the trip is [discarded](super::discard).
//!
//! Example: a hold on trip A is skipped when the feed ends at offset 100. A hold on trip B follows.
//! An intact replica gives it offset 101. This one gives it an offset that no intact replica uses.

use tracing::warn;

use super::admit::Response;
use super::{ReadFailure, Shard};
use crate::ids::LogPosition;
use crate::request::{Answer, Failure};
use crate::seat_map::{CommandRef, Manage};
use crate::trips::damaged::Lack;
use crate::trips::directory::Slot;
use crate::trips::record::BadRecord;

/// The offsets that the feed leaves out at the first skipped command. A shard that writes no
/// snapshot keeps its changes in memory, so it cannot have this many.
pub(super) const SKIPPED_OFFSETS: u64 = 1 << 28;

impl Shard {
    /// Applies a command whose trip cannot be loaded. Fails for any other cause than damage.
    #[cold]
    pub(super) fn apply_to_unreadable(
        &mut self,
        number: u32,
        position: LogPosition,
        command: &CommandRef<'_>,
        bad: BadRecord,
    ) -> Result<Option<Response>, String> {
        if !self.is_damage(number) {
            return Err(bad.0);
        }
        // A record can be newer than its snapshot, so a replay passes commands that it includes.
        let slot = &self.directory.cells()[number as usize].slot;
        if matches!(slot, Slot::Passive(header) if position <= header.position) {
            return Ok(None);
        }
        // Later commands of other trips can name this layout by its digest.
        let layout = match command.body.manage() {
            Some(Manage::Update(update)) => update.layout.as_ref(),
            Some(Manage::Restore(step)) => step.source().map(|source| &source.open.layout),
            _ => command.body.opening().map(|opening| &opening.open.layout),
        };
        if let Some(layout) = layout {
            self.directory.layouts.intern(layout);
        }
        self.skip(number, position);
        Ok(Some(Answer::Failed(Failure::Unknown).into()))
    }

    /// Passes over a command of a passive trip.
    pub(super) fn skip(&mut self, number: u32, position: LogPosition) {
        if !self.has_skipped(number) {
            let trip = &self.directory.cells()[number as usize].id;
            warn!(shard = %self.id, %trip, "skipping the commands of a damaged trip");
        }
        if let Slot::Passive(passive) = &mut self.directory.cell_mut(number).slot {
            passive.summary = None;
        }
        let feed_end = self.changes.feed.end_offset();
        if !self.is_skipping() {
            self.changes.feed.leave_gap(feed_end + SKIPPED_OFFSETS);
            // The outcome of a group's command depends on the end of the feed.
            self.changes.group_replies.clear();
        }
        self.directory.damaged.skip(number, position, feed_end);
        self.directory.snapshots().skip();
    }

    pub(super) fn is_skipping(&self) -> bool {
        self.directory.damaged.skips().is_some()
    }

    pub(super) fn has_skipped(&self, number: u32) -> bool {
        matches!(self.directory.damaged.get(number), Some(Lack::Skipped(_)))
    }

    /// Fails while this replica's offsets differ from those of an intact one. A shard without a log
    /// replays a backup, and has no other replica.
    pub(super) fn check_offsets(&self) -> Result<(), ReadFailure> {
        if self.is_skipping() && self.proposer.log.is_some() {
            return Err(self.redirect_read());
        }
        Ok(())
    }
}
