//! Retries take effect once and report the present state.

use seatgrid_actors::seat_map::*;

use super::trip::{Trip, WINDOW_MS};
use crate::layouts::rows;
use crate::venue::commands::*;

/// A seat, and all standing places.
const PLACES: [&str; 2] = ["1A", "10"];

fn status(trip: &Trip) -> (bool, Option<HoldState>, bool) {
    (trip.status.replayed, trip.status.state, trip.status.superseded)
}

#[test]
fn a_repeated_confirm_reports_that_the_booking_is_gone() {
    for places in PLACES {
        let mut trip = Trip::coach();
        let booking = trip.ok(hold(places));
        let notice = without_id(confirm(booking));
        let first = trip.send(&notice);
        assert_eq!(status(&trip), (false, Some(HoldState::Sold), false));
        assert_eq!(trip.send(&notice), first);
        assert_eq!(status(&trip), (true, Some(HoldState::Sold), false));
        trip.ok(cancel(booking, ""));
        trip.book(hold(places));
        assert_eq!(trip.send(&notice), first);
        assert_eq!(status(&trip), (true, Some(HoldState::Cancelled), true));
    }
}

#[test]
fn a_repeated_hold_reports_its_release_or_expiry() {
    for body in [hold("1A"), hold("10"), best(2, Attributes::NONE)] {
        for end in [HoldState::Released, HoldState::Expired] {
            let mut trip = Trip::coach();
            let command = trip.command(body.clone());
            let first = trip.send(&command);
            if end == HoldState::Released {
                trip.ok(release(command.id.into()));
            }
            trip.now_ms = HOUR_MS;
            trip.book(body.clone());
            assert_eq!(trip.send(&command), first);
            assert_eq!(status(&trip), (true, Some(end), true));
        }
    }
}

#[test]
fn a_rush_evicts_neither_outcomes_nor_expired_holds() {
    let mut trip = Trip::coach();
    let mut sent = Vec::new();
    for (all, one) in [("4", "1"), ("5A 5B", "5A")] {
        let booking = trip.book(hold(all));
        for body in [cancel(booking, one), hold(one)] {
            let command = trip.command(body);
            sent.push((trip.send(&command).unwrap(), command));
        }
        trip.ok(release(sent.last().unwrap().1.id.into()));
    }
    let [seat, standing, lost] =
        ["1A", "2", "1B"].map(|places| trip.ok(hold_for("ann", places, Span::Whole, 1_000)));
    trip.now_ms = 1_000;
    trip.book(hold("1B"));
    trip.now_ms = 4_000;
    for _ in 0..33_000 {
        let command = trip.command(hold("9A"));
        trip.apply(&command).unwrap();
        trip.apply(&without_id(release(command.id.into()))).unwrap();
    }
    assert_eq!(trip.map.remembers_since().unwrap().as_unix_ms(), 4_000);
    trip.now_ms = WINDOW_MS - 1;
    trip.ok(CommandBody::Expire);
    for (first, command) in sent {
        assert_eq!((trip.apply(&command), trip.map.was_replayed()), (Ok(first), true));
    }
    trip.now_ms = 1_000 + limits::DEFAULT_PAYMENT_WINDOW_MS - 1;
    for hold in [seat, standing] {
        let outcome = trip.apply(&without_id(reacquire(hold)));
        assert!(matches!(outcome, Ok(Reply::Confirmed { late: Lateness::Reacquired, .. })));
    }
    trip.refuses(reacquire(lost), "HOLD_LOST");
}

#[test]
fn a_spilled_record_lasts_for_the_window() {
    let mut trip = Trip::coach();
    let hold = trip.ok(hold("1A"));
    trip.ok(release(hold));
    trip.spill();
    trip.now_ms = WINDOW_MS - 1;
    trip.refuses(confirm(hold), "HOLD_RELEASED");
    trip.now_ms = WINDOW_MS;
    trip.refuses(confirm(hold), "UNKNOWN_HOLD");
}

