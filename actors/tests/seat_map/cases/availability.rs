//! Closed classes, changes of several classes, and the counts that a seller sees.

use std::ops::Range;

use seatgrid_actors::seat_map::*;

use super::trip::Trip;
use crate::layouts::rows;
use crate::venue::commands::*;

/// Twelve seats with nested classes, cheapest first.
fn nested(limits: &[(&str, u32)]) -> Trip {
    let mut trip = Trip::new(rows(["A B C D E F", "G H I J K L/a"]));
    trip.settings.version = ClusterVersion::V5;
    let entry = |&(name, limit)| {
        change(name, |it| {
            it.limit = Some(limit);
            it.nested = Some(true);
        })
    };
    trip.ok(several(limits.iter().map(entry)));
    trip
}

fn change(name: &str, set: impl FnOnce(&mut ClassUpdate)) -> ClassUpdate {
    let mut update = ClassUpdate::default();
    update.name = name.into();
    update.zone = "main".into();
    set(&mut update);
    update
}

fn closure(name: &str, closed: bool, stops: Range<u32>) -> ClassUpdate {
    change(name, |it| {
        it.closed = Some(closed);
        it.from_stop = stops.start;
        it.to_stop = stops.end;
    })
}

fn several(changes: impl IntoIterator<Item = ClassUpdate>) -> CommandBody {
    let mut all = ClassChanges::default();
    all.changes.extend(changes);
    Manage::SetClasses(all).into()
}

fn available(trip: &Trip, set: impl FnOnce(&mut HoldOptions)) -> Vec<u32> {
    let map = &trip.map;
    let mut options = HoldOptions::default();
    set(&mut options);
    let classes = map.fare_classes_for(map.clock(), map.legs(), &options).unwrap();
    classes.iter().map(|class| class.available).collect()
}

#[test]
fn closing_a_nested_class_leaves_the_others_alone() {
    let mut trip = nested(&[("saver", 4), ("standard", 4), ("flex", 4)]);
    trip.ok(several([closure("standard", true, 0..0)]));
    assert_eq!(available(&trip, |_| ()), [4, 0, 12]);
    trip.refuses(in_class("standard", hold_on("A", 0, 1)), "CLASS_CLOSED");
    trip.ok(several([closure("standard", false, 0..1)]));
    trip.refuses(in_class("standard", hold("A")), "CLASS_CLOSED");
    trip.ok(in_class("standard", hold_on("A", 0, 1)));

    let mut trip = nested(&[("saver", 6), ("flex", 6)]);
    let sold = trip.book(in_class("saver", hold("A B C D E")));
    let close = CommandBody::from(Manage::SetClass(closure("saver", true, 0..0)));
    trip.ok(close);
    assert_eq!(available(&trip, |_| ()), [0, 7]);
    trip.ok(swap(sold, "A", "F"));
    trip.ok(in_class("flex", hold("A G H I J K L")));
}

#[test]
fn several_classes_change_in_one_step_or_not_at_all() {
    let mut trip = nested(&[("saver", 0), ("flex", 6)]);
    trip.ok(join(1, |join| join.options.fare_class = "saver".into()));
    let version = trip.map.version();
    let raise = || change("saver", |it| it.limit = Some(3));
    let refusal = trip.run(several([raise(), closure("flex", true, 0..9)])).unwrap_err();
    assert!(refusal.to_string().contains("changes[1]"), "{refusal}");
    assert_eq!((available(&trip, |_| ()), trip.map.version()), (vec![0, 6], version));

    // The waiting party does not see the state between the two changes.
    let both = trip.command(several([raise(), closure("saver", true, 1..2)]));
    let first = trip.send(&both);
    assert_eq!((trip.map.version(), trip.map.waitlist().len()), (version + 1, 1));
    trip.ok(several([closure("saver", false, 0..0)]));
    assert_eq!(trip.get(entry_id(1)).state, HoldState::Held);
    assert_eq!(trip.send(&both), first);
    assert_eq!(available(&trip, |_| ()), [2, 8]);
    trip.refuses(several([closure("savr", true, 0..1)]), "UNKNOWN_CLASS");
    trip.refuses(several([]), "INVALID_ARGUMENT");
}

#[test]
fn a_class_counts_what_the_seller_can_hold() {
    for places in ["main=10", "A B C D E F G H I J"] {
        let mut trip = nested(&[("saver", 6)]);
        trip.ok(channel(places));
        assert_eq!(available(&trip, |_| ()), [2]);
        assert_eq!(available(&trip, |it| it.channel = "agent".into()), [6]);
        trip.ok(in_class("saver", hold("K L")));
        assert_eq!(available(&trip, |_| ()), [0]);
    }
    let mut trip = nested(&[("flex", 20)]);
    let accessible = Attributes::ACCESSIBLE.bits();
    trip.ok(rules(|_, policy| policy.entitlements = accessible));
    assert_eq!(available(&trip, |_| ()), [11]);
    assert_eq!(available(&trip, |it| it.entitlements = accessible), [12]);
}
