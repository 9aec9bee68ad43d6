//! What a shard runs while the cluster is closed.

use std::sync::Arc;

use seatgrid_actors::entry::EntryReader;
use seatgrid_actors::ids::{CommandId, TripId};
use seatgrid_actors::request::{Answer, CommandRequest, Failure, NEVER, Waiter};
use seatgrid_actors::seat_map::{
    Command, CommandBody, Confirm, Load, LoadSegment, Manage, Release, Span,
};
use seatgrid_actors::shard::CommandBatch;
use tokio::sync::oneshot;

use crate::rig::*;

fn id(number: u128) -> CommandId {
    CommandId::from_u128(number).unwrap()
}

fn is_closed(answer: &Answer) -> bool {
    matches!(answer, Answer::Failed(Failure::Closed))
}

fn load_of(seat: &str) -> CommandBody {
    let mut load = Load::default();
    load.segments = vec![LoadSegment::new(vec![seat.to_owned()], Span::Whole)];
    Manage::Load(Box::new(load)).into()
}

fn newest_entry_is_closed(rig: &Rig) -> bool {
    EntryReader::new(&rig.log.newest.lock()).unwrap().settings.is_closed
}

/// A shard that was closed after the hold 1 had got 1A.
async fn closed() -> Rig {
    let rig = Rig::new(DEADLINE).await;
    assert!(is_held(&rig.hold(1, "1A").await));
    rig.handle.set_closed(true);
    rig
}

async fn ask_while_closed(rig: &Rig, number: u128, body: CommandBody) -> Answer {
    let (sender, answer) = oneshot::channel();
    let sink = Arc::new(One(parking_lot::Mutex::new(Some(sender))));
    let mut batch = CommandBatch::from_iter([CommandRequest {
        trip: TripId::new("trip").unwrap(),
        command: Command { id: id(number), body },
        waiter: Waiter { sink, tag: 0 },
        resent: false,
        wanted_until_ms: NEVER,
    }]);
    batch.while_closed = true;
    rig.handle.admit_batch(batch);
    tokio::time::timeout(DEADLINE, answer).await.unwrap().unwrap()
}

#[tokio::test]
async fn sales_are_refused_without_a_log_entry() {
    let rig = closed().await;
    let before = rig.entries();
    let hold = id(1).into();
    let sales = [
        hold_of("1B"),
        hold_of("1A"),
        CommandBody::Confirm(Confirm { hold, fence: None, late: None }),
        CommandBody::Release(Release { hold }),
        // The restore may have lost this hold, so the shard must not call it unknown.
        CommandBody::Release(Release { hold: id(77).into() }),
        CommandBody::Batch(vec![Command { id: id(78), body: hold_of("1C") }]),
    ];
    for answer in rig.ask_together("trip", NEVER, (10..).zip(sales)).await {
        assert!(is_closed(&answer), "{answer:?}");
    }
    assert!(is_closed(&rig.ask_trip("lost-trip", NEVER, 20, hold_of("1A")).await));
    assert_eq!(rig.entries(), before);
}

#[tokio::test]
async fn a_retry_gets_its_stored_outcome() {
    let rig = closed().await;
    let before = rig.entries();
    assert!(is_held(&rig.hold(1, "1A").await));
    assert_eq!(rig.entries(), before);
}

#[tokio::test]
async fn an_administrators_commands_run() {
    let rig = closed().await;
    for (number, body) in (10..).zip([load_of("1B"), CommandBody::Freeze, CommandBody::Thaw]) {
        assert_eq!(rig.ask(number, body).await.code(), "OK");
        assert!(newest_entry_is_closed(&rig));
    }
    let open = CommandBody::Open(Arc::new(trip()));
    assert_eq!(rig.ask_trip("lost-trip", NEVER, 20, open).await.code(), "OK");
}

#[tokio::test]
async fn only_an_exempt_batch_sells() {
    let rig = closed().await;
    assert!(is_held(&ask_while_closed(&rig, 2, hold_of("1B")).await));
    assert!(is_taken(&ask_while_closed(&rig, 3, hold_of("1A")).await));
    assert!(is_closed(&rig.hold(4, "1C").await));
}

#[tokio::test]
async fn a_refused_command_succeeds_after_reopening_unless_its_seat_was_loaded() {
    let rig = closed().await;
    assert!(is_closed(&rig.hold(2, "1B").await));
    assert!(is_closed(&rig.hold(3, "1C").await));
    assert_eq!(rig.ask(4, load_of("1C")).await.code(), "OK");

    rig.handle.set_closed(false);
    assert!(is_held(&rig.hold(2, "1B").await));
    assert!(!newest_entry_is_closed(&rig));
    assert!(is_taken(&rig.hold(3, "1C").await));
    assert_eq!(rig.audit().await.violations, Vec::<String>::new());
}
