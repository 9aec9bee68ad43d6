//! Restores a trip after random sales, updates and deletions, with crashes and repeated steps.
//!
//! The model reads neither the feed nor the ledger. It compares the trip before and after each
//! command, and so knows which bookings the trip still owes to whom.

use std::collections::{BTreeMap, BTreeSet};

use proptest::prelude::*;
use proto::ids::{BuyerId, Fence, HoldId, Timestamp};
use seatgrid_actors::seat_map::restore::*;
use seatgrid_actors::seat_map::*;

use super::commands::{START_MS, Setting, Step};
use super::manage_commands::{after_departure, options_of};
use super::plans::{vary, vary_progress};
use super::restore_events::{Event, train};
use super::restore_rig::{Rig, preferring};
use crate::venue::commands::{as_seen, confirm, with};
use crate::{bookings, promises};

/// The steps whose changes a second, incomplete feed lacks.
const GAP: std::ops::Range<usize> = 8..16;

/// When things happen, by the index of a step.
#[derive(Clone, Debug)]
pub(crate) struct Story {
    backup_at: usize,
    delete_at: usize,
    /// The steps from here on run between those of the restore.
    restore_at: usize,
    reopens: bool,
    prefers_later: bool,
    /// Whether the trip has arrived when it is opened, so that updates unseat its records.
    has_arrived: bool,
    /// How many of its commands each interrupted run applies.
    crashes: Vec<usize>,
}

pub(crate) fn story() -> impl Strategy<Value = Story> {
    let crashes = prop::collection::vec(0..4_usize, 0..3);
    (0..15_usize, 5..50_usize, 10..40_usize, any::<[bool; 3]>(), crashes).prop_map(
        |(backup_at, delete_at, restore_at, [reopens, prefers_later, has_arrived], crashes)| {
            Story { backup_at, delete_at, restore_at, reopens, prefers_later, has_arrived, crashes }
        },
    )
}

/// A booking as its buyer knows it.
#[derive(Clone, Debug, PartialEq)]
struct Booking {
    buyer: BuyerId,
    is_transferred: bool,
    count: u32,
    options: HoldOptions,
}

