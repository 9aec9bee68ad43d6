//! Property tests against a reference model. Outcomes, owners and invariants are checked after each
//! random command.

mod access;
mod canonical;
mod choice;
mod commands;
pub(crate) mod consumer;
mod dedup;
mod fit;
mod item;
mod load;
mod manage;
mod manage_commands;
mod model;
mod names;
mod plans;
mod restore;
mod restore_cases;
mod restore_events;
mod restore_exchanges;
mod restore_reversal;
mod restore_rides;
pub(crate) mod restore_rig;
mod restore_rights;
mod rules;
mod swaps;
mod travel;
mod waitlist;

use std::collections::BTreeMap;
use std::sync::Arc;

use proptest::prelude::*;
use proto::ids::{HoldId, LogIndex, LogPosition, SeatNo, Timestamp, TripId};
use seatgrid_actors::feed::{record_changes, record_feed};
use seatgrid_actors::seat_map::*;

use crate::store::Store;
use commands::{Setting, Step, setting, step, waitlist_step};
use consumer::Consumer;
use model::Model;

/// Applies a command as a replica does, after a round trip through the log encoding.
fn replay(map: &mut SeatMap, at: Timestamp, pos: LogPosition, command: &Command) -> Outcome {
    if command.check_readable().is_err() {
        return map.apply(at, pos, command);
    }
    let bytes = codec::encode_command(command, codec::Layouts::Inline);

    map.apply(at, pos, &codec::decode_command(&bytes, &|_| None).unwrap())
}

/// Strips refusal details that the model does not compute, such as alternatives.
fn comparable(outcome: &Outcome) -> Outcome {
    match outcome {
        Err(Refusal::SeatsTaken(taken)) => {
            let alternatives = InlineVec::new();
            Err(Refusal::SeatsTaken(Taken { alternatives, ..taken.clone() }))
        }
        Err(Refusal::InBatch { place, refusal }) => {
            let inner = comparable(&Err((**refusal).clone())).unwrap_err();
            Err(Refusal::InBatch { place: *place, refusal: Box::new(inner) })
        }
        Err(Refusal::Rejected(rejection)) => Err(access::rejected(rejection.code())),
        &Ok(Reply::Managed(mut receipt)) => {
            receipt.version = 0;
            Ok(Reply::Managed(receipt))
        }
        other => other.clone(),
    }
}

fn check_owners(map: &SeatMap, model: &Model) {
    for seat in (0..).map(SeatNo::new).take(map.trip().layout.seats().len()) {
        let owners: Vec<_> =
            map.view().owners(seat).map(|o| (o.legs, o.hold.id, o.class)).collect();
        assert_eq!(owners, model.owners(seat), "owners of seat {seat}");
    }
    assert_eq!((map.trip(), map.policy()), (&model.open, model.policy));
    assert_eq!(map.view().live().len(), model.live().count());
    let waiting = map.waitlist().iter().map(|entry| &entry.join);
    assert_eq!(
        Vec::from_iter(waiting.map(|join| (join.hold, &join.request, &join.options))),
        Vec::from_iter(model.waitlist.iter().map(|one| (one.hold, &one.request, &one.options))),
    );
    for item in model.live() {
        let HoldDetails { hold, options, .. } = map.hold_details(item.id).unwrap();
        assert_eq!((&hold.places, hold.legs, hold.state), (&item.places, item.legs, item.state));
        assert_eq!((&hold.buyer, &options), (&item.buyer, &item.options));
        assert_eq!((hold.fence, hold.expires_at), (item.fence, item.deadline));
    }
}

/// The trip once due holds have expired.
fn expired(map: &SeatMap, at: Timestamp, pos: LogPosition) -> SeatMap {
    let mut map = map.clone();
    map.apply(at, pos, &Command { id: commands::command_id(0), body: CommandBody::Expire })
        .unwrap();
    map
}

