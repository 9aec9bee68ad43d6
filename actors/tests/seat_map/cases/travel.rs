//! The day of travel, under cluster version 7. The stops are left hourly from 1:00 on.

use proto::ids::{HoldId, Timestamp};
use seatgrid_actors::seat_map::*;

use super::stops::between;
use super::trip::Trip;
use crate::layouts::rows;
use crate::venue::commands::*;

const MINUTE_MS: u64 = 60_000;

/// Four seats, and the stops A to D, which close at departure.
fn coach() -> Trip {
    let mut trip = Trip::new(rows(["1A 1B", "2A 2B"]));
    trip.settings.version = ClusterVersion::V7;
    trip.ok(calling_at("ABCD"));
    trip.ok(rules(|_, policy| policy.close_at_departure = true));
    trip
}

fn calling_at(names: &str) -> CommandBody {
    update(|update| update.stops = Some(stops(names)))
}

fn ending_early(names: &str) -> CommandBody {
    edited(&calling_at(names), |update| update.shorten_rides = true)
}

fn expected_late(minutes: u64) -> CommandBody {
    edited(&calling_at("ABCD"), |update| {
        update.stop_details = vec![StopDetails::default(); 4];
        for (hour, stop) in (1..).zip(&mut update.stop_details) {
            stop.expected_departure_ms = hour * HOUR_MS + minutes * MINUTE_MS;
        }
    })
}

pub(super) fn corrected(departed_stops: u32) -> CommandBody {
    update(|update| update.departed_stops = Some(departed_stops))
}

impl Trip {
    pub(super) fn set_clock(&mut self, hour: u64, minute: u64) {
        self.now_ms = hour * HOUR_MS + minute * MINUTE_MS;
        self.ok(CommandBody::Expire);
    }

    pub(super) fn departed_stops(&mut self) -> u16 {
        self.map.configure(self.settings);
        self.map.progress(Timestamp::from_unix_ms(self.now_ms)).unwrap().departed_stops
    }

    #[track_caller]
    pub(super) fn receipt(&mut self, body: CommandBody) -> Receipt {
        let Reply::Managed(receipt) = self.run(body).unwrap() else { panic!("no receipt") };
        receipt
    }

    fn options(&self, hold: HoldId) -> HoldOptions {
        self.map.hold_details(hold).unwrap().options
    }
}

/// The coach has left B. Two passengers have got off there, and the third is on board.
fn after_two_stops() -> (Trip, [HoldId; 3]) {
    let mut trip = coach();
    let holds = [hold_on("1A", 0, 1), hold_on("1B", 0, 1), hold("2A")].map(|it| trip.book(it));
    trip.set_clock(2, 10);
    (trip, holds)
}

#[test]
fn legs_that_are_over_take_no_seats_of_a_new_vehicle() {
    let (mut trip, holds) = after_two_stops();
    let receipt = trip.receipt(vehicle(rows(["1A 1B"])));
    assert_eq!((receipt.moved, receipt.rides_over, receipt.ended), (2, 1, 0));
    assert_eq!(holds.map(|id| trip.places(id)), ["1A", "1B", "1A"]);
    assert_eq!(holds.map(|id| trip.get(id).state), [HoldState::Sold; 3]);
    assert_eq!(holds.map(|id| trip.options(id).is_unseated()), [true, false, false]);
}

#[test]
fn version_6_still_counts_the_legs_that_are_over() {
    let (mut trip, _) = after_two_stops();
    trip.settings.version = ClusterVersion::V6;
    trip.refuses(vehicle(rows(["1A 1B"])), "BOOKINGS_AFFECTED");
    trip.ok(expected_late(90));
    trip.ok(hold("2B"));
}

#[test]
fn a_passenger_on_board_comes_before_one_who_has_not_boarded() {
    let mut trip = coach();
    let [later, on_board] = [hold_on("1A", 2, 3), hold("2A")].map(|it| trip.book(it));
    trip.set_clock(1, 10);
    trip.ok(forced(&vehicle(rows(["1A"]))));
    assert_eq!(
        [later, on_board].map(|id| trip.get(id).state),
        [HoldState::Cancelled, HoldState::Sold]
    );
}

