//! Frees the layouts that no trip uses. Each replica does so by itself, in two steps.
//!
//! 1. A layout leaves memory as soon as a snapshot has it. The feed then reads it from there.
//! 2. Its record is removed once nothing can name its digest: no retained change of the feed, no
//!    entry that a restart replays, and no entry that is still to come.
//!
//! The last condition is a lease in log time. A leader names a layout by its digest only while a
//! trip uses it, and only in an entry within [`DIGEST_LEASE_MS`] of the state in which it saw that
//! trip. A replica keeps the record for twice as long after the last trip has gone.
//!
//! Example: the last trip with a layout is deleted at 12:00. The layout leaves memory with the next
//! snapshot. An open that was admitted at 11:59 and is committed at 12:01 reads it from the store.
//! Otherwise the record goes when the feed drops that trip's changes, a week later by default.

use super::Shard;
use crate::ids::Timestamp;
use crate::limits::TICK_MS;
use crate::seat_map::{LayoutDigest, gate};
use crate::storage::changed::Changed;
use crate::trips::damaged::Lack;
use crate::trips::record::{self, UnusedLayout};

const DIGEST_LEASE_MS: u64 = 5 * 60_000;

/// The layouts are checked once a second.
const CHECK_TICKS: u64 = 1_000 / TICK_MS;

/// Unused layouts with this many seats take about a MiB, which is worth a snapshot.
const WORTHWHILE_SEATS: usize = 8_192;

#[derive(Default)]
pub(super) struct UnusedLayouts {
    /// Whether a snapshot would free enough memory, or lead to the removal of a record.
    pub(super) needs_snapshot: bool,
    /// The log time of the last snapshot. The next one replays no entry before it.
    saved_at: Timestamp,
    /// That time for the snapshot that is being written.
    saving_at: Option<Timestamp>,
    /// Forgotten layouts whose records the store may still have.
    removed: Vec<LayoutDigest>,
}

impl UnusedLayouts {
    pub(super) fn snapshot_done(&mut self, committed: bool) {
        self.needs_snapshot = false;
        let saving_at = self.saving_at.take();
        if committed && let Some(at) = saving_at {
            self.saved_at = at;
            self.removed.clear();
        }
    }
}

impl Shard {
    /// Whether the trips here are those of an intact replica at the last applied entry.
    fn knows_layout_users(&self) -> bool {
        let store = self.directory.snapshots();
        let is_replaying = self.progress.replayed_index < self.progress.applied.index;
        // A trip that a backup has left out is missing on every replica.
        let lacks_trips = self.directory.damaged.iter().any(|(_, lack)| lack != Lack::LeftOut);
        !(is_replaying || lacks_trips || store.is_damaged() || store.needs_reload())
    }

    /// The log time up to which an entry may name a layout by its digest. `None` if an entry that
    /// is proposed at `now` must carry the layout.
    pub(super) fn digest_lease(&self, digest: LayoutDigest, now: Timestamp) -> Option<Timestamp> {
        if !self.directory.layout_users.has(digest) || !self.knows_layout_users() {
            return None;
        }
        Some(self.progress.applied.at.plus_ms(DIGEST_LEASE_MS)).filter(|&until| now < until)
    }

    pub(super) fn release_layouts(&mut self) {
        if !self.upkeep.tick.is_multiple_of(CHECK_TICKS) {
            return;
        }
        self.upkeep.unused_layouts.needs_snapshot = false;
        let are_all_used = self.directory.layouts.len() == self.directory.layout_users.len();
        if are_all_used || !self.knows_layout_users() {
            return;
        }
        // A leader of the previous release names every layout that it has ever had.
        let may_remove = self.progress.version.has(gate::DIGEST_LEASES)
            && !self.directory.layout_users.is_incomplete;
        let now = self.progress.applied.at;
        let users = &self.directory.layout_users;
        let layouts = &mut self.directory.layouts;
        let mut unsaved_seats = 0;
        for digest in Vec::from_iter(layouts.digests().filter(|&digest| !users.has(digest))) {
            unsaved_seats += layouts.unload(digest).map_or(0, |unsaved| unsaved.seats().len());
            if may_remove {
                layouts.mark_unused(UnusedLayout::new(digest, now, self.changes.feed.end_offset()));
            }
        }
        let has_obsolete = self.obsolete_layouts(now).next().is_some();
        self.upkeep.unused_layouts.needs_snapshot =
            has_obsolete || unsaved_seats >= WORTHWHILE_SEATS;
    }

    /// The layouts that neither the feed nor an entry after log time `at` can name.
    fn obsolete_layouts(&self, at: Timestamp) -> impl Iterator<Item = LayoutDigest> {
        let users = &self.directory.layout_users;
        let is_obsolete = move |unused: &&UnusedLayout| {
            let has_left_feed = self.changes.feed.first_offset() >= unused.feed_end_offset;
            let have_leases_ended = at.ms_since(unused.since()) > 2 * DIGEST_LEASE_MS;
            let may_be_used = users.is_incomplete || users.has(unused.digest());
            has_left_feed && have_leases_ended && !may_be_used
        };
        self.directory.layouts.unused().filter(is_obsolete).map(UnusedLayout::digest)
    }

    /// Adds the removals and the new layouts to a snapshot. Returns those that it keeps unused.
    pub(super) fn take_layout_records(&mut self, records: &mut Vec<Changed>) -> Vec<UnusedLayout> {
        if self.knows_layout_users() {
            let saved_at = self.upkeep.unused_layouts.saved_at;
            for digest in Vec::from_iter(self.obsolete_layouts(saved_at)) {
                self.directory.layouts.forget(digest);
                self.upkeep.unused_layouts.removed.push(digest);
            }
            self.upkeep.unused_layouts.saving_at = Some(self.progress.applied.at);
        }
        let layouts = &mut self.directory.layouts;
        // After an aborted snapshot, a new trip may have brought one of them back.
        let removed = self.upkeep.unused_layouts.removed.iter();
        let removed = removed.filter(|&&digest| !layouts.contains(digest));
        records.extend(removed.map(|&digest| Changed::removal(record::layout_key(digest))));
        layouts.take_records(records);
        let mut unused = Vec::from_iter(layouts.unused().copied());
        unused.sort_unstable_by_key(UnusedLayout::digest);
        unused
    }
}
