//! One seeded run: the trip, and what the model knows about its exchanges and pauses.

use std::cell::RefCell;
use std::collections::{BTreeMap, BTreeSet};

use proto::ids::{HoldId, Timestamp};
use seatgrid_actors::seat_map::*;

use crate::bookings::{self, Bookings};
use crate::disruption::{calls, layout};
use crate::inventory::Dice;
use crate::promises;
use crate::reference::restore_rig::Rig;
use crate::venue::commands::*;

/// A run stays within the idempotency window, so that every command can be retried.
const LAST_JUMP_MS: u64 = 45 * 60_000;

/// How far the coordinator has taken a part.
#[derive(Clone, Copy, Debug, PartialEq)]
pub(super) enum Stage {
    /// It can also have expired, or have been released by another command.
    Held,
    Pinned,
    Committed,
    Confirmed,
    Aborted,
}

#[derive(Clone, Debug)]
pub(super) struct ExchangePart {
    pub(super) stage: Stage,
    pub(super) form: PartForm,
    pub(super) old: Vec<OldBooking>,
    pub(super) takes_block: bool,
}

#[derive(Clone, Debug)]
pub(super) struct OldBooking {
    pub(super) id: HoldId,
    /// As they were at the hold.
    pub(super) revision: u64,
    pub(super) size: u32,
    /// How many of its party remain after the confirm.
    pub(super) left: u32,
}

impl ExchangePart {
    pub(super) fn is_pinned(&self) -> bool {
        matches!(self.stage, Stage::Pinned | Stage::Committed)
    }
}

/// The trip at one moment.
pub(super) struct Before {
    pub(super) map: SeatMap,
    pub(super) bookings: Bookings,
}

pub(super) struct World {
    pub(super) rig: Rig,
    pub(super) dice: Dice,
    /// As they are after the last command.
    pub(super) bookings: Bookings,
    pub(super) parts: BTreeMap<HoldId, ExchangePart>,
    /// The most passengers that each replaced booking may ever have again.
    pub(super) replaced: BTreeMap<HoldId, u32>,
    /// When the pause of each owner ends.
    pub(super) pauses: BTreeMap<u64, Timestamp>,
    /// The options of the next command, if it holds a part. A command does not show them.
    pub(super) part_options: Option<HoldOptions>,
    pub(super) backup: SeatMap,
    /// The commands that have succeeded since the trip was opened.
    pub(super) accepted: Vec<(Command, Outcome)>,
    pub(super) seen: RefCell<BTreeSet<&'static str>>,
    seed: u64,
}

impl Drop for World {
    fn drop(&mut self) {
        if std::thread::panicking() {
            println!("seed {}, {:?}", self.seed, self.parts);
        }
    }
}

pub(super) fn code(outcome: &Outcome) -> &'static str {
    outcome.as_ref().map_or_else(Refusal::code, |_| "OK")
}

/// The live records of unconfirmed exchanges, with the segments of those that share places.
pub(super) fn unconfirmed(map: &SeatMap) -> Vec<HoldDetails<'_>> {
    let mut records = map.list_holds(&HoldFilter::default(), usize::MAX);
    records.retain(|it| it.options.exchange.is_some() && it.hold.state.can_expire());
    records
}

impl World {
    pub(super) fn new(seed: u64) -> Self {
        let mut rules = Rules::default();
        if seed.is_multiple_of(3) {
            rules.max_seats_per_buyer = 5;
        }
        let open = Open { title: "T".into(), stops: calls("ABCDE"), layout: layout(0), rules };
        let mut rig = Rig::new(open, Timestamp::default());
        rig.ok(class("saver", 3, |_| ()));
        Self {
            backup: rig.backup(),
            rig,
            dice: Dice::new(seed),
            bookings: Bookings::new(),
            parts: BTreeMap::new(),
            replaced: BTreeMap::new(),
            pauses: BTreeMap::new(),
            part_options: None,
            accepted: Vec::new(),
            seen: RefCell::default(),
            seed,
        }
    }

    pub(super) fn note(&self, situation: &'static str, happened: bool) {
        if happened {
            self.seen.borrow_mut().insert(situation);
        }
    }

    pub(super) fn is_paused(&self) -> bool {
        self.pauses.values().any(|&until| until > self.rig.now)
    }

    pub(super) fn has_pinned_part(&self) -> bool {
        self.parts.values().any(ExchangePart::is_pinned)
    }

    pub(super) fn step(&mut self) {
        self.wait();
        let is_cancelled = self.rig.map().is_cancelled();
        match self.dice.below(100) {
            0..4 => self.retry(),
            4..7 if !is_cancelled => self.backup = self.rig.backup(),
            7..9 => self.restore(),
            9..20 if is_cancelled => self.restore(),
            _ => {
                let body = self.next_body();
                let command = self.rig.command(as_seen(self.rig.map(), body));
                self.run(&command);
            }
        }
    }

    /// Lets time pass, and expires what is due.
    fn wait(&mut self) {
        let jumps = self.dice.one_in(12) && self.rig.now.as_unix_ms() < LAST_JUMP_MS;
        let ms = self.dice.below(if jumps { 120_000 } else { 2_000 });
        self.rig.now = self.rig.now.plus_ms(ms.into());
        if self.rig.map().next_deadline().is_some_and(|deadline| deadline <= self.rig.now) {
            self.rig.ok(CommandBody::Expire);
            self.check_state();
        }
    }

    fn retry(&mut self) {
        let Some((command, first)) = self.dice.pick(&self.accepted) else { return };
        let version = self.rig.map().version();
        assert_eq!(self.rig.send(&command), first, "{command:?}");
        assert_eq!(self.rig.map().version(), version, "{command:?}");
        self.note("retry", true);
    }

    fn run(&mut self, command: &Command) {
        let before = Before { map: self.rig.map().clone(), bookings: self.bookings.clone() };
        let _report = bookings::Report { before: &before.map, command };
        let predicted = before.map.check(self.rig.now, command);
        let outcome = self.rig.send(command);
        if let Check::Refuse(refusal) = predicted {
            assert_eq!(refusal.code(), code(&outcome));
        }
        self.bookings = bookings::of(self.rig.map());
        self.judge(&before, &command.body, &outcome);
        self.check_state();
        if outcome.is_ok() && command.body.is_deduplicated() {
            self.accepted.push((command.clone(), outcome));
        }
    }

    /// What holds between any two commands.
    pub(super) fn check_state(&mut self) {
        let map = self.rig.map();
        self.bookings = bookings::of(map);
        let size = |id: &HoldId| self.bookings.get(id).map_or(0, |booking| booking.size);
        for (id, &left) in &self.replaced {
            assert!(size(id) <= left, "{id} has got replaced places back");
        }
        let records = unconfirmed(map);
        for (id, part) in &self.parts {
            let state = map.view().hold(*id).map(|hold| hold.state);
            let has_records =
                records.iter().any(|it| it.options.split_of().unwrap_or(it.hold.id) == *id);
            match part.stage {
                Stage::Held if state.is_some_and(HoldState::can_expire) => {}
                Stage::Held | Stage::Aborted => {
                    assert!(!has_records && state != Some(HoldState::Sold), "{id}")
                }
                Stage::Pinned | Stage::Committed => {
                    assert_eq!(state, Some(HoldState::Paying), "{id}");
                    assert!(part.old.iter().all(|old| size(&old.id) == old.size), "{id}");
                }
                Stage::Confirmed => assert!(!has_records, "{id}"),
            }
        }
        promises::assert_no_usable_place(map, self.rig.now, &|_, _| Vec::new());
    }
}