#[test]
fn a_passenger_on_board_gives_up_a_seat_change_to_make_room_for_another() {
    let mut trip = coach();
    let [other, blocking] = [hold("2A"), hold("2B")].map(|it| trip.book(it));
    let in_the_way = [hold_on("1A", 2, 3), hold_on("1B", 0, 2)].map(|it| trip.book(it));
    let changing = trip.book(split(1));
    for booking in in_the_way.into_iter().chain([blocking]) {
        trip.ok(cancel(booking, ""));
    }
    trip.set_clock(1, 10);
    assert_eq!(trip.receipt(vehicle(rows(["1A 1B"]))).ended, 0);
    assert_eq!([changing, other].map(|id| trip.places(id)), ["1A", "1B"]);
    assert_eq!(trip.get(changing).legs, legs(0, 3));
}

#[test]
fn an_unseated_booking_answers_retries_and_ends_only_as_a_whole() {
    let mut trip = coach();
    let first = trip.command(hold_on("2A 2B", 0, 1));
    let grant = trip.send(&first);
    let booking = first.id.into();
    trip.ok(confirm(booking));
    trip.set_clock(2, 10);
    let swap_vehicle = trip.command(vehicle(rows(["X Y"])));
    let receipt = trip.send(&swap_vehicle);
    assert_eq!(trip.send(&swap_vehicle), receipt);
    trip.ok(update(|update| {
        update.stops = Some([&stops("Z")[..], &stops("ABCD")].concat().into());
    }));

    assert_eq!(trip.send(&first), grant);
    let details = trip.map.hold_details(booking).unwrap();
    assert_eq!((details.hold.legs, &*trip.places(booking)), (legs(1, 2), "2A 2B"));
    trip.refuses(cancel(booking, "X"), "NOT_SUPPORTED");
    trip.refuses(swap(booking, "X", "Y"), "NOT_SUPPORTED");
    trip.ok(transfer(booking, "bob"));
    trip.ok(cancel(booking, ""));
    assert_eq!(trip.get(booking).state, HoldState::Cancelled);
}

#[test]
fn a_correction_seats_those_again_whose_ride_was_not_over() {
    let (mut trip, holds) = after_two_stops();
    trip.ok(vehicle(rows(["X Y"])));
    trip.refuses(corrected(1), "BOOKINGS_AFFECTED");
    trip.ok(edited(&vehicle(rows(["X Y Z"])), |update| update.departed_stops = Some(1)));
    assert_eq!(holds.map(|id| trip.places(id)), ["Y", "Z", "X"]);
    assert_eq!(holds.map(|id| trip.options(id).is_unseated()), [false; 3]);
}

#[test]
fn a_delay_leaves_past_departures_alone_and_carries_on() {
    let mut trip = coach();
    trip.set_clock(1, 10);
    assert_eq!(trip.preview(&expected_late(90)).departures.unwrap().kept, 1);
    trip.ok(expected_late(90));
    trip.refuses(hold("1A"), "SALE_CLOSED");
    trip.set_clock(3, 29);
    trip.ok(hold_on("1A", 1, 2));
    trip.set_clock(3, 30);
    trip.refuses(hold_on("1B", 1, 2), "SALE_CLOSED");
}

#[test]
fn a_delay_moves_the_departure_of_a_trip_that_has_not_left() {
    let mut trip = coach();
    trip.set_clock(1, 10);
    let delay = edited(&expected_late(90), |update| update.departed_stops = Some(0));
    assert_eq!(trip.preview(&delay).departures.unwrap().reopened, [0]);
    trip.ok(delay);
    trip.ok(hold("1A"));
    trip.set_clock(2, 30);
    trip.refuses(hold("1B"), "SALE_CLOSED");
}

#[test]
fn new_planned_times_are_a_delay_only_on_request() {
    for (is_delay, departed_stops) in [(true, 1), (false, 0)] {
        let mut trip = coach();
        trip.set_clock(1, 10);
        trip.ok(update(|update| {
            update.stops = Some(stops("..ABCD")[2..].into());
            update.keep_past_departures = is_delay;
        }));
        assert_eq!(trip.departed_stops(), departed_stops);
    }
}

