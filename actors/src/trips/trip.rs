//! A trip as a virtual actor: the owner of one seat map while the trip is active.
//!
//! Like an Orleans grain, a trip has an identity, private state and serial execution, but no task
//! or mailbox. Its shard runs it and passivates it when idle. See ADR 1 in `docs/adr`.
//!
//! A panic during apply fences only that trip, at the same entry on every replica. A fenced trip
//! rejects all requests.

use std::panic::{AssertUnwindSafe, catch_unwind};

use mutants::{Mutant, planted};
use raft::snapshot::Parts;

use crate::collections::prefetch::{fetch, fetch_first};
use crate::ids::{LogPosition, Timestamp};
use crate::limits::LARGE_TRIP_PLACES;
use crate::seat_map::{
    Check, CommandRef, EntrySettings, Journal, KeptPages, Manage, OpRef, Outcome, PagesToWrite,
    SeatMap, codec,
};
use crate::trips::record::{self, BadRecord};
use crate::trips::watch::Watchers;

/// Whether the newest state of a trip is in the snapshot store.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Recorded {
    /// Stored in a committed snapshot.
    Yes,
    /// Included in the snapshot being written.
    Writing,
    /// Changed since the last snapshot.
    No,
}

/// An active trip. Hot fields come first.
#[repr(C, align(64))]
pub(crate) struct Trip {
    /// The shard tick of the last access.
    pub(crate) touched_at_tick: u64,
    /// The trip's current deadline in the expiry queue.
    pub(crate) registered: Option<Timestamp>,
    pub(crate) watchers: Watchers,
    pub(crate) recorded: Recorded,
    /// Fault injection: the next apply panics.
    pub(crate) faulty: bool,
    map: SeatMap,
    /// Tracks which idempotency pages are in the snapshot store.
    pages: KeptPages,
    /// What the last measurement found beyond [`SeatMap::estimated_bytes`].
    pub(super) unestimated_bytes: usize,
}

/// What the log says about a committed command, apart from its content.
#[derive(Clone, Copy)]
pub(crate) struct CommandContext {
    /// The log time of its entry.
    pub(crate) at: Timestamp,
    pub(crate) position: LogPosition,
    pub(crate) settings: EntrySettings,
}

/// The message of a caught panic.
#[derive(Debug)]
pub(crate) struct Panicked(pub(crate) String);

impl Trip {
    /// A trip that no snapshot has yet.
    pub(crate) fn new(map: SeatMap) -> Self {
        Self::with(map, Recorded::No, KeptPages::default())
    }

    /// Decodes a trip from its snapshot record. `earlier` loads pages stored as separate records
    /// (legacy format).
    pub(crate) fn restored(
        map: &[u8],
        layouts: codec::Resolver<'_>,
        mut pages: Parts,
        mut earlier: impl FnMut(u64) -> Option<Vec<u8>>,
    ) -> Result<Self, BadRecord> {
        let mut apart = false;
        let mut page = |number| {
            pages.remove(&number).or_else(|| {
                apart = true;
                earlier(number)
            })
        };
        let map = record::decode_map(map, layouts, &mut page)?;
        let pages = KeptPages::all(&map, apart);
        Ok(Self::with(map, Recorded::Yes, pages))
    }

    fn with(map: SeatMap, recorded: Recorded, pages: KeptPages) -> Self {
        Self {
            touched_at_tick: 0,
            registered: None,
            watchers: Watchers::default(),
            recorded,
            pages,
            faulty: false,
            map,
            unestimated_bytes: 0,
        }
    }

    /// The memory that counts towards the budget of the node's trips.
    pub(crate) fn bytes(&self) -> usize {
        self.map.estimated_bytes() + self.unestimated_bytes
    }

    /// Corrects [`Trip::bytes`]. This visits every record.
    pub(super) fn measure(&mut self) {
        let measured = size_of::<Self>() - size_of::<SeatMap>() + self.map.measured_bytes();
        self.unestimated_bytes = measured.saturating_sub(self.map.estimated_bytes());
    }

    /// Prefetches the hot fields.
    #[inline]
    pub(crate) fn prefetch(&self) {
        fetch_first(self, std::mem::offset_of!(Self, map) + SeatMap::HOT_BYTES);
    }

    /// Prefetches the registered and the actual deadline.
    #[inline]
    pub(crate) fn prefetch_deadline(&self) {
        fetch(&self.registered);
        self.map.prefetch_deadline();
    }

    /// Prefetches the time of its last use, and its rule for archiving.
    #[inline]
    pub(crate) fn prefetch_for_scan(&self) {
        fetch(&self.touched_at_tick);
        self.map.prefetch_policy();
    }

