//! The memory budget of the active trips. The runtime's time is paused.

use seatgrid_actors::ids::TripId;
use seatgrid_actors::seat_map::SeatMap;
use seatgrid_actors::shard::{ReadFailure, TripBudget};
use tokio::time::sleep;

use super::*;

const IDLE_TIME: Duration = Duration::from_secs(60);
const SECOND: Duration = Duration::from_secs(1);

fn id(number: usize) -> TripId {
    TripId::new(&format!("trip-{number:04}")).unwrap()
}

/// A shard with `count` equal trips that no snapshot has. Its budget has no limit yet.
async fn rig_with_budget(count: usize) -> (Rig, TripBudget) {
    let rig = Rig::new(IDLE_TIME).await;
    let budget = TripBudget::default();
    rig.handle.set_trip_budget(budget.clone());
    for number in 1..count {
        let open = CommandBody::Open(Arc::new(trip()));
        rig.ask_trip(id(number).as_str(), NEVER, 10_000 + number as u128, open).await;
    }
    sleep(2 * SECOND).await;
    (rig, budget)
}

async fn read(rig: &Rig, number: usize) -> Result<u64, ReadFailure> {
    rig.handle.read(id(number), false, SeatMap::digest).await
}

async fn active(rig: &Rig) -> Vec<TripId> {
    let page = rig.handle.list(String::new(), String::new(), usize::MAX).await.unwrap();
    page.trips.into_iter().filter_map(|(id, is_active)| is_active.then_some(id)).collect()
}

#[tokio::test(start_paused = true)]
async fn the_least_recently_used_trips_leave_once_a_snapshot_has_them() {
    let (rig, budget) = rig_with_budget(20).await;
    for number in (1..20).rev() {
        read(&rig, number).await.unwrap();
        sleep(SECOND / 10).await;
    }
    assert!(!rig.handle.wants_snapshot());

    // 70 % of this are five trips and a half.
    budget.set_limit(budget.used_bytes() / 20 * 55 / 7);
    sleep(2 * SECOND).await;
    assert!(rig.handle.wants_snapshot());
    assert_eq!(active(&rig).await.len(), 20, "changed trips stay");

    rig.snapshot().await;
    sleep(SECOND).await;
    assert_eq!(active(&rig).await, [1, 2, 3, 4, 5].map(id));
    assert_eq!(budget.unloaded_early(), 15);
    assert!(!rig.handle.wants_snapshot());
}

#[tokio::test(start_paused = true)]
async fn a_full_budget_serves_every_trip_within_an_allowance_and_sheds_what_spans_many() {
    let (rig, budget) = rig_with_budget(8).await;
    assert!(is_held(&rig.ask_trip(id(1).as_str(), NEVER, 1, hold_of("1A")).await));
    rig.snapshot().await;
    budget.set_limit(100);
    sleep(2 * SECOND).await;
    assert_eq!(active(&rig).await, [id(1)], "a live hold keeps its trip in memory");

    for number in 2..8 {
        assert!(read(&rig, number).await.is_ok());
        assert_eq!(active(&rig).await, [id(1), id(number)], "each makes room for the next");
    }
    let _watcher = rig.handle.watch(id(2), None).await.unwrap();
    assert_eq!(budget.shed_reads(), 0);

    let search = async |number| rig.handle.read_in_search(id(number), |_| ()).await;
    assert_eq!(search(3).await, Err(ReadFailure::Overloaded));
    assert_eq!(search(1).await, Ok(()));
    assert_eq!(rig.handle.watch(id(3), None).await.err(), Some(ReadFailure::Overloaded));
    assert!(read(&rig, 3).await.is_ok());
    assert_eq!(rig.handle.watch(id(3), None).await.err(), Some(ReadFailure::Overloaded));
    assert!(rig.handle.last_read_lacked_memory());
    assert_eq!(budget.shed_reads(), 3);
    assert!(rig.handle.watch(id(2), None).await.is_ok(), "the trip is watched already");
    assert!(is_held(&rig.ask_trip(id(4).as_str(), NEVER, 2, hold_of("1A")).await));

    budget.set_limit(1 << 20);
    assert_eq!(search(5).await, Ok(()));
}

#[tokio::test(start_paused = true)]
async fn shards_share_the_budget_until_they_stop() {
    let (first, budget) = rig_with_budget(2).await;
    let alone = budget.used_bytes();
    let (second, _) = rig_with_budget(2).await;
    second.handle.set_trip_budget(budget.clone());
    sleep(SECOND).await;
    assert_eq!(budget.used_bytes(), 2 * alone);
    first.handle.stop().await;
    first.wait_for("its share is free", async |_| budget.used_bytes() == alone).await;
}

#[tokio::test(start_paused = true)]
async fn after_a_rush_idle_trips_are_saved_and_unloaded_and_the_others_keep_their_state() {
    let (rig, budget) = rig_with_budget(1_500).await;
    assert!(is_held(&rig.ask_trip(id(1).as_str(), NEVER, 1, hold_of("1A")).await));
    let digest = read(&rig, 1).await.unwrap();
    assert!(!rig.handle.wants_snapshot());
    sleep(IDLE_TIME / 2).await;
    assert!(rig.handle.wants_snapshot(), "{} bytes wait", budget.used_bytes());
    rig.snapshot().await;
    sleep(IDLE_TIME).await;
    assert_eq!(active(&rig).await, [id(1)]);
    assert_eq!((read(&rig, 1).await, budget.unloaded_early()), (Ok(digest), 0));

    let release = Release { hold: seatgrid_actors::ids::HoldId::from_u128(1).unwrap() };
    rig.ask_trip(id(1).as_str(), NEVER, 2, CommandBody::Release(release)).await;
    rig.snapshot().await;
    sleep(IDLE_TIME + SECOND).await;
    assert_eq!(budget.used_bytes(), 0, "every byte that was counted is given back");
}
