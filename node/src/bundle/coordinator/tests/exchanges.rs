//! Stops an exchange after each of its calls, lets something happen to one side, and checks that
//! exactly one side is booked once it has settled.

use actors::ids::HoldId;
use actors::seat_map::HoldState::{Cancelled, Sold};
use actors::seat_map::{self as map, Command, CommandBody, Manage};
use proto::pb::bundle_part::Hold;
use proto::pb::{self, Code, HoldState};

use super::super::hold;
use super::super::machine::{Goal, Machine};
use super::super::problems::is_refusal;
use super::world::*;
use crate::wire::exchange::new_exchange;

const OLD_TRIP: &str = DATES[0];

fn old_id() -> HoldId {
    HoldId::from_u128(77).unwrap()
}

fn rival_id() -> HoldId {
    HoldId::from_u128(78).unwrap()
}

/// Ann has booked seat 1 on the trip with the greatest id.
fn booked() -> World {
    let mut world = World::new(DATES);
    world.log(OLD_TRIP, &Command { id: old_id().into(), body: hold_of("ann", "1") }).unwrap();
    let confirm = map::Confirm { hold: old_id(), fence: None, late: None };
    world.apply(OLD_TRIP, CommandBody::Confirm(confirm)).unwrap();
    world
}

/// Exchanges her booking for both seats on each of the trips.
fn holding(id: HoldId, trips: &[&str]) -> Coordinator {
    let part = |trip: &&str| {
        let seats = vec!["1".into(), "2".into()];
        let hold = pb::HoldRequest { trip_id: (*trip).into(), seats, ..Default::default() };
        pb::BundlePart { hold: Some(Hold::Seats(hold)) }
    };
    let hold_id = old_id().as_bytes().to_vec().into();
    let request = pb::HoldExchangeRequest {
        bundle_id: id.as_bytes().to_vec().into(),
        parts: trips.iter().map(part).collect(),
        replaces: vec![pb::ReplacedBooking {
            trip_id: OLD_TRIP.into(),
            hold_id,
            ..Default::default()
        }],
        ..Default::default()
    };
    Coordinator::of(hold::machine(new_exchange(request, false, false).unwrap()).unwrap())
}

fn state(world: &World, trip: &str, id: HoldId) -> Option<map::HoldState> {
    Some(world.maps.get(trip)?.view().hold(id)?.state)
}

/// Another trip; the same trip with a shared seat; and both.
const NEW_TRIPS: [&[&str]; 3] = [&[DATES[1]], &[OLD_TRIP], &[OLD_TRIP, DATES[1], DATES[2]]];

#[derive(Clone, Copy, Debug, PartialEq)]
enum Event {
    Nothing,
    CancelOld,
    TransferOld,
    DisplaceOldTrip,
    DisplaceNewTrip,
    DeleteNewTrip,
    ReleaseBundle,
    OldTripDown,
    NewTripDown,
    HoldsExpire,
}

/// Returns whether the event itself has ended the old booking.
fn strike(world: &mut World, event: Event, new_trip: &'static str) -> bool {
    let mut displace = map::Cancellation::default();
    displace.displace = true;
    match event {
        Event::Nothing => {}
        Event::CancelOld => {
            let cancel = map::Cancel { hold: old_id(), part: map::Part::All };
            return world.apply(OLD_TRIP, CommandBody::Cancel(cancel)).is_ok();
        }
        Event::TransferOld => {
            let transfer = map::Transfer::new(old_id(), Default::default());
            drop(world.apply(OLD_TRIP, Manage::Transfer(transfer)));
        }
        Event::DisplaceOldTrip => drop(world.apply(OLD_TRIP, Manage::CancelTripWith(displace))),
        Event::DisplaceNewTrip => drop(world.apply(new_trip, Manage::CancelTripWith(displace))),
        // Without force, this cannot end a booking.
        Event::DeleteNewTrip => {
            drop(world.apply(new_trip, Manage::Delete { archive: false, force: false }));
        }
        Event::ReleaseBundle => drop(world.run(new_trip, Goal::Release)),
        Event::OldTripDown => drop(world.failing.insert(OLD_TRIP, Code::Unavailable)),
        Event::NewTripDown => drop(world.failing.insert(new_trip, Code::Unavailable)),
        Event::HoldsExpire => drop(world.wait(60 * MINUTE_MS)),
    }
    false
}

fn settle(world: &mut World) {
    world.recover();
    world.failing.clear();
    world.restart();
    world.recover();
    world.recover();
    assert_eq!(world.wait(60 * MINUTE_MS), [""; 0], "parts are unfinished");
    world.restart();
}