#[test]
fn replay_does_not_see_entries_that_were_spilled_later() {
    let mut trip = Trip::coach();
    trip.ok(CommandBody::Thaw);
    trip.spill();
    let snapshot = trip.map.clone();
    let command = trip.command(CommandBody::Freeze);
    trip.send(&command).unwrap();
    trip.spill();
    trip.map = snapshot;
    trip.send(&command).unwrap();
    assert!(trip.map.view().is_frozen());
}

#[test]
fn bookings_and_blocks_keep_their_outcomes_and_history() {
    use ChangeKind::*;
    for (booked, blocked) in [(["4", "1"], ["4", "1"]), (["1A 1B", "1A"], ["3A 3B", "3A"])] {
        let mut trip = Trip::coach();
        let booking = trip.ok(hold(booked[0]));
        let block = trip.ok(block(blocked[0]));
        trip.ok(pay(booking, 0));
        let bodies = [confirm(booking), cancel(booking, booked[1]), unblock(block, blocked[1])];
        let commands = bodies.map(|body| trip.command(body));
        let first = commands.each_ref().map(|command| trip.send(command).unwrap());
        trip.now_ms = 1_000 * HOUR_MS;
        trip.spill();
        assert_eq!(commands.each_ref().map(|command| trip.send(command).unwrap()), first);
        let history = |id| trip.map.history(id).into_iter().map(|c| (c.version, c.kind));
        assert!(history(booking).eq([(2, Held), (4, Paying), (5, Confirmed), (6, Cancelled)]));
        assert!(history(block).eq([(3, Blocked), (7, Unblocked)]));
    }
}

#[test]
fn cancels_of_other_seats_without_ids_are_other_commands() {
    let mut trip = Trip::coach();
    let hold = trip.book(hold("5A 5B 5C"));
    for replayed in [false, true] {
        for (seats, left) in [("5A", 2), ("5B", 1), ("", 0)] {
            let outcome = trip.send(&without_id(cancel(hold, seats)));
            assert_eq!(outcome, Ok(Reply::Cancelled { hold, left }));
            assert_eq!(trip.status.replayed, replayed);
        }
    }
}

#[test]
fn an_equal_cancel_without_an_id_is_replayed_even_after_an_upgrade() {
    for first in [ClusterVersion::V1, ClusterVersion::V3] {
        let mut trip = Trip::coach();
        trip.settings.version = first;
        let hold = trip.book(hold("4"));
        for replayed in [false, true] {
            let outcome = trip.send(&without_id(cancel(hold, "1")));
            assert_eq!(outcome, Ok(Reply::Cancelled { hold, left: 3 }));
            assert_eq!(trip.status.replayed, replayed);
            trip.settings.version = ClusterVersion::V3;
        }
    }
}

#[test]
fn a_refusal_without_an_id_ends_with_its_cause() {
    let id = id(999);
    for (version, succeeds) in [(ClusterVersion::V2, false), (ClusterVersion::V3, true)] {
        for places in PLACES {
            for early in [vec![release(id)], vec![pay(id, 0), confirm(id), cancel(id, "")]] {
                let mut trip = Trip::coach();
                trip.settings.version = version;
                for body in early.clone() {
                    assert_eq!(trip.send(&without_id(body)), Err(Refusal::UnknownHold));
                }
                trip.send(&Command { id: id.into(), body: hold(places) }).unwrap();
                for body in early {
                    assert_eq!(trip.send(&without_id(body)).is_ok(), succeeds);
                }
            }
        }
    }
}

#[test]
fn a_confirm_that_led_to_a_refund_stays_refused() {
    for places in PLACES {
        let mut trip = Trip::coach();
        let late = without_id(reacquire(trip.ok(hold(places))));
        trip.now_ms = HOUR_MS;
        let winner = trip.ok(hold(places));
        let lost = trip.send(&late).unwrap_err();
        trip.ok(release(winner));
        assert_eq!(trip.send(&late), Err(lost));
    }
}

