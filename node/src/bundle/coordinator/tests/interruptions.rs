//! Stops each command after each of its calls, in each order of the trips. One trip or part then
//! ends in each possible way, and the coordinator crashes or continues.

use actors::seat_map::HoldState::{Cancelled, Held, Paying, Released, Sold};
use actors::seat_map::{self as map, CommandBody, Manage};
use proto::pb::{self, Code, Problem};
use testkit::sample;

use super::super::machine::Goal;
use super::super::problems::is_refusal;
use super::world::*;

#[derive(Clone, Copy, Debug, PartialEq)]
enum Command {
    Hold,
    RefusedHold,
    Extend,
    Pay,
    Confirm,
    Release,
    Cancel,
    Join,
}

#[derive(Clone, Copy, Debug, PartialEq)]
enum Event {
    CancelTrip,
    Delete,
    Archive,
    Reopen,
    Fence,
    /// A forced update ends the part.
    Update,
    /// A block takes all seats. A part that is booked or being paid stays, without a place.
    Displace,
    /// Likewise, by a cancellation of the trip.
    DisplaceTrip,
    /// The part is released or cancelled on its own trip.
    GiveBack,
    Expire,
    Transfer,
    /// The trip is frozen, and gets shorter limits for holds.
    Restrict,
    /// The trip is unreachable for a while.
    Outage,
}

#[derive(Clone, Copy, Debug, PartialEq)]
enum Then {
    Crash,
    Continue,
    ContinueAfterRecovery,
}

#[derive(Clone, Copy, Debug)]
struct Case {
    command: Command,
    event: Event,
    victim: &'static str,
    then: Then,
}

