//! One seeded run: the trip, its replica and the reader of its feed.

use std::cell::RefCell;
use std::collections::BTreeSet;
use std::sync::Arc;

use proto::ids::TripId;
use seatgrid_actors::feed::{FeedChange, record_feed};
use seatgrid_actors::seat_map::*;

use super::generate::{calls, layout};
use super::ledger::Ledger;
use crate::bookings::{self, Bookings};
use crate::inventory::Dice;
use crate::promises;
use crate::reference::consumer::Consumer;
use crate::store::Store;
use crate::venue::*;

/// Longer than a trip waits before it looks whether the cluster has been reopened.
const REOPEN_MS: u64 = 10_000;

pub(super) struct World {
    pub(super) venue: Venue,
    pub(super) dice: Dice,
    /// As they are after the last command.
    pub(super) bookings: Bookings,
    pub(super) ledger: Ledger,
    pub(super) seen: RefCell<BTreeSet<&'static str>>,
    pub(super) trace: Vec<(Command, Outcome)>,
    pub(super) settings: EntrySettings,
    store: Arc<Store>,
    consumer: Consumer,
    /// The trip before the last command.
    previous: SeatMap,
    seed: u64,
}

impl Drop for World {
    fn drop(&mut self) {
        if std::thread::panicking() {
            let Some((command, outcome)) = self.trace.last() else { return };
            let mut body = command.body.clone();
            // The state shows the layout more briefly.
            if let Some(Manage::Update(_)) = body.manage() {
                body = edited(&body, |update| update.layout = None);
            }
            let [before, after] = [&self.previous, &self.venue.map].map(bookings::describe);
            println!(
                "seed {}, {:?}\n{before}{body:?}\n{outcome:?}\n{after}",
                self.seed, self.settings
            );
        }
    }
}

impl World {
    pub(super) fn new(seed: u64) -> Self {
        let mut settings = EntrySettings::from(ClusterVersion::LATEST);
        settings.idempotency_window_ms = 24 * HOUR_MS;
        let venue = Venue::new(layout(0).spec().clone(), 1);
        let mut world = Self {
            previous: venue.map.clone(),
            venue,
            dice: Dice::new(seed),
            bookings: Bookings::new(),
            ledger: Ledger::default(),
            seen: RefCell::default(),
            trace: Vec::new(),
            settings,
            store: Arc::default(),
            consumer: Consumer::default(),
            seed,
        };
        world.venue.guards_names = true;
        world.venue.map.spill_to(world.store.clone());
        let route = world.venue.command(update(|update| update.stops = Some(calls("ABCDE"))));
        world.send(&route);
        world
    }

    pub(super) fn note(&self, situation: &'static str, happened: bool) {
        if happened {
            self.seen.borrow_mut().insert(situation);
        }
    }

    pub(super) fn step(&mut self) {
        self.wait();
        let earlier = self.dice.one_in(25).then(|| self.dice.pick(&self.trace)).flatten();
        if let Some((command, first @ Ok(_))) = earlier.filter(|it| it.0.body.is_deduplicated()) {
            let before = self.bookings.clone();
            self.send(&command);
            assert_eq!((&self.trace.last().unwrap().1, &self.bookings), (&first, &before));
            return self.note("retry", true);
        }
        let body = self.next_body();
        let command = self.venue.command(body);
        self.run(&command);
    }

    /// Lets time pass. The trip gets a command only if its own deadline asks for one.
    fn wait(&mut self) {
        let was_closed = self.settings.is_closed;
        self.settings.is_closed =
            if was_closed { !self.dice.one_in(5) } else { self.dice.one_in(40) };
        let is_reopened = was_closed && !self.settings.is_closed;
        // Half of the runs end before the train leaves.
        let longest_ms = if self.seed.is_multiple_of(2) { 5 * 60_000 } else { 60 * 60_000 };
        let pause_ms = if self.dice.one_in(8) { self.dice.below(longest_ms) } else { 0 };
        self.venue.now = self.venue.now.plus_ms(REOPEN_MS + u64::from(pause_ms));

        let lacking = self.lacking();
        if self.venue.map.next_deadline().is_some_and(|deadline| deadline <= self.venue.now) {
            let expire = self.venue.command(CommandBody::Expire);
            self.send(&expire);
        }
        self.check_places();
        let situation = if is_reopened { "seated: after reopening" } else { "seated: by time" };
        self.note(situation, self.lacking() < lacking);

        let expire = self.venue.command(CommandBody::Expire);
        let before = self.bookings.clone();
        self.send(&expire);
        assert_eq!(self.bookings, before, "no deadline has announced this");
    }

    /// The places that the bookings lack, summed over the remaining legs.
    pub(super) fn lacking(&self) -> u32 {
        let departed_stops = self.venue.map.departed_stops(self.venue.now);
        let all = self.bookings.values();
        all.flat_map(|it| it.remaining_legs(departed_stops).map(|leg| it.lacking_on(leg))).sum()
    }

    fn run(&mut self, command: &Command) {
        let before = self.venue.map.clone();
        let old = self.bookings.clone();
        let lacking = self.lacking();
        let predicted = before.check(self.venue.now, command);
        let changes = self.send(command);
        let outcome = self.trace.last().unwrap().1.clone();
        if let Check::Refuse(refusal) = predicted {
            assert_eq!(Err(refusal.code()), outcome.as_ref().map_err(Refusal::code).map(drop));
        }
        promises::assert_step(&before, &command.body, &self.venue.map);
        self.judge(&before, &old, &command.body, &outcome);
        self.check_feed(&old, &changes);
        self.check_places();
        let map = &self.venue.map;
        self.ledger.assert_matches(map, &self.bookings, map.departed_stops(map.clock()));
        self.note_seating(&command.body, self.lacking() < lacking);
        self.note_bookings(&old);
    }

    /// Applies a command to the trip and to a replica that has restarted from its snapshot.
    fn send(&mut self, command: &Command) -> Vec<FeedChange> {
        let mut replica = self.store.restored(&self.venue.map);
        replica.configure(self.settings);
        self.venue.map.configure(self.settings);
        self.previous = self.venue.map.clone();
        let now = self.venue.now;
        let position = self.venue.next_position();
        let apply = |map: &mut SeatMap| crate::search_keys::apply(map, now, position, command);
        let (outcome, changes) =
            record_feed(&TripId::new("T").unwrap(), &mut self.venue.map, apply);
        self.trace.push((command.clone(), outcome.clone()));

        let map = &self.venue.map;
        invariants::check(map).unwrap();
        let logged = codec::encode_command(command, codec::Layouts::Inline);
        let logged = codec::decode_command(&logged, &|_| None).unwrap();
        assert_eq!(
            (replica.apply(now, position, &logged), replica.digest()),
            (outcome, map.digest())
        );
        changes.iter().for_each(|change| self.consumer.apply(change));
        self.consumer.assert_equals(map);
        self.bookings = bookings::of(map);
        self.ledger.follow(map, &self.bookings);
        changes
    }

    fn check_places(&self) {
        if !self.settings.is_closed {
            let allowed = |id, sold: &str| self.ledger.allowed(id, sold);
            promises::assert_no_usable_place(&self.venue.map, self.venue.now, &allowed);
        }
    }
}
