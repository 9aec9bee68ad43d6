//! Applies committed entries to trips, in log order, on every replica.

use mutants::{Mutant, hook, planted};
use raft::{Committed, MachineFailed};
use tracing::error;

use super::Shard;
use super::admit::{Origin, Response, decided};
use super::deletion::{self, Deleted};
use super::finality::Source;
use super::lookahead::{Lookahead, Upcoming};
use super::progress::Applied;
use crate::collections::prefetch::fetch_to_read;
use crate::ids::{LogPosition, Timestamp, TripId};
use crate::log::entry::{EntryReader, Kind};
use crate::log::outage::GapTotals;
use crate::request::{Answer, Failure, Waiter};
use crate::seat_map::{CommandRef, EntrySettings, OpRef, Refusal, Reply, SeatMap};
use crate::telemetry::spans;
use crate::trips::directory::{Load, Slot};
use crate::trips::trip::{CommandContext, Recorded, Trip, guarded};

/// Values shared by all commands of an entry.
#[derive(Clone, Copy)]
pub(super) struct EntryContext {
    /// The entry's log time.
    pub(super) at: Timestamp,
    pub(super) settings: EntrySettings,
    /// The restored snapshot covers the entry, except in trip records that are older.
    pub(super) is_covered: bool,
    /// This replica has proposed the entry.
    own: bool,
    /// Whether hold tracing is enabled.
    traced: bool,
}

impl EntryContext {
    pub(super) fn command_at(self, position: LogPosition) -> CommandContext {
        CommandContext { at: self.at, position, settings: self.settings }
    }
}

/// The trip that a command addresses.
struct Target<'a> {
    trip: &'a str,
    /// Its number in the directory, if the lookahead found it.
    number: Option<u32>,
}

impl Shard {
    pub(super) fn apply(&mut self, entries: &[Committed]) -> Result<(), MachineFailed> {
        let leadership = self.leadership();
        let follows = leadership.leader.is_some()
            && (!leadership.leads || planted(Mutant::TrustsDelayedEntries));
        for entry in entries {
            self.apply_entry(entry, follows).map_err(|why| {
                let why = format!("shard {}, entry {}: {why}", self.id, entry.index);
                error!(why, "failed to apply log entry");
                MachineFailed(why)
            })?;
        }
        self.publish_feed_end();
        self.publish_position();
        Ok(())
    }

    fn apply_entry(&mut self, entry: &Committed, follows: bool) -> Result<(), String> {
        self.snapshot.throttle.bytes += entry.payload.len();
        let mut reader = EntryReader::new(&entry.payload).map_err(|bad| bad.0.to_owned())?;
        let proposed = self.proposer.sequencer.complete(reader.proposal);
        self.activate_version(reader.version);
        let own = proposed.is_some();
        self.clock.observe(reader.at, follows && !own);
        let is_covered = self.advance(entry.index, &reader);
        if reader.kind == Kind::Audit {
            self.audit_mark(entry.index, reader.proposal);
            return Ok(());
        }
        if let Some(proposed) = &proposed {
            self.proposer.lease_backoff.end();
            let micros = self.clock.micros().saturating_sub(proposed.proposed_at_micros);
            self.answers.metrics.committed(reader.left(), micros);
            self.proposer.scheduler.committed(std::time::Duration::from_micros(micros));
        }
        let at = reader.at;
        hook!(let at = super::planted::expire_by_own_clock(self, at));
        let context = EntryContext {
            at,
            settings: reader.settings,
            is_covered,
            own,
            traced: spans::is_followed(),
        };
        let mut waiters = proposed.unwrap_or_default().waiters.into_iter();
        let mut slot = 0;
        let removed = self.directory.removed.len();
        let history = reader.history;
        let mut discard = reader.discard.take();
        let mut commands = Lookahead::new(reader, at);
        while let Some(Upcoming { trip, number, command, .. }) = commands.next(&self.directory)? {
            let position = history.position(entry.index, slot);
            slot += 1;
            let waiter = waiters.next().flatten();
            fetch_to_read(waiters.as_slice());

            if let Some(discard) = discard.take() {
                let answer = self.apply_discard(context, position, trip, command, *discard);
                if let Some(waiter) = waiter {
                    self.answers.metrics.through_log += 1;
                    self.answers.answer(command.body.kind() as usize, waiter, answer);
                }
                continue;
            }
            // A deletion invalidates the numbers that the lookahead found.
            let number = number.filter(|_| self.directory.removed.len() == removed);
            self.apply_command(context, position, Target { trip, number }, command, waiter)?;
        }
        Ok(())
    }

