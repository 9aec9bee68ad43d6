//! Applies committed entries to trips, in log order, on every replica.

use std::sync::Arc;

use mutants::{Mutant, planted};
use raft::{Committed, MachineFailed};
use tracing::error;

use super::Shard;
use super::admit::decided;
use super::lookahead::{Lookahead, Upcoming};
use crate::collections::prefetch::fetch_to_read;
use crate::ids::{LogIndex, LogPosition, Timestamp, TripId};
use crate::log::entry::{EntryReader, Kind};
use crate::request::{Answer, Failure, Waiter};
use crate::seat_map::{Command, CommandBody, Open, Refusal, SeatMap};
use crate::telemetry::metrics::kind;
use crate::telemetry::spans::{self, hold_of};
use crate::trips::directory::{Load, Slot};
use crate::trips::trip::{Recorded, Trip, guarded};

/// Values shared by all commands of an entry.
#[derive(Clone, Copy)]
struct EntryContext {
    /// The entry's log time.
    at: Timestamp,
    /// This replica has proposed the entry.
    own: bool,
    /// Whether hold tracing is enabled.
    traced: bool,
}

impl Shard {
    pub(super) fn apply(&mut self, entries: &[Committed]) -> Result<(), MachineFailed> {
        for entry in entries {
            self.apply_entry(entry).map_err(|why| {
                let why = format!("shard {}, entry {}: {why}", self.id, entry.index);
                error!(why, "failed to apply log entry");
                MachineFailed(why)
            })?;
        }
        Ok(())
    }

    fn apply_entry(&mut self, entry: &Committed) -> Result<(), String> {
        self.snapshot_throttle.bytes += entry.payload.len();
        let reader = EntryReader::new(&entry.payload).map_err(|bad| bad.0.to_owned())?;
        let proposed = self.sequencer.complete(reader.proposal);
        self.activate_version(reader.version);
        let own = proposed.is_some();
        self.clock.observe(reader.at, self.log.is_some() && !own);
        if reader.kind == Kind::Audit {
            self.audit_mark(entry.index, reader.proposal);
            return Ok(());
        }
        if let Some(proposed) = &proposed {
            self.lease_backoff.end();
            let micros = self.clock.micros().saturating_sub(proposed.proposed_at_micros);
            self.metrics.committed(reader.left(), micros);
        }
        let at = if planted(Mutant::ExpiresByItsOwnClock) { self.now() } else { reader.at };
        let context = EntryContext { at, own, traced: spans::is_followed() };
        let mut waiters = proposed.unwrap_or_default().waiters.into_iter();
        let mut slot = 0;
        let mut commands = Lookahead::new(reader, at);
        while let Some(Upcoming { trip, number, command, .. }) = commands.next(&self.directory)? {
            let position = LogPosition::new(LogIndex::new(entry.index), slot);
            slot += 1;
            let waiter = waiters.next().flatten();
            fetch_to_read(waiters.as_slice());

            self.apply_command(context, position, (trip, *number), command, waiter)?;
        }
        Ok(())
    }

    fn apply_command(
        &mut self,
        context: EntryContext,
        position: LogPosition,
        (trip, number): (&str, Option<u32>),
        command: &Command,
        waiter: Option<Waiter>,
    ) -> Result<(), String> {
        let kind = kind(&command.body);
        let hold = if context.traced { hold_of(command) } else { None };
        if let Some(hold) = hold {
            spans::shard_apply(self.id, position, trip, hold, context.own);
        }
        let wanted = waiter.is_some() || hold.is_some();
        // The trip may have been opened by this entry, after the lookahead missed it.
        let answer = match number.or_else(|| self.directory.find(trip)) {
            Some(number) => self.apply_to_trip(context, position, number, command, wanted)?,
            None => self.apply_to_missing_trip(context.at, position, trip, command)?,
        };
        if let (Some(hold), Some(answer @ Answer::Decided { .. })) = (hold, &answer) {
            spans::seat_map_hold(self.id, hold, context.own, answer.code());
        }
        if let (Some(waiter), Some(answer)) = (waiter, answer) {
            self.metrics.through_log += 1;
            self.answer(kind, waiter, answer);
        }
        Ok(())
    }

    /// Applies a command to an existing trip. Returns the outcome only if `wanted`.
    fn apply_to_trip(
        &mut self,
        context: EntryContext,
        position: LogPosition,
        number: u32,
        command: &Command,
        wanted: bool,
    ) -> Result<Option<Answer>, String> {
        let tick = self.tick;
        self.audit_before_change(number);
        let Some(trip) = self.directory.activate(number).map_err(|bad| bad.0)? else {
            return Ok(Some(Answer::Failed(Failure::Fenced)));
        };
        trip.touched_at_tick = tick;
        let had = Load::of(trip.map());
        match trip.apply(context.at, position, command, &mut self.journal) {
            Ok(None) => Ok(None),
            Ok(Some(outcome)) => {
                if let CommandBody::Forget { before } = command.body {
                    self.eviction.advance_cutoff(before);
                }
                if let Some(deadline) = trip.map().next_deadline() {
                    self.expiry.register(number, &mut trip.registered, deadline);
                }
                if !trip.watchers.is_empty() {
                    trip.send_to_watchers(&mut self.journal);
                }
                self.metrics.expired_holds +=
                    u64::from(trip.map().swept()) * u64::from(context.own);
                let has = Load::of(trip.map());
                let decided_at = trip.map().decided_at();
                let answer = wanted.then(|| decided(trip.map(), decided_at, command, outcome));
                self.directory.load_changed(had, has);
                Ok(answer)
            }
            Err(panicked) => {
                self.directory.load_changed(had, Load::default());
                self.fence(number, &panicked.0);
                Ok(Some(Answer::Failed(Failure::Fenced)))
            }
        }
    }

    /// Opens the trip for an `Open` command and refuses any other.
    fn apply_to_missing_trip(
        &mut self,
        at: Timestamp,
        position: LogPosition,
        trip: &str,
        command: &Command,
    ) -> Result<Option<Answer>, String> {
        let CommandBody::Open(open) = &command.body else {
            let outcome = Err(Refusal::TripNotFound);
            return Ok(Some(Answer::Decided { outcome, position, layout: None }));
        };
        let id = TripId::new(trip).map_err(|e| e.to_string())?;
        let layout = self.directory.layouts.intern(&open.layout);
        let open = match Arc::ptr_eq(&layout, &open.layout) {
            true => Arc::clone(open),
            false => Arc::new(Open { layout, ..Open::clone(open) }),
        };
        let opened = guarded(|| SeatMap::open(at, position, command.id, &open));
        Ok(Some(match opened {
            Ok(Ok(mut map)) => {
                map.hand_over_changes(&mut self.journal);
                let outcome = Ok(map.opened());
                let answer = Answer::Decided { outcome, position, layout: None };
                let mut trip = Trip::new(map);
                trip.touched_at_tick = self.tick;
                self.directory.add(id, Slot::Active(Box::new(trip)));
                answer
            }
            Ok(Err(refusal)) => Answer::Decided { outcome: Err(refusal), position, layout: None },
            Err(panicked) => {
                let number = self.directory.add(id, Slot::Fenced("".into(), Recorded::No));
                self.fence(number, &panicked.0);
                Answer::Failed(Failure::Fenced)
            }
        }))
    }

    fn fence(&mut self, number: u32, why: &str) {
        let trip = &self.directory.cells()[number as usize].id;
        error!(shard = %self.id, %trip, why, "trip is fenced after a panic");
        self.directory.fence(number, why);
    }
}
