//! A train of 15 stops that is booked to 95 % gets a vehicle with 70 % of its seats.

use super::*;

const LEGS: u16 = 14;

/// Rows of four seats in two zones. The first seat of each zone is accessible.
fn train(first_rows: u32, second_rows: u32) -> LayoutSpec {
    let row = |zone: &str, row: u32| {
        let mark = if row == 1 { "/a" } else { "" };
        let name = format!("{}{row}", &zone[..1]);
        format!("{zone}: {name}A{mark} {name}B _ {name}C {name}D")
    };
    let first = (1..=first_rows).map(|number| row("First", number));
    rows(first.chain((1..=second_rows).map(|number| row("Second", number))))
}

/// The seats that are sold, by zone and leg.
fn sold(trip: &Trip) -> Vec<u32> {
    let zones = [0, 1].map(proto::ids::ZoneNo::new);
    let on_legs = |zone| (0..LEGS).map(move |leg| trip.map.view().zone(zone, leg).sold);
    zones.into_iter().flat_map(on_legs).collect()
}

/// Books parties of one to four on rides of any length, until 95 % of the seat-legs are sold.
fn book_most(trip: &mut Trip) {
    let mut state = 0x5ea7_u64;
    let mut below = |bound: u16| {
        state =
            state.wrapping_mul(6_364_136_223_846_793_005).wrapping_add(1_442_695_040_888_963_407);
        (state >> 33) as u16 % bound
    };
    let seats = trip.map.layout().seats().len() as u32;
    let mut booked = 0;
    while booked * 100 < seats * u32::from(LEGS) * 95 {
        let from = below(LEGS);
        let ride = legs(from, (from + 1 + below(8)).min(LEGS));
        let quantity = [1, 1, 1, 2, 2, 3, 4][usize::from(below(7))];
        let wanted = if below(100) == 0 { Attributes::ACCESSIBLE } else { Attributes::NONE };
        let CommandBody::HoldBest(best) = best(quantity, wanted) else { unreachable!() };
        let hold = trip.command(CommandBody::HoldBest(HoldBest { legs: Span::Legs(ride), ..best }));
        if trip.apply(&hold).is_ok() {
            let confirm = trip.command(confirm(hold.id.into()));
            trip.apply(&confirm).unwrap();
            booked += quantity * u32::from(ride.count());
        }
    }
}

#[test]
fn a_smaller_train_is_filled_and_the_larger_one_seats_everybody_again() {
    let mut trip = Trip::new(train(40, 180));
    trip.ok(update(|update| update.stops = Some(stops("ABCDEFGHIJKLMNO"))));
    trip.settings.version = ClusterVersion::V8;
    book_most(&mut trip);
    let demand = sold(&trip);

    let receipt = trip.receipt(displacing(&vehicle(train(28, 126))));
    let capacities = [28 * 4, 126 * 4].into_iter().flat_map(|seats| [seats; LEGS as usize]);
    let bound: u32 = demand.iter().zip(capacities).map(|(&wanted, seats)| wanted.min(seats)).sum();
    let seated: u32 = sold(&trip).iter().sum();
    println!("{seated} of {bound} passenger-legs; {} bookings displaced", receipt.displaced);
    assert_eq!((seated, receipt.ended), (bound, 0));

    let back = trip.receipt(vehicle(train(40, 180)));
    assert_eq!((back.displaced, back.seated), (0, receipt.displaced));
    assert_eq!(sold(&trip), demand);
}
