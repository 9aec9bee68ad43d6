//! Books on a real feed, mutates it and syncs twice. `SEATGRID_GTFS_SEEDS` is the number of seeds.

use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;

use client_sdk::ids::{HoldId, Legs};
use client_sdk::{Client, Hold, SetClass, TripView, pb};
use futures::TryStreamExt as _;
use futures::future::join_all;
use rand::rngs::StdRng;
use rand::{RngExt as _, SeedableRng as _};
use serde_json::Value;

use super::classes::SAVER;
use super::import::Cluster;
use super::mutations::{Mutation, Tables, original_name};

pub(crate) const FEED: &str = "../../shared/data/small-db-longdistance-2019/gtfs.zip";
const DAYS: &str = "--from 2019-04-03 --days 2 --shift-to 2090-06-01";

#[test]
#[ignore = "needs third-party feeds; see CONTRIBUTING.md"]
fn real_feed_bookings_keep_their_stations_and_times_or_are_listed() {
    let path = Path::new(env!("CARGO_MANIFEST_DIR")).join(FEED);
    let tables = Tables::read(&path);
    let cluster = Cluster::start();
    let seeds =
        std::env::var("SEATGRID_GTFS_SEEDS").map_or(Mutation::ALL.len(), |it| it.parse().unwrap());
    for seed in 0..seeds {
        check(&cluster, tables.clone(), seed);
    }
}

fn check(cluster: &Cluster, mut tables: Tables, seed: usize) {
    let rng = &mut StdRng::seed_from_u64(seed as u64);
    let prefix = format!("s{seed}-");
    let tagged = rng.random();
    let force = rng.random();
    let mutations = choose_mutations(seed, rng);
    let has = |mutation| mutations.contains(&mutation);
    // An untagged trip belongs to a feed only while that has most of its stops.
    let tagged = tagged || has(Mutation::ReplaceTermini);
    println!("seed {seed}: {mutations:?}, tagged: {tagged}, force: {force}");
    let tag = if tagged { "--feed-id db --reset-settings" } else { "" };
    let options = format!("{DAYS} --id-prefix {prefix} {tag}");
    // Each seed imports the feed again, so its trips repeat those of the others.
    let options = format!("{options} {} --sell-anyway duplicate", cluster.template(SAVER));
    tables.sample(0.1, rng);
    cluster.import(&tables.files(), &options, 0);
    cluster.with_client(async |client| book(&client, &prefix, rng).await);
    cluster.with_client(async |client| close_last_legs(&client, &prefix, rng).await);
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
    let (succeeded, result) = sync();
    let after = state();
    let replaces = has(Mutation::SplitTrips) || has(Mutation::ReplaceTermini);
    let removes = replaces || has(Mutation::RemoveTrips) || has(Mutation::RemoveStops);
    assert!(
        succeeded || replaces || has(Mutation::Truncate) || removes && !force,
        "{}",
        result["examples"]
    );
    let affected = listed(&result, "bookings", |_| true);
    let ended = listed(&result, "bookings", |booking| booking["ends"] == true);
    let shortened = listed(&result, "shortened", |_| true);
    let retimed = listed(&result, "retimed", |_| true);
    let has_losses = !affected.is_empty() || !shortened.is_empty();
    assert!(!has_losses || removes && force, "{affected:?} {shortened:?}");
    assert!(retimed.is_empty() || has(Mutation::Retime), "{retimed:?}");
    for (hold, old) in &before.rides {
        let new = after.rides.get(hold);
        assert_eq!(new.is_none(), ended.contains(&**hold), "{old:?}");
        let Some(new) = new else { continue };
        assert_eq!((&new.train, &new.sold), (&old.train, &old.stations));
        assert_eq!(new.stations != old.stations, shortened.contains(&**hold), "{old:?} {new:?}");
        if new.stations == old.stations {
            assert!(!affected.contains(&**hold), "{old:?}");
            assert_eq!(new.times != old.times, retimed.contains(&**hold), "{old:?} {new:?}");
        }
    }
    assert!(replaces || after.versions.keys().eq(before.versions.keys()), "a trip was added");
    check_legs(&before, &after, &result, force);
    sync();
    assert_eq!(state().versions, after.versions, "the second sync changed a trip");
}

/// No leg is on sale more often than before, or with a higher class limit that was not announced.
fn check_legs(before: &State, after: &State, result: &Value, force: bool) {
    let lists_loss = |trip: &str| {
        let mut trips = result["trips"].as_array().unwrap().iter();
        trips.any(|it| it["trip"] == trip && it["allocations"].to_string().contains("saver"))
    };
    for (leg, new) in &after.legs {
        let Some(old) = before.legs.get(leg) else { continue };
        assert!(new.len() <= old.len(), "{leg:?} is on sale twice: {old:?} {new:?}");
        let is_announced = force && old.keys().any(|trip| lists_loss(trip));
        assert!(
            new.values().max() <= old.values().max() || is_announced,
            "{leg:?}: {old:?} {new:?}"
        );
    }
}

