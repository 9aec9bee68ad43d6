//! Audits and passivation take turns with commands, within a share of the CPU.
//!
//! The runtime's time is paused, and the shard's clock counts 1 ms for each trip.

use tokio::time::{Instant, sleep};

use super::*;

const TRIPS: u32 = 200;
const TRIP_TIME: Duration = Duration::from_millis(1);

fn make_trips_slow(rig: &Rig) {
    rig.time.1.store(TRIP_TIME.as_micros() as u64, Ordering::SeqCst);
}

async fn checked(rig: &Rig, mark: u64) -> u64 {
    rig.handle.audit_progress(mark).await.expect("the audit is running").checked
}

#[tokio::test(start_paused = true)]
async fn an_audit_uses_a_fifth_of_the_time_and_reports_its_progress() {
    let rig = rig_of_trips(TRIPS.into()).await;
    make_trips_slow(&rig);
    let mark = rig.handle.start_audit().await.unwrap();
    assert_eq!(rig.handle.audit_progress(mark).await.unwrap().total, u64::from(TRIPS) + 1);
    sleep(500 * TRIP_TIME).await;
    let checked = checked(&rig, mark).await;
    assert!((90..=101).contains(&checked), "{checked}");
    rig.wait_for("the audit is done", async |rig| rig.handle.audit(mark).await.is_some()).await;
    assert!(rig.handle.audit_progress(mark).await.is_none());
}

#[tokio::test(start_paused = true)]
async fn a_second_audit_does_not_make_commands_wait_for_the_first() {
    let rig = rig_of_trips(TRIPS.into()).await;
    let before = rig.audit().await;
    make_trips_slow(&rig);
    let started = Instant::now();
    let first = rig.handle.start_audit().await.unwrap();
    assert!(is_held(&rig.ask_trip("trip-150", NEVER, 30_000, hold_of("1B")).await));
    let second = rig.handle.start_audit().await.unwrap();
    assert!(is_held(&rig.ask_trip("trip-151", NEVER, 30_001, hold_of("1B")).await));
    assert!(checked(&rig, first).await < 50);

    rig.wait_for("both are done", async |rig| rig.handle.audit(second).await.is_some()).await;
    assert!(started.elapsed() < 7 * TRIPS * TRIP_TIME, "one visit of a trip serves both audits");
    let first = rig.handle.audit(first).await.unwrap();
    assert_eq!((first.digest, first.tally), (before.digest, before.tally));
    let second = rig.handle.audit(second).await.unwrap();
    assert_eq!((second.tally.held, second.violations), (before.tally.held + 1, Vec::new()));
}

#[tokio::test(start_paused = true)]
async fn trips_that_become_idle_together_are_unloaded_in_a_quarter_of_the_time() {
    let rig = Rig::new(Duration::from_secs(60)).await;
    for number in 1..TRIPS {
        let open = CommandBody::Open(Arc::new(trip()));
        rig.ask_trip(&format!("trip-{number}"), NEVER, 10_000 + u128::from(number), open).await;
    }
    // Trips stay active until a snapshot has them.
    sleep(Duration::from_secs(61)).await;
    make_trips_slow(&rig);
    rig.snapshot().await;
    sleep(600 * TRIP_TIME).await;
    let unloaded = TRIPS as usize - rig.handle.count().await.active;
    assert!((128..=151).contains(&unloaded), "{unloaded}");

    // A trip that is used while it waits for its turn stays in memory.
    assert!(is_held(&rig.ask_trip("trip-199", NEVER, 30_000, hold_of("1A")).await));
    sleep(2_000 * TRIP_TIME).await;
    assert_eq!(rig.handle.count().await.active, 1);
}