    /// Applies the parts of an entry that concern the shard. Returns whether a snapshot covers
    /// them.
    fn advance(&mut self, index: u64, entry: &EntryReader<'_>) -> bool {
        let is_covered = index <= self.progress.applied.index;
        self.progress.replayed_index = index;
        if !is_covered {
            self.enter_history(index, entry.history);
            self.progress.applied =
                Applied { index, at: entry.at, gaps: GapTotals::of(&entry.settings) };
            self.proposer.sequencer.outage.applied(entry.at, self.progress.applied.gaps);
            self.changes.apply_group_commands(index, entry);
        }
        let mut spill = self.directory.spill.lock();
        spill.now = entry.settings.retention_time(entry.at);
        spill.is_replaying = is_covered;
        is_covered
    }

    /// Moves the changes of the last command to the feed.
    fn emit_changes(&mut self, context: EntryContext, number: u32) {
        let cell = &self.directory.cells()[number as usize];
        if self.changes.feed.pending() == 0 {
            return;
        }
        if matches!(cell.slot, Slot::Active(_))
            && (!context.is_covered || planted(Mutant::RepeatsFeedOnReplay))
        {
            return self.changes.append(cell.id.as_str(), context.at, context.settings.version);
        }
        self.changes.feed.discard();
    }

    fn apply_command(
        &mut self,
        context: EntryContext,
        position: LogPosition,
        Target { trip, number }: Target<'_>,
        command: &CommandRef<'_>,
        waiter: Option<Waiter>,
    ) -> Result<(), String> {
        let hold = if context.traced { command.new_hold() } else { None };
        if let Some(hold) = hold {
            spans::shard_apply(self.id, position, trip, hold, context.own);
        }
        let wanted = waiter.is_some() || hold.is_some();
        let repeated =
            deletion::replay(&self.directory.spill, context.command_at(position), trip, command)?;
        self.changes.feed.journal.for_trip(trip);
        // The trip may have been opened by this entry, after the lookahead missed it.
        let answer = match number.or_else(|| self.directory.find(trip)) {
            _ if repeated.is_some() => repeated,
            Some(number) => self.apply_to_trip(context, position, number, command, wanted)?,
            // The snapshot has every trip that existed at its index, so this one was deleted by
            // then. Unless replay has deleted it: a salvaged record can be that of an earlier trip.
            None if context.is_covered && !self.directory.has_removed(trip) => None,
            None => {
                self.apply_to_missing_trip(context, position, trip, command)?.map(Response::from)
            }
        };
        if let (Some(hold), Some(Response { answer: answer @ Answer::Decided { .. }, .. })) =
            (hold, &answer)
        {
            spans::seat_map_hold(self.id, hold, context.own, answer.code());
        }
        if let (Some(waiter), Some(answer)) = (waiter, answer) {
            self.answers.metrics.through_log += 1;
            self.answers.answer(
                command.body.kind() as usize,
                waiter,
                answer.for_open(trip, command),
            );
        }
        Ok(())
    }

