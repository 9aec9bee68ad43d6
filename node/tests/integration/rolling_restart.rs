//! Restarting the nodes one at a time is invisible to a booking service.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};

use proto::ids::TripId;
use seatgrid_client_sdk::{Client, Error, Hold, Options, TripView};
use testkit::{DEADLINE, until};
use tokio::task::JoinSet;

use crate::support::Cluster;

const BUYERS: usize = 6;

/// Rounds that every buyer completes in each phase of a restart.
const ROUNDS_PER_PHASE: u64 = 3;

#[derive(Default)]
struct Progress {
    rounds: [AtomicU64; BUYERS],
    stop: AtomicBool,
}

/// Holds, reads and releases one seat in a loop, so a lost or repeated command causes a refusal.
async fn buy(client: Client, buyer: usize, progress: Arc<Progress>) -> Result<(), Error> {
    let trip = TripId::new(&format!("trip-{buyer}"))?;
    let mut watch = client.watch(&trip, 0);
    watch.next().await?;
    while !progress.stop.load(Ordering::Relaxed) {
        let held = client.hold(Hold::seats(&trip, ["1A"])).await?;
        assert_eq!(client.get_hold(&trip, held.hold).await?.seats, ["1A"]);
        assert_eq!(client.list_trips("", 100).await?.len(), BUYERS);
        client.release(&held).await?;
        let seen = client.trip(&trip, TripView::default()).await?;
        assert_eq!(seen.live_holds, 0);
        while watch.version() < seen.version {
            watch.next().await?;
        }
        progress.rounds[buyer].fetch_add(1, Ordering::Relaxed);
    }
    Ok(())
}

async fn keep_buying(progress: &Progress, buyers: &mut JoinSet<Result<(), Error>>) {
    let rounds = || progress.rounds.each_ref().map(|rounds| rounds.load(Ordering::Relaxed));
    let before = rounds();
    until("every buyer makes progress", async || {
        let ended = buyers.try_join_next();
        assert!(ended.is_none(), "a call failed: {ended:?}");
        rounds().iter().zip(before).all(|(&now, before)| now >= before + ROUNDS_PER_PHASE)
    })
    .await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn no_sdk_call_fails_during_a_rolling_restart() {
    let mut cluster = Cluster::start().await;
    let options = Options::default().deadline(DEADLINE);
    let client = Client::connect([cluster.endpoint(1)], options).await.unwrap();
    for buyer in 0..BUYERS {
        cluster.open(&format!("trip-{buyer}"), 4).await;
    }
    cluster.audit().await;
    let progress = Arc::new(Progress::default());
    let mut buyers = JoinSet::new();
    for buyer in 0..BUYERS {
        buyers.spawn(buy(client.clone(), buyer, Arc::clone(&progress)));
    }
    for id in 1..=3 {
        keep_buying(&progress, &mut buyers).await;
        cluster.stop_node(id).await;
        keep_buying(&progress, &mut buyers).await;
        cluster.start_node(id).await;
        // Waits until the node has caught up.
        cluster.audit().await;
    }
    keep_buying(&progress, &mut buyers).await;
    progress.stop.store(true, Ordering::Relaxed);
    buyers.join_all().await.into_iter().collect::<Result<(), Error>>().unwrap();
    cluster.audit().await;
    cluster.stop().await;
}
