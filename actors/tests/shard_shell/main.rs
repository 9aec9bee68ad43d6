//! Shard actor tests: admission, expiry, passivation, eviction and audits.

#![allow(clippy::unwrap_used)]

mod background;
mod closed;
mod discards;
mod enquiries;
mod gaps;
mod layouts;
mod leadership;
mod long_commands;
mod overload;
mod reads;
mod rig;
mod search;
mod session_reads;
mod trip_budget;
mod upgrade;

use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;

use raft::Machine as _;
use raft::snapshot::{Item, Manifest, SnapshotView};
use rig::*;
use seatgrid_actors::ids::CommandId;
use seatgrid_actors::limits::{EXPIRY_GRACE_MS, EXPIRY_STEP};
use seatgrid_actors::request::{Answer, Failure, NEVER};
use seatgrid_actors::seat_map::{Command, CommandBody, Confirm, Open, Refusal, Release, Reply};

#[tokio::test]
async fn a_refusal_needs_the_log_only_while_the_lease_is_not_confirmed() {
    let rig = Rig::new(DEADLINE).await;
    assert!(is_held(&rig.hold(1, "1A").await));
    let before = rig.entries();
    assert!(is_taken(&rig.hold(2, "1A").await));
    assert!(is_held(&rig.hold(1, "1A").await), "a retry gets the first answer");
    assert_eq!(rig.entries(), before, "neither went through the log");
    rig.log.may_answer.store(false, Ordering::SeqCst);
    assert!(is_taken(&rig.hold(3, "1A").await));
    assert_eq!(rig.entries(), before + 1, "a leader that might be deposed asks the log");
    let (_, metrics) = rig.handle.measure().await.unwrap();
    assert_eq!((metrics.before_log, metrics.through_log), (2, 3), "opening the trip is the third");
    assert_eq!((metrics.entry_commands.sum, metrics.entry_commands.counts[0]), (3, 3));
    let counted: Vec<_> = metrics.answers().collect();
    assert_eq!(counted, [("open", "OK", 1), ("hold", "OK", 2), ("hold", "SEAT_TAKEN", 2)]);
}

#[tokio::test]
async fn a_taken_seat_is_refused_without_a_log_entry() {
    let rig = Rig::new(DEADLINE).await;
    let entries = async |id, seat| {
        let before = rig.entries();
        let answer = rig.ask(id, hold_of_number(seat)).await;
        (is_held(&answer), is_taken(&answer), rig.entries() - before)
    };
    assert_eq!(entries(1, 0).await, (true, false, 1));
    assert_eq!(entries(3, 0).await, (false, true, 0));
    assert_eq!(entries(4, 1).await, (true, false, 1));
    let audit = rig.audit().await;
    assert_eq!(audit.violations, Vec::<String>::new());
}

/// The lookahead resolves trips before the preceding commands are applied.
#[tokio::test]
async fn an_entry_of_any_length_is_applied_in_order_also_where_it_opens_its_trip() {
    let rig = Rig::new(DEADLINE).await;
    rig.log.may_answer.store(false, Ordering::SeqCst);
    for count in 0..20 {
        let open = std::iter::once(CommandBody::Open(Arc::new(trip())));
        let bodies = open.chain((0..count).map(|n| hold_of_number(n / 5)));
        let before = rig.entries();
        let answers = rig.ask_together(&format!("trip-{count}"), NEVER, (1..).zip(bodies)).await;
        assert_eq!(rig.entries(), before + 1);
        for (n, answer) in answers[1..].iter().enumerate() {
            let is_first = n % 5 == 0;
            assert_eq!(
                (is_held(answer), is_taken(answer)),
                (is_first, !is_first),
                "{n} of {count}"
            );
        }
    }
}