    /// The seat map, for reading.
    pub(crate) fn map(&self) -> &SeatMap {
        &self.map
    }

    /// For setting up a loaded or updated trip.
    pub(crate) fn map_mut(&mut self) -> &mut SeatMap {
        &mut self.map
    }

    /// Checks committed state for a stored outcome or a refusal. The command is logged as it came,
    /// because the trip may be updated before it is applied.
    pub(crate) fn admit(
        &mut self,
        now: Timestamp,
        settings: EntrySettings,
        command: &CommandRef<'_>,
    ) -> Result<Check, Panicked> {
        self.map.configure(settings);
        guarded(|| self.map.check_ref(now, command))
    }

    /// Applies a committed command. Returns `None` if the restored state already includes it.
    pub(crate) fn apply(
        &mut self,
        CommandContext { at, position, settings }: CommandContext,
        command: &CommandRef<'_>,
        journal: &mut Journal,
    ) -> Result<Option<Outcome>, Panicked> {
        if position <= self.map.position() && !planted(Mutant::AppliesTwice) {
            return Ok(None);
        }
        self.recorded = Recorded::No;
        self.map.configure(settings);
        let faulty = self.faulty;
        let is_long = visits_all(command) && is_large(&self.map);
        self.map.with_journal(journal, |map| {
            guarded(|| {
                assert!(!faulty, "a fault was injected");
                Some(long_running_if(is_long, || map.apply_ref(at, position, command)))
            })
        })
    }

    /// Runs a query on the seat map with the change journal attached.
    pub(crate) fn query<T>(
        &mut self,
        journal: &mut Journal,
        query: impl FnOnce(&SeatMap) -> T,
    ) -> T {
        self.map.with_journal(journal, |map| query(&*map))
    }

    /// Returns the idempotency pages for the next snapshot.
    pub(crate) fn take_pages(&mut self) -> PagesToWrite {
        self.pages.take(&mut self.map)
    }

    /// Records that the current snapshot was committed or aborted.
    pub(crate) fn snapshot_done(&mut self, committed: bool) {
        if self.recorded == Recorded::Writing {
            self.recorded = if committed { Recorded::Yes } else { Recorded::No };
        }
        self.pages.settle(&mut self.map, committed);
    }

    /// Sends pending changes to watchers.
    pub(crate) fn send_to_watchers(&mut self, journal: &mut Journal) {
        self.map.with_journal(journal, |map| self.watchers.send(map));
    }
}

/// Whether a command can visit every seat or record of its trip.
#[inline]
fn visits_all(command: &CommandRef<'_>) -> bool {
    match command.body.manage() {
        Some(Manage::Bundle(_) | Manage::Transfer(_) | Manage::Load(_)) => false,
        Some(Manage::JoinWaitlist(_) | Manage::LeaveWaitlist(_)) => false,
        Some(_) => true,
        None => matches!(command.body.op, OpRef::Expire | OpRef::ExpireNow(_)),
    }
}

pub(crate) fn is_large(map: &SeatMap) -> bool {
    map.layout().seats().len().max(map.record_count()) >= LARGE_TRIP_PLACES
}

/// Keeps long work from delaying the other shards on this thread.
#[inline]
pub(crate) fn long_running_if<T>(is_long: bool, work: impl FnOnce() -> T) -> T {
    if is_long { raft::runtime::long_running(work) } else { work() }
}

/// Runs a closure and converts a panic into an error.
pub(crate) fn guarded<T>(run: impl FnOnce() -> T) -> Result<T, Panicked> {
    // Unwind safety: a partially updated trip is fenced and never used again.
    catch_unwind(AssertUnwindSafe(run)).map_err(|panic| {
        let text = panic.downcast_ref::<String>().map(String::as_str);
        let text = text.or_else(|| panic.downcast_ref::<&str>().copied());
        Panicked(text.unwrap_or("a panic without a message").to_owned())
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test(flavor = "multi_thread", worker_threads = 1)]
    async fn other_tasks_of_the_thread_run_during_long_work() {
        let work = tokio::spawn(async {
            let (sender, receiver) = std::sync::mpsc::channel();
            tokio::spawn(async move { sender.send(()) });
            long_running_if(true, || receiver.recv_timeout(std::time::Duration::from_secs(30)))
        });
        assert_eq!(work.await.unwrap(), Ok(()));
    }

    #[test]
    fn a_panic_in_a_command_is_caught_and_reported() {
        assert_eq!(guarded(|| 7).unwrap(), 7);
        let why = guarded(|| -> u32 { panic!("seat {} is gone", 3) }).unwrap_err();
        assert_eq!(why.0, "seat 3 is gone");
        assert_eq!(guarded(|| -> u32 { panic!("plain") }).unwrap_err().0, "plain");
    }
}
