//! Issues a ticket for a booking that arrives through a consumer group.
//!
//! `cargo run -p seatgrid-client-sdk --example feed -- http://127.0.0.1:7001`

use std::collections::BTreeMap;

use seatgrid_client_sdk::ids::TripId;
use seatgrid_client_sdk::layout::LayoutDocument;
use seatgrid_client_sdk::pb::ChangeKind;
use seatgrid_client_sdk::{Client, Error, FeedStart, GroupOptions, HoldBest, OpenTrip, Options};

const COACH: &str = r#"{
    "name": "Coach",
    "zones": [{"name": "Standard"}],
    "rows": {"from": 1, "to": 12, "pattern": "AB_CD"}
}"#;

/// Books a seat, and consumes the feed until that booking has a ticket. Returns its seats.
pub async fn run(endpoint: &str) -> Result<Vec<String>, Error> {
    let client = Client::connect([endpoint], Options::default()).await?;
    let mut consumer =
        client.consumer(GroupOptions::new("example-tickets").start(FeedStart::End)).await?;

    let trip = TripId::new("example/feed")?;
    let coach = LayoutDocument::parse("coach.json", COACH).expect("the layout above is valid");
    client.open_trip(OpenTrip::from_document(&trip, &coach)).await?;
    let held = client.hold_best(HoldBest::new(&trip, 1)).await?;
    client.confirm(&held).await?;

    // Keyed by booking, because a change can be delivered more than once.
    let mut tickets = BTreeMap::new();
    loop {
        let delivery = consumer.next().await?;
        for entry in &delivery.changes {
            if let Some(change) = &entry.change
                && matches!(change.kind(), ChangeKind::Confirmed | ChangeKind::Reacquired)
            {
                tickets.insert(change.hold_id.clone(), entry.seat_names.clone());
            }
        }
        if let Err(error) = delivery.commit().await {
            eprintln!("these changes may be delivered again: {error}");
        }
        if let Some(seats) = tickets.remove(&held.hold.as_bytes()[..]) {
            println!("ticket for {}", seats.join(" "));
            consumer.close().await;
            return Ok(seats);
        }
    }
}

#[allow(dead_code)]
#[tokio::main]
async fn main() -> Result<(), Error> {
    let given = std::env::args().nth(1).or_else(|| std::env::var("SEATGRID_ENDPOINTS").ok());
    run(&given.unwrap_or_else(|| "http://127.0.0.1:7001".to_owned())).await.map(drop)
}
