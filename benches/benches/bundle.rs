//! Compares the latency of a 20-trip bundle with that of one hold, alternating between them.
//!
//! Run `SEATGRID_ENDPOINTS=URL cargo bench -p seatgrid-benches --bench bundle`. It opens its own
//! trips on that cluster and deletes them at the end. It is skipped if the variable is unset.

use std::time::{Duration, Instant};

use client_sdk::ids::TripId;
use client_sdk::layout::Layout;
use client_sdk::{Client, DeleteTrip, Error, Hold, HoldBundle, OpenTrip, Options, new_hold_id};

const TRIPS: usize = 20;
const WARMUP_ROUNDS: u32 = 20;
const ROUNDS: u32 = 200;

/// Has two seats for each round.
const HALL: &str = r#"{"name": "Hall", "zones": [{"name": "Standard"}],
    "rows": {"from": 1, "to": 220, "pattern": "AB"}}"#;

#[tokio::main]
async fn main() -> Result<(), Box<dyn std::error::Error>> {
    let Ok(endpoints) = std::env::var("SEATGRID_ENDPOINTS") else {
        println!("skipped: SEATGRID_ENDPOINTS is not set");
        return Ok(());
    };
    let options = Options::default().deadline(Duration::from_secs(30));
    let client = Client::connect(endpoints.split(','), options).await?;
    let layout = Layout::parse("hall.json", HALL)?;
    let run = new_hold_id();
    let mut trips = Vec::new();
    for number in 0..TRIPS {
        let trip = TripId::new(&format!("bench-{run}-{number}"))?;
        client.open_trip(OpenTrip::new(&trip, &layout)).await?;
        trips.push(trip);
    }
    let measured = measure(&client, &trips).await;
    for trip in &trips {
        client.delete_trip(DeleteTrip::new(trip).force(true)).await?;
    }
    let (holds, bundles) = measured?;
    for percent in [50, 90, 99] {
        let [hold, bundle] = [&holds, &bundles].map(|sorted| sorted[sorted.len() * percent / 100]);
        let ratio = bundle.div_duration_f64(hold);
        println!("p{percent}: one hold {hold:.2?}, {TRIPS} trips {bundle:.2?}, ratio {ratio:.1}");
    }
    Ok(())
}

/// Returns the sorted latencies of the holds and of the bundles.
async fn measure(
    client: &Client,
    trips: &[TripId],
) -> Result<(Vec<Duration>, Vec<Duration>), Error> {
    let mut holds = Vec::new();
    let mut bundles = Vec::new();
    for (round, trip) in (0..WARMUP_ROUNDS + ROUNDS).zip(trips.iter().cycle()) {
        let start = Instant::now();
        drop(client.hold(Hold::numbers(trip, [2 * round])).await?);
        let between = Instant::now();
        let parts = trips.iter().map(|trip| Hold::numbers(trip, [2 * round + 1]));
        client.hold_bundle(HoldBundle::new(parts)).await?;
        if round >= WARMUP_ROUNDS {
            bundles.push(between.elapsed());
            holds.push(between - start);
        }
    }
    holds.sort_unstable();
    bundles.sort_unstable();
    Ok((holds, bundles))
}