/// Runs `work` and passes the changes that it adds to the feed to the consumer.
fn consume<T>(
    consumer: &mut Consumer,
    map: &mut SeatMap,
    work: impl FnOnce(&mut SeatMap) -> T,
) -> T {
    let (result, changes) = record_feed(&TripId::new("trip").unwrap(), map, work);
    changes.iter().for_each(|change| consumer.apply(change));
    result
}

/// The places of each hold that the command grants, directly or from the waitlist.
fn grants(
    map: &SeatMap,
    at: Timestamp,
    pos: LogPosition,
    command: &Command,
) -> BTreeMap<HoldId, Places> {
    let (_, changes) = record_changes(&mut map.clone(), |map| map.apply(at, pos, command));
    let held = changes.into_iter().filter(|change| change.kind == ChangeKind::Held);
    held.map(|change| (change.hold.unwrap(), change.places)).collect()
}

/// Asserts that the result of `check` is consistent with the applied outcome.
fn check_the_check(map_due: bool, command: &Command, checked: &Check, outcome: &Outcome) {
    match (checked, outcome) {
        (Check::Known(_, known), outcome) => assert_eq!(known, outcome),
        (Check::Refuse(early), Err(late)) => assert_eq!(early.code(), late.code()),
        (Check::Refuse(early), Ok(_)) => panic!("refused early as {early:?}, then granted"),
        (Check::Propose, Err(late)) => {
            let of_the_log = matches!(
                command.body,
                CommandBody::Batch(_) | CommandBody::Confirm(_) | CommandBody::Manage(_)
            );
            let only_the_log = of_the_log || command.body.is_upkeep();
            assert!(map_due || only_the_log, "{late:?} could have been told early");
        }
        (Check::Propose, Ok(_)) => {}
    }
}

fn check_alternatives(map: &SeatMap, command: &Command, outcome: &Outcome) {
    let (Err(Refusal::SeatsTaken(taken)), CommandBody::Hold(hold)) = (outcome, &command.body)
    else {
        return;
    };
    let legs = match hold.legs {
        Span::Legs(legs) => legs,
        Span::Whole => map.trip().whole(),
    };
    let layout = &map.trip().layout;
    let zone = |seat: SeatNo| layout.seat(seat).unwrap().zone;
    for &seat in &taken.alternatives {
        assert_eq!(map.view().seat(seat, legs), None);
        assert_eq!(zone(seat), zone(taken.blocking[0].seat));
    }
}