/// An entry that does not decode would stop every replica of the shard, again at each start.
#[tokio::test]
async fn an_undecodable_command_is_never_proposed_even_without_a_lease() {
    let rig = Rig::new(DEADLINE).await;
    rig.log.may_answer.store(false, Ordering::SeqCst);
    let before = rig.entries();
    let open = |open: Open| CommandBody::Open(Arc::new(open));
    let titled = open(Open { title: "x".repeat(300).into(), ..trip() });
    let other = Open { layout: other_layout(), ..trip() };
    let inner = Command { id: CommandId::from_u128(1_000).unwrap(), body: open(other) };
    let bodies = [hold_of(&"x".repeat(33)), titled, CommandBody::Batch(vec![inner])];
    for (id, body) in (1..).zip(&bodies) {
        for trip in ["trip", "nowhere"] {
            let answer = rig.ask_trip(trip, NEVER, id, body.clone()).await;
            assert!(matches!(answer, Answer::Decided { outcome: Err(_), .. }), "{answer:?}");
        }
    }
    assert_eq!(rig.entries(), before);
    assert!(is_held(&rig.hold(100, "1A").await), "the shard goes on");
}

#[tokio::test]
async fn a_command_past_its_deadline_is_not_executed() {
    let rig = Rig::new(DEADLINE).await;
    rig.time.0.store(500, Ordering::SeqCst);
    let entries = rig.entries();
    let late = rig.ask_until(500, 1, hold_of("1A")).await;
    assert!(matches!(late, Answer::Failed(Failure::Late)), "{late:?}");
    assert_eq!(rig.entries(), entries);
    let in_time = rig.ask_until(501, 1, hold_of("1A")).await;
    assert!(is_held(&in_time), "the same id is free: {in_time:?}");
}

#[tokio::test]
async fn the_leader_expires_what_is_due_by_itself() {
    let rig = Rig::new(DEADLINE).await;
    assert!(is_held(&rig.hold(1, "1A").await));
    rig.time.0.store(59_000, Ordering::SeqCst);
    assert!(is_taken(&rig.hold(2, "1A").await), "a second before its time it is held");
    rig.time.0.store(60_000 + EXPIRY_GRACE_MS, Ordering::SeqCst);
    rig.wait_for("the hold expires without a command", async |rig| {
        rig.handle.count().await.live_holds == 0
    })
    .await;
    assert_eq!(rig.handle.measure().await.unwrap().1.expired_holds, 1);
    assert!(is_held(&rig.hold(3, "1A").await));
}

#[tokio::test]
async fn live_holds_are_counted_as_they_come_and_go() {
    let rig = Rig::new(DEADLINE).await;
    let live = async || rig.handle.count().await.live_holds;
    for (id, seat) in [(1, "1A"), (2, "1B"), (3, "1C")] {
        assert!(is_held(&rig.hold(id, seat).await));
    }
    assert!(is_held(&rig.hold(1, "1A").await), "a retry is no hold of its own");
    assert_eq!(live().await, 3);
    let hold = CommandId::from_u128(1).unwrap().into();
    rig.ask(11, CommandBody::Confirm(Confirm { hold, fence: None, late: None })).await;
    let hold = CommandId::from_u128(2).unwrap().into();
    rig.ask(12, CommandBody::Release(Release { hold })).await;
    assert_eq!(live().await, 1);
    // This command expires one hold and creates another.
    rig.time.0.store(60_001, Ordering::SeqCst);
    assert!(is_held(&rig.hold(4, "1C").await));
    assert_eq!(live().await, 1);
    let audit = rig.audit().await;
    assert_eq!(audit.violations, Vec::<String>::new(), "the audit walks over all holds");
}