/// Each mutation is certain to occur with some seeds.
fn choose_mutations(seed: usize, rng: &mut StdRng) -> Vec<Mutation> {
    use Mutation::{RenumberStops, ReplaceTermini, SplitTrips, Truncate};
    let certain = Mutation::ALL[seed % Mutation::ALL.len()];
    let mut chosen = Mutation::ALL.to_vec();
    // Splits and replacements excuse a refusal, so most seeds run without them.
    let excluded: &[_] = match certain {
        SplitTrips | ReplaceTermini => &[RenumberStops, Truncate],
        RenumberStops => &[SplitTrips, ReplaceTermini, Truncate],
        _ => &[SplitTrips, ReplaceTermini, RenumberStops],
    };
    chosen.retain(|it| *it == certain || !excluded.contains(it) && rng.random_bool(0.35));
    chosen
}

/// The wanted holds in one list of the trips that a sync changed. An empty list can be absent.
fn listed<'a>(result: &'a Value, list: &str, is_wanted: fn(&&Value) -> bool) -> BTreeSet<&'a str> {
    let applied = result["trips"].as_array().unwrap().iter().filter(|trip| trip["applied"] == true);
    let bookings = applied.flat_map(|trip| trip[list].as_array().into_iter().flatten());
    bookings.filter(is_wanted).map(|booking| booking["hold"].as_str().unwrap()).collect()
}

pub(crate) async fn trips(client: &Client, prefix: &str) -> Vec<pb::GetTripResponse> {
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
        rng.random_bool(0.8).then(|| Hold::new(&trip.trip_id.parse().unwrap(), ["1A"]).legs(legs))
    });
    join_all(holds.map(async |hold| client.book(&client.hold(hold).await.unwrap()).await.unwrap()))
        .await;
}

/// Sells no saver fare on the last leg of half of the trips.
async fn close_last_legs(client: &Client, prefix: &str, rng: &mut StdRng) {
    let some = trips(client, prefix).await.into_iter().filter(|_| rng.random_bool(0.5));
    let changes = some.map(async |trip| {
        let last = trip.stops.len() as u16 - 1;
        let saver = SetClass::new(&trip.trip_id.parse().unwrap(), "saver");
        client.set_class(saver.limit(0).legs(Legs::new(last - 1, last).unwrap())).await.unwrap()
    });
    join_all(changes).await;
}

/// Two stations and the time of departure.
type Leg = ([String; 2], u64);

/// Each leg that a trip sells, with its limit for the saver fare.
fn saver_limits(trip: &pb::GetTripResponse) -> Vec<(Leg, u32)> {
    let legs = trip.stops.windows(2).zip(0..).filter(|_| !trip.cancelled).map(|(stops, leg)| {
        let saver = trip.classes.iter().find(|it| it.name == "saver").expect("a trip has classes");
        let own = saver.leg_limits.iter().find(|it| it.leg == leg).map(|it| it.limit);
        let names = [0, 1].map(|at| original_name(&stops[at].name));
        ((names, stops[0].departure_ms), own.or(saver.limit).unwrap())
    });
    legs.collect()
}

struct State {
    /// The saver limit by leg and trip.
    legs: BTreeMap<Leg, BTreeMap<String, u32>>,
    versions: BTreeMap<String, u64>,
    /// By hold id.
    rides: BTreeMap<String, Ride>,
}

#[derive(Debug)]
struct Ride {
    train: String,
    /// The ends of the part that the trip serves.
    stations: [String; 2],
    /// The stations that were sold.
    sold: [String; 2],
    times: [u64; 2],
}

impl State {
    async fn read(client: &Client, prefix: &str) -> Self {
        let mut versions = BTreeMap::new();
        let mut rides = BTreeMap::new();
        let mut legs = BTreeMap::<_, BTreeMap<_, _>>::new();
        for trip in trips(client, prefix).await {
            for (leg, limit) in saver_limits(&trip) {
                legs.entry(leg).or_default().insert(trip.trip_id.clone(), limit);
            }
            let request =
                pb::ListHoldsRequest { trip_id: trip.trip_id.clone(), ..Default::default() };
            for hold in client.list_holds(request).try_collect::<Vec<_>>().await.unwrap() {
                let legs = hold.legs.unwrap();
                let [from, to] = [legs.from, legs.to].map(|at| &trip.stops[at as usize]);
                let sold = match &hold.ride {
                    Some(ride) => [&ride.from_stop, &ride.to_stop],
                    None => [&from.name, &to.name],
                };
                let ride = Ride {
                    train: trip.title.clone(),
                    stations: [from, to].map(|stop| original_name(&stop.name)),
                    sold: sold.map(|name| original_name(name)),
                    times: [from.departure_ms, to.arrival_ms],
                };
                rides.insert(HoldId::from_slice(&hold.hold_id).unwrap().to_string(), ride);
            }
            versions.insert(trip.trip_id, trip.version);
        }
        Self { legs, versions, rides }
    }
}
