//! Holds a seat and confirms it. A second run is refused because the seat is already sold.
//!
//! `cargo run -p seatgrid-client-sdk --example hold_confirm -- http://127.0.0.1:7001`

use std::time::Duration;

use seatgrid_client_sdk::ids::{BuyerId, TripId};
use seatgrid_client_sdk::layout::LayoutDocument;
use seatgrid_client_sdk::{Client, Confirmed, Error, Hold, OpenTrip, Options};

/// A coach with two rows.
const COACH: &str = r#"{
    "name": "Small coach",
    "zones": [{"name": "Standard"}],
    "rows": {"from": 1, "to": 2, "pattern": "AB_CD"}
}"#;

/// Opens a trip, holds a seat and confirms the hold.
pub async fn run(endpoint: &str) -> Result<Confirmed, Error> {
    let client = Client::connect([endpoint], Options::default()).await?;

    // Opening a trip is idempotent if the content is the same.
    let trip = TripId::new("example/hold-confirm")?;
    let coach = LayoutDocument::parse("coach.json", COACH).expect("the layout above is valid");
    client.open_trip(OpenTrip::from_document(&trip, &coach).title("Köln → Paris")).await?;

    // The request contains its idempotency key, so retrying it is safe.
    let hold = Hold::seats(&trip, ["1A"]).buyer(BuyerId::new("ann")?).ttl(Duration::from_secs(60));
    let held = match client.hold(hold).await {
        Ok(held) => held,
        Err(Error::Refused(refusal)) => {
            println!("{refusal}; alternatives: {}", refusal.alternatives.join(", "));
            return Err(Error::Refused(refusal));
        }
        Err(error) => return Err(error),
    };
    println!("held {} until {}", held.seats.join(" "), held.expires_at);

    // A vehicle swap can reseat a hold, so the ticket takes its seats from this reply.
    let booked = client.book(&held).await?;
    println!("confirmed {} at {}", booked.seats.join(" "), booked.confirmed.position);
    Ok(booked.confirmed)
}

#[allow(dead_code)]
#[tokio::main]
async fn main() -> Result<(), Error> {
    let given = std::env::args().nth(1).or_else(|| std::env::var("SEATGRID_ENDPOINTS").ok());
    run(&given.unwrap_or_else(|| "http://127.0.0.1:7001".to_owned())).await.map(drop)
}