#[tokio::test]
async fn an_idle_trip_is_passivated_and_activated_unchanged() {
    let rig = Rig::new(Duration::from_millis(50)).await;
    assert!(is_held(&rig.hold(1, "1A").await));
    let confirm = CommandBody::Confirm(Confirm {
        hold: CommandId::from_u128(1).unwrap().into(),
        fence: None,
        late: None,
    });
    rig.ask(2, confirm).await;
    assert_eq!(rig.handle.count().await.active, 1, "what is in no snapshot stays");

    rig.snapshot().await;
    rig.wait_for("the trip is passivated", async |rig| rig.handle.count().await.active == 0).await;

    assert!(is_taken(&rig.hold(3, "1A").await), "the booking is still there");
    assert!(is_held(&rig.hold(4, "1B").await));
    let audit = rig.audit().await;
    assert_eq!((audit.tally.sold, audit.tally.held, audit.violations), (1, 1, Vec::new()));
}

/// Rewrites idempotency pages in the legacy format, as separate records.
async fn write_as_earlier(rig: &Rig) -> SnapshotView {
    let mut writer = rig.snapshots.begin().await.unwrap();
    let mut pages = Vec::new();
    for item in rig.snapshots.current().unwrap().records().map(Result::unwrap) {
        match item {
            Item::Part(number, page) => pages.push((number, page)),
            Item::Record(key, value) => {
                writer.put(&key, &value).unwrap();
                for (number, page) in pages.drain(..) {
                    let key = [b"m", &key[1..], &number.to_be_bytes()].concat();
                    writer.put(&key, &page).unwrap();
                }
            }
        }
    }
    writer.commit(Manifest::default()).await.unwrap()
}

#[tokio::test]
async fn idempotency_records_decode_from_current_and_earlier_formats() {
    let hold = |id: u128| CommandId::from_u128(id).unwrap().into();
    let answer = async |rig: &Rig, id: u128| {
        rig.ask(5_000 + id, CommandBody::Release(Release { hold: hold(id) })).await
    };
    let page_keys = |rig: &Rig| {
        let items = rig.snapshots.current().unwrap().records().map(Result::unwrap);
        items.filter(|item| matches!(item, Item::Record(key, _) if key[0] == b'm')).count()
    };
    for (earlier, busy) in [(false, false), (false, true), (true, false), (true, true)] {
        let rig = Rig::new(Duration::from_millis(50)).await;
        for id in 101..=300 {
            assert!(is_held(&rig.hold(id, "1A").await));
            rig.ask(1_000 + id, CommandBody::Release(Release { hold: hold(id) })).await;
        }
        if busy {
            assert!(is_held(&rig.hold(301, "1B").await));
        }
        rig.snapshot().await;
        if earlier {
            write_as_earlier(&rig).await;
        }
        assert_eq!(page_keys(&rig) > 2, earlier);
        let view = rig.snapshots.current();
        rig.handle.machine().restore(view).await.unwrap();
        assert_eq!(rig.handle.count().await.active, usize::from(busy));
        for id in [101, 200, 300] {
            let Answer::Decided { outcome, .. } = answer(&rig, id).await else { panic!("{id}") };
            assert_eq!(outcome.unwrap_err(), Refusal::HoldReleased, "{id}");
        }
        // The next snapshot stores all pages as parts of the trip's record.
        assert!(is_held(&rig.hold(302, "1C").await));
        rig.snapshot().await;
        assert_eq!(page_keys(&rig), 0);
        rig.handle.machine().restore(rig.snapshots.current()).await.unwrap();
        assert!(matches!(answer(&rig, 102).await, Answer::Decided { outcome: Err(refusal), .. }
            if refusal == Refusal::HoldReleased));
    }
}