#[test]
fn retries_survive_new_seat_numbers_stops_and_defaults() {
    let mut trip = Trip::new(rows(["A B C"]));
    let open = Command { id: id(1).into(), body: CommandBody::Open(trip.map.trip().clone()) };
    let commands =
        [open, trip.command(hold("A")), trip.command(hold("2")), trip.command(hold("X"))];
    let first = commands.each_ref().map(|command| trip.send(command));
    trip.ok(vehicle(rows(["first: X", "C B"])));
    trip.ok(update(|update| update.stops = Some(stops("ZABC"))));
    trip.ok(rules(|rules, _| rules.ttl_default_ms = 5_000));
    assert_eq!(commands.each_ref().map(|command| trip.send(command)), first);
    let batch = trip.run(CommandBody::Batch(vec![commands[2].clone()]));
    assert_eq!(batch, Ok(Reply::Batch(vec![first[2].clone().unwrap()])));
    assert!(!trip.status.replayed && trip.status.parts[0].replayed);
    trip.send(&commands[1]).unwrap();
    assert_eq!(status(&trip), (true, Some(HoldState::Held), true));
}

#[test]
fn a_batched_cancel_is_identified_by_seat_name() {
    let mut trip = Trip::new(rows(["A B C"]));
    let hold = trip.book(hold("A B C"));
    let batch = |seat| CommandBody::Batch(vec![without_id(cancel(hold, seat))]);
    trip.ok(batch("A"));
    trip.ok(vehicle(rows(["B C"])));
    trip.ok(batch("B"));
    assert_eq!(trip.places(hold), "C");
    assert_eq!(trip.send(&without_id(cancel(hold, "A"))), Ok(Reply::Cancelled { hold, left: 2 }));
}

/// Recording both would store one id twice, which makes the snapshot unreadable.
#[test]
fn a_batch_cannot_have_the_id_that_a_part_is_recorded_under() {
    let mut trip = Trip::coach();
    let part = without_id(cancel(trip.book(hold("1A")), ""));
    let before = trip.map.clone();
    trip.send(&part).unwrap();
    let state = codec::encode_state(&trip.map);
    let recorded = state.windows(24).find_map(|bytes| {
        let id = derived_id::variant(part.id, u64::from_le_bytes(bytes[16..].try_into().unwrap()));
        bytes.starts_with(id.as_bytes()).then_some(id)
    });
    trip.map = before;
    let outcome =
        trip.send(&Command { id: recorded.unwrap(), body: CommandBody::Batch(vec![part]) });
    assert_eq!(outcome, Err(Refusal::BatchInvalid(BatchFault::DuplicateId { place: 0 })));
}

#[test]
fn batches_of_retries_do_not_grow_a_booking() {
    let mut trip = Trip::coach();
    let batch = CommandBody::Batch(vec![without_id(confirm(trip.ok(hold("1A"))))]);
    let sizes = [(); 2].map(|()| {
        trip.ok(batch.clone());
        trip.spill();
        codec::encode_state(&trip.map).len()
    });
    assert_eq!(sizes[0], sizes[1]);
}

#[test]
fn histories_are_bounded_and_a_full_one_can_still_end() {
    let seats: String = (0..1_000).map(|n| format!("S{n} ")).collect();
    let mut trip = Trip::new(rows([&seats]));
    trip.ok(capacity(1_000));
    let large = trip.command(hold(&seats));
    trip.send(&large).unwrap();
    let booking = large.id.into();
    let block = trip.ok(block("1000"));
    trip.ok(confirm(booking));
    // Each command adds the list of all seats to a history.
    for _ in 0..140 {
        let batch = CommandBody::Batch(vec![trip.command(unblock(block, "1")), large.clone()]);
        for body in [batch, transfer(booking, "bob")] {
            let command = trip.command(body);
            let _ = trip.apply(&command);
        }
    }
    trip.refuses(transfer(booking, "eve"), "INVALID_ARGUMENT");
    trip.refuses(unblock(block, "1"), "INVALID_ARGUMENT");
    trip.ok(cancel(booking, ""));
    trip.ok(unblock(block, ""));
}
