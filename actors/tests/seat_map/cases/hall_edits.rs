//! What an edited hall keeps under cluster version 6, and that version 5 replays as before.

use std::sync::Arc;

use prost::Message as _;
use proto::pb;
use seatgrid_actors::seat_map::*;

use super::plans::apply;
use super::trip::Trip;
use crate::layouts::rows;
use crate::venue::commands::*;

const V5: ClusterVersion = ClusterVersion::V5;
const V6: ClusterVersion = ClusterVersion::V6;

/// A hall in which the seat `xB4` has the labels `B` and `4`. The rows `K` and `L` are tables.
fn hall(layout: &[&str]) -> CommandBody {
    let spec = rows(layout);
    let mut geometry = pb::Geometry::default();
    let labels = |seat: &SeatSpec| {
        let (row, number) = seat.name.trim_start_matches(char::is_lowercase).split_at(1);
        (row.to_owned(), number.to_owned())
    };
    let first_seats = spec.rows.iter().filter_map(|row| row.iter().flatten().next());
    geometry.row_labels = first_seats.map(|seat| labels(&spec.seats[seat.index()]).0).collect();
    geometry.seat_labels = spec.seats.iter().map(|seat| labels(seat).1).collect();
    let unit = |seat| ["K", "L"].iter().position(|row| *row == labels(seat).0);
    let units = spec.seats.iter().map(|seat| unit(seat).map_or(0, |at| at as u32 + 1)).collect();
    let geometry = Geometry::new(geometry.encode_to_vec().into()).ok();
    let layout = Layout::new(spec).unwrap().with_units(units).unwrap().with_geometry(geometry);
    update(|update| update.layout = Some(Arc::new(layout)))
}

fn show(version: ClusterVersion, layout: &[&str]) -> Trip {
    let mut trip = Trip::new(rows(layout));
    trip.settings.version = version;
    trip.ok(edited(&hall(layout), |update| update.stops = Some(stops("AB"))));
    trip
}

#[test]
fn an_aisle_moves_a_party_only_in_another_vehicle() {
    for (version, keep_seats, expected) in
        [(V6, None, "B2 B3"), (V6, Some(false), "A1 A2"), (V5, None, "A1 A2")]
    {
        let mut trip = show(version, &["A1 A2", "B1 B2 B3"]);
        let booking = trip.book(hold("B2 B3"));
        let edit = hall(&["A1 A2", "B1 B2 _ B3"]);
        assert!(!apply(&mut trip, &edited(&edit, |it| it.keep_seats = keep_seats)));
        assert_eq!(trip.places(booking), expected);
    }
}

#[test]
fn owners_keep_seats_that_get_new_ids_zones_and_zeros() {
    let old = ["A01 A02 A03 A04 A05", "B01 B02 B03 B04 B05"];
    let new = ["main: xA1 xA2 xA3 xA4 xA5", "dear: xB1 xB2", "dear: xB3 xB4 xB5"];
    let mut trip = show(V6, &old);
    let owners = [trip.book(hold("B02 B03")), trip.ok(hold("B01")), trip.ok(block("B04"))];
    trip.ok(channel("B05"));
    assert!(trip.preview(&hall(&new)).moves.iter().all(|one| one.same_seats));
    assert!(!apply(&mut trip, &hall(&new)));
    assert_eq!(owners.map(|id| trip.places(id)), ["xB2 xB3", "xB1", "xB4"]);
    assert_eq!(trip.map.channels().next().unwrap().0.seats, ["xB5"]);

    let mut trip = show(V5, &old);
    let booking = trip.book(hold("B02 B03"));
    assert!(!apply(&mut trip, &hall(&new)));
    assert_eq!(trip.places(booking), "xA1 xA2");
}

#[test]
fn only_the_seat_that_is_gone_is_replaced() {
    for (version, expected) in [(V6, "A1 B2 B3"), (V5, "C1 C2 C3")] {
        let mut trip = show(version, &["A1", "B1 B2 B3", "C1 C2 C3"]);
        let booking = trip.book(hold("A1 B1 B2"));
        let edit = hall(&["A1", "_ B2 B3", "C1 C2 C3"]);
        assert!(!trip.preview(&edit).moves[0].same_seats);
        assert!(!apply(&mut trip, &edit));
        assert_eq!(trip.places(booking), expected);
    }
}

#[test]
fn a_replacement_is_no_seat_that_another_party_or_a_channel_keeps() {
    let mut trip = show(V6, &["A1 A2 A3 A4 A5 A6 A7", "B1 B2 B3 B4"]);
    let parties = ["A1 A2 A3", "A4 A5"].map(|seats| trip.book(hold(seats)));
    trip.ok(channel("A6 A7"));
    assert!(!apply(&mut trip, &hall(&["_ xA2 xA3 xA4 _ xA6 xA7", "xB1 xB2 xB3 xB4"])));
    assert_eq!(parties.map(|id| trip.places(id)), ["xA2 xA3 xB2", "xA4 xB4"]);
    assert_eq!(trip.map.channels().next().unwrap().0.seats, ["xA6", "xA7"]);
}

