//! Loading bookings that were sold elsewhere, or before a restore.

use proto::ids::{Fence, HoldId, Timestamp};
use seatgrid_actors::seat_map::*;

use super::stops::between;
use super::trip::Trip;
use crate::layouts::rows;
use crate::venue::commands::*;

/// A seat and standing places.
const PLACES: [&str; 2] = ["A", "10"];

fn open() -> Trip {
    let mut trip = Trip::new(rows(["A B C D"]));
    trip.settings.version = gate::LOADED_BOOKINGS;
    trip
}

fn segment(seats: &str, span: Span) -> LoadSegment {
    LoadSegment::new(seats.split_whitespace().map(String::from).collect(), span)
}

/// Ann's booking for the whole trip, unless `set` changes that.
fn load_with(places: &str, set: impl FnOnce(&mut Load)) -> CommandBody {
    let mut load = Load::default();
    load.buyer = "ann".into();
    if let Ok(quantity) = places.parse() {
        load.zone = "floor".into();
        load.quantity = quantity;
        load.segments = vec![segment("", Span::Whole)];
    } else {
        load.segments = vec![segment(places, Span::Whole)];
    }
    set(&mut load);
    Manage::Load(Box::new(load)).into()
}

pub(super) fn load(places: &str) -> CommandBody {
    load_with(places, |_| ())
}

fn load_on(seats: &str, from: u16, to: u16) -> CommandBody {
    load_with(seats, |load| load.segments = vec![segment(seats, Span::Legs(legs(from, to)))])
}

fn load_between(seats: &str, from: &str, to: &str) -> CommandBody {
    load_with(seats, |load| {
        load.conditions.from_stop = from.into();
        load.conditions.to_stop = to.into();
    })
}

/// A ride with a seat change at the second stop.
fn load_split(first: &str, second: &str) -> CommandBody {
    let segments = [(first, legs(0, 1)), (second, legs(1, 2))];
    let segments = segments.map(|(seats, legs)| segment(seats, Span::Legs(legs)));
    load_with(first, |load| load.segments = segments.to_vec())
}

impl Trip {
    /// Sends a load under the given id, and returns the booking's fence.
    fn load_as(&mut self, id: HoldId, body: CommandBody) -> Result<Fence, Refusal> {
        let reply = self.send(&Command { id: id.into(), body })?;
        let Reply::Managed(receipt) = reply else { panic!("no receipt") };
        Ok(Fence::new(receipt.fence))
    }
}

