//! A checkout saga: hold, pay, then confirm, or release the seats if payment fails.
//!
//! `cargo run -p seatgrid-client-sdk --example saga -- http://127.0.0.1:7001`

use std::time::Duration;

use seatgrid_client_sdk::ids::TripId;
use seatgrid_client_sdk::layout::LayoutDocument;
use seatgrid_client_sdk::pb::{Code, LatePolicy};
use seatgrid_client_sdk::{
    BeginPayment, Client, Confirm, Error, HoldBest, HoldGuard, OpenTrip, Options, Outcome,
};

/// A coach with two rows.
const COACH: &str = r#"{
    "name": "Small coach",
    "zones": [{"name": "Standard"}],
    "rows": {"from": 1, "to": 2, "pattern": "AB_CD"}
}"#;

/// The outcome of a checkout.
#[derive(Debug, PartialEq, Eq)]
pub enum Checkout {
    /// The seats are booked.
    Booked(Vec<String>),
    /// The payment failed, and the seats are free again.
    GivenBack,
    /// The seats were lost before the payment completed, so it must be refunded.
    Refunded,
}

/// Runs one checkout whose payment is accepted and one whose payment is declined.
pub async fn run(endpoint: &str) -> Result<[Checkout; 2], Error> {
    let client = Client::connect([endpoint], Options::default()).await?;
    let trip = TripId::new("example/saga")?;
    let coach = LayoutDocument::parse("coach.json", COACH).expect("the layout above is valid");
    client.open_trip(OpenTrip::from_document(&trip, &coach)).await?;
    let accepted = checkout(&client, &trip, async || true).await?;
    let declined = checkout(&client, &trip, async || false).await?;
    println!("{accepted:?}, {declined:?}");
    Ok([accepted, declined])
}

/// Holds two adjacent seats, calls `pay`, and confirms.
///
/// If this function fails or is cancelled before the payment begins, the guard releases the seats.
async fn checkout(
    client: &Client,
    trip: &TripId,
    pay: impl AsyncFnOnce() -> bool,
) -> Result<Checkout, Error> {
    let best = HoldBest::new(trip, 2).adjacent().ttl(Duration::from_secs(60));
    let guard: HoldGuard = client.hold_guarded(best).await?;

    // The hold cannot expire during the payment window.
    let window = BeginPayment::from(guard.held()).window(Duration::from_secs(120));
    client.begin_payment(window).await?;
    if !pay().await {
        guard.release().await?;
        return Ok(Checkout::GivenBack);
    }

    // The buyer has paid. Disarm the guard and retry the confirm until the outcome is known.
    let held = guard.into_held();
    let confirm = Confirm::from(&held).late(LatePolicy::Reacquire);
    loop {
        match client.send(confirm.clone()).await.and_then(Outcome::check) {
            // A vehicle swap may have reseated the hold during the payment.
            Ok(Outcome { places, .. }) => {
                return Ok(Checkout::Booked(places.map_or(held.seats, |now| now.seats)));
            }
            Err(error) if error.is_retryable() => {}
            // Only this checkout pays for the hold, so an earlier attempt must have confirmed it.
            Err(Error::Refused(no)) if no.code == Code::HoldConfirmed => {
                return Ok(Checkout::Booked(client.get_hold(trip, held.hold).await?.seats));
            }
            // A restored cluster decides about the hold only once it is reopened.
            Err(Error::Refused(no)) if no.code == Code::ClusterClosed => {
                tokio::time::sleep(Duration::from_secs(1)).await;
            }
            Err(Error::Refused(_)) => return Ok(Checkout::Refunded),
            Err(error) => return Err(error),
        }
    }
}

#[allow(dead_code)]
#[tokio::main]
async fn main() -> Result<(), Error> {
    let given = std::env::args().nth(1).or_else(|| std::env::var("SEATGRID_ENDPOINTS").ok());
    run(&given.unwrap_or_else(|| "http://127.0.0.1:7001".to_owned())).await.map(drop)
}