#[test]
fn a_party_without_a_replacement_frees_its_other_seats() {
    let mut trip = show(V6, &["A1 A2 A3 A4"]);
    let [ended, moved] = ["A1 A2 A3", "A4"].map(|seats| trip.book(hold(seats)));
    let edit = edited(&hall(&["A1 A2"]), |update| update.keep_seats = Some(true));
    assert!(apply(&mut trip, &edit));
    assert_eq!((trip.get(ended).state, &*trip.places(moved)), (HoldState::Cancelled, "A1"));
}

#[test]
fn a_booking_comes_before_the_remaining_seat_of_a_hold() {
    let mut trip = show(V6, &["A1 A2 A3"]);
    let held = trip.ok(hold("A1"));
    let booking = trip.book(hold("A2 A3"));
    assert!(apply(&mut trip, &hall(&["A1 A2"])));
    assert_eq!((trip.get(held).state, &*trip.places(booking)), (HoldState::Released, "A1 A2"));
}

#[test]
fn a_seat_whose_zone_is_gone_is_replaced_beside_its_party() {
    let mut trip = show(V6, &["front: A1 A2", "back: B1 B2 B3"]);
    let booking = trip.book(hold("B1 B2"));
    assert!(!apply(&mut trip, &hall(&["front: A1 A2", "front: _ B2 B3"])));
    assert_eq!(trip.places(booking), "B2 B3");
}

#[test]
fn a_companion_moves_only_with_its_wheelchair_place() {
    let other_rows = ["B1 B2 B3 B4", "C1 C2 C3 C4", "D1/a D2/c"];
    for (first_row, expected) in
        [("A1/a _ A2/c A3/c", "A1 A2"), ("A1/a _ A3/c", "A1 A3"), ("_ A2/c A3/c", "D1 D2")]
    {
        for parties in [&["A1 A2"][..], &["A1", "A2"]] {
            let mut trip = show(V6, &[&["A1/a A2/c A3/c"][..], &other_rows].concat());
            let ids = Vec::from_iter(parties.iter().map(|seats| trip.book(hold(seats))));
            assert!(!apply(&mut trip, &hall(&[&[first_row][..], &other_rows].concat())));
            assert_eq!(Vec::from_iter(ids.iter().map(|&id| trip.places(id))).join(" "), expected);
        }
    }
}

#[test]
fn a_file_without_accessible_seats_moves_nobody() {
    let mut trip = show(V6, &["A1 A2 A3", "B1/a B2 B3/c"]);
    let booking = trip.book(hold("B1 B3"));
    let edit = hall(&["A1 A2 A3", "B1 B2 B3"]);
    let lost = trip.preview(&edit).moves[0].lost_attributes;
    assert_eq!(lost, Attributes::ACCESSIBLE | Attributes::COMPANION);
    assert!(!apply(&mut trip, &edit));
    assert_eq!(trip.places(booking), "B1 B3");
}

#[test]
fn a_party_stays_at_a_smaller_table_and_gets_another_for_one_that_is_gone() {
    for (tables, expected, force) in
        [(["K1 K2", "L1 L2 L3"], "A1 A2 K1 K2", true), (["A4", "L1 L2 L3"], "A1 L1 L2 L3", false)]
    {
        let mut trip = show(V6, &["A1 A2", "K1 K2 K3", "L1 L2 L3"]);
        trip.ok(rules(|_, policy| policy.whole_units = true));
        let booking = trip.book(hold("A1 K1 K2 K3"));
        assert_eq!(apply(&mut trip, &hall(&["A1 A2", tables[0], tables[1]])), force);
        assert_eq!(trip.places(booking), expected);
    }
}

#[test]
fn an_expired_hold_does_not_get_another_seat_that_has_its_former_name() {
    for (version, is_lost) in [(V6, true), (V5, false)] {
        let mut trip = show(version, &["A1 A2"]);
        let [expired, unaffected] =
            ["A1", "A2"].map(|seat| trip.ok(hold_for("ann", seat, Span::Whole, 1_000)));
        trip.now_ms = 2_000;
        trip.ok(hall(&["xA1 A2"]));
        trip.ok(vehicle(rows(["xA1 A2", "A1"])));
        assert_eq!(trip.run(reacquire(expired)).is_err(), is_lost);
        trip.ok(reacquire(unaffected));
    }
}
