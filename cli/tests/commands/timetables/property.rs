//! Books on a real feed, mutates it and syncs twice. `SEATGRID_GTFS_SEEDS` is the number of seeds.

use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;

use client_sdk::ids::{HoldId, Legs};
use client_sdk::{Client, Hold, TripView, pb};
use futures::TryStreamExt as _;
use futures::future::join_all;
use rand::rngs::StdRng;
use rand::{RngExt as _, SeedableRng as _};
use serde_json::Value;

use super::import::Cluster;
use super::mutations::{Mutation, SUFFIX, Tables};

const FEED: &str = "../../shared/data/small-db-longdistance-2019/gtfs.zip";
const DAYS: &str = "--from 2019-04-03 --days 2 --shift-to 2090-06-01";

#[test]
#[ignore = "needs third-party feeds; see CONTRIBUTING.md"]
fn real_feed_bookings_keep_their_stations_and_times_or_are_listed() {
    let path = Path::new(env!("CARGO_MANIFEST_DIR")).join(FEED);
    let (tables, cluster) = (Tables::read(&path), Cluster::start());
    let seeds =
        std::env::var("SEATGRID_GTFS_SEEDS").map_or(Mutation::ALL.len(), |it| it.parse().unwrap());
    for seed in 0..seeds {
        check(&cluster, tables.clone(), seed);
    }
}

fn check(cluster: &Cluster, mut tables: Tables, seed: usize) {
    let rng = &mut StdRng::seed_from_u64(seed as u64);
    let (prefix, tagged, force) = (format!("s{seed}-"), rng.random(), rng.random());
    let mutations = choose_mutations(seed, rng);
    println!("seed {seed}: {mutations:?}, tagged: {tagged}, force: {force}");
    let options =
        format!("{DAYS} --id-prefix {prefix} {}", if tagged { "--feed-id db" } else { "" });
    tables.sample(0.1, rng);
    cluster.import(&tables.files(), &options, 0);
    cluster.with_client(async |client| book(&client, &prefix, rng).await);
    let state = || cluster.with_client(async |client| State::read(&client, &prefix).await);
    let before = state();
    assert!(before.rides.len() > 10);

    mutations.iter().for_each(|mutation| tables.apply(*mutation, "20190403", rng));
    tables.files().write(&cluster.cli.path("feed"));
    let sync = || {
        let line = format!("trip import gtfs feed {options} --sync -o json --timeout 60s");
        let mut command = cluster.cli.command(&line);
        command.args(["--layout", "samples/layouts/coach-50.json"]);
        let output = command.args(bool::then_some(force, "--force")).output().unwrap();
        assert!(matches!(output.status.code(), Some(0 | 4)), "{output:?}");
        (output.status.success(), serde_json::from_slice::<Value>(&output.stdout).unwrap())
    };
    let ((succeeded, result), after) = (sync(), state());
    let has = |mutation| mutations.contains(&mutation);
    let removes = has(Mutation::RemoveTrips) || has(Mutation::RemoveStops);
    assert!(succeeded || has(Mutation::Truncate) || removes && !force, "{}", result["examples"]);
    let (ended, retimed) = (listed(&result, "bookings"), listed(&result, "retimed"));
    assert!(ended.is_empty() || removes && force, "{ended:?}");
    assert!(retimed.is_empty() || has(Mutation::Retime), "{retimed:?}");
    for (hold, old) in &before.rides {
        let new = after.rides.get(hold);
        assert_eq!(new.is_none(), ended.contains(&**hold), "{old:?}");
        if let Some(new) = new {
            assert_eq!((&new.train, &new.stations), (&old.train, &old.stations));
            assert_eq!(new.times != old.times, retimed.contains(&**hold), "{old:?} {new:?}");
        }
    }
    // No mutation adds a departure, so any new trip would be one that is on sale twice.
    assert_eq!(Vec::from_iter(after.versions.keys()), Vec::from_iter(before.versions.keys()));
    sync();
    assert_eq!(state().versions, after.versions, "the second sync changed a trip");
}

/// Each mutation is certain to occur with some seeds.
fn choose_mutations(seed: usize, rng: &mut StdRng) -> Vec<Mutation> {
    use Mutation::{RenameStops, RenumberStops, Truncate};
    let certain = Mutation::ALL[seed % Mutation::ALL.len()];
    let mut chosen = Mutation::ALL.to_vec();
    // A stop that loses both its id and its name is another stop.
    let excluded: &[_] =
        if certain == RenumberStops { &[RenameStops, Truncate] } else { &[RenumberStops] };
    chosen.retain(|it| *it == certain || !excluded.contains(it) && rng.random_bool(0.35));
    chosen
}

/// The holds in one list of the trips that a sync changed.
fn listed<'a>(result: &'a Value, list: &str) -> BTreeSet<&'a str> {
    let applied = result["trips"].as_array().unwrap().iter().filter(|trip| trip["applied"] == true);
    let bookings = applied.flat_map(|trip| trip[list].as_array().unwrap());
    bookings.map(|booking| booking["hold"].as_str().unwrap()).collect()
}

async fn trips(client: &Client, prefix: &str) -> Vec<pb::GetTripResponse> {
    let listed = client.list_trips(prefix, usize::MAX).await.unwrap();
    let reads = listed.into_iter().map(async |trip| {
        client.trip(&trip.trip_id.parse().unwrap(), TripView::default()).await.unwrap()
    });
    join_all(reads).await
}

/// Books a random ride on most trips.
async fn book(client: &Client, prefix: &str, rng: &mut StdRng) {
    let holds = trips(client, prefix).await.into_iter().filter_map(|trip| {
        let to = rng.random_range(1..trip.stops.len() as u16);
        let legs = Legs::new(rng.random_range(0..to), to).unwrap();
        rng.random_bool(0.9).then(|| Hold::new(&trip.trip_id.parse().unwrap(), ["1A"]).legs(legs))
    });
    join_all(holds.map(async |hold| client.book(&client.hold(hold).await.unwrap()).await.unwrap()))
        .await;
}

struct State {
    versions: BTreeMap<String, u64>,
    /// By hold id.
    rides: BTreeMap<String, Ride>,
}

#[derive(Debug)]
struct Ride {
    train: String,
    stations: [String; 2],
    times: [u64; 2],
}

impl State {
    async fn read(client: &Client, prefix: &str) -> Self {
        let (mut versions, mut rides) = (BTreeMap::new(), BTreeMap::new());
        for trip in trips(client, prefix).await {
            let request =
                pb::ListHoldsRequest { trip_id: trip.trip_id.clone(), ..Default::default() };
            for hold in client.list_holds(request).try_collect::<Vec<_>>().await.unwrap() {
                let legs = hold.legs.unwrap();
                let [from, to] = [legs.from, legs.to].map(|at| &trip.stops[at as usize]);
                let ride = Ride {
                    train: trip.title.clone(),
                    stations: [from, to].map(|stop| stop.name.replace(SUFFIX, "")),
                    times: [from.departure_ms, to.arrival_ms],
                };
                rides.insert(HoldId::from_slice(&hold.hold_id).unwrap().to_string(), ride);
            }
            versions.insert(trip.trip_id, trip.version);
        }
        Self { versions, rides }
    }
}
