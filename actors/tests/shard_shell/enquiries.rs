//! Enquiries: from summaries, after a restart, on followers, and in a flood.

use seatgrid_actors::ids::{Timestamp, TripId};
use seatgrid_actors::seat_map::{Enquiry, EnquiryAnswer, Manage, SaleStatus, Stop, TripPolicy};
use seatgrid_actors::shard::{EnquiryFailure, EnquiryItem, EnquiryOutcome, ReadFailure, Recency};
use tokio::sync::mpsc;
use tokio::time::Instant;

use super::*;

type Outcomes = mpsc::UnboundedReceiver<Vec<EnquiryOutcome>>;

fn submit(rig: &Rig, trips: &[String], recency: Recency) -> Outcomes {
    let item = |trip: &String| EnquiryItem {
        trip: TripId::new(trip).unwrap(),
        enquiry: Enquiry::default(),
        after: None,
    };
    let (sink, outcomes) = mpsc::unbounded_channel();
    let items = Arc::new(Vec::from_iter(trips.iter().map(item)));
    rig.handle.enquire(items, (0..trips.len()).collect(), recency, sink);
    outcomes
}

/// In the order of the items.
async fn collect(mut outcomes: Outcomes) -> Vec<EnquiryOutcome> {
    let mut all = Vec::new();
    while let Some(more) = outcomes.recv().await {
        all.extend(more);
    }
    all.sort_by_key(|outcome| outcome.index);
    all
}

async fn enquire(rig: &Rig, trip: &str, recency: Recency) -> Result<EnquiryAnswer, EnquiryFailure> {
    collect(submit(rig, &[trip.to_owned()], recency)).await.remove(0).result
}

async fn book(rig: &Rig, seat: &str) {
    assert!(is_held(&rig.hold(1, seat).await));
    let hold = CommandId::from_u128(1).unwrap().into();
    rig.ask(2, CommandBody::Confirm(Confirm { hold, fence: None, late: None })).await;
}

#[tokio::test]
async fn enquiries_neither_keep_a_trip_active_nor_activate_it() {
    let rig = Rig::new(Duration::from_millis(50)).await;
    book(&rig, "1A").await;
    let active = enquire(&rig, "trip", Recency::Linearizable).await.unwrap();
    assert_eq!((active.zones[0].available, active.zones[0].taken), (3, 1));
    rig.snapshot().await;
    rig.wait_for("the trip is passivated", async |rig| {
        assert_eq!(enquire(rig, "trip", Recency::Linearizable).await.as_ref(), Ok(&active));
        rig.handle.count().await.active == 0
    })
    .await;
    assert_eq!(enquire(&rig, "trip", Recency::Linearizable).await, Ok(active));
    assert_eq!(rig.handle.count().await.active, 0);

    assert!(is_held(&rig.hold(3, "1B").await));
    assert_eq!(enquire(&rig, "trip", Recency::Linearizable).await.unwrap().zones[0].available, 2);
    let missing = Err(EnquiryFailure::Read(ReadFailure::NotFound));
    assert_eq!(enquire(&rig, "other", Recency::Linearizable).await, missing);
}

#[tokio::test(start_paused = true)]
async fn after_a_restart_summaries_are_built_in_half_of_the_time_and_no_trip_stays_loaded() {
    let rig = Rig::new(DEADLINE).await;
    book(&rig, "1A").await;
    let mut trips = vec!["trip".to_owned()];
    for number in 1..100 {
        trips.push(format!("trip-{number}"));
        let open = CommandBody::Open(Arc::new(trip()));
        rig.ask_trip(&trips[number], NEVER, 10_000 + number as u128, open).await;
    }
    let answers = |all: Vec<EnquiryOutcome>| Vec::from_iter(all.into_iter().map(|it| it.result));
    let before = answers(collect(submit(&rig, &trips, Recency::Linearizable)).await);
    assert!(before.iter().all(Result::is_ok));
    rig.snapshot().await;
    rig.handle.machine().restore(rig.snapshots.current()).await.unwrap();

    // Each reading of the shard's clock counts 1 ms.
    rig.time.1.store(1_000, Ordering::SeqCst);
    let started = Instant::now();
    assert_eq!(answers(collect(submit(&rig, &trips, Recency::Linearizable)).await), before);
    assert!(started.elapsed() >= Duration::from_millis(2 * 99), "{:?}", started.elapsed());
    assert_eq!(rig.handle.count().await.active, 0);

    let started = Instant::now();
    assert_eq!(answers(collect(submit(&rig, &trips, Recency::Linearizable)).await), before);
    assert_eq!(started.elapsed(), Duration::ZERO, "the summaries are kept");
}

