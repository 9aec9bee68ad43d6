//! Single histories of a bundle, and races between two coordinators.

use actors::seat_map::HoldState::{Cancelled, Held, Paying, Released, Sold};
use actors::seat_map::{Cancel, CommandBody, HoldState, Manage, Part, Release, Swap};
use proto::pb::{self, Code, Problem};

use super::super::machine::Goal;
use super::super::{Joined, NewDate, hold};
use super::world::*;

const LEAD: &str = DATES[0];
const ARCHIVE: Manage = Manage::Delete { archive: true, force: true };

fn states(world: &World) -> Vec<HoldState> {
    DATES.into_iter().filter_map(|date| world.state(date)).collect()
}

#[test]
fn a_cancel_leaves_the_parts_of_other_buyers() {
    let mut world = World::confirmed(DATES);
    DATES.into_iter().for_each(|date| drop(world.apply(date, transfer("bob")).unwrap()));
    assert_eq!(world.run(LEAD, Goal::Cancel).unwrap_err().code(), Code::HoldFenced);
    assert_eq!(add(&mut world, new_date()), Err(Code::HoldFenced));
    world.apply(DATES[1], transfer("ann")).unwrap();
    for _ in 0..2 {
        assert_eq!(world.run(LEAD, Goal::Cancel).unwrap().state(), pb::HoldState::Confirmed);
        assert_eq!(states(&world), [Sold, Cancelled, Sold]);
    }
}

#[test]
fn a_ticket_outlives_its_lead_trip() {
    let mut world = World::confirmed(DATES);
    world.apply(LEAD, ARCHIVE).unwrap();
    let shown = world.run(DATES[1], Goal::Confirm(None)).unwrap();
    assert_eq!(Vec::from_iter(shown.parts.iter().map(|part| part.seats.len())), [0, 1, 1]);
    let retried = hold::response(&world.holding().finish(&mut world).unwrap());
    assert!(retried.replayed && retried.superseded);
    assert_eq!(world.run(DATES[1], Goal::Cancel).unwrap().state(), pb::HoldState::Cancelled);
    assert_eq!(states(&world), [Cancelled; 2]);
}

#[test]
fn a_duration_that_one_trip_refuses_changes_no_part() {
    for strict in [LEAD, DATES[2]] {
        let mut world = World::held(DATES);
        world.apply(strict, short_windows()).unwrap();
        let before = DATES.map(|date| world.maps[date].position());
        for goal in [pay(), extend()] {
            let refusal = world.run(DATES[1], goal).unwrap_err();
            assert_eq!((refusal.code(), refusal.trip_id.as_str()), (Code::InvalidTtl, strict));
        }
        assert_eq!(DATES.map(|date| world.maps[date].position()), before);
    }
}

#[test]
fn a_cancel_during_an_outage_completes_after_a_restart() {
    for down in [LEAD, DATES[2]] {
        let mut world = World::confirmed(DATES);
        world.failing.insert(down, Code::Unavailable);
        assert_eq!(world.run(DATES[1], Goal::Cancel).unwrap_err().code(), Code::UnknownOutcome);
        assert_eq!(world.recover()[0].trip_id, down);
        assert_eq!(states(&world), [Sold; 3]);
        world.restart();
        world.failing.clear();
        world.recover();
        assert_eq!(states(&world), [Cancelled; 3]);
    }
}

#[test]
fn a_release_frees_the_parts_that_an_unreachable_trip_keeps_pinned() {
    let mut world = World::held(DATES);
    world.failing.insert(DATES[2], Code::Unavailable);
    world.run(LEAD, Goal::Confirm(None)).unwrap_err();
    assert_eq!(states(&world), [Paying, Paying, Held]);
    world.run(LEAD, Goal::Release).unwrap_err();
    assert_eq!(states(&world), [Released, Released, Held]);
    world.failing.clear();
    assert_eq!(world.run(DATES[2], Goal::Confirm(None)).unwrap_err().code(), Code::HoldReleased);
    assert_eq!(states(&world), [Released; 3]);
}

#[test]
fn a_bundle_is_not_released_while_a_part_is_held() {
    let release = CommandBody::Release(Release { hold: id() });
    for (lost, end) in [(LEAD, Manage::CancelTrip.into()), (DATES[2], release)] {
        let mut world = World::held(DATES);
        world.run(LEAD, extend()).unwrap();
        world.apply(lost, end).unwrap();
        assert_eq!(world.run(LEAD, Goal::Get).unwrap().state(), pb::HoldState::Unspecified);
        let next = |goal| Coordinator::new(DATES[1], goal);
        for command in [next(Goal::Release), next(extend()), world.holding()] {
            let mut world = world.clone();
            let answer = command.finish(&mut world).unwrap().view.describe();
            assert_eq!(
                (answer.state(), states(&world)),
                (pb::HoldState::Released, vec![Released; 3])
            );
        }
    }
}

#[test]
fn a_retry_with_an_obstacle_holds_no_further_part() {
    let world = World::new(DATES);
    for (world, _) in world.holding().moments(world).into_iter().skip(1) {
        let held = states(&world);
        for (obstacle, answer) in
            [(Code::NamesChanged, Code::NamesChanged), (Code::Unavailable, Code::UnknownOutcome)]
        {
            let mut world = world.clone();
            let retry = world.holding_seat("1", Some(Problem::new(obstacle, "injected")));
            let error = retry.finish(&mut world).err().map(|why| why.code());
            assert_eq!(error, (held.len() < 3).then_some(answer));
            let state = if error == Some(Code::NamesChanged) { Released } else { Held };
            assert_eq!(states(&world), vec![state; held.len()]);
        }
    }
}