/// A command of the seat map's general strategy with random bits, or one that disrupts a train.
enum Action<'a> {
    Step(&'a Step, u64),
    Event(&'a Event),
}

struct World {
    rig: Rig,
    sent: Vec<Command>,
    /// The bookings that a command for the whole trip has ended since the backup.
    revoked: BTreeMap<HoldId, Booking>,
    /// Those of them that had a ride when they ended.
    revoked_rides: BTreeSet<HoldId>,
    /// The bookings just before the first such command, until a buyer acts after it.
    undisturbed: Option<bookings::Bookings>,
    is_disrupted: bool,
}

pub(crate) fn run(setting: &Setting, steps: &[(Step, u64)], story: &Story) {
    let mut open = setting.open();
    for stop in open.stops.iter_mut().filter(|_| !story.has_arrived) {
        stop.departs_at = stop.departs_at.map(|at| at.plus_ms(2 * START_MS));
    }
    play(&open, &Vec::from_iter(steps.iter().map(|(step, bits)| Action::Step(step, *bits))), story);
}

pub(crate) fn run_disruptions(events: &[Event], story: &Story) {
    // The train is filled first, so that the backup can have displaced bookings.
    let story = Story { backup_at: 2 * story.backup_at, ..story.clone() };
    play(&train(), &Vec::from_iter(events.iter().map(Action::Event)), &story);
}

fn play(open: &Open, steps: &[Action<'_>], story: &Story) {
    let rig = Rig::new(open.clone(), Timestamp::from_unix_ms(START_MS));
    let mut world = World {
        rig,
        sent: Default::default(),
        revoked: Default::default(),
        revoked_rides: Default::default(),
        undisturbed: None,
        is_disrupted: false,
    };
    let (before, during) = steps.split_at(story.restore_at.min(steps.len()));
    let mut backup = world.rig.backup();
    for (index, step) in before.iter().enumerate() {
        if index == story.backup_at && world.rig.map.is_some() {
            backup = world.rig.backup();
            world.revoked = Default::default();
            world.revoked_rides = Default::default();
            world.undisturbed = Default::default();
            world.is_disrupted = Default::default();
        }
        world.rig.is_dropping = GAP.contains(&index);
        if index == story.delete_at {
            world.rig.is_damaged = index % 3 == 0;
            world.send(Manage::Delete { archive: index % 2 == 0, force: true }.into());
            world.rig.is_damaged = false;
        }
        if world.rig.map.is_none() && story.reopens {
            world.rig.ok(CommandBody::Open(open.clone().into()));
        }
        match *step {
            Action::Step(step, bits) => world.step(step, bits),
            Action::Event(event) => world.disrupt(event),
        }
    }
    if world.rig.map.as_ref().is_some_and(SeatMap::is_cancelled) {
        world.send(Manage::Delete { archive: false, force: true }.into());
    }
    if !backup.is_cancelled() {
        world.check_plan_across_gap(&backup);
        world.restore(&backup, during, story);
    }
}

impl World {
    fn disrupt(&mut self, event: &Event) {
        let Some(body) = self.rig.map.as_ref().map(|map| event.body(map)) else { return };
        let command = self.rig.command(body);
        if let Ok(Reply::Held(grant)) = self.apply(&command) {
            event.checkout(grant.hold).into_iter().for_each(|body| self.send(body));
        }
    }

    fn step(&mut self, step: &Step, bits: u64) {
        let Some(map) = &self.rig.map else { return };
        let mut command = step.command(self.rig.index + 1, map, &self.sent, ClusterVersion::V6);
        let is_new = self.sent.iter().all(|earlier| earlier.id != command.id);
        match &mut command.body {
            CommandBody::Manage(manage) if is_new => {
                if let Manage::Update(update) = &mut **manage {
                    update.displace = bits & 8 == 8;
                    update.force = !update.displace;
                    if bits & 1 == 0 {
                        vary(update, map.layout(), bits >> 8);
                        vary_progress(update, bits >> 56);
                    }
                }
            }
            best @ CommandBody::HoldBest(_) if is_new => {
                *best = with(best.clone(), |options| {
                    options.split_seats = true;
                    options.after_departure = true;
                });
            }
            // A trip that has arrived must get records too.
            other if is_new => {
                let options = after_departure(options_of(other));
                if let Ok(hold) = other.base().clone().with_options(options) {
                    *other = hold.with_conditions(other.conditions().clone()).unwrap();
                }
            }
            _ => {}
        }
        if is_new {
            command.body = as_seen(map, command.body);
        }
        self.rig.now = self.rig.now.plus_ms(step.after_ms % 3_000);
        let outcome = self.apply(&command);
        self.sent.push(command);
        if let (Ok(Reply::Held(grant)), 1..) = (outcome, bits >> 1 & 3) {
            self.send(confirm(grant.hold));
        }
    }

    fn send(&mut self, body: CommandBody) {
        let command = self.rig.command(body);
        drop(self.apply(&command));
    }

    fn apply(&mut self, command: &Command) -> Outcome {
        use Manage::{CancelTrip, CancelTripIf, CancelTripWith, Delete, Update};
        let before = self.bookings();
        let places = self.sold();
        let outcome = self.rig.send(command);
        let after = self.bookings();
        let manage = command.body.manage();
        if matches!(
            manage,
            Some(Update(_) | Delete { .. } | CancelTrip | CancelTripIf(_) | CancelTripWith(_))
        ) {
            let ended = places.iter().filter(|(id, _)| !after.contains_key(id));
            self.revoked_rides.extend(ended.filter(|(_, it)| it.ride.is_some()).map(|(id, _)| id));
            if !std::mem::replace(&mut self.is_disrupted, true) {
                self.undisturbed = Some(places);
            }
            self.revoked.extend(before.into_iter().filter(|(id, _)| !after.contains_key(id)));
        } else if outcome.is_ok() {
            self.undisturbed = None;
        }
        outcome
    }

    fn sold(&self) -> bookings::Bookings {
        let mut live = self.rig.map.as_ref().map(bookings::of).unwrap_or_default();
        live.retain(|_, booking| booking.state == HoldState::Sold);
        live
    }

    /// Whether each booking lacks a place on a remaining leg.
    fn displaced(&self) -> BTreeMap<HoldId, bool> {
        let is_displaced = |(id, booking): (HoldId, bookings::Booking)| {
            let departed_stops = promises::departed_stops(self.rig.map(), self.rig.now);
            (id, booking.ride.is_some_and(|ride| ride.is_displaced_after(departed_stops)))
        };
        self.sold().into_iter().map(is_displaced).collect()
    }

    fn bookings(&self) -> BTreeMap<HoldId, Booking> {
        let booking = |(id, one): (HoldId, bookings::Booking)| {
            let own = self.rig.map().view().hold_options(id);
            let mut options = HoldOptions::default();
            options.channel = own.channel.clone();
            options.entitlements = own.entitlements;
            let is_transferred = self.rig.map().is_transferred(id);
            (id, Booking { buyer: one.buyer, is_transferred, count: one.size, options })
        };
        self.sold().into_iter().map(booking).collect()
    }

    /// Planning has tried the steps on a copy. Each booking of the backup is live or listed.
    fn check_plan_across_gap(&self, backup: &SeatMap) {
        let plan = self.rig.plan_across_gap(backup);
        assert!(plan.leaves_frozen && plan.notes.iter().any(|note| note.is_loss));
        let live = self.sold();
        for (id, was) in bookings::of(backup).iter().filter(|(_, it)| it.state == HoldState::Sold) {
            let is_listed = plan.items.iter().any(|item| item.id == *id);
            assert!(is_listed || live.contains_key(id), "{was:?}");
        }
    }

    fn restore(&mut self, backup: &SeatMap, during: &[Action<'_>], story: &Story) {
        let choices = preferring(if story.prefers_later { Prefer::Later } else { Prefer::Earlier });
        let mut during = during.iter();
        let mut losses = BTreeSet::new();
        let mut delayed = Vec::<Command>::new();
        let was_displaced = self.displaced();
        let first_plan = self.rig.plan_with_mapping(backup, &choices);
        for limit in story.crashes.iter().copied().chain([usize::MAX; 20]) {
            let (plan, steps) = self.rig.begin(backup, &choices);
            let status = self.rig.map.as_ref().and_then(SeatMap::restore_status);
            assert!(status.is_none_or(|it| it.plan_id == 0) || plan.only_returns(), "{plan:?}");
            losses.extend(plan.items.iter().filter(|item| item.is_loss).map(|item| item.id));
            // A split booking whose segments were joined ends, and returns in the next step.
            let returning = plan.items.iter().filter(|item| item.action == ItemAction::Returns);
            let announced = returning.map(|item| item.id).chain(losses.iter().copied()).collect();
            let mut applied = 0;
            for step in steps.iter().take(limit) {
                if !self.apply_step(step, &announced) {
                    break;
                }
                applied += 1;
                delayed.push(step.clone());
                self.repeat(&delayed);
                if applied < steps.len() {
                    during.next().into_iter().for_each(|step| self.interfere(step));
                }
            }
            if applied == steps.len() {
                for (id, _) in self.displaced().into_iter().filter(|(_, is)| *is) {
                    assert!(was_displaced.get(&id) != Some(&false) || losses.contains(&id), "{id}");
                }
                return self.check_result(backup, &choices, &first_plan, &losses);
            }
        }
        panic!("the restore does not finish");
    }

    /// Returns false if the step has become outdated.
    fn apply_step(&mut self, step: &Command, announced: &BTreeSet<HoldId>) -> bool {
        let before = self.bookings();
        let had = self.sold();
        let floor = self.rig.map.as_ref().map(SeatMap::position);
        if let Err(refusal) = self.rig.send(step) {
            assert_eq!((refusal.code(), self.bookings()), ("VERSION_MISMATCH", before));
            return false;
        }
        let mut after = self.bookings();
        let sold = self.sold();
        for (id, booking) in before {
            match after.remove(&id) {
                Some(kept) => assert_eq!(kept, booking),
                None => {
                    assert!(announced.contains(&id), "{id} has ended unannounced");
                    assert_eq!(had[&id].ride, None, "{id} has ended instead of being displaced");
                    self.revoked.insert(id, booking);
                }
            }
        }
        for (id, returned) in after {
            assert_eq!(self.revoked.remove(&id), Some(returned), "{id}");
            self.revoked_rides.remove(&id);
            assert!(Some(sold[&id].fence) > floor.map(Fence::from));
        }
        true
    }

    /// Delayed copies of this run's and of earlier runs' steps change nothing.
    fn repeat(&mut self, steps: &[Command]) {
        for step in [&steps[0], &steps[steps.len() - 1]] {
            let version = self.rig.map().version();
            drop(self.rig.send(step));
            assert_eq!(self.rig.map().version(), version);
        }
    }

    /// No command takes a place or resumes the sale while the restore runs.
    fn interfere(&mut self, action: &Action<'_>) {
        let map = self.rig.map();
        let before = bookings::of(map);
        let had_blocks = blocks(map);
        let (command, after_ms) = match *action {
            Action::Step(step, _) => {
                let command = step.command(self.rig.index + 1, map, &self.sent, ClusterVersion::V6);
                (command, step.after_ms % 30_000)
            }
            Action::Event(event) => {
                let body = event.body(map);
                (self.rig.command(body), 0)
            }
        };
        if matches!(command.body.manage(), Some(Manage::Delete { .. })) {
            return;
        }
        self.rig.now = self.rig.now.plus_ms(after_ms);
        if self.rig.send(&command).is_ok() {
            self.undisturbed = None;
        }
        let map = self.rig.map();
        assert!(map.view().is_frozen());
        assert_eq!(blocks(map), had_blocks);
        for (id, is) in bookings::of(map) {
            assert!((0..map.trip().leg_count()).all(|leg| has_all_on(&before[&id], &is, leg)));
        }
    }

    fn check_result(
        &self,
        backup: &SeatMap,
        choices: &Choices,
        first_plan: &RestorePlan,
        losses: &BTreeSet<HoldId>,
    ) {
        let map = self.rig.map();
        assert_eq!((map.trip(), map.policy()), (backup.trip(), backup.policy()));
        assert!(map.channels().map(|it| it.0).eq(backup.channels().map(|it| it.0)));
        let status = map.restore_status().unwrap();
        assert!(!status.running && status.source_incarnation == backup.opened_at().packed());
        for id in self.revoked.keys() {
            assert!(losses.contains(id), "{id} is missing, and no plan has listed it");
            let lacked_room = first_plan.items.iter().any(|it| it.id == *id && it.is_conflict);
            assert!(!lacked_room || !self.revoked_rides.contains(id), "{id} could be displaced");
        }
        promises::assert_no_usable_place(map, map.clock(), &|_, _| Vec::new());
        let sold = self.sold();
        for (id, was) in self.undisturbed.iter().flatten() {
            // The backup has no places for an unseated booking. If a correction has reopened its
            // ride, it gets any, or the plan lists that it finds none.
            let was_unseated = backup.hold_details(*id).is_some_and(|it| it.options.is_unseated());
            let is_listed = first_plan
                .items
                .iter()
                .any(|it| it.id == *id && (it.is_conflict || was_unseated && it.is_loss));
            let is = sold.get(id);
            // One that was displaced can get the places of the holds that do not return.
            let is_same = is.is_some_and(|is| {
                let has_places = (0..map.trip().leg_count()).all(|leg| has_all_on(is, was, leg));
                let has_ride = is.legs == was.legs || (was_unseated && is_past_ride(map, is, was));
                has_ride && is.size == was.size && (has_places || was_unseated)
            });
            assert!(is_listed || is_same, "{was:?} is now {is:?}");
        }
        let again = self.rig.plan_with_mapping(backup, choices);
        assert!(again.only_returns(), "{:?}", again.items);
        if !first_plan.items.iter().any(|item| item.is_conflict) {
            assert!(again.is_empty(), "{:?}", again.items);
        }
    }
}

/// A ride that was over when it lost its last leg does not get legs again. It still names its
/// stops.
fn is_past_ride(map: &SeatMap, is: &bookings::Booking, was: &bookings::Booking) -> bool {
    let Some((ride, legs)) = is.ride.as_ref().zip(was.legs) else { return false };
    let stops = [legs.from(), legs.to()].map(|it| &*map.trip().stops[usize::from(it)].name);
    // The route without its last stop could record only that the ride had begun.
    let was_over = was.ride.is_none() && was.segments.is_empty();
    let has_begun = legs.from() < map.departed_stops(map.clock());
    was_over && has_begun && is.legs.is_none() && [ride.from_stop(), ride.to_stop()] == stops
}

/// Whether a booking has all the places on a leg that it has in another state.
fn has_all_on(booking: &bookings::Booking, other: &bookings::Booking, leg: u16) -> bool {
    other.places_on(leg).all(|places| {
        match *places {
        Places::Seats(ref seats) => {
            seats.iter().all(|seat| booking.places_on(leg).any(|own| own.seats().contains(seat)))
        }
        Places::Quantity { zone, count } => booking.places_on(leg).any(|own| {
            matches!(*own, Places::Quantity { zone: is, count: has } if is == zone && has >= count)
        }),
    }
    })
}

fn blocks(map: &SeatMap) -> Vec<HoldView> {
    map.view().live().into_iter().filter(|it| it.state == HoldState::Blocked).collect()
}

#[test]
fn an_update_of_a_trip_that_was_reopened_within_a_gap_is_not_followed() {
    let story = Story {
        backup_at: 2,
        delete_at: 11,
        restore_at: 21,
        reopens: true,
        prefers_later: false,
        has_arrived: true,
        crashes: vec![3, 3],
    };
    run_disruptions(&super::restore_events::block_after_reopening(), &story);
}
