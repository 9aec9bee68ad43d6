//! A signed-in buyer.

use anyhow::Result;
use serde_json::{Value, json};
pub(crate) use shop_invariants::{Booking, Ticket};

use super::TestApp;
use super::http::{Http, Reply};

#[derive(Clone)]
pub(crate) struct Buyer {
    pub(crate) id: String,
    pub(super) email: String,
    pub(crate) http: Http,
}

impl Buyer {
    /// Another address whose mail the buyer reads.
    pub(crate) fn second_address(&self) -> String {
        format!("second.{}", self.email)
    }

    pub(crate) async fn reserve(&self, request: Value) -> Result<Booking> {
        self.http.post("bookings/reserve", request).await?.parse()
    }

    /// Asks for other `places`, from a page that shows `seen`.
    pub(crate) async fn change(&self, seen: &Booking, mut places: Value) -> Result<Reply> {
        places["if_version"] = json!(seen.version.as_deref().unwrap_or_default());
        self.http.post(&format!("bookings/{}/changes", seen.id), places).await
    }

    /// Starts the payment from a checkout page that shows `seen`.
    pub(crate) async fn check_out(&self, seen: &Booking) -> Result<Reply> {
        self.http.post("payments", json!({"booking_id": seen.id, "if_version": seen.version})).await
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
