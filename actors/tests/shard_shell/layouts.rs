//! A layout goes with its last user. The runtime's time is paused.

use std::sync::Weak;

use seatgrid_actors::feed::Cursor;
use seatgrid_actors::ids::TripId;
use seatgrid_actors::seat_map::{Layout, LayoutSpec, Manage, SeatMap, SeatSpec, Update};
use tokio::time::sleep;

use super::*;

/// Longer than a replica waits for entries that name a layout by its digest.
const LEASES_MS: u64 = 11 * 60_000;

/// A trip whose layout differs for each `number`.
fn arena(number: usize, seats: usize) -> CommandBody {
    let spec = trip().layout.spec().clone();
    let seat = |n| SeatSpec { name: format!("{number}-{n}").into(), ..spec.seats[0].clone() };
    let spec = LayoutSpec { seats: (0..seats).map(seat).collect(), ..spec.clone() };
    CommandBody::Open(Arc::new(Open { layout: Arc::new(Layout::new(spec).unwrap()), ..trip() }))
}

async fn run(rig: &Rig, trip: &str, id: u128, body: CommandBody) {
    assert_eq!(rig.ask_trip(trip, NEVER, id, body).await.code(), "OK");
}

async fn delete(rig: &Rig, trip: &str) {
    run(rig, trip, 2, Manage::Delete { archive: false, force: true }.into()).await;
}

async fn layout_of(rig: &Rig, trip: &str) -> Weak<Layout> {
    let read = |map: &SeatMap| Arc::downgrade(&map.trip().layout);
    rig.handle.read(TripId::new(trip).unwrap(), false, read).await.unwrap()
}

/// The layouts of the newest snapshot, which a backup copies.
fn stored_layouts(rig: &Rig) -> usize {
    let items = rig.snapshots.current().unwrap().records().map(Result::unwrap);
    items.filter(|item| matches!(item, Item::Record(key, _) if key[0] == b'l')).count()
}

async fn restart(rig: &Rig) {
    rig.snapshot().await;
    rig.handle.machine().restore(rig.snapshots.current()).await.unwrap();
    // The next entry ends the replay.
    rig.audit().await;
}

/// Lets `ms` pass, and writes the two snapshots that the removal of a record takes.
async fn snapshots_after(rig: &Rig, ms: u64) {
    sleep(Duration::from_secs(2)).await;
    gaps::pass(rig, ms).await;
    rig.snapshot().await;
    rig.snapshot().await;
}

fn drop_feed(rig: &Rig) {
    rig.handle.set_budgets(usize::MAX, 0);
}

#[tokio::test(start_paused = true)]
async fn the_layouts_of_deleted_trips_leave_memory_at_once_and_the_store_with_the_feed() {
    const TRIPS: usize = 30;
    const SEATS: usize = 20_000;
    let rig = Rig::new(DEADLINE).await;
    let mut layouts = Vec::new();
    for number in 0..TRIPS {
        let trip = format!("arena-{number}");
        run(&rig, &trip, 1, arena(number, SEATS)).await;
        layouts.push(layout_of(&rig, &trip).await);
        delete(&rig, &trip).await;
    }
    rig.wait_for("a snapshot is asked for", async |rig| rig.handle.wants_snapshot()).await;
    rig.snapshot().await;
    let are_freed = async |_: &Rig| layouts.iter().all(|layout| layout.strong_count() == 0);
    rig.wait_for("the layouts leave memory", are_freed).await;

    restart(&rig).await;
    snapshots_after(&rig, LEASES_MS).await;
    assert_eq!(stored_layouts(&rig), 1 + TRIPS, "the feed names them");
    let batch = rig.handle.read_feed(Cursor::Start, usize::MAX).await.unwrap();
    let definitions = batch.changes.iter().filter_map(|change| change.definition.as_ref());
    let seats = Vec::from_iter(definitions.map(|it| it.open.layout.seats().len()));
    assert_eq!(seats, [vec![4], vec![SEATS; 10]].concat(), "a batch loads 200,000 seats");
    assert!(batch.next_offset < batch.end_offset);

    // The time since the deletions still counts.
    restart(&rig).await;
    drop_feed(&rig);
    rig.wait_for("a snapshot is asked for", async |rig| rig.handle.wants_snapshot()).await;
    snapshots_after(&rig, 0).await;
    assert_eq!(stored_layouts(&rig), 1);
    assert!(!rig.handle.wants_snapshot());
}

#[tokio::test(start_paused = true)]
async fn an_evicted_trip_keeps_its_present_and_earlier_layouts_across_a_restart() {
    let rig = Rig::new(DEADLINE).await;
    drop_feed(&rig);
    let mut swap = Update::default();
    swap.layout = Some(other_layout());
    run(&rig, "trip", 1, Manage::Update(Box::new(swap)).into()).await;
    restart(&rig).await;
    assert_eq!(rig.handle.count().await.active, 0);
    snapshots_after(&rig, LEASES_MS).await;
    assert_eq!(stored_layouts(&rig), 2);
    assert_eq!(layout_of(&rig, "trip").await.upgrade().unwrap().seats().len(), 2);

    delete(&rig, "trip").await;
    snapshots_after(&rig, LEASES_MS).await;
    assert_eq!(stored_layouts(&rig), 0);
}

#[tokio::test(start_paused = true)]
async fn an_entry_names_a_layout_only_while_a_trip_uses_it_and_can_still_be_applied_afterwards() {
    let rig = Rig::new(DEADLINE).await;
    drop_feed(&rig);
    let open = async |trip| {
        run(&rig, trip, 1, arena(0, 1_000)).await;
        rig.log.newest.lock().clone()
    };
    let with_layout = open("first").await;
    let with_digest = open("other").await;
    assert!(with_digest.len() < with_layout.len() / 10);
    delete(&rig, "first").await;
    delete(&rig, "other").await;
    assert_eq!(open("third").await.len(), with_layout.len(), "its users are gone");
    delete(&rig, "third").await;
    snapshots_after(&rig, 60_000).await;
    assert_eq!(stored_layouts(&rig), 2, "an entry that names it may still come");

    sleep(Duration::from_secs(2)).await;
    let index = rig.log.entries.fetch_add(1, Ordering::SeqCst) + 1;
    let delayed = raft::Committed { index, payload: with_digest };
    rig.handle.machine().apply(vec![delayed]).await.unwrap();
}