/// Applies the first `v1_steps` under cluster version 1, the rest of the first `old_steps` under
/// version 3, and all others under `newest`.
fn run(
    setting: &Setting,
    steps: &[Step],
    v1_steps: usize,
    old_steps: usize,
    newest: ClusterVersion,
) {
    let mut open = setting.open();
    // The generated trip has arrived, so this version would sell next to nothing.
    if newest >= ClusterVersion::V8 {
        for (index, stop) in (0..).zip(&mut open.stops) {
            stop.departs_at = Some(Timestamp::from_unix_ms(commands::START_MS + index * 400_000));
        }
    }
    let open = Arc::new(open);
    let first = LogPosition::new(LogIndex::new(1), 0);
    let opened_by = commands::command_id(0);
    let start = Timestamp::from_unix_ms(commands::START_MS);
    let mut map = SeatMap::open(start, first, opened_by, &open).unwrap();
    let store = Arc::<Store>::default();
    let mut settings = EntrySettings::default();
    map.spill_to(store.clone());
    let mut twin = store.restored(&map);
    let mut model = Model::new(Arc::clone(&open));
    let mut consumer = (old_steps == 0).then(Consumer::default);
    if let Some(consumer) = &mut consumer {
        map.configure(newest.into());
        consume(consumer, &mut map, |_| ());
    }
    let mut at = start;
    let mut sent: Vec<Command> = Vec::new();
    for (index, step) in (2..).zip(steps) {
        at = at.plus_ms(step.after_ms);
        let pos = LogPosition::new(LogIndex::new(index), 3);
        let restored = store.restored(&map);
        if step.restart {
            twin = restored;
        }
        model.v3 = sent.len() >= v1_steps;
        if model.v3 {
            model.v4 = sent.len() >= old_steps;
            settings.version = if model.v4 { newest } else { ClusterVersion::V3 };
            model.v5 = settings.version >= ClusterVersion::V5;
            model.v8 = settings.version >= ClusterVersion::V8;
            settings.idempotency_window_ms = limits::REMEMBER_MS;
            settings.outage_ms += step.outage_ms;
            model.credit_outage(step.outage_ms);
        }
        map.configure(settings);
        twin.configure(settings);
        let command = &step.command(index, &map, &sent, settings.version);
        if let Some(Manage::Update(update)) = command.body.manage() {
            let before = expired(&map, at, pos);
            let plan = before.preview(update).unwrap();
            // The model has neither rides nor past legs. `crate::disruption` and `travel.rs` do.
            let has_left = |map: &SeatMap| map.progress(at).is_some_and(|it| it.departed_stops > 0);
            let is_under_way = has_left(&before)
                || plan.departures.as_ref().is_some_and(|it| it.progress.departed_stops > 0);
            if is_under_way || plan.moves.iter().any(|one| one.kept.is_some()) {
                break;
            }
            model.expect(plan);
        }
        if command.body.manage().is_some() || !map.waitlist().is_empty() {
            model.offers = grants(&map, at, pos, command);
        }
        // Leaders of release 1e68afa log the canonical form.
        let mut canonical = command.clone();
        let logged =
            if !model.v3 && map.canonical(&mut canonical).is_ok() { &canonical } else { command };
        let due = map.next_deadline().is_some_and(|deadline| deadline <= at);
        let checked = map.check(at, command);
        let outcome = match &mut consumer {
            Some(consumer) => {
                consumer.credit_outage(step.outage_ms);
                consume(consumer, &mut map, |map| crate::search_keys::apply(map, at, pos, command))
            }
            None => map.apply(at, pos, command),
        };
        assert_eq!(replay(&mut twin, at, pos, logged), outcome, "the restored replica differs");
        assert_eq!((twin.decided_at(), twin.swept()), (map.decided_at(), map.swept()));
        let expected = model.apply(at, pos, command, &outcome);
        assert_eq!(comparable(&outcome), comparable(&expected), "{:?}", command);
        // Only the log knows of an outage, so the shard proposes when a hold is due.
        if !model.v3 || !due && step.outage_ms == 0 {
            check_the_check(due, command, &checked, &outcome);
        }
        if !matches!(checked, Check::Known(..)) {
            check_alternatives(&map, command, &outcome);
        }
        if let Err(violation) = invariants::check(&map) {
            panic!("{violation} after {:?}", command);
        }
        assert_eq!(map.is_removed(), model.removed);
        if model.removed {
            break;
        }
        check_owners(&map, &model);
        consumer.iter().for_each(|consumer| consumer.assert_equals(&map));
        sent.push(command.clone());
    }
    assert_eq!(map.digest(), twin.digest());
    assert_eq!(map.version(), twin.version());
}

/// How many trips to run through: `PROPTEST_CASES` asks for more.
fn cases() -> u32 {
    std::env::var("PROPTEST_CASES").ok().and_then(|cases| cases.parse().ok()).unwrap_or(800)
}