#[test]
fn a_late_departure_holds_back_the_later_stops() {
    let mut trip = coach();
    trip.ok(edited(&expected_late(90), |update| update.stop_details.truncate(1)));
    trip.set_clock(2, 29);
    trip.ok(hold_on("1A", 1, 2));
    trip.set_clock(2, 30);
    assert_eq!(trip.departed_stops(), 2);
}

#[test]
fn a_correction_works_in_both_directions_for_holds_enquiries_and_the_waitlist() {
    let enquiry = Enquiry {
        legs: Span::Whole,
        from_stop: String::new(),
        to_stop: String::new(),
        seller: None,
        party_size: 0,
    };
    let is_closed = |trip: &mut Trip| {
        trip.map.configure(trip.settings);
        let at = Timestamp::from_unix_ms(trip.now_ms);
        let answer = trip.map.enquire(at, &enquiry).unwrap();
        assert_eq!(Summary::of(&trip.map).enquire(at, &enquiry).unwrap(), answer);
        answer.sale == SaleStatus::Closed
    };
    let mut trip = coach();
    trip.book(hold("1A 1B 2A 2B"));
    trip.ok(join(0, |join| join.request.zone = Some(ZoneRef::Name("main".into()))));
    trip.ok(corrected(1));
    assert!(is_closed(&mut trip) && trip.map.waitlist().is_empty());
    trip.refuses(hold("1"), "SALE_CLOSED");

    trip.set_clock(1, 10);
    trip.ok(corrected(0));
    assert!(!is_closed(&mut trip));
    trip.ok(hold("1"));
    trip.set_clock(2, 0);
    assert!(is_closed(&mut trip));
    trip.refuses(corrected(5), "INVALID_ARGUMENT");
}

#[test]
fn a_late_retry_of_a_correction_does_not_take_the_trip_back() {
    let mut trip = coach();
    trip.set_clock(1, 10);
    let correction = trip.command(corrected(0));
    let receipt = trip.send(&correction);
    trip.ok(corrected(1));
    assert_eq!(trip.send(&correction), receipt);
    assert_eq!(trip.departed_stops(), 1);
}

#[test]
fn a_trip_ends_and_is_archived_only_after_it_has_arrived() {
    let hours = |time: Option<Timestamp>| time.map(|it| it.as_unix_ms() / HOUR_MS);
    let times = |trip: &Trip| [trip.map.ends_at(), trip.map.archive_at()].map(hours);
    let mut trip = coach();
    let booking = trip.book(hold("1A"));
    trip.ok(rules(|_, policy| policy.archive_after_ms = 2 * HOUR_MS));
    trip.set_clock(3, 0);
    trip.ok(corrected(4));
    assert_eq!(times(&trip), [Some(3), Some(6)]);

    trip.set_clock(5, 0);
    trip.ok(corrected(2));
    trip.set_clock(9, 0);
    trip.ok(Manage::ArchiveIfDue.into());
    assert_eq!((times(&trip), trip.get(booking).state), ([None, None], HoldState::Sold));

    trip.ok(corrected(4));
    assert_eq!(times(&trip), [Some(9), Some(11)]);
    trip.ok(never_departed());
    assert_eq!(times(&trip), [Some(4), Some(6)]);
}

#[test]
fn closing_a_stop_that_was_left_ends_nobody() {
    let (mut trip, _) = after_two_stops();
    let mut closed = stops("ABCD");
    closed[0].boarding = false;
    closed[1].alighting = false;
    assert_eq!(trip.manage(update(|update| update.stops = Some(closed))), (0, 0));
}

#[test]
fn an_early_end_shortens_a_booking_that_keeps_its_seat() {
    let mut trip = coach();
    let [on_board, beyond] = [hold("1A"), hold_on("1B", 2, 3)].map(|it| trip.book(it));
    let fence = trip.get(on_board).fence;
    trip.set_clock(1, 10);
    trip.refuses(ending_early("ABC"), "BOOKINGS_AFFECTED");
    trip.ok(cancel(beyond, ""));
    trip.refuses(calling_at("ABC"), "BOOKINGS_AFFECTED");

    let plan = trip.preview(&ending_early("ABC"));
    let [one] = &plan.moves[..] else { panic!("one booking is shortened") };
    assert_eq!((one.shortened, one.same_seats, one.legs), (true, true, Some(legs(0, 2))));
    assert_eq!(trip.receipt(ending_early("ABC")).shortened, 1);
    assert_eq!((trip.get(on_board).legs, trip.get(on_board).fence), (legs(0, 2), fence));
    trip.refuses(hold_on("1A", 1, 2), "SEAT_TAKEN");
    trip.ok(ending_early("AB"));
    assert_eq!(trip.options(on_board).booked_to(), Some("D"));
}