/// A loaded trip has the rules of version 1, under which a late departure closes the later stops.
#[tokio::test]
async fn enquiries_follow_the_rules_of_holds_after_a_restart() {
    let rig = Rig::new(DEADLINE).await;
    let leaving = |name: &str, unix_ms| Stop {
        name: name.into(),
        departs_at: Some(Timestamp::from_unix_ms(unix_ms)),
        ..trip().stops[0].clone()
    };
    let stops = [leaving("A", 9_000_000), leaving("B", 1), leaving("C", 9_900_000)].into();
    let mut policy = TripPolicy::default();
    policy.close_at_departure = true;
    let open = Manage::Open(Arc::new(Open { stops, ..trip() }), policy);
    assert_eq!(rig.ask_trip("late", NEVER, 1, open.into()).await.code(), "OK");
    let sale_from_b = async || {
        let enquiry = Enquiry { from_stop: "B".into(), ..Enquiry::default() };
        let item = EnquiryItem { trip: TripId::new("late").unwrap(), enquiry, after: None };
        let (sink, outcomes) = mpsc::unbounded_channel();
        rig.handle.enquire(Arc::new(vec![item]), vec![0], Recency::Linearizable, sink);
        collect(outcomes).await.remove(0).result.unwrap().sale
    };
    assert_eq!(sale_from_b().await, SaleStatus::Open);
    rig.snapshot().await;
    rig.handle.machine().restore(rig.snapshots.current()).await.unwrap();
    assert_eq!(sale_from_b().await, SaleStatus::Open);
}

#[tokio::test]
async fn a_follower_answers_only_if_its_own_state_is_recent_enough() {
    let rig = Rig::new(DEADLINE).await;
    book(&rig, "1A").await;
    rig.log.leads.store(false, Ordering::SeqCst);
    rig.log.may_answer.store(false, Ordering::SeqCst);
    assert!(enquire(&rig, "trip", Recency::Local).await.is_ok());
    for recency in [Recency::Linearizable, Recency::LinearizableOrAfter] {
        let refused = enquire(&rig, "trip", recency).await;
        assert!(matches!(refused, Err(EnquiryFailure::Read(ReadFailure::NotLeader { .. }))));
    }
}

#[tokio::test]
async fn a_flood_of_enquiries_sheds_neither_holds_nor_other_reads() {
    let rig = Rig::new(DEADLINE).await;
    let trips = vec!["trip".to_owned(); 4];
    let flood = Vec::from_iter((0..5_000).map(|_| submit(&rig, &trips, Recency::Linearizable)));
    let read = rig.handle.read(TripId::new("trip").unwrap(), false, |_| ());
    let (read, held) = tokio::join!(read, rig.hold(1, "1A"));
    assert!(read.is_ok() && is_held(&held));
    let mut shed = 0;
    for outcomes in flood {
        let outcomes = collect(outcomes).await;
        assert_eq!(outcomes.len(), trips.len());
        shed += u64::from(outcomes[0].result == Err(EnquiryFailure::Read(ReadFailure::Overloaded)));
    }
    let counts = rig.handle.count().await;
    assert!(shed > 0);
    assert_eq!((counts.refused_reads, counts.mailbox_refused), (shed, 0));
}
