//! Deletes a trip that no replica can read, for a forced deletion or a restore.
//!
//! The leader marks the entry. Every replica then removes the trip without reading it, so that
//! replicas with and without a copy reach the same state:
//!
//! 1. A trip that has had a command since the leader's decision stays. It may be restored already.
//! 2. The feed gets one change for the trip, and none for its bookings.
//! 3. If the leader has [skipped](super::skipping) commands of the trip, their outcomes are lost.
//!    The entry then also replaces all that depends on them.
//! 4. Otherwise a replica that has skipped any needs the leader's snapshot, and skips this one too.

use tracing::warn;

use super::Shard;
use super::admit::Response;
use super::apply::EntryContext;
use super::deletion::{self, Deleted};
use super::skipping::SKIPPED_OFFSETS;
use crate::feed::Groups;
use crate::ids::{CommandId, LogPosition, Timestamp, TripId};
use crate::log::discard::{Discard, Loss};
use crate::log::sequencer::QueueTiming;
use crate::request::{Answer, Failure, Waiter};
use crate::seat_map::codec::{self, Layouts};
use crate::seat_map::{Change, Command, CommandRef, Manage, Receipt, Reply};
use crate::trips::damaged::Lack;
use crate::trips::directory::Slot;

/// What a replica does with a discard.
enum Verdict {
    Remove,
    Keep,
    /// It cannot tell what the other replicas do, or cannot reach their state.
    Skip,
}

/// Whether a command may discard its trip: a forced deletion, or the first step of a restore.
pub(super) fn may_discard(command: &CommandRef<'_>) -> bool {
    match command.body.manage() {
        Some(&Manage::Delete { force, .. }) => force,
        Some(Manage::Restore(_)) => command.body.opening().is_some(),
        _ => false,
    }
}

impl Shard {
    /// Queues an encoded command for which [`may_discard`] holds. The step of a restore follows a
    /// deletion in the same entry, so that no reader finds the trip missing.
    pub(super) fn push_discard(
        &mut self,
        timing: QueueTiming,
        trip: &TripId,
        command: &CommandRef<'_>,
        bytes: &[u8],
        waiter: Option<Waiter>,
    ) -> Result<(), (Option<Waiter>, Failure)> {
        let discard = self.discard_of(trip);
        let sequencer = &mut self.proposer.sequencer;
        if command.body.opening().is_none() {
            return sequencer.push_discard(timing, trip, bytes, waiter, discard);
        }
        let id = CommandId::from_u128(u128::MAX - u128::from(discard.seen_position));
        let deletion = Command {
            id: id.expect("a position has only 64 bits"),
            body: Manage::Delete { archive: false, force: true }.into(),
        };
        let deletion = codec::encode_command(&deletion, Layouts::ByDigest);
        match sequencer.push_discard(timing, trip, &deletion, None, discard) {
            Ok(()) => sequencer.push(timing, trip, bytes, waiter),
            Err((_, failure)) => Err((waiter, failure)),
        }
    }

    fn discard_of(&self, trip: &TripId) -> Discard {
        let seen_position = self.progress.included_position().packed();
        Discard { seen_position, loss: self.loss_of(trip) }
    }

    /// `None` unless this replica has skipped commands of the trip.
    fn loss_of(&self, trip: &TripId) -> Option<Loss> {
        if !self.has_skipped(self.directory.find(trip.as_str())?) {
            return None;
        }
        let skips = self.directory.damaged.skips()?;
        let mut groups = self.changes.groups.to_vec();
        // Later offsets are those of an intact replica. These changes are delivered again.
        for group in &mut groups {
            group.offset = group.offset.min(skips.common_feed_end);
        }
        // Twice as far as a skip, so that it is beyond the end of every replica's feed.
        let feed_offset = self.changes.feed.end_offset() + 2 * SKIPPED_OFFSETS;
        Some(Loss { skipped_digest: skips.digest, feed_offset, groups })
    }

    /// Applies the deletion that begins an entry with a discard.
    #[cold]
    pub(super) fn apply_discard(
        &mut self,
        context: EntryContext,
        position: LogPosition,
        trip: &str,
        command: &CommandRef<'_>,
        discard: Discard,
    ) -> Response {
        // A replica that lacks the trip has applied a deletion that the leader has skipped.
        let number = self.directory.find(trip);
        if let Some(number) = number {
            self.audit_before_change(number);
            match self.judge(number, &discard, context.is_covered) {
                Verdict::Remove => {}
                Verdict::Keep => return Answer::Failed(Failure::NotLeader { leader: None }).into(),
                Verdict::Skip => {
                    self.skip(number, position);
                    return Answer::Failed(Failure::Unknown).into();
                }
            }
        }
        let receipt = Receipt::default();
        if !context.is_covered {
            warn!(shard = %self.id, trip, "deleting a damaged trip");
            let spill = &self.directory.spill;
            let at_command = context.command_at(position);
            if discard.loss.is_some() {
                deletion::void_earlier(spill, at_command, trip);
            }
            deletion::record(spill, at_command, command, Deleted { trip, receipt, retired: None });
            let change = Change::of_discard(position, context.at, discard.loss.is_some());
            if let Some(loss) = discard.loss {
                self.accept_loss(loss, context.at);
            }
            self.changes.feed.journal.for_trip(trip).push_unlinked(&change);
            self.changes.append(trip, context.at, context.settings.version);
        }
        if let Some(number) = number {
            let was_skipping = self.is_skipping();
            self.directory.remove(number);
            if was_skipping && !self.is_skipping() {
                self.directory.snapshots().end_skipping();
            }
            self.directory.snapshots().retry_repair();
        }
        Answer::Decided { outcome: Ok(Reply::Managed(receipt)), position, layout: None }.into()
    }

    fn judge(&self, number: u32, discard: &Discard, is_covered: bool) -> Verdict {
        let seen = LogPosition::from_packed(discard.seen_position);
        let last_command = match &self.directory.cells()[number as usize].slot {
            Slot::Active(trip) => trip.map().position(),
            Slot::Passive(header) => header.position,
            // A snapshot that covers the discard has a later trip of this id.
            Slot::Fenced(..) | Slot::Vacant if is_covered => return Verdict::Keep,
            // A fenced trip has no position, but nothing to lose either.
            Slot::Fenced(..) | Slot::Vacant => return Verdict::Remove,
        };
        match self.directory.damaged.get(number) {
            // Only a loss says where the feed continues. It is not applied if it is covered.
            Some(Lack::Skipped(_)) if discard.loss.is_none() || is_covered => Verdict::Skip,
            Some(Lack::Skipped(last_skipped)) if last_skipped > seen => Verdict::Skip,
            Some(Lack::StandIn) if last_command > seen => Verdict::Skip,
            _ if last_command > seen => Verdict::Keep,
            _ => Verdict::Remove,
        }
    }

    /// Takes the leader's feed offset and consumer groups.
    fn accept_loss(&mut self, loss: Loss, at: Timestamp) {
        let own_digest = self.directory.damaged.skips().map(|skips| skips.digest);
        let feed = &mut self.changes.feed;
        if own_digest == Some(loss.skipped_digest) {
            feed.leave_gap(loss.feed_offset);
        } else {
            // This replica has numbered its last changes differently, so it must not serve them.
            feed.skip_to(loss.feed_offset, at);
            feed.gaps.forget_after(loss.feed_offset);
        }
        self.changes.groups = Groups::restored(loss.groups);
        self.changes.group_replies.clear();
    }
}
