//! Compares an exchange between two trips with a bundle of two, and times the rebooking of a full
//! train onto three others that are on sale.
//!
//! Run `SEATGRID_ENDPOINTS=URL cargo bench -p seatgrid-benches --bench exchange`. It opens its own
//! trips on that cluster and deletes them at the end. It is skipped if the variable is unset.

use std::time::{Duration, Instant};

use client_sdk::ids::TripId;
use client_sdk::layout::Layout;
use client_sdk::{
    CancelTrip, Client, ConfirmBundle, DeleteTrip, Exchange, Hold, HoldBundle, OpenTrip, Options,
    ReplacedBooking, new_hold_id, pb,
};
use futures::future::try_join_all;

type Result<T> = std::result::Result<T, Box<dyn std::error::Error>>;

const WARMUP_ROUNDS: u32 = 20;
const ROUNDS: u32 = 200;

const SEATS: u32 = 900;
const TRAIN: &str = r#"{"name": "Train", "zones": [{"name": "Standard"}],
    "rows": {"from": 1, "to": 225, "pattern": "ABCD"}}"#;

/// Sold on each target beforehand, so that the passengers need all three.
const SOLD_SEATS: u32 = 550;

/// What the public buys on each target at most. It leaves enough for the passengers.
const PUBLIC_SEATS: u32 = 50;
const PUBLIC_INTERVAL: Duration = Duration::from_millis(10);

#[tokio::main]
async fn main() -> Result<()> {
    let Ok(endpoints) = std::env::var("SEATGRID_ENDPOINTS") else {
        println!("skipped: SEATGRID_ENDPOINTS is not set");
        return Ok(());
    };
    let options = Options::default().deadline(Duration::from_secs(30));
    let client = Client::connect(endpoints.split(','), options).await?;
    let layout = Layout::parse("train.json", TRAIN)?;
    let run = new_hold_id();
    let mut trips = Vec::new();
    for number in 0..6 {
        let trip = TripId::new(&format!("bench-{run}-{number}"))?;
        client.open_trip(OpenTrip::new(&trip, &layout)).await?;
        trips.push(trip);
    }
    let compared = compare(&client, &trips[0], &trips[1]).await;
    let rebooked = rebook(&client, &trips[2], &trips[3..]).await;
    for trip in &trips {
        client.delete_trip(DeleteTrip::new(trip).force(true)).await?;
    }
    compared.and(rebooked)
}

/// Each side is a hold and a confirm. The exchange replaces one part of the bundle.
async fn compare(client: &Client, first: &TripId, second: &TripId) -> Result<()> {
    let mut bundles = Vec::new();
    let mut exchanges = Vec::new();
    for round in 0..WARMUP_ROUNDS + ROUNDS {
        let old = new_hold_id();
        let new = new_hold_id();
        let start = Instant::now();
        let parts = [first, second].map(|trip| Hold::numbers(trip, [2 * round]));
        client.hold_bundle(HoldBundle::new(parts).id(old)).await?;
        client.confirm_bundle(ConfirmBundle::new(second, old)).await?;
        let between = Instant::now();
        let part = Hold::numbers(second, [2 * round + 1]);
        let exchange = Exchange::new([ReplacedBooking::new(first, old)], [part]).id(new);
        client.hold_exchange(exchange).await?;
        client.confirm_bundle(ConfirmBundle::new(second, new)).await?;
        if round >= WARMUP_ROUNDS {
            exchanges.push(between.elapsed());
            bundles.push(between - start);
        }
    }
    bundles.sort_unstable();
    exchanges.sort_unstable();
    for percent in [50, 90, 99] {
        let [bundle, exchange] = [&bundles, &exchanges].map(|all| all[all.len() * percent / 100]);
        let ratio = exchange.div_duration_f64(bundle);
        println!(
            "p{percent}: bundle of two {bundle:.2?}, exchange {exchange:.2?}, ratio {ratio:.2}"
        );
    }
    Ok(())
}

/// Every passenger has a booking of their own, which makes the most exchanges.
async fn rebook(client: &Client, source: &TripId, targets: &[TripId]) -> Result<()> {
    fill(client, source, SEATS).await?;
    for target in targets {
        fill(client, target, SOLD_SEATS).await?;
    }
    client.cancel_trip(CancelTrip::new(source).displace(true)).await?;
    let request = pb::RebookRequest {
        trip_id: source.to_string(),
        to_trip_ids: targets.iter().map(TripId::to_string).collect(),
        ..Default::default()
    };
    let timed = async {
        tokio::time::sleep(5 * PUBLIC_INTERVAL).await;
        let start = Instant::now();
        client.rebook(request).await.map(|response| (response, start.elapsed()))
    };
    let public = futures::future::join_all(targets.iter().map(|trip| buy(client, trip)));
    let (response, took) = tokio::join!(timed, public).0?;
    let moved = response.bookings.iter().filter(|it| it.left() == pb::LeftReason::Unspecified);
    let moved = moved.count();
    println!("rebooked {moved} of {SEATS} bookings onto {} trips in {took:.2?}", targets.len());
    if moved != SEATS as usize {
        return Err("some passengers were left although there was room".into());
    }
    Ok(())
}

async fn fill(client: &Client, trip: &TripId, seats: u32) -> Result<()> {
    let book = async |seat| client.book(&client.hold(Hold::numbers(trip, [seat])).await?).await;
    try_join_all((0..seats).map(book)).await?;
    Ok(())
}

/// The SDK retries a hold while the sale is paused.
async fn buy(client: &Client, trip: &TripId) {
    for seat in SEATS - PUBLIC_SEATS..SEATS {
        // A passenger can have got the seat first.
        drop(client.hold(Hold::numbers(trip, [seat])).await);
        tokio::time::sleep(PUBLIC_INTERVAL).await;
    }
}