    /// Applies a command to an existing trip. Returns the outcome only if `wanted`.
    fn apply_to_trip(
        &mut self,
        context: EntryContext,
        position: LogPosition,
        number: u32,
        command: &CommandRef<'_>,
        wanted: bool,
    ) -> Result<Option<Response>, String> {
        let tick = self.upkeep.tick;
        self.audit_before_change(number);
        let trip = match self.directory.activate(number) {
            Ok(Some(trip)) => trip,
            Ok(None) => return Ok(Some(Answer::Failed(Failure::Fenced).into())),
            Err(bad) => return self.apply_to_unreadable(number, position, command, bad),
        };
        trip.touched_at_tick = tick;
        let had = Load::of(trip.map());
        match trip.apply(context.command_at(position), command, &mut self.changes.feed.journal) {
            Ok(None) => Ok(None),
            Ok(Some(outcome)) => {
                if let OpRef::Forget { before } = command.body.op {
                    self.upkeep.eviction.advance_cutoff(before);
                }
                if let Some(deadline) = trip.map().next_deadline() {
                    self.upkeep.expiry.deadlines.register(number, &mut trip.registered, deadline);
                }
                if !trip.watchers.is_empty() {
                    trip.send_to_watchers(&mut self.changes.feed.journal);
                }
                self.answers.metrics.expired_holds +=
                    u64::from(trip.map().swept()) * u64::from(context.own);
                let origin = Origin {
                    position: trip.map().decided_at(),
                    source: if trip.map().was_replayed() { Source::Replay } else { Source::Log },
                };
                let managed = if let Ok(Reply::Managed(receipt)) = outcome {
                    Some((receipt, trip.map().is_removed()))
                } else {
                    None
                };
                let answer = wanted.then(|| decided(trip.map(), origin, command, outcome));
                let stalled = if context.own { trip.map().stalled_parts() } else { &[] }.to_vec();
                let retired = if trip.map().is_removed() { trip.map_mut().retire() } else { None };
                let has = Load::of(trip.map());
                self.directory.load_changed(had, has);
                self.directory.index_new_keys(number);
                self.emit_changes(context, number);
                if !stalled.is_empty() {
                    let trip = &self.directory.cells()[number as usize].id;
                    self.signals.stalled.report(trip, &stalled);
                }
                match managed {
                    Some((receipt, true)) => {
                        let trip = self.directory.cells()[number as usize].id.as_str();
                        let deleted = Deleted { trip, receipt, retired };
                        let context = context.command_at(position);
                        deletion::record(&self.directory.spill, context, command, deleted);
                        self.directory.remove(number);
                    }
                    Some((_, false)) => {
                        self.directory.intern_layout(number);
                        self.directory.index_departures(number);
                        self.directory.track_restore(number);
                    }
                    None => {}
                }
                Ok(answer)
            }
            Err(panicked) => {
                // A local read error must not fence the trip, because other replicas go on.
                self.directory.spill.check()?;
                self.directory.load_changed(had, Load::default());
                self.fence(number, &panicked.0);
                self.emit_changes(context, number);
                Ok(Some(Answer::Failed(Failure::Fenced).into()))
            }
        }
    }

    /// Opens the trip for an `Open` command and refuses any other.
    fn apply_to_missing_trip(
        &mut self,
        context: EntryContext,
        position: LogPosition,
        trip: &str,
        command: &CommandRef<'_>,
    ) -> Result<Option<Answer>, String> {
        let command = &command.to_command();
        let Some((open, _)) = command.body.opens() else {
            let outcome = Err(Refusal::TripNotFound);
            return Ok(Some(Answer::Decided { outcome, position, layout: None }));
        };
        let id = TripId::new(trip).map_err(|e| e.to_string())?;
        let layout = self.directory.layouts.intern(&open.layout);
        let retired =
            deletion::retired_ids(&self.directory.spill, context.command_at(position), trip)?;
        if retired.is_some_and(|ids| ids.is_retried_open(trip, command.id)) {
            return Ok(Some(Answer::Decided {
                outcome: Err(Refusal::IdReused),
                position,
                layout: None,
            }));
        }
        self.audit_before_change(self.directory.next_number());
        let opened = guarded(|| SeatMap::open_by(context.at, position, command));
        Ok(Some(match opened {
            Ok(Ok(mut map)) => {
                map.configure(context.settings);
                if let Some(ids) = retired {
                    map.inherit(ids);
                }
                map.share_layout(layout);
                map.hand_over_changes(&mut self.changes.feed.journal);
                let outcome = Ok(map.opened());
                let answer = Answer::Decided { outcome, position, layout: None };
                let mut trip = Trip::new(map);
                trip.touched_at_tick = self.upkeep.tick;
                let number = self.directory.add(id, Slot::Active(Box::new(trip)));
                self.emit_changes(context, number);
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
