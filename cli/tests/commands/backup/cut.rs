//! Backups of two Raft groups, taken while bundles are confirmed and cancelled.
//!
//! `SEATGRID_TEST_BACKUPS` sets the number of backups.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex};

use client_sdk::ids::{HoldId, TripId};
use client_sdk::pb::{self, HoldState};
use client_sdk::{CancelBundle, Client, ConfirmBundle, Hold, HoldBundle, new_hold_id};
use futures::TryStreamExt as _;
use proto::limits::MAX_PAGE_SIZE;
use serde_json::json;
use testkit::blocking::until;
use tokio::runtime::Runtime;

use super::{Site, TRIPS, digests};

const BUYERS: usize = 6;

/// The states of every bundle, in order.
const STATES: [HoldState; 3] = [HoldState::Held, HoldState::Confirmed, HoldState::Cancelled];

/// The last acknowledged state of each bundle.
type Ledger = BTreeMap<HoldId, HoldState>;

/// Books and cancels one seat on all of `trips`, without end.
async fn buy(client: Client, trips: [TripId; 2], seat: String, ledger: Arc<Mutex<Ledger>>) {
    loop {
        let id = new_hold_id();
        let record = |bundle: pb::Bundle| ledger.lock().unwrap().insert(id, bundle.state());
        let parts = trips.each_ref().map(|trip| Hold::seats(trip, [seat.as_str()]));
        record(client.hold_bundle(HoldBundle::new(parts).id(id)).await.unwrap());
        record(client.confirm_bundle(ConfirmBundle::new(&trips[0], id)).await.unwrap());
        record(client.cancel_bundle(CancelBundle::new(&trips[1], id)).await.unwrap());
    }
}

/// Reads each trip by itself, so that the result does not depend on the bundle coordinator.
async fn parts(site: &Site) -> BTreeMap<HoldId, Vec<HoldState>> {
    let client = site.client().await;
    let mut bundles = BTreeMap::<_, Vec<_>>::new();
    let unexpected = [HoldState::Paying, HoldState::Released, HoldState::Expired];
    for trip in TRIPS {
        let mut holds = client.list_holds(pb::ListHoldsRequest {
            trip_id: trip.to_owned(),
            states: STATES.into_iter().chain(unexpected).map(i32::from).collect(),
            page_size: MAX_PAGE_SIZE,
            ..Default::default()
        });
        while let Some(part) = holds.try_next().await.unwrap() {
            let id = HoldId::from_slice(&part.hold_id).unwrap();
            bundles.entry(id).or_default().push(part.state());
        }
    }
    bundles
}

#[test]
fn no_bundle_is_restored_in_part() {
    let count = std::env::var("SEATGRID_TEST_BACKUPS").map_or(2, |it| it.parse().unwrap());
    let (old, _nodes) = Site::source(&[1, 2, 3]);
    assert_eq!(old.run("cluster split 1")["groups"], json!([0, 1]));
    old.run("cluster rebalance");
    let runtime = Runtime::new().unwrap();
    let ledger = Arc::new(Mutex::new(Ledger::new()));
    let client = runtime.block_on(old.client());
    let trips = [0, 1].map(|shard| {
        let mut all = TRIPS.into_iter().map(|trip| TripId::new(trip).unwrap());
        all.find(|trip| client.shard_of(trip).get() == shard).unwrap()
    });
    let buyers = Vec::from_iter((1..=BUYERS).map(|row| {
        runtime.spawn(buy(client.clone(), trips.clone(), format!("{row}A"), Arc::clone(&ledger)))
    }));

    for number in 0..count {
        let goal = ledger.lock().unwrap().len() + 2 * BUYERS;
        until("more bundles", || ledger.lock().unwrap().len() >= goal);
        if number % 2 == 1 {
            old.run("cluster snapshot");
        }
        let acknowledged = ledger.lock().unwrap().clone();
        let new = Site::new("new", &[7]);
        let backup = old.run(&format!("backup create {}", new.location("copy")));
        assert!(buyers.iter().all(|buyer| !buyer.is_finished()), "a request has failed");

        assert_eq!(digests(&new.restore(7, "copy")), digests(&backup));
        let _node = new.start(7);
        let restored = runtime.block_on(parts(&new));
        let partial = Vec::from_iter(restored.iter().filter(|(_, it)| **it != [it[0]; 2]));
        assert!(partial.is_empty(), "backup {number}: {partial:?}");
        let progress = |state| STATES.iter().position(|&it| it == state);
        for (id, &state) in &acknowledged {
            let found = restored.get(id).map(|parts| parts[0]);
            assert!(found.and_then(progress) >= progress(state), "{id}: {found:?}, not {state:?}");
        }
        let counts = STATES.map(|state| restored.values().filter(|it| it[0] == state).count());
        let during = restored.len() - acknowledged.len();
        println!("backup {number}: {counts:?} bundles are {STATES:?}; {during} began during it");
    }
}