#[test]
fn a_trip_ends_at_a_stop_whose_departure_has_passed_unless_it_has_gone_further() {
    let mut trip = coach();
    let on_board = trip.book(hold("1A"));
    let mut closed = stops("ABCD");
    for stop in &mut closed[2..] {
        stop.boarding = false;
        stop.alighting = false;
    }
    let end_at_b = update(|update| {
        update.stops = Some(closed);
        update.shorten_rides = true;
    });
    trip.set_clock(3, 10);
    trip.refuses(end_at_b.clone(), "BOOKINGS_AFFECTED");
    trip.ok(corrected(2));
    assert_eq!(trip.receipt(end_at_b).shortened, 1);
    assert_eq!(trip.get(on_board).legs, legs(0, 1));
}

#[test]
fn a_skipped_stop_shortens_no_ride() {
    let mut trip = coach();
    trip.book(hold_on("1A", 0, 2));
    trip.refuses(ending_early("ABD"), "BOOKINGS_AFFECTED");
}

#[test]
fn an_early_end_drops_the_last_segment_of_a_split_booking() {
    let mut trip = coach();
    trip.book(hold("2A 2B"));
    let others = [hold_on("1A", 2, 3), hold_on("1B", 0, 2)].map(|it| trip.book(it));
    let booking = trip.book(split(1));
    trip.ok(cancel(others[0], ""));
    assert_eq!(trip.receipt(ending_early("ABC")).shortened, 2);
    let details = trip.map.hold_details(booking).unwrap();
    assert_eq!((details.hold.legs, details.segments.len()), (legs(0, 2), 0));
    assert_eq!((details.options.booked_to(), &*trip.places(booking)), (Some("D"), "1A"));
}

/// A trip with an unseated and a shortened booking, and the commands of cluster version 7.
pub(super) fn fixture() -> (Trip, Vec<(&'static str, Command)>) {
    let (mut trip, _) = after_two_stops();
    trip.ok(vehicle(rows(["1A 1B"])));
    let commands = [
        ("update-shorten", edited(&ending_early("ABC"), |it| it.keep_past_departures = true)),
        ("update-progress", corrected(2)),
        ("cancel-not-departed", never_departed()),
    ];
    let commands = commands.map(|(name, body)| (name, trip.command(body))).to_vec();
    commands[..2].iter().for_each(|(_, command)| drop(trip.send(command).unwrap()));
    (trip, commands)
}

fn never_departed() -> CommandBody {
    Manage::CancelNotDeparted(TripGuard::default()).into()
}

#[test]
fn a_cancellation_counts_the_rides_that_are_over_unless_the_trip_never_left() {
    let (mut trip, _) = after_two_stops();
    assert_eq!(trip.receipt(Manage::CancelTrip.into()).rides_over, 2);
    trip.ok(never_departed());
    assert_eq!(trip.departed_stops(), 0);

    let (mut trip, _) = after_two_stops();
    let receipt = trip.receipt(never_departed());
    assert_eq!((receipt.ended, receipt.rides_over), (3, 0));
    trip.set_clock(9, 0);
    assert_eq!(trip.departed_stops(), 0);
}

#[test]
fn of_two_calls_at_a_stop_a_hold_gets_the_one_that_can_be_boarded() {
    let mut calls = stops("ABBC");
    calls[1].boarding = false;
    let mut trip = coach();
    trip.ok(update(|update| update.stops = Some(calls)));
    let booking = trip.ok(between(hold("1A"), "B", "C"));
    assert_eq!(trip.get(booking).legs, legs(2, 3));
    trip.refuses(between(hold("1B"), "A", "B"), "INVALID_LEGS");
    trip.settings.version = ClusterVersion::V6;
    trip.refuses(between(hold("1B"), "B", "C"), "INVALID_LEGS");
}