#[test]
fn a_bundle_of_version_4_works_and_gets_its_links() {
    let mut world = World::held_without_links();
    world.clone().run(DATES[1], Goal::Release).unwrap();
    world.run(DATES[1], pay()).unwrap();
    assert!(world.run(DATES[1], Goal::Confirm(None)).unwrap().linked);

    let mut world = World::confirmed_without_links();
    let mut cancelled = world.clone();
    cancelled.run(DATES[1], Goal::Cancel).unwrap();
    assert_eq!(states(&cancelled), [Cancelled; 3]);
    assert!(world.run(DATES[1], Goal::Confirm(None)).unwrap().linked);
    world.apply(LEAD, ARCHIVE).unwrap();
    world.run(DATES[1], Goal::Cancel).unwrap();
    assert_eq!(states(&world), [Cancelled; 2]);
}

#[test]
fn a_hold_can_be_retried_across_the_upgrade() {
    let mut world = World::new(DATES);
    world.drops_links = true;
    for (mut world, _) in world.holding().moments(world) {
        world.drops_links = false;
        world.holding().finish(&mut world).unwrap();
        assert_eq!(states(&world), [Held; 3]);
    }
}

#[test]
fn a_new_date_gets_the_usual_seat_once() {
    assert_eq!(add(&mut World::held(DATES), new_date()), Err(Code::HoldNotConfirmed));
    let mut world = World::confirmed(DATES);
    let swap = Swap { hold: id(), fence: None, give: seats("1"), take: seats("2") };
    world.apply(DATES[2], CommandBody::Swap(swap)).unwrap();
    let of_cup = NewDate { season: season("cup", &DATES).into(), ..new_date() };
    assert_eq!(add(&mut world, of_cup), Ok(Joined::Skipped));
    world.apply(NEW_DATE, hold_of("bob", "1")).unwrap();
    assert_eq!(add(&mut world, new_date()), Err(Code::SeatTaken));
    world.apply(NEW_DATE, CommandBody::Freeze).unwrap();
    world.wait(MINUTE_MS);
    for _ in 0..2 {
        assert_eq!(add(&mut world, new_date()), Ok(Joined::Served));
    }
    let [old, new] = [LEAD, NEW_DATE].map(|date| world.part(date).unwrap());
    assert_eq!((new.state, new.buyer, new.places), (Sold, old.buyer, old.places));
    world.apply(NEW_DATE, CommandBody::Cancel(Cancel { hold: id(), part: Part::All })).unwrap();
    assert_eq!(add(&mut world, new_date()), Ok(Joined::Skipped));
    assert_eq!(states(&world), [Sold; 3]);
}

#[test]
fn a_swap_for_one_date_does_not_carry_over_to_a_new_one() {
    for (archived, swapped, seat) in [(1, 1, 0), (2, 1, 0), (0, 2, 1), (1, 2, 1)] {
        let mut world = World::confirmed(DATES);
        for date in &DATES[3 - swapped..] {
            let swap = Swap { hold: id(), fence: None, give: seats("1"), take: seats("2") };
            world.apply(date, CommandBody::Swap(swap)).unwrap();
        }
        for date in &DATES[..archived] {
            world.apply(date, ARCHIVE).unwrap();
        }
        assert_eq!(add(&mut world, new_date()), Ok(Joined::Served));
        assert_eq!(world.part(NEW_DATE).unwrap().places.seats()[0].index(), seat);
    }
}

#[test]
fn a_ticket_of_version_4_belongs_to_the_smallest_season_with_its_dates() {
    let mut world = World::confirmed_without_links();
    let beside =
        |dates: &[&str]| NewDate { overlapping: [season("cup", dates)].into(), ..new_date() };
    assert_eq!(add(&mut world, beside(&DATES)), Err(Code::NotSupported));
    assert_eq!(add(&mut world, beside(&DATES[1..])), Ok(Joined::Served));
}

/// Pauses each coordinator after each of its calls, and lets the first finish before the second.
fn race(world: World, [first, second]: [Goal; 2], between: fn(&mut World), check: fn(&World)) {
    for (mut world, first) in Coordinator::new(DATES[1], first).moments(world) {
        between(&mut world);
        for (mut world, second) in Coordinator::new(DATES[2], second.clone()).moments(world) {
            first.clone().finish(&mut world).ok();
            second.finish(&mut world).ok();
            world.recover();
            check(&world);
        }
    }
}

#[test]
fn a_cancel_also_ends_a_date_that_is_being_added() {
    let join = || Goal::Join(new_date());
    for goals in [[join(), Goal::Cancel], [Goal::Cancel, join()]] {
        race(
            World::confirmed(DATES),
            goals,
            |_| {},
            |world| {
                assert_eq!(states(world), [Cancelled; 3]);
                assert_ne!(world.state(NEW_DATE), Some(Sold));
            },
        );
    }
}

#[test]
fn a_confirm_and_a_release_agree_even_if_the_lead_trip_is_fenced() {
    let fence: fn(&mut World) = |world| _ = world.failing.insert(LEAD, Code::TripFenced);
    for between in [fence, |_| {}] {
        for goals in [[Goal::Confirm(None), Goal::Release], [Goal::Release, Goal::Confirm(None)]] {
            race(World::held(DATES), goals, between, |world| {
                let states = &states(world)[world.failing.len()..];
                assert!(
                    [Sold, Released].iter().any(|end| states.iter().all(|it| it == end)),
                    "{states:?}"
                );
            });
        }
    }
}
