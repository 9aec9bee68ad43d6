//! Refund policies, returns, seat changes and exchanges. The cases of a file share one app.

mod exchanges;
mod returns;

use anyhow::{Context as _, Result};
use serde_json::{Value, json};

use super::Purchase;
use crate::app::TestApp;
use crate::app::buyer::Booking;
use crate::app::clock::at;
use crate::app::http::Reply;
use crate::app::org::{Org, Show, layout};

/// An event with three shows on day 1.
struct Theatre {
    org: Org,
    event: String,
    /// At 12:00 for 1000.
    cheap: Show,
    /// At 16:00 for 2000.
    usual: Show,
    /// At 20:00 for 3000.
    dear: Show,
}

impl Theatre {
    async fn open(app: &TestApp, policy: Value) -> Result<Self> {
        let (org, slug) = (Org::create(app).await?, app.unique("play"));
        let body = json!({"slug": slug, "name": "Play", "max_per_user": 9});
        org.staff.post("catalog/events", body).await?.ok()?;
        let event = format!("catalog/events/{slug}");
        org.staff.put(&format!("{event}/refund-policy"), policy).await?.ok()?;
        let show = async |hour: u8, amount: i64| -> Result<Show> {
            let [start, end] = [hour, hour + 2].map(|it| at(1, &format!("{it}:00")).to_string());
            let body = json!({"starts_at": start, "ends_at": end, "layout": layout(1..=3, 3),
                "currency": "EUR", "prices": [{"amount": amount}]});
            org.staff.post(&format!("{event}/shows"), body).await?.parse()
        };
        let (cheap, usual) = (show(12, 1000).await?, show(16, 2000).await?);
        let dear = show(20, 3000).await?;
        Ok(Self { org, event, cheap, usual, dear })
    }

    async fn act(&self, booking: &str, route: &str, body: Value) -> Result<Reply> {
        self.org.staff.post(&format!("operator/bookings/{booking}/{route}"), body).await
    }
}

fn fees() -> Value {
    json!({"deadline_minutes": 120, "fee": 100, "fee_percent": 10, "exchange_fee": 50})
}

/// A request that names tickets by their numbers.
fn tickets(booking: &str, numbers: &[u32]) -> Value {
    json!({"tickets": Vec::from_iter(numbers.iter().map(|number| format!("{booking}.{number}")))})
}

fn with(mut request: Value, field: &str, value: impl Into<Value>) -> Value {
    request[field] = value.into();
    request
}

/// The sorted seats that are held or sold once the jobs have run.
async fn taken(app: &TestApp, show: &Show) -> Result<Vec<String>> {
    app.settle().await?;
    let mut seats = Vec::from_iter(app.holds(show).await?.into_iter().flat_map(|hold| hold.seats));
    seats.sort();
    Ok(seats)
}

impl Purchase<'_> {
    async fn act(&self, route: &str, body: Value) -> Result<Reply> {
        self.buyer.http.post(&format!("bookings/{}/{route}", self.booking.id), body).await
    }

    async fn give_back(&self, numbers: &[u32]) -> Result<Reply> {
        self.act("returns", tickets(&self.booking.id, numbers)).await
    }

    fn exchange_request(&self, numbers: &[u32], show: &Show) -> Value {
        with(tickets(&self.booking.id, numbers), "show_id", &*show.id)
    }

    async fn exchange(&self, numbers: &[u32], show: &Show) -> Result<Booking> {
        self.act("exchanges", self.exchange_request(numbers, show)).await?.parse()
    }

    /// What the provider has captured and refunded of each payment once the jobs have run.
    async fn money(&self) -> Result<Vec<(i64, i64)>> {
        self.app.settle().await?;
        let order = self.buyer.http.get(&format!("orders/{}", self.booking.id)).await?.ok()?;
        shop_invariants::after_sale::check(&order)?;
        let mut amounts = Vec::new();
        for payment in order["payments"].as_array().context("no payments")? {
            let ledger =
                self.app.database.ledger(&payment["id"].as_str().map(String::from)).await?;
            amounts.push((ledger.captured, ledger.refunded));
        }
        Ok(amounts)
    }
}
