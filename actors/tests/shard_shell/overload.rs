//! What a shard sheds first, and the limit on a tenant's idempotency records.

use std::sync::atomic::Ordering;

use futures::FutureExt as _;
use seatgrid_actors::ids::{CommandId, TripId};
use seatgrid_actors::limits::{MAX_WAIT_MS, MAX_WAIT_READS_MS};
use seatgrid_actors::request::NEVER;
use seatgrid_actors::seat_map::{CommandBody, Release};
use seatgrid_actors::shard::{ReadFailure, TenantLimits};

use crate::rig::{DEADLINE, Rig, hold_of, is_held};

fn release(hold: u128) -> CommandBody {
    CommandBody::Release(Release { hold: CommandId::from_u128(hold).unwrap().into() })
}

/// Leaves a command in the mailbox behind one that has waited for `delay_ms`, and returns the codes
/// of `probes`, which arrive then, and whether a read is admitted.
async fn probe<const N: usize>(
    rig: &Rig,
    delay_ms: u64,
    probes: [(&str, CommandBody); N],
) -> (Vec<&'static str>, bool) {
    let mut late = Box::pin(rig.ask_trip("none", NEVER, 1, hold_of("1A")));
    assert!((&mut late).now_or_never().is_none());
    rig.time.0.fetch_add(delay_ms, Ordering::SeqCst);
    late.await;
    // The test's runtime has one thread, so the shard does not run until the next `await`.
    let mut queued = Box::pin(rig.ask_trip("none", NEVER, 2, hold_of("1A")));
    assert!((&mut queued).now_or_never().is_none());
    let read = rig.handle.read(TripId::new("trip").unwrap(), true, |_| ()).now_or_never();
    let asked = probes.map(|(trip, body)| rig.ask_trip(trip, NEVER, 3, body));
    let answers = futures::future::join_all(asked).await;
    queued.await;
    (answers.iter().map(|it| it.code()).collect(), read != Some(Err(ReadFailure::Overloaded)))
}

#[tokio::test]
async fn reads_are_shed_before_holds_and_holds_before_checkouts() {
    let rig = Rig::new(DEADLINE).await;
    let both = || [("a", hold_of("1A")), ("a", release(7))];
    // An admitted command is refused, because there is no such trip.
    let admitted = "TRIP_NOT_FOUND";
    let shed = "OVERLOADED";
    assert_eq!(probe(&rig, 0, both()).await, (vec![admitted, admitted], true));
    assert_eq!(probe(&rig, MAX_WAIT_READS_MS, both()).await, (vec![admitted, admitted], false));
    assert_eq!(probe(&rig, MAX_WAIT_MS, both()).await, (vec![shed, admitted], false));
}

#[tokio::test]
async fn a_hot_trip_or_tenant_is_shed_before_the_others() {
    let rig = Rig::new(DEADLINE).await;
    rig.handle.set_tenants([TenantLimits::new("a:", 0), TenantLimits::new("b:", 0)].into());
    let holds = || ["a:0", "a:other", "b:0"].map(|trip| (trip, hold_of("1A")));
    let admitted = "TRIP_NOT_FOUND";
    let shed = "OVERLOADED";
    for (trips, expected) in [(1, [shed, admitted, admitted]), (50, [shed, shed, admitted])] {
        for batch in 0..150 {
            let commands = (1..=17).map(|id| (id, hold_of("1A")));
            rig.ask_together(&format!("a:{}", batch % trips), NEVER, commands).await;
        }
        assert_eq!(probe(&rig, MAX_WAIT_MS, holds()).await.0, expected, "{trips} trips");
    }
}

#[tokio::test]
async fn a_tenant_at_its_record_limit_gets_its_retries_answered_and_can_release() {
    let rig = Rig::new(DEADLINE).await;
    rig.handle.set_tenants([TenantLimits::new("tr", 2)].into());
    assert!(is_held(&rig.hold(1, "1A").await) && is_held(&rig.hold(2, "1B").await));
    assert_eq!(rig.hold(3, "1C").await.code(), "OVERLOADED");
    assert!(is_held(&rig.hold(1, "1A").await), "a retry gets its first answer");
    assert_eq!(rig.ask(4, release(2)).await.code(), "OK");
    // The counts survive a change of the tenants.
    rig.handle.set_tenants([TenantLimits::new("a", 1), TenantLimits::new("tr", 3)].into());
    assert_eq!(rig.handle.usage("tr".into()).await, Ok((1, 3)));
    assert_eq!(rig.handle.usage("a".into()).await, Ok((0, 0)));

    rig.time.0.fetch_add(700_000, Ordering::SeqCst);
    rig.wait_for("the end of the window", async |rig| is_held(&rig.hold(3, "1C").await)).await;
}
