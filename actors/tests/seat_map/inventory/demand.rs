//! How many more rides split seats serve on the trips of a real timetable.

use std::collections::BTreeMap;

use proto::ids::Legs;
use seatgrid_actors::seat_map::*;

use super::generate::Dice;
use super::scene::each_leg;
use crate::venue::*;

const FEED: &str =
    concat!(env!("CARGO_MANIFEST_DIR"), "/../../shared/data/small-db-longdistance-2019/gtfs.zip");

/// One coach, in rows of four.
const SEATS: u32 = 80;

#[derive(Default)]
struct Served {
    rides: u32,
    seat_legs: usize,
    split: u32,
    changes: usize,
}

/// The legs of each trip. Passengers can board and alight at every stop of this feed.
fn leg_counts() -> Vec<u16> {
    let unzip = std::process::Command::new("unzip").args(["-p", FEED, "stop_times.txt"]).output();
    let unzip = unzip.expect("unzip is installed");
    assert!(unzip.status.success(), "cannot read {FEED}");
    let mut stops = BTreeMap::<&str, u16>::new();
    for line in std::str::from_utf8(&unzip.stdout).unwrap().lines().skip(1) {
        *stops.entry(line.split(',').next().unwrap()).or_default() += 1;
    }
    stops.values().map(|stops| stops - 1).collect()
}

/// Rides between any two stops, until the busiest leg has this share of the seats in requests.
fn rides(dice: &mut Dice, leg_count: u16, percent: u32) -> Vec<Legs> {
    let all = journeys(leg_count);
    let mut load = vec![0; leg_count.into()];
    let mut rides = Vec::new();
    while load.iter().all(|&requests| requests < SEATS * percent / 100) {
        let ride = dice.pick(&all).unwrap();
        load[each_leg(ride)].iter_mut().for_each(|requests| *requests += 1);
        rides.push(ride);
    }
    rides
}

fn sell(leg_count: u16, rides: &[Legs], split_seats: bool, served: &mut Served) {
    let mut venue = Venue::new(hall(SEATS, 4, 1), leg_count);
    let CommandBody::HoldBest(single) = best(1, Attributes::NONE) else { unreachable!() };
    for &ride in rides {
        let hold = CommandBody::HoldBest(HoldBest { legs: Span::Legs(ride), ..single.clone() });
        if let Ok(Reply::Held(grant)) = venue.run(with(hold, |hold| hold.split_seats = split_seats))
        {
            let segments = venue.map.hold_details(grant.hold).unwrap().segments.len();
            served.rides += 1;
            served.seat_legs += each_leg(ride).len();
            served.split += u32::from(segments > 0);
            served.changes += segments.saturating_sub(1);
        }
    }
}

/// Run it with `--nocapture` for the figures.
#[test]
#[ignore = "needs third-party feeds; see CONTRIBUTING.md"]
fn real_feed_split_seats_serve_more_rides() {
    let trips = leg_counts();
    println!("| Demand | Rides | Served | With split seats | Seat-legs | With | Split | Changes |");
    for percent in [100, 120, 150] {
        let mut dice = Dice::new(1);
        let mut requested = 0;
        let [mut whole, mut split] = <[Served; 2]>::default();
        for &leg_count in &trips {
            let rides = rides(&mut dice, leg_count, percent);
            requested += rides.len();
            sell(leg_count, &rides, false, &mut whole);
            sell(leg_count, &rides, true, &mut split);
        }
        println!(
            "| {percent} % | {requested} | {} | {} | {} | {} | {} | {} |",
            whole.rides, split.rides, whole.seat_legs, split.seat_legs, split.split, split.changes
        );
        assert!(split.seat_legs > whole.seat_legs);
    }
}
