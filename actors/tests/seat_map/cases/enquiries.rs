//! Summaries of long trips, their size, and the state of the sale over time.

use std::sync::Arc;

use proto::ids::Timestamp;
use seatgrid_actors::seat_map::*;

use super::trip::Trip;
use crate::layouts::rows;
use crate::venue::commands::*;
use crate::venue::{Venue, hall, names};

fn on(from: u16, to: u16) -> Enquiry {
    Enquiry { legs: Span::Legs(legs(from, to)), party_size: 2, ..Enquiry::default() }
}

#[test]
fn a_summary_counts_alike_in_each_width_of_its_words() {
    for count in [1, 2, 3, 8, 16, 17, 32, 33, 64, 65, 130] {
        let mut venue = Venue::new(hall(12, 4, 1), count);
        venue.ok(block(&names([11])));
        for seat in 0..8 {
            let from = count * seat / 8;
            venue.ok(hold_on(&names([seat.into()]), from, count.min(from + 1 + seat)));
        }
        let summary = Summary::of(&venue.map);
        for from in 0..count {
            for to in [from + 1, (from + 20).min(count), count] {
                let answer = summary.enquire(venue.now, &on(from, to)).unwrap();
                assert_eq!(Ok(answer), venue.map.enquire(venue.now, &on(from, to)));
            }
        }
        let whole = summary.enquire(venue.now, &Enquiry::default()).unwrap().zones[0];
        assert_eq!((whole.available, whole.taken), (3, 8), "{count} legs");
    }
}

#[test]
fn the_summary_of_a_full_train_takes_under_4_kb() {
    let mut venue = Venue::new(hall(404, 4, 2), 14);
    let mut open = Open::clone(venue.map.trip());
    open.stops.iter_mut().for_each(|stop| stop.name = "Frankfurt (Main) Hbf, Gleis 7".into());
    venue.map =
        SeatMap::open(venue.now, venue.map.position(), id(1).into(), &Arc::new(open)).unwrap();
    for seat in 0..404 {
        venue.ok(hold_on(&names([seat]), (seat % 7) as u16, 14));
    }
    let bytes = Summary::of(&venue.map).memory_bytes();
    assert!(bytes < 4_000, "{bytes} bytes");
}

#[test]
fn a_summary_follows_the_sale_window_and_the_departures() {
    let mut trip = Trip::new(rows(["A B C"])).v4();
    let at = Timestamp::from_unix_ms;
    let mut timed = stops("ABC");
    for (stop, departs_ms) in timed.iter_mut().zip([2_000, 3_000]) {
        stop.departs_at = Some(at(departs_ms));
    }
    let mut open = Open::clone(trip.map.trip());
    open.stops = timed;
    trip.map = SeatMap::open(at(0), trip.map.position(), id(1).into(), &Arc::new(open)).unwrap();
    trip.ok(rules(|rules, policy| {
        rules.sale_opens_at = Some(at(1_000));
        policy.close_at_departure = true;
    }));
    let summary = Summary::of(&trip.map);
    let from_b = Enquiry { from_stop: "B".into(), ..Enquiry::default() };
    for (ms, expected) in [
        (999, [(SaleStatus::NotYetOpen, 3), (SaleStatus::NotYetOpen, 3)]),
        (1_000, [(SaleStatus::Open, 3), (SaleStatus::Open, 3)]),
        (2_000, [(SaleStatus::Closed, 0), (SaleStatus::Open, 3)]),
        (3_000, [(SaleStatus::Closed, 0), (SaleStatus::Closed, 0)]),
    ] {
        let answers = [&on(0, 2), &from_b].map(|enquiry| {
            let answer = summary.enquire(at(ms), enquiry).unwrap();
            assert_eq!(Ok(&answer), trip.map.enquire(at(ms), enquiry).as_ref());
            (answer.sale, answer.zones[0].available)
        });
        assert_eq!(answers, expected, "at {ms} ms");
    }
}