#[test]
fn exactly_one_side_is_booked_after_any_interruption() {
    use Event::*;
    let events = [
        Nothing,
        CancelOld,
        TransferOld,
        DisplaceOldTrip,
        DisplaceNewTrip,
        DeleteNewTrip,
        ReleaseBundle,
        OldTripDown,
        NewTripDown,
        HoldsExpire,
    ];
    for trips in NEW_TRIPS {
        let new_trip = trips[trips.len() - 1];
        let mut held = booked();
        holding(id(), trips).finish(&mut held).unwrap();
        let moments = Coordinator::new(new_trip, Goal::Confirm(None)).moments(held);
        for (calls, (world, coordinator)) in moments.into_iter().enumerate() {
            for (event, continues) in events.into_iter().flat_map(|it| [(it, false), (it, true)]) {
                let case = format!("{trips:?}, {event:?} after {calls} calls, {continues}");
                let mut world = world.clone();
                let was_cancelled = strike(&mut world, event, new_trip);
                let answer = continues.then(|| coordinator.clone().finish(&mut world).map(drop));
                settle(&mut world);

                let is_booked = |trip: &&&str| state(&world, trip, id()) == Some(Sold);
                let new_count = trips.iter().filter(is_booked).count();
                let has_old = state(&world, OLD_TRIP, old_id()) == Some(Sold);
                let expected = if has_old || was_cancelled { 0 } else { trips.len() };
                assert_eq!(new_count, expected, "{case}");
                match answer {
                    Some(Ok(())) => assert_eq!(new_count, trips.len(), "{case}"),
                    Some(Err(why)) if is_refusal(&why) => assert_eq!(new_count, 0, "{case}"),
                    Some(Err(_)) => assert!(matches!(event, OldTripDown | NewTripDown), "{case}"),
                    None => {}
                }
                assert!(world.maps.values().all(|map| map.is_idle()), "{case}");
            }
        }
    }
}

#[test]
fn of_two_exchanges_of_one_booking_exactly_one_is_booked() {
    for trips in NEW_TRIPS {
        let mut held = booked();
        holding(id(), trips).finish(&mut held).unwrap();
        holding(rival_id(), &[NEW_DATE]).finish(&mut held).unwrap();
        let rival = Coordinator::of(Machine::new(trip(NEW_DATE), rival_id(), Goal::Confirm(None)));
        for (world, first) in Coordinator::new(trips[0], Goal::Confirm(None)).moments(held) {
            for (mut world, second) in rival.clone().moments(world) {
                let answers = [first.clone(), second].map(|it| it.finish(&mut world).is_ok());
                let booked = [(trips[0], id()), (NEW_DATE, rival_id())]
                    .map(|(trip, id)| state(&world, trip, id) == Some(Sold));
                assert!(answers[0] != answers[1] && answers == booked, "{answers:?} {booked:?}");
                assert_eq!(state(&world, OLD_TRIP, old_id()), Some(Cancelled));
                assert!(world.maps.values().all(|map| map.is_idle()), "the loser holds nothing");
            }
        }
    }
}

#[test]
fn an_extended_exchange_keeps_its_old_side() {
    let new_trip = DATES[1];
    let mut world = booked();
    holding(id(), &[new_trip]).finish(&mut world).unwrap();
    for (number, mut goal) in (2..).zip([extend(), pay()]) {
        if let Goal::Change { command, .. } = &mut goal {
            command.id = HoldId::from_u128(number).unwrap().into();
        }
        world.wait(9 * MINUTE_MS);
        world.run(new_trip, goal).unwrap();
    }
    world.wait(9 * MINUTE_MS);
    assert_eq!(world.state(OLD_TRIP), Some(map::HoldState::Paying));
    world.run(new_trip, Goal::Confirm(None)).unwrap();
    assert_eq!(state(&world, OLD_TRIP, old_id()), Some(Cancelled));
}

#[test]
fn a_payment_needs_nothing_from_the_old_trip() {
    let new_trip = DATES[1];
    let mut world = booked();
    holding(id(), &[new_trip]).finish(&mut world).unwrap();
    world.wait(9 * MINUTE_MS);
    world.failing.insert(OLD_TRIP, Code::Unavailable);
    assert_eq!(world.run(new_trip, pay()).unwrap().state(), HoldState::Paying);
    world.failing.clear();
    world.wait(5 * MINUTE_MS);
    assert_eq!(world.state(OLD_TRIP), Some(map::HoldState::Expired));
    assert_eq!(world.run(new_trip, Goal::Get).unwrap().state(), HoldState::Paying);

    let bundle = world.run(new_trip, Goal::Confirm(None)).unwrap();
    assert_eq!((bundle.state(), bundle.parts.len()), (HoldState::Confirmed, 1));
    assert_eq!(bundle.replaces[0].trip_id, OLD_TRIP);
    assert_eq!(state(&world, OLD_TRIP, old_id()), Some(Cancelled));

    world.apply(new_trip, transfer("bob")).unwrap();
    assert_eq!(world.run(new_trip, Goal::Cancel).unwrap_err().code(), Code::HoldFenced);
}

#[test]
fn an_interrupted_hold_cannot_be_confirmed_without_its_old_side() {
    let new_trip = DATES[1];
    let (mut world, _) = holding(id(), &[new_trip]).moments(booked()).remove(1);
    assert_eq!(world.state(OLD_TRIP), None);
    assert_eq!(world.run(new_trip, Goal::Confirm(None)).unwrap_err().code(), Code::UnknownHold);
    assert_eq!(world.state(new_trip), Some(map::HoldState::Released));
    assert_eq!(state(&world, OLD_TRIP, old_id()), Some(Sold));
}