#[tokio::test]
async fn at_the_memory_limit_holds_are_shed_and_no_record_is_lost() {
    let rig = Rig::remembering(DEADLINE, 32 << 10).await;
    let release = async |id: u128| {
        let hold = CommandId::from_u128(id).unwrap().into();
        rig.ask(10_000 + id, CommandBody::Release(Release { hold })).await.code()
    };
    assert!(is_held(&rig.hold(1, "1B").await));
    let mut next = 100;
    while is_held(&rig.hold(next, "1A").await) {
        assert_eq!(release(next).await, "OK");
        next += 1;
        assert!(next < 1_000, "nothing was shed");
    }
    assert_eq!(rig.hold(next, "1A").await.code(), "OVERLOADED");
    assert!(is_held(&rig.hold(100, "1A").await), "a retry is answered");
    assert_eq!(release(1).await, "OK", "a live hold can end");

    rig.wait_for("a spill", async |rig| {
        rig.time.0.fetch_add(100, Ordering::SeqCst);
        rig.handle.wants_snapshot()
    })
    .await;
    rig.snapshot().await;
    assert!(rig.handle.count().await.remembered_bytes < 16 << 10);
    assert!(is_held(&rig.hold(next, "1A").await));
    for id in 100..next {
        assert_eq!(release(id).await, "OK", "the first answer, from disk");
    }

    gaps::pass(&rig, 600_000).await;
    rig.wait_for("the end of the window", async |rig| {
        rig.handle.measure().await.unwrap().1.spilled_bytes == 0
    })
    .await;
    assert_eq!(release(100).await, "UNKNOWN_HOLD");
}

/// A shard with 1,000 extra trips, each with a hold.
async fn rig_of_many_trips() -> Rig {
    rig_of_trips(1_000).await
}

/// A shard with `count` extra trips, each with a hold.
async fn rig_of_trips(count: u128) -> Rig {
    let rig = Rig::new(Duration::from_secs(60)).await;
    for number in 0..count {
        let open = CommandBody::Open(Arc::new(trip()));
        let name = format!("trip-{number}");
        rig.ask_trip(&name, NEVER, 10_000 + number, open).await;
        assert!(is_held(&rig.ask_trip(&name, NEVER, 20_000 + number, hold_of("1A")).await));
    }
    rig
}

#[tokio::test]
async fn simultaneous_deadlines_expire_in_several_steps() {
    let holds = 2 * EXPIRY_STEP as u64 + 1;
    let rig = rig_of_trips(holds.into()).await;
    let entries = rig.entries();
    rig.time.0.store(60_000 + EXPIRY_GRACE_MS, Ordering::SeqCst);
    rig.wait_for("every hold expires", async |rig| rig.handle.count().await.live_holds == 0).await;
    assert_eq!(rig.handle.measure().await.unwrap().1.expired_holds, holds);
    assert!(rig.entries() >= entries + 3, "{} after {entries}", rig.entries());
}

#[tokio::test]
async fn an_audit_sees_every_trip_as_it_was_at_the_mark_whatever_happens_meanwhile() {
    let at_once = rig_of_many_trips().await.audit().await;
    assert_eq!((at_once.trips, at_once.tally.held, at_once.tally.free), (1_001, 1_000, 3_004));

    let rig = rig_of_many_trips().await;
    // Every step ends after one trip.
    rig.time.1.store(1_000, Ordering::SeqCst);
    let mark = rig.handle.start_audit().await.unwrap();
    let names: Vec<String> = (0..1_000).map(|number| format!("trip-{number}")).collect();
    let holds = names.iter().rev().zip(30_000..);
    let holds = holds.map(|(name, id)| rig.ask_trip(name, NEVER, id, hold_of("1B")));
    assert!(futures::future::join_all(holds).await.iter().all(is_held));
    let opened = rig.ask_trip("late", NEVER, 40_000, CommandBody::Open(Arc::new(trip()))).await;
    assert!(matches!(opened, Answer::Decided { outcome: Ok(Reply::Opened { .. }), .. }));
    rig.wait_for("the audit is done", async |rig| rig.handle.audit(mark).await.is_some()).await;
    assert_eq!(rig.handle.audit(mark).await.unwrap(), at_once);
    let later = rig.audit().await;
    assert_eq!((later.trips, later.tally.held), (1_002, 2_000));
    assert_eq!(later.violations, Vec::<String>::new());
}
