//! Best-available selection and seat names.

use seatgrid_actors::seat_map::*;

use super::trip::Trip;
use crate::layouts::{coach, couchettes, hall, rows, train};
use crate::venue::commands::*;

fn party(size: u32) -> CommandBody {
    best(size, Attributes::NONE)
}

#[test]
fn a_party_sits_together_from_version_3_on() {
    for (layout, taken, before, together) in [
        (coach(), "12A", "1A 1B 12B", "12B 12C 12D"),
        (train(), "25-30", "21-11 21-12 25-29", "25-27 25-28 25-29"),
    ] {
        for (version, seats) in [(ClusterVersion::V2, before), (ClusterVersion::V3, together)] {
            let mut trip = Trip::new(layout.clone());
            trip.settings.version = version;
            trip.ok(hold(taken));
            assert_eq!(trip.granted(party(3)), seats);
        }
    }
}

#[test]
fn a_party_shares_a_compartment() {
    assert_eq!(Trip::new(couchettes()).granted(party(4)), "303-3L1 303-3M1 303-3U1 303-3U2");
}

#[test]
fn a_party_takes_the_fewest_neighbouring_rows() {
    for (layout, width) in [(coach(), 4), (train(), 4), (couchettes(), 6)] {
        for size in 1..=20_u32 {
            let mut trip = Trip::new(layout.clone());
            let hold = trip.ok(party(size));
            let places = trip.get(hold).places;
            let row =
                |index: u32| trip.map.layout().place(places.seats()[index as usize]).unwrap().row;
            assert_eq!(row(size - 1) - row(0) + 1, size.div_ceil(width), "{}", trip.places(hold));
        }
    }
}

#[test]
fn a_party_stays_on_one_deck() {
    let mut layout = rows(["A B", "C D", "_", "_", "E"]);
    layout.seats[2..].iter_mut().for_each(|seat| seat.deck = 1);
    assert_eq!(Trip::new(layout).granted(party(3)), "C D E");
}

#[test]
fn preferences_span_zones_but_a_party_does_not() {
    for (version, seat) in [(ClusterVersion::V2, "A"), (ClusterVersion::V3, "D")] {
        let mut trip = Trip::new(rows(["one: A B", "two: C D/t"]));
        trip.settings.version = version;
        assert_eq!(
            trip.run(party(3)).unwrap_err().to_string(),
            "no single zone has enough seats: 3 requested, at most 2 available"
        );
        assert_eq!(trip.granted(best(1, Attributes::TABLE)), seat);
    }
}

#[test]
fn ranks_select_the_best_seats_of_any_zone() {
    assert_eq!(Trip::new(hall()).granted(party(2)), "S-A01 S-A02");
    for (row, seats) in [(0, "S-A20 S-A21"), (2, "S-C20 S-C21")] {
        let distance = |seat: u16| (seat / 40).abs_diff(row) * 4 + (seat % 40 * 2).abs_diff(39);
        assert_eq!(Trip::ranked(hall(), (0..160).map(distance).collect()).granted(party(2)), seats);
    }
    let mut trip = Trip::ranked(rows(["A B C"]), vec![0, u16::MAX, 7]);
    assert_eq!([(); 3].map(|()| trip.granted(party(1))), ["C", "B", "A"]);
}

#[test]
fn canonically_equal_names_are_one_seat_or_zone() {
    let forms = ["\u{c9}1", "E\u{301}1"];
    for [stored, asked] in [forms, [forms[1], forms[0]]] {
        let mut trip = Trip::new(rows([format!("{stored}: {stored}")]));
        assert_eq!(trip.map.layout().check_equivalent_names(), Ok(()));
        assert!(trip.map.layout().find_zone(asked).is_some());
        trip.settings.version = ClusterVersion::V2;
        let early = trip.command(hold(asked));
        let unknown = trip.send(&early).unwrap_err();
        trip.settings.version = ClusterVersion::V3;
        assert_eq!(trip.send(&early), Err(unknown));
        trip.refuses(hold(&forms.join(" ")), "DUPLICATE_SEAT");
        assert_eq!(trip.granted(hold(asked)), stored);
        trip.refuses(hold(stored), "SEAT_TAKEN");
    }
    for both in [forms, ["\u{212b}", "A\u{30a}"], ["\u{c9}: A", "E\u{301}: B"]] {
        assert!(Layout::new(rows(both)).unwrap().check_equivalent_names().is_err());
    }
}