fn begin(command: Command, order: [&'static str; 3]) -> (World, Coordinator) {
    let mut world = match command {
        Command::Hold | Command::RefusedHold => World::new(order),
        Command::Cancel | Command::Join => World::confirmed(order),
        _ => World::held(order),
    };
    if command == Command::RefusedHold {
        world.apply(order[2], hold_of("bob", "1")).unwrap();
    }
    let goal = match command {
        Command::Hold | Command::RefusedHold => return (world.clone(), world.holding()),
        Command::Extend => extend(),
        Command::Pay => pay(),
        Command::Confirm => Goal::Confirm(None),
        Command::Release => Goal::Release,
        Command::Cancel => Goal::Cancel,
        Command::Join => Goal::Join(new_date()),
    };
    (world, Coordinator::new(order[0], goal))
}

/// Returns whether the victim's part has left the bundle. A pinned part refuses to.
fn strike(world: &mut World, Case { event, victim, .. }: Case) -> bool {
    let body = match event {
        Event::CancelTrip => Manage::CancelTrip.into(),
        Event::Delete | Event::Archive | Event::Reopen => {
            Manage::Delete { archive: event == Event::Archive, force: true }.into()
        }
        Event::Update => {
            let mut update = map::Update::default();
            update.stops = Some(["A", "C", "D"].map(stop).into());
            update.force = true;
            Manage::Update(Box::new(update)).into()
        }
        Event::Displace => {
            let mut block = map::NewBlock::default();
            block.seats = vec!["1".into(), "2".into()];
            let mut update = map::Update::default();
            update.block = Some(block);
            update.displace = true;
            Manage::Update(Box::new(update)).into()
        }
        Event::DisplaceTrip => {
            let mut cancellation = map::Cancellation::default();
            cancellation.displace = true;
            Manage::CancelTripWith(cancellation).into()
        }
        Event::GiveBack if world.state(victim) == Some(Sold) => {
            CommandBody::Cancel(map::Cancel { hold: id(), part: map::Part::All })
        }
        Event::GiveBack => CommandBody::Release(map::Release { hold: id() }),
        Event::Expire => CommandBody::ExpireNow(map::ExpireNow { hold: Some(id()) }),
        Event::Transfer => transfer("bob").into(),
        Event::Restrict => {
            world
                .apply(victim, short_windows())
                .and(world.apply(victim, CommandBody::Freeze))
                .unwrap();
            return false;
        }
        Event::Fence | Event::Outage => {
            let code = if event == Event::Fence { Code::TripFenced } else { Code::Unavailable };
            world.failing.insert(victim, code);
            return event == Event::Fence;
        }
    };
    let has_left = world.apply(victim, body).is_ok();
    let has_places = matches!(world.state(victim), Some(Held | Paying | Sold));
    if has_places && matches!(event, Event::Displace | Event::DisplaceTrip) {
        return false;
    }
    assert!(!has_left || !has_places || event == Event::Transfer, "{event:?} ends the part");
    if has_left && event == Event::Reopen {
        world.open(victim);
    }
    has_left
}

fn check(mut world: World, coordinator: &Coordinator, case: Case) {
    let before = world.clone();
    let has_left = strike(&mut world, case);
    match case.then {
        Then::Crash => world.restart(),
        Then::Continue => {}
        Then::ContinueAfterRecovery => drop(world.recover()),
    }
    let answer =
        (case.then != Then::Crash).then(|| coordinator.clone().finish(&mut world).map(drop));
    world.recover();
    world.failing.retain(|_, code| *code == Code::TripFenced);
    world.recover();
    assert_eq!(world.wait(10_000), [""; 0], "parts are unfinished");

    let stays = |trip: &&str| !has_left || *trip != case.victim;
    let rest = Vec::from_iter(world.order.into_iter().filter(stays));
    let is_done = match case.command {
        Command::Hold | Command::RefusedHold => return check_hold(world, &rest, answer),
        Command::Join => {
            assert!(rest.iter().all(|trip| world.state(trip) == Some(Sold)));
            world.booked_on.contains(NEW_DATE)
        }
        _ => check_all_or_nothing(&before, &world, &rest, case),
    };
    match answer {
        // A ticket that cannot be served is listed, which is no error.
        Some(Ok(())) => assert!(is_done || case.victim == NEW_DATE, "it succeeded without effect"),
        Some(Err(why)) if why.message.contains("only in part") => assert!(is_done && has_left),
        Some(Err(why)) if is_refusal(&why) => assert!(!is_done, "it had an effect despite {why:?}"),
        Some(Err(why)) => assert!(matches!(case.event, Event::Outage | Event::Fence), "{why:?}"),
        None => {}
    }

    // Any remaining part shows the whole bundle, and can end it.
    let shown = world.run(rest[1], Goal::Get).unwrap();
    assert!(shown.parts.iter().map(|part| part.trip_id.as_str()).take(3).eq(world.order));
    let is_confirmed = !world.booked_on.is_empty();
    if world.state(rest[1]) == Some(Sold) {
        assert_eq!(shown.state(), pb::HoldState::Confirmed);
    }
    world.run(rest[1], if is_confirmed { Goal::Cancel } else { Goal::Release }).unwrap();
    for trip in rest.into_iter().chain(Some(NEW_DATE).filter(stays)) {
        assert!(matches!(world.state(trip), None | Some(Cancelled | Released)), "{trip} remains");
    }
    if has_left && case.event == Event::Transfer {
        assert_eq!(world.state(case.victim), Some(Sold));
    }
}

/// Returns whether the command has changed all parts.
fn check_all_or_nothing(before: &World, world: &World, rest: &[&str], case: Case) -> bool {
    let is_changed = |world: &World, trip: &str| {
        let part = world.part(trip).unwrap();
        let is_extended = part.expires_at.as_unix_ms() > 10 * MINUTE_MS;
        match case.command {
            Command::Extend => is_extended,
            Command::Pay => is_extended && part.state == Paying,
            Command::Confirm => part.state == Sold,
            Command::Release => part.state == Released,
            _ => part.state == Cancelled,
        }
    };
    let is_done = rest.iter().any(|trip| is_changed(world, trip));
    assert!(is_done || !is_changed(before, case.victim), "only the victim was changed");
    // A release does not wait for an unreachable part, which expires.
    let expires =
        |trip| (case.command, case.event, case.victim) == (Command::Release, Event::Outage, trip);
    let parts = rest.iter().filter(|trip| !expires(**trip));
    let states = Vec::from_iter(parts.map(|trip| (world.state(trip), is_changed(world, trip))));
    assert!(states.iter().all(|state| *state == (states[0].0, is_done)), "{states:?}");
    is_done
}

/// A hold without an answer can be confirmed only if it has all its parts.
fn check_hold(mut world: World, rest: &[&str], answer: Option<Result<(), Problem>>) {
    let held = rest.iter().filter(|trip| world.state(trip) == Some(Held)).count();
    match answer {
        Some(Ok(())) => assert_eq!(held, rest.len()),
        Some(Err(why)) if is_refusal(&why) => assert!(held <= 1, "only an unreachable part stays"),
        _ => {}
    }
    let confirmed = world.run(rest[0], Goal::Confirm(None));
    assert_eq!(world.booked_on.len(), if confirmed.is_ok() { 3 } else { 0 });
    world.wait(MINUTE_MS);
    assert!(rest.iter().all(|trip| !matches!(world.state(trip), Some(Held | Paying))));
}

fn interrupt(command: Command) {
    use Event::*;
    let mut cases = Vec::new();
    for event in [
        CancelTrip,
        Delete,
        Archive,
        Reopen,
        Fence,
        Update,
        GiveBack,
        Expire,
        Transfer,
        Restrict,
        Outage,
        Displace,
        DisplaceTrip,
    ] {
        for victim in DATES.into_iter().chain((command == Command::Join).then_some(NEW_DATE)) {
            let all = [Then::Crash, Then::Continue, Then::ContinueAfterRecovery];
            cases.extend(all.map(|then| Case { command, event, victim, then }));
        }
    }
    let [a, b, c] = DATES;
    let mut moments = Vec::new();
    for order in [[a, b, c], [a, c, b], [b, a, c], [b, c, a], [c, a, b], [c, b, a]] {
        let (world, coordinator) = begin(command, order);
        moments.extend(coordinator.moments(world).into_iter().enumerate());
    }
    for index in sample::cases(moments.len() * cases.len()) {
        let (calls, (world, coordinator)) = &moments[index / cases.len()];
        let case = cases[index % cases.len()];
        let run = std::panic::AssertUnwindSafe(|| check(world.clone(), coordinator, case));
        assert!(
            std::panic::catch_unwind(run).is_ok(),
            "{case:?} after {calls} calls on {:?}",
            world.order
        );
    }
}

#[test]
fn a_hold_is_all_or_nothing() {
    interrupt(Command::Hold);
    interrupt(Command::RefusedHold);
}

#[test]
fn an_extension_or_payment_is_all_or_nothing() {
    interrupt(Command::Extend);
    interrupt(Command::Pay);
}

#[test]
fn a_confirm_is_all_or_nothing() {
    interrupt(Command::Confirm);
}

#[test]
fn a_release_is_all_or_nothing() {
    interrupt(Command::Release);
}

#[test]
fn a_cancel_is_all_or_nothing() {
    interrupt(Command::Cancel);
}

#[test]
fn a_new_date_becomes_a_part_or_is_not_booked() {
    interrupt(Command::Join);
}
