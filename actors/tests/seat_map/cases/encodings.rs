//! Stored bytes and derived ids. Changing them needs a new cluster version.

use std::sync::Arc;

use proto::ids::Fence;
use seatgrid_actors::seat_map::*;

use super::guards::{as_planned, cancel_as_seen, fenced};
use super::inventory;
use super::stops::{between, route};
use super::trip::Trip;
use super::vehicle_swaps::mapped;
use crate::layouts::rows;
use crate::venue::commands::*;

/// A trip and the commands that were sent to it. Together they set every tagged field.
fn fixture() -> (Trip, Vec<(&'static str, Command)>) {
    let mut trip = Trip::ranked(rows(["A B _ C"]), vec![300, 0, 1]);
    trip.ok(channel("floor=2"));
    let booking = trip.book(hold("A B"));
    trip.spill();
    let mut policy = TripPolicy::default();
    policy.close_at_departure = true;
    policy.close_offset_ms = -5;
    policy.entitlements = 8;
    policy.companion_needs_accessible = true;
    policy.archive_after_ms = 9;
    policy.source = 10;
    let mut transfer = Transfer::new(booking, buyer("bob"));
    transfer.fence = Some(trip.get(booking).fence);
    transfer.entitlements = Attributes::KEPT;
    let update = update(|update| {
        update.title = Some("U".into());
        update.source = Some(11);
        update.stops = Some(stops("XYZ"));
        update.rename_stops = true;
        update.rules = Some((Rules::default(), policy));
        update.capacities = vec![("floor".into(), 5)];
        update.layout = Some(Arc::new(Layout::ranked(rows(["C D E"]), vec![2]).unwrap()));
        update.force = true;
        update.if_version = Some(trip.map.version());
    });
    let options = |options: &mut HoldOptions| {
        options.channel = "agent".into();
        options.entitlements = 8;
    };
    let commands = [
        ("open", Manage::Open(trip.map.trip().clone(), policy).into()),
        ("update", update),
        ("transfer", Manage::Transfer(transfer).into()),
        ("quota", channel("floor=3")),
        ("hold", with(hold("1"), options)),
        ("channel", channel("E")),
        ("archive", Manage::Delete { archive: true, force: false }.into()),
        ("archive-if-due", Manage::ArchiveIfDue.into()),
    ];
    let mut commands = commands.map(|(name, body)| (name, trip.command(body))).to_vec();
    for (name, command) in &commands {
        trip.settings.outage_ms += 100;
        assert_eq!(trip.send(command).is_err(), ["open", "archive"].contains(name), "{name}");
    }
    trip.refuses(hold("E"), "WRONG_CHANNEL");
    trip.send(&without_id(cancel(booking, "C"))).unwrap();
    commands.push(("cancel-trip", trip.command(Manage::CancelTrip.into())));
    commands.push(("delete", trip.command(Manage::Delete { archive: false, force: true }.into())));
    (trip, commands)
}

/// Like [`fixture`], for the fields of the waitlist.
fn waitlist_fixture() -> (Trip, Vec<(&'static str, Command)>) {
    let mut trip = Trip::new(rows(["A B"]));
    trip.ok(channel("floor=1"));
    trip.book(hold("A B"));
    trip.now_ms = 7;
    let standing = join(1, |join| {
        join.request.zone = Some(ZoneRef::Name("floor".into()));
        join.request.quantity = 2;
        join.options.reference = "order".into();
        join.options.channel = "agent".into();
    });
    let commands = [
        ("join", standing),
        ("join-seat", join(2, |join| join.request.legs = Span::Legs(legs(1, 2)))),
        ("join-again", join(3, |_| ())),
        ("leave", Manage::LeaveWaitlist(entry_id(3)).into()),
    ];
    let commands = commands.map(|(name, body)| (name, trip.command(body))).to_vec();
    commands.iter().for_each(|(_, command)| drop(trip.send(command).unwrap()));
    (trip, commands)
}

/// A reopened trip with stop ids and a renamed zone, and the commands of cluster version 4.
fn v4_fixture() -> (Trip, Vec<(&'static str, Command)>) {
    let mut trip = Trip::new(rows(["A B"])).v4();
    trip.reopen(false);
    let booking = trip.book(hold("2"));
    let mut stop = StopDetails::default();
    stop.platform = "7".into();
    stop.expected_arrival_ms = 5;
    stop.expected_departure_ms = 6;
    let details = TripDetails::new(vec![stop], "key".into());
    let swap = mapped(&vehicle(rows(["upper: A"])), "main", "upper");
    let commands = [
        (
            "open-details",
            Manage::open(trip.map.trip().clone(), TripPolicy::default(), details).into(),
        ),
        ("update-planned", as_planned(&mut trip, &swap)),
        ("update-ids", edited(&route("A/1/S@1 C/3@3"), |new| new.source_key = Some("k".into()))),
        ("hold-stops", between(with(hold("A"), |hold| hold.reference = "r".into()), "1", "3")),
        ("join-stops", join(1, |join| join.conditions.to_stop = "3".into())),
        ("cancel-fenced", fenced(cancel(booking, "1"), &trip.get(booking))),
        ("cancel-trip-guarded", cancel_as_seen(&trip)),
    ];
    let commands = commands.map(|(name, body)| (name, trip.command(body))).to_vec();
    commands[1..6].iter().for_each(|(_, command)| drop(trip.send(command).unwrap()));
    (trip, commands)
}

/// A trip with a booking in another zone, a shortened one and one that lacks a place, and the
/// commands of cluster version 8.
fn v8_fixture() -> (Trip, Vec<(&'static str, Command)>) {
    let mut trip = Trip::new(rows(["A/a B C"]));
    trip.settings.version = ClusterVersion::V8;
    let party = trip.book(hold("A B"));
    trip.book(hold_on("C", 0, 1));
    let old_block = trip.ok(block("1"));
    let every_field = patch("B", |patch| {
        patch.index = Some(1);
        patch.arrival_ms = Some(2 * HOUR_MS - 1);
        patch.departure_ms = Some(2 * HOUR_MS + 1);
        patch.expected_arrival_ms = Some(2 * HOUR_MS + 2);
        patch.expected_departure_ms = Some(2 * HOUR_MS + 3);
        patch.platform = Some("4".into());
        patch.boarding = Some(false);
        patch.alighting = Some(true);
    });
    let broken_seats = update(|update| {
        let block = update.block.insert(new_block("A C"));
        block.to = 1;
        block.note = "broken".into();
        update.unblock = vec![old_block];
        update.other_zones = vec![other_zone("main", "floor")];
    });
    let last_stop_closed = patch("C", |patch| patch.alighting = Some(false));
    let displace_trip = cancel_trip_with(|cancellation| {
        cancellation.guard.incarnation = Some(3);
        cancellation.ran = Some(true);
        cancellation.displace = true;
    });
    let commands = [
        ("update-patch", every_field),
        ("update-block", displacing(&broken_seats)),
        ("update-block-standing", update(|update| update.block = Some(new_block("2")))),
        ("update-displace", displacing(&last_stop_closed)),
        ("cancel-if-revision", cancel(party, "1").if_revision(9).unwrap()),
        ("transfer-if-revision", transfer(party, "bob").if_revision(9).unwrap()),
        ("displace-trip", displace_trip),
    ];
    let commands = commands.map(|(name, body)| (name, trip.command(body))).to_vec();
    commands[..4].iter().for_each(|(_, command)| drop(trip.send(command).unwrap()));
    (trip, commands)
}

/// `UPDATE_GOLDEN=1` rewrites the file.
#[test]
fn encodings_and_derived_ids_are_stable() {
    let (mut trip, commands) = fixture();
    let mut text = String::new();
    let mut line = |name: &str, bytes: &[u8]| {
        let hex: String = bytes.iter().map(|byte| format!("{byte:02x}")).collect();
        text += &format!("{name} {hex}\n");
    };
    for (name, command) in commands {
        line(name, &codec::encode_command(&command, codec::Layouts::Inline));
    }
    line("state", &codec::encode_state(&trip.map));
    trip.ok(Manage::CancelTrip.into());
    line("cancelled-digest", &trip.map.digest().to_be_bytes());
    let hold = id(7);
    let fenced = Confirm { hold, fence: Some(Fence::new(9)), late: Some(LatePolicy::Refuse) };
    for (name, body) in [
        ("id-payment", pay(hold, 0)),
        ("id-confirm", confirm(hold)),
        ("id-confirm-fenced", CommandBody::Confirm(fenced)),
        ("id-reacquire", reacquire(hold)),
        ("id-release", release(hold)),
        ("id-cancel", cancel(hold, "A")),
    ] {
        line(name, without_id(body).id.as_bytes());
    }
    line("id-open", derived_id::of_open("T").as_bytes());
    line("id-variant", derived_id::variant(hold.into(), 1).as_bytes());
    line("id-join", derived_id::of_join(hold).as_bytes());
    let (trip, commands) = waitlist_fixture();
    for (name, command) in commands {
        line(name, &codec::encode_command(&command, codec::Layouts::Inline));
    }
    line("waitlist-state", &codec::encode_state(&trip.map));
    for (state, (trip, commands)) in
        [("v4-state", v4_fixture()), ("inventory-state", inventory::fixture())]
    {
        for (name, command) in commands {
            line(name, &codec::encode_command(&command, codec::Layouts::Inline));
        }
        line(state, &codec::encode_state(&trip.map));
    }
    line("id-segment", derived_id::of_segment(hold, 1).as_bytes());
    let (trip, commands) = super::travel::fixture();
    for (name, command) in commands {
        line(name, &codec::encode_command(&command, codec::Layouts::Inline));
    }
    line("travel-state", &codec::encode_state(&trip.map));
    let (trip, commands) = super::layout_files::fixture();
    for (name, command) in commands {
        line(name, &codec::encode_command(&command, codec::Layouts::Inline));
    }
    line("file-state", &codec::encode_state(&trip.map));
    let (trip, commands) = super::load::fixture();
    for (name, command) in commands {
        line(name, &codec::encode_command(&command, codec::Layouts::Inline));
    }
    line("closed-state", &codec::encode_state(&trip.map));
    let (trip, commands) = v8_fixture();
    for (name, command) in commands {
        line(name, &codec::encode_command(&command, codec::Layouts::Inline));
    }
    line("displaced-state", &codec::encode_state(&trip.map));
    let (trip, commands) = super::exchanges::fixture();
    for (name, command) in commands {
        line(name, &codec::encode_command(&command, codec::Layouts::Inline));
    }
    line("exchange-state", &codec::encode_state(&trip.map));
    let path = concat!(env!("CARGO_MANIFEST_DIR"), "/tests/seat_map/cases/golden.txt");
    if std::env::var_os("UPDATE_GOLDEN").is_some() {
        std::fs::write(path, &text).unwrap();
    }
    assert_eq!(std::fs::read_to_string(path).unwrap(), text);
}

fn bit_flips(bytes: Vec<u8>) -> impl Iterator<Item = Vec<u8>> {
    (0..bytes.len() * 8).map(move |bit| {
        let mut damaged = bytes.clone();
        damaged[bit / 8] ^= 1 << (bit % 8);
        damaged
    })
}

#[test]
fn damaged_input_is_rejected_or_keeps_the_invariants() {
    for (trip, commands) in [
        fixture(),
        waitlist_fixture(),
        v4_fixture(),
        inventory::fixture(),
        super::travel::fixture(),
        super::layout_files::fixture(),
        super::load::fixture(),
        v8_fixture(),
        super::exchanges::fixture(),
    ] {
        damage(trip, commands);
    }
}

fn damage(mut trip: Trip, commands: Vec<(&'static str, Command)>) {
    let intact = trip.map.clone();
    for damaged in bit_flips(codec::encode_state(&intact)) {
        let Ok(map) = trip.store.decode(&damaged) else { continue };
        invariants::check(&map).unwrap();
        map.view().live().iter().for_each(|hold| drop(map.history(hold.id)));
    }
    for (_, command) in commands {
        for damaged in bit_flips(codec::encode_command(&command, codec::Layouts::Inline)) {
            let Ok(command) = codec::decode_command(&damaged, &|_| None) else { continue };
            trip.map = intact.clone();
            if let Some(Manage::Update(update)) = command.body.manage() {
                let _ = trip.map.preview(update);
            }
            let _ = trip.run(command.body);
        }
    }
}
