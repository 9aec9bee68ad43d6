//! Reads under load: queue limit, fairness to commands and cancellation.

use std::pin::Pin;
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};

use futures::future::{FutureExt as _, join_all};
use seatgrid_actors::feed::TripState;
use seatgrid_actors::ids::TripId;
use seatgrid_actors::limits::{MAX_WAITING_READS, READ_STEP_MICROS};
use seatgrid_actors::seat_map::{Layout, Manage, SeatMap, Update};
use seatgrid_actors::shard::ReadFailure;

use super::rig::{DEADLINE, Rig, is_held};

/// A read that a caller waits for.
type Reading<'a> = Pin<Box<dyn Future<Output = Result<(), ReadFailure>> + Send + 'a>>;

/// Queues reads without yielding to the shard. Each increments the counter when it runs.
fn rush<'a>(rig: &'a Rig, reads: usize, looks: &Arc<AtomicUsize>) -> Vec<Reading<'a>> {
    let read = |_| {
        let looks = Arc::clone(looks);
        let look = move |_: &_| {
            looks.fetch_add(1, Ordering::SeqCst);
        };
        let mut reading: Reading<'_> = rig.handle.read(trip(), false, look).boxed();
        assert_eq!(reading.as_mut().now_or_never(), None, "it waits");
        reading
    };
    (0..reads).map(read).collect()
}

fn trip() -> TripId {
    TripId::new("trip").unwrap()
}

#[tokio::test]
async fn a_full_read_queue_rejects_reads_at_once_and_holds_continue() {
    let rig = Rig::new(DEADLINE).await;
    let reads = rush(&rig, MAX_WAITING_READS, &Arc::default());
    let overloaded = Some(ReadFailure::Overloaded);
    let now = |refused: Option<Result<(), ReadFailure>>| refused.and_then(Result::err);
    assert_eq!(now(rig.handle.read(trip(), true, |_| ()).now_or_never()), overloaded);
    let list = rig.handle.list(String::new(), String::new(), 1).now_or_never();
    assert_eq!(now(list.map(|page| page.map(drop))), overloaded);
    let watch = rig.handle.watch(trip(), None).now_or_never();
    assert_eq!(now(watch.map(|events| events.map(drop))), overloaded);

    assert!(is_held(&rig.hold(1, "1A").await), "reads take no places from commands");
    let seen = tokio::time::timeout(DEADLINE, join_all(reads)).await.unwrap();
    assert!(seen.iter().all(Result::is_ok));
    let counts = rig.handle.count().await;
    assert_eq!((counts.waiting_reads, counts.refused_reads, counts.mailbox_refused), (0, 3, 0));
    assert_eq!(rig.handle.list(String::new(), String::new(), 1).await.unwrap().trips.len(), 1);
}

#[tokio::test]
async fn cancelled_reads_are_skipped() {
    let rig = Rig::new(DEADLINE).await;
    let looks = Arc::default();
    drop(rush(&rig, MAX_WAITING_READS, &looks));
    rig.wait_for("their places are free", async |rig| rig.handle.count().await.waiting_reads == 0)
        .await;
    assert_eq!(looks.load(Ordering::SeqCst), 0);
    assert_eq!(rig.handle.read(trip(), false, |_| ()).await, Ok(()));
}

#[tokio::test]
async fn a_hold_does_not_wait_for_all_reads_that_came_before_it() {
    let rig = Rig::new(DEADLINE).await;
    // As if every read took a whole step.
    rig.time.1.store(READ_STEP_MICROS, Ordering::SeqCst);
    let looks = Arc::default();
    let reads = rush(&rig, MAX_WAITING_READS, &looks);
    assert!(is_held(&rig.hold(1, "1A").await));
    let before = looks.load(Ordering::SeqCst);
    // The runtime lets the actor handle a few hundred messages before the log task runs.
    assert!(before < MAX_WAITING_READS / 4, "{before} reads came first");
    assert!(join_all(reads).await.iter().all(Result::is_ok));
}

#[tokio::test]
async fn the_history_of_a_seat_decodes_only_changes_with_its_present_or_earlier_number() {
    let rig = Rig::new(DEADLINE).await;
    for (id, seat) in [(1, "1A"), (2, "1B"), (3, "1C")] {
        assert!(is_held(&rig.hold(id, seat).await));
    }
    // 1A trades its number with 1D.
    let mut spec = super::rig::trip().layout.spec().clone();
    spec.seats.swap(0, 3);
    let mut update = Update::default();
    update.layout = Some(Arc::new(Layout::new(spec).unwrap()));
    assert_eq!(rig.ask(4, Manage::Update(Box::new(update)).into()).await.code(), "OK");

    let read = |map: &SeatMap| (TripState::of(trip(), map), map.seat_numbers("1A"), map.version());
    let (state, seats, version) = rig.handle.read(trip(), false, read).await.unwrap();
    let found = rig.handle.seat_changes(state, seats).await.unwrap();
    assert_eq!(Vec::from_iter(found.changes.iter().map(|change| change.version)), [2]);
    assert_eq!(found.versions, Some(1..=version));
}
