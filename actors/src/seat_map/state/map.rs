//! The state of one trip.

use std::sync::Arc;

use proto::ids::{CommandId, LogPosition, Timestamp};

use super::buyers::Buyers;
use super::counters::Counters;
use super::deadlines::Deadlines;
use super::journal::{Journal, NOWHERE};
use super::occupancy::Occupancy;
use super::registry::Registry;
use super::terms::Terms;
use crate::seat_map::model::{Change, Open};

/// The state of one trip. What every hold touches comes first: a trip out of many is in no cache.
#[derive(Clone)]
#[repr(C)]
pub struct SeatMap {
    /// The latest log time seen: time does not run backwards here even if a caller lets it.
    pub(in crate::seat_map) clock: Timestamp,
    /// The last command applied.
    pub(in crate::seat_map) position: LogPosition,
    /// How many changes the trip has seen.
    pub(in crate::seat_map) version: u64,
    /// The number of the last change in the journal.
    pub(in crate::seat_map) last_change: u64,
    /// Where the answer to the last command was decided. No part of the state: only for whoever asked.
    pub(in crate::seat_map) decided_at: LogPosition,
    /// How many holds the last command found expired. No part of the state: only for counting.
    pub(in crate::seat_map) swept: u32,
    /// Whether no seats are given out for the moment.
    pub(in crate::seat_map) frozen: bool,
    /// Whether no seats are given out any more.
    pub(in crate::seat_map) closed: bool,
    /// Where changes are written: the trip's own journal, or one lent to it.
    pub(in crate::seat_map) journal: Journal,
    /// What every hold is checked against.
    pub(in crate::seat_map) terms: Terms,
    /// Live holds, bookings and blocks, and what is remembered of finished ones.
    pub(in crate::seat_map) registry: Registry,
    /// When the live holds expire.
    pub(in crate::seat_map) deadlines: Deadlines,
    /// Who has which seat on which leg.
    pub(in crate::seat_map) occupancy: Occupancy,
    /// How many places are taken, by zone, leg and class.
    pub(in crate::seat_map) counters: Counters,
    /// The command that put it on sale: known for as long as the trip exists.
    pub(in crate::seat_map) opened_by: CommandId,
    /// The trip as it was put on sale. From here on nothing is touched by every hold.
    pub(in crate::seat_map) open: Arc<Open>,
    /// Where that was decided.
    pub(in crate::seat_map) opened_at: LogPosition,
    /// How many places every buyer has; empty unless the trip limits it.
    pub(in crate::seat_map) buyers: Buyers,
}

/// What a command is applied with.
#[derive(Clone, Copy, Debug)]
pub(in crate::seat_map) struct ApplyContext {
    /// The log time.
    pub(in crate::seat_map) at: Timestamp,
    /// The log position.
    pub(in crate::seat_map) pos: LogPosition,
    /// What the command asks for.
    pub(in crate::seat_map) fingerprint: u64,
}

impl SeatMap {
    /// A trip without a past.
    pub(in crate::seat_map) fn empty(open: Arc<Open>, opened_by: CommandId) -> Self {
        let legs = open.leg_count();
        let (seats, zones) = (open.layout.seats().len(), open.layout.zones().len());
        Self {
            clock: Timestamp::default(),
            position: LogPosition::default(),
            version: 0,
            last_change: NOWHERE,
            decided_at: LogPosition::default(),
            swept: 0,
            frozen: false,
            closed: false,
            journal: Journal::default(),
            terms: Terms::of(&open),
            registry: Registry::default(),
            deadlines: Deadlines::default(),
            occupancy: Occupancy::new(seats, legs),
            counters: Counters::new(zones, legs),
            open,
            opened_by,
            opened_at: LogPosition::default(),
            buyers: Buyers::default(),
        }
    }

    /// Where the answer to the last command that was applied had been decided: at its own position, or at
    /// that of an earlier command with its id.
    pub fn decided_at(&self) -> LogPosition {
        self.decided_at
    }

    /// The latest log time seen.
    pub fn clock(&self) -> Timestamp {
        self.clock
    }

    /// When the next hold or payment window ends: propose `Expire` then.
    pub fn next_deadline(&self) -> Option<Timestamp> {
        self.deadlines.earliest()
    }

    /// How many holds expired at the last command that was applied.
    pub fn swept(&self) -> u32 {
        self.swept
    }

    /// Whether nothing can happen by itself: no live hold. The trip may be passivated.
    pub fn is_idle(&self) -> bool {
        self.deadlines.len() == 0
    }

    /// The last command applied: what is not beyond it must not be applied again.
    pub fn position(&self) -> LogPosition {
        self.position
    }

    /// How many changes the trip has seen.
    pub fn version(&self) -> u64 {
        self.version
    }

    /// The trip as it was put on sale.
    pub fn trip(&self) -> &Arc<Open> {
        &self.open
    }

    /// Does something while the trip writes its changes into `journal` and reads them there, instead of
    /// in a journal of its own. A trip has to be lent the same journal all its life.
    #[inline]
    pub fn with_journal<T>(
        &mut self,
        journal: &mut Journal,
        work: impl FnOnce(&mut Self) -> T,
    ) -> T {
        std::mem::swap(&mut self.journal, journal);
        let done = work(self);
        std::mem::swap(&mut self.journal, journal);
        done
    }

    /// Moves the changes of the trip's own journal to one that will be lent to it from now on.
    pub fn hand_over_changes(&mut self, journal: &mut Journal) {
        let own = std::mem::take(&mut self.journal);
        let changes = own.changes().cloned();
        self.last_change = changes.fold(NOWHERE, |last, change| journal.push(last, change));
    }

    /// The changes after `version`, oldest first; `None` if some of them are no longer in the journal,
    /// or if the trip has not come so far: read the view anew.
    pub fn changes_since(&self, version: u64) -> Option<impl Iterator<Item = &Change>> {
        let behind = usize::try_from(self.version.checked_sub(version)?).ok()?;
        let mut changes: Vec<&Change> = self.changes().take(behind).collect();
        changes.reverse();
        (changes.len() == behind).then(|| changes.into_iter())
    }

    /// The trip's changes that the journal has, newest first.
    pub(in crate::seat_map) fn changes(&self) -> impl Iterator<Item = &Change> {
        self.journal.chain(self.last_change)
    }
}

impl std::fmt::Debug for SeatMap {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("SeatMap")
            .field("title", &self.open.title)
            .field("position", &self.position)
            .field("version", &self.version)
            .field("live_holds", &self.deadlines.len())
            .finish_non_exhaustive()
    }
}
