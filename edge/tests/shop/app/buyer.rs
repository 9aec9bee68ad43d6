//! A signed-in buyer, and bookings and tickets as the API shows them.

use anyhow::Result;
use jiff::Timestamp;
use serde::{Deserialize, Deserializer};
use serde_json::{Value, json};

use super::TestApp;
use super::http::{Http, Reply};

#[derive(Clone)]
pub(crate) struct Buyer {
    pub(crate) id: String,
    pub(super) email: String,
    pub(crate) http: Http,
}

#[derive(Clone, Debug, PartialEq, Eq, Deserialize)]
pub(crate) struct Booking {
    pub(crate) id: String,
    journey_id: Option<String>,
    pub(crate) trip_id: String,
    pub(crate) title: String,
    pub(crate) status: String,
    pub(crate) seats: Vec<String>,
    pub(crate) quantity: u32,
    pub(crate) origin: String,
    pub(crate) destination: String,
    /// In Unix milliseconds, like the other times.
    #[serde(deserialize_with = "unix_ms")]
    pub(crate) departs_at: i64,
    #[serde(deserialize_with = "unix_ms")]
    pub(crate) arrives_at: i64,
    #[serde(deserialize_with = "unix_ms")]
    pub(crate) created_at: i64,
    pub(crate) fares: Vec<Fare>,
    pub(crate) amount: i64,
    pub(crate) payment_id: Option<String>,
    end_reason: Option<String>,
}

fn unix_ms<'de, D: Deserializer<'de>>(value: D) -> Result<i64, D::Error> {
    let time = String::deserialize(value)?.parse::<Timestamp>();
    time.map(Timestamp::as_millisecond).map_err(serde::de::Error::custom)
}

impl Booking {
    pub(crate) fn order_id(&self) -> &str {
        self.journey_id.as_ref().unwrap_or(&self.id)
    }

    pub(crate) fn is_confirmed(&self) -> bool {
        self.status == "confirmed"
    }

    pub(crate) fn awaits_payment(&self) -> bool {
        matches!(&*self.status, "reserved" | "paying")
    }
}

#[derive(Clone, Debug, PartialEq, Eq, Deserialize)]
pub(crate) struct Fare {
    pub(crate) passenger: String,
    pub(crate) price: i64,
}

#[derive(Clone, Debug, Deserialize)]
pub(crate) struct Ticket {
    pub(crate) id: String,
    pub(crate) seat: Option<String>,
    pub(crate) passenger: String,
    pub(crate) code: String,
}

impl Buyer {
    pub(crate) async fn reserve(&self, request: Value) -> Result<Booking> {
        self.http.post("bookings/reserve", request).await?.parse()
    }

    /// Closes the connection after the time of some round trips to the node.
    pub(crate) async fn reserve_and_disconnect(
        &self,
        app: &TestApp,
        request: &Value,
        round_trips: u8,
    ) -> Result<()> {
        let _connection = self.http.start_post("bookings/reserve", request).await?;
        for _ in 0..round_trips {
            app.holds(&app.marker).await?;
        }
        Ok(())
    }

    /// Returns the payment's id.
    pub(crate) async fn start_payment(&self, booking: &str) -> Result<String> {
        self.http.post("payments", json!({"booking_id": booking})).await?.text("id")
    }

    /// The outcome is `succeed` or `decline`.
    pub(crate) async fn finish_payment(&self, payment: &str, outcome: &str) -> Result<()> {
        let path = format!("payments/{payment}/sandbox");
        self.http.post(&path, json!({"outcome": outcome})).await?.ok().map(drop)
    }

    pub(crate) async fn confirm(&self, booking: &str) -> Result<Booking> {
        self.http.post(&format!("bookings/{booking}/confirm"), json!({})).await?.parse()
    }

    pub(crate) async fn pay(&self, booking: &str) -> Result<Booking> {
        self.finish_payment(&self.start_payment(booking).await?, "succeed").await?;
        self.confirm(booking).await
    }

    pub(crate) async fn cancel(&self, booking: &str) -> Result<Reply> {
        self.http.post(&format!("bookings/{booking}/cancel"), json!({})).await
    }

    pub(crate) async fn booking(&self, id: &str) -> Result<Booking> {
        self.http.get(&format!("bookings/{id}")).await?.parse()
    }

    /// Newest first.
    pub(crate) async fn bookings(&self) -> Result<Vec<Booking>> {
        self.http.get("bookings?per_page=100").await?.parse()
    }

    /// Empty if the booking has ended.
    pub(crate) async fn tickets(&self, booking: &str) -> Result<Vec<Ticket>> {
        let reply = self.http.get(&format!("bookings/{booking}/tickets")).await?;
        if reply.status == 410 {
            return Ok(Vec::new());
        }
        Ok(serde_json::from_value(reply.ok()?["tickets"].take())?)
    }
}