/// The commands whose encodings are pinned, and a trip whose waitlist is paused.
pub(super) fn fixture() -> (Trip, Vec<(&'static str, Command)>) {
    let mut trip = open();
    trip.settings.is_closed = true;
    trip.ok(join(1, |_| ()));
    // The trip has been restored from its snapshot, which has no settings.
    trip.map.configure(trip.settings);
    let names = trip.map.names_id().unwrap();
    let described = load_with("A", |load| {
        load.options.reference = "order".into();
        load.options.channel = "agent".into();
        load.options.fare_class = "saver".into();
        load.options.entitlements = Attributes::WOMEN_ONLY.bits();
        load.conditions.from_stop = "A".into();
        load.conditions.to_stop = "B".into();
        load.conditions.if_names = names;
    });
    let commands =
        [("load", described), ("load-standing", load("2")), ("load-split", load_split("B", "C"))];
    let commands = commands.map(|(name, body)| (name, trip.command(body))).to_vec();
    commands.iter().for_each(|(_, command)| drop(trip.send(command).unwrap()));
    (trip, commands)
}

#[test]
fn a_new_booking_has_the_given_id_buyer_and_reference() {
    for places in PLACES {
        let mut trip = open();
        let body = load_with(places, |load| load.options.reference = "order".into());
        let fence = trip.load_as(id(500), body).unwrap();
        assert_eq!(trip.changes, [ChangeKind::Held, ChangeKind::Confirmed]);
        let booking = trip.get(id(500));
        assert_eq!((booking.state, booking.fence), (HoldState::Sold, fence));
        assert_eq!((booking.buyer, booking.legs), (buyer("ann"), legs(0, 2)));
        assert_eq!(trip.places(id(500)), places);
        assert_eq!(trip.map.hold_details(id(500)).unwrap().options.reference, "order");
        assert_eq!(trip.map.next_deadline(), None);
    }
}

#[test]
fn no_sale_rule_applies() {
    let at = |ms| Some(Timestamp::from_unix_ms(ms));
    for (rule, code) in [
        (rules(|rules, _| rules.sale_opens_at = at(HOUR_MS)), "SALE_NOT_OPEN"),
        (rules(|rules, _| rules.sale_closes_at = at(1)), "SALE_CLOSED"),
        (CommandBody::Freeze, "TRIP_FROZEN"),
        (CommandBody::CloseSales, "SALE_CLOSED"),
        (rules(|rules, _| rules.max_seats_per_hold = 1), "MAX_PER_HOLD_EXCEEDED"),
        (rules(|rules, _| rules.max_seats_per_buyer = 1), "MAX_PER_BUYER_EXCEEDED"),
        (channel("B"), "WRONG_CHANNEL"),
        (channel("main=4"), "INSUFFICIENT_STOCK"),
    ] {
        let mut trip = open();
        trip.ok(rule);
        trip.now_ms = 1;
        trip.refuses(hold("B C"), code);
        let booking = trip.ok(load("B C"));
        assert_eq!(trip.get(booking).state, HoldState::Sold, "{code}");
    }
}

#[test]
fn selection_rules_and_class_limits_do_not_apply() {
    let mut trip = open();
    trip.ok(selection_rules());
    trip.ok(load("A"));
    assert!(trip.run(hold("C")).is_err(), "it leaves a single gap");
    trip.ok(load("C"));

    let mut trip = open();
    trip.ok(class("saver", 1, |_| ()));
    assert!(trip.run(in_class("saver", hold("A B"))).is_err());
    trip.ok(load_with("A B", |load| load.options.fare_class = "saver".into()));
    assert!(trip.run(in_class("saver", hold("C"))).is_err(), "the booking counts for its class");
}

#[test]
fn it_never_takes_a_held_sold_or_blocked_place() {
    let takers: [fn(&mut Trip, &str) -> HoldId; 3] = [
        |trip, places| trip.ok(hold(places)),
        |trip, places| trip.book(hold(places)),
        |trip, places| trip.ok(block(places)),
    ];
    for take in takers {
        let mut trip = open();
        let owners = ["B", "8"].map(|places| take(&mut trip, places));
        let before = owners.map(|owner| trip.get(owner));
        trip.refuses(load("A B"), "SEAT_TAKEN");
        trip.refuses(load_on("B", 1, 2), "SEAT_TAKEN");
        trip.refuses(load("3"), "INSUFFICIENT_STOCK");
        assert_eq!(trip.map.view().live().len(), 2);
        trip.ok(load("A"));
        trip.ok(load("2"));
        assert_eq!(owners.map(|owner| trip.get(owner)), before);
    }
}

#[test]
fn the_places_and_legs_must_exist() {
    let mut trip = open();
    trip.refuses(load("Z"), "UNKNOWN_SEAT");
    trip.refuses(load_on("A", 1, 3), "INVALID_LEGS");
    trip.refuses(load("11"), "INSUFFICIENT_STOCK");
    for zone in ["main", "roof"] {
        assert!(trip.run(load_with("1", |load| load.zone = zone.into())).is_err(), "{zone}");
    }
    assert!(trip.map.view().live().is_empty());
}

#[test]
fn a_live_hold_is_confirmed_under_its_fence() {
    for places in PLACES {
        let mut trip = open();
        let held = trip.ok(hold(places));
        let fence = trip.get(held).fence;
        assert_eq!(trip.load_as(held, load(places)), Ok(fence));
        assert_eq!(trip.changes, [ChangeKind::Confirmed]);
        assert_eq!(trip.get(held).state, HoldState::Sold);
    }
}

#[test]
fn an_expired_hold_is_confirmed_only_if_its_places_are_free() {
    for (places, code) in PLACES.into_iter().zip(["SEAT_TAKEN", "INSUFFICIENT_STOCK"]) {
        let mut trip = open();
        let late = trip.ok(hold_for("ann", places, Span::Whole, 1_000));
        let old_fence = trip.get(late).fence;
        trip.now_ms = 2_000;
        let rival = trip.ok(hold_for("bob", places, Span::Whole, 0));
        assert_eq!(trip.load_as(late, load(places)).unwrap_err().code(), code);
        trip.ok(release(rival));
        let fence = trip.load_as(late, load(places)).unwrap();
        assert!(fence > old_fence);
        assert_eq!((trip.get(late).state, trip.get(late).fence), (HoldState::Sold, fence));
    }
}

#[test]
fn a_second_run_changes_nothing() {
    for places in PLACES {
        let mut trip = open();
        let fence = trip.load_as(id(500), load(places)).unwrap();
        let version = trip.map.version();
        assert_eq!(trip.load_as(id(500), load(places)), Err(Refusal::HoldConfirmed { fence }));
        let without_buyer = load_with(places, |load| load.buyer.clear());
        assert_eq!(trip.load_as(id(500), without_buyer), Err(Refusal::HoldConfirmed { fence }));
        assert_eq!(trip.map.version(), version);
    }
}

#[test]
fn a_late_copy_does_not_undo_a_cancel_or_a_release() {
    let mut trip = open();
    let cancelled = trip.ok(load("A"));
    trip.ok(cancel(cancelled, ""));
    let released = trip.ok(hold("B"));
    trip.ok(release(released));
    // The second round finds the records outside memory.
    for _ in 0..2 {
        assert_eq!(trip.load_as(cancelled, load("A")), Err(Refusal::HoldCancelled));
        assert_eq!(trip.load_as(released, load("B")), Err(Refusal::HoldReleased));
        trip.spill();
    }
    assert!(trip.map.view().live().is_empty());
}

#[test]
fn an_id_that_means_something_else_is_refused() {
    let mut trip = open();
    let held = trip.ok(hold("A"));
    let blocked = trip.ok(block("B"));
    let other_command = trip.ok(CommandBody::Freeze);
    let opening = id(1);
    for (id, body) in [
        (held, load("C")),
        (held, load("A C")),
        (held, load_on("A", 0, 1)),
        (held, load_with("A", |load| load.buyer = "bob".into())),
        (blocked, load("B")),
        (other_command, load("C")),
        (opening, load("C")),
    ] {
        assert_eq!(trip.load_as(id, body.clone()), Err(Refusal::IdReused), "{body:?}");
    }
    assert_eq!(trip.get(held).state, HoldState::Held);
}

#[test]
fn a_split_booking_gets_all_its_segments_or_none() {
    let mut trip = open();
    let rival = trip.ok(hold_on("B", 1, 2));
    let [first, second] = [id(500), derived_id::of_segment(id(500), 1)];
    assert_eq!(trip.load_as(first, load_split("A", "B")).unwrap_err().code(), "SEAT_TAKEN");
    assert!(trip.map.view().hold(first).is_none());

    trip.ok(release(rival));
    let fence = trip.load_as(first, load_split("A", "B")).unwrap();
    assert_eq!([first, second].map(|id| trip.places(id)), ["A", "B"]);
    assert_eq!([first, second].map(|id| trip.get(id).state), [HoldState::Sold; 2]);
    assert_eq!(trip.load_as(first, load_split("A", "B")), Err(Refusal::HoldConfirmed { fence }));
    assert_eq!(trip.load_as(first, load_split("A", "C")), Err(Refusal::IdReused));
    assert_eq!(trip.load_as(first, load_on("A", 0, 1)), Err(Refusal::IdReused));

    trip.ok(cancel(first, ""));
    assert!(trip.map.view().live().is_empty());
}

#[test]
fn a_waiting_party_that_has_booked_its_lost_offer_leaves_the_waitlist() {
    let mut trip = open();
    trip.settings.is_closed = true;
    trip.ok(join(1, |_| ()));
    trip.load_as(entry_id(1), load_with("A", |load| load.buyer = "wim".into())).unwrap();
    assert!(trip.map.waitlist().is_empty());
    assert_eq!(trip.get(entry_id(1)).state, HoldState::Sold);
}

#[test]
fn a_retry_of_the_lost_hold_is_replayed() {
    for (loaded, lost) in [
        (load("A B"), hold("A B")),
        (load("2"), hold("2")),
        (load_between("A", "B", "C"), between(hold("A"), "B", "C")),
    ] {
        let mut trip = open();
        let booking = trip.ok(loaded);
        let retried = trip.send(&Command { id: booking.into(), body: lost });
        assert!(matches!(retried, Ok(Reply::Held(_))), "{retried:?}");
        assert_eq!((trip.status.replayed, trip.status.state), (true, Some(HoldState::Sold)));
        assert_eq!(trip.map.view().live().len(), 1);
        let other = Command { id: booking.into(), body: hold("D") };
        assert_eq!(trip.send(&other), Err(Refusal::IdReused));
    }
}

#[test]
fn records_are_recognised_after_an_update_has_renumbered_seats_and_stops() {
    let mut trip = open();
    let booking = trip.ok(load_between("A", "B", "C"));
    let expired = trip.ok(hold_for("ann", "B", Span::Legs(legs(1, 2)), 1_000));
    trip.now_ms = 2_000;
    trip.ok(vehicle(rows(["D C B A"])));
    trip.ok(forced(&update(|update| update.stops = Some(stops("ZABC")))));

    let fence = trip.get(booking).fence;
    let again = trip.load_as(booking, load_between("A", "B", "C"));
    assert_eq!(again, Err(Refusal::HoldConfirmed { fence }));
    trip.load_as(expired, load_between("B", "B", "C")).unwrap();
    assert_eq!((&*trip.places(expired), trip.get(expired).legs), ("B", legs(2, 3)));
}

#[test]
fn a_cancelled_trip_takes_no_booking() {
    let mut trip = open();
    let earlier = trip.ok(load("A"));
    trip.ok(Manage::CancelTrip.into());
    trip.refuses(load("B"), "SALE_CLOSED");
    assert_eq!(trip.load_as(earlier, load("A")), Err(Refusal::SaleClosed));
}