proptest! {
    #![proptest_config(ProptestConfig {
        cases: cases(),
        failure_persistence: None,
        ..ProptestConfig::default()
    })]

    #[test]
    fn the_seat_map_answers_like_the_model(
        setting in setting(),
        steps in prop::collection::vec(step(), 1..40),
    ) {
        run(&setting, &steps, usize::MAX, usize::MAX, ClusterVersion::V1);
    }

    #[test]
    fn version_3_answers_like_the_model(
        setting in setting(),
        steps in prop::collection::vec(step(), 1..60),
        v1_steps in prop_oneof![Just(0), 0..20_usize],
    ) {
        run(&setting, &steps, v1_steps, usize::MAX, ClusterVersion::V3);
    }

    #[test]
    fn version_4_and_its_feed_match_the_model(
        setting in setting(),
        steps in prop::collection::vec(prop_oneof![3 => step(), 1 => waitlist_step()], 1..60),
        old_steps in prop_oneof![3 => Just(0), 1 => 0..30_usize],
    ) {
        run(&setting, &steps, old_steps / 3, old_steps, ClusterVersion::V4);
    }

    #[test]
    fn version_5_matches_the_model_after_the_sale_has_closed(
        setting in setting(),
        mut steps in prop::collection::vec(prop_oneof![5 => step(), 1 => waitlist_step()], 10..30),
        closes_at in 0..10_usize,
    ) {
        steps[closes_at].close_sales();
        run(&setting, &steps, 0, 0, ClusterVersion::V5);
    }

    #[test]
    fn version_8_matches_the_model_while_every_booking_has_its_places(
        setting in setting(),
        steps in prop::collection::vec(prop_oneof![3 => step(), 1 => waitlist_step()], 1..60),
    ) {
        run(&setting, &steps, 0, 0, ClusterVersion::V8);
    }

    #[test]
    fn swaps_and_trades_match_the_model_by_their_net_effect(
        setting in setting(),
        mut steps in prop::collection::vec(prop_oneof![7 => step(), 1 => waitlist_step()], 5..30),
    ) {
        steps.iter_mut().for_each(Step::mix_in_trade);
        run(&setting, &steps, 0, 0, ClusterVersion::V8);
    }

    #[test]
    fn an_update_does_only_what_its_plan_and_the_feed_say(
        setting in setting(),
        steps in prop::collection::vec(
            (prop_oneof![4 => step(), 1 => waitlist_step()], any::<u64>()),
            1..60,
        ),
        version in prop_oneof![
            1 => Just(ClusterVersion::V4),
            2 => Just(ClusterVersion::V5),
            2 => Just(ClusterVersion::V6),
            2 => Just(ClusterVersion::V7),
            3 => Just(ClusterVersion::V8),
        ],
    ) {
        plans::run(&setting, &steps, version);
    }

    #[test]
    fn a_guarded_command_runs_exactly_if_the_trip_looks_as_it_was_seen(
        setting in setting(),
        steps in prop::collection::vec(
            (prop_oneof![4 => step(), 1 => waitlist_step()], any::<u64>()),
            1..30,
        ),
    ) {
        names::run(&setting, &steps);
    }

    #[test]
    fn a_restore_returns_every_booking_that_its_plans_do_not_list(
        setting in setting(),
        steps in prop::collection::vec(
            (prop_oneof![6 => step(), 1 => waitlist_step()], any::<u64>()),
            10..40,
        ),
        story in restore::story(),
    ) {
        restore::run(&setting, &steps, &story);
    }

    #[test]
    fn a_restore_keeps_and_seats_the_bookings_that_were_displaced(
        events in prop::collection::vec(restore_events::event(), 15..45),
        story in restore::story(),
    ) {
        restore::run_disruptions(&events, &story);
    }

    #[test]
    fn updates_at_any_point_of_a_ride_respect_its_progress(
        events in prop::collection::vec(travel::event(), 10..50),
    ) {
        travel::run(&events);
    }

    #[test]
    fn loaded_bookings_match_the_model(
        setting in setting(),
        mut steps in prop::collection::vec(prop_oneof![5 => step(), 1 => waitlist_step()], 1..50),
    ) {
        steps.iter_mut().for_each(Step::mix_in_load);
        // The rules of a load do not depend on the version, and the model has those of version 5.
        run(&setting, &steps, 0, 0, ClusterVersion::V5);
    }

    #[test]
    fn the_waitlist_answers_like_the_model(
        setting in setting(),
        steps in prop::collection::vec(waitlist_step(), 1..50),
        old_steps in prop_oneof![Just(0), Just(usize::MAX)],
    ) {
        run(&setting, &steps, 0, old_steps, ClusterVersion::V4);
    }
}
