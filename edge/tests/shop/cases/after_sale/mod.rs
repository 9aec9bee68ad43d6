//! Refund policies, returns, seat changes and exchanges. The cases of a file share one app.

mod exchanges;
mod ledger;
mod rebooking;
mod returns;
mod rides;
mod terms;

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
        let org = Org::create(app).await?;
        let slug = app.unique("play");
        let body = json!({"slug": slug, "name": "Play", "max_per_user": 9});
        org.staff.post("catalog/events", body).await?.ok()?;
        let event = format!("catalog/events/{slug}");
        org.staff.put(&format!("{event}/refund-policy"), policy).await?.ok()?;
        let show = |hour, amount| add_show(&org, &event, hour, amount);
        let cheap = show(12, 1000).await?;
        let usual = show(16, 2000).await?;
        let dear = show(20, 3000).await?;
        Ok(Self { org, event, cheap, usual, dear })
    }

    /// Adds a show that starts at this hour of day 1.
    async fn show(&self, hour: u8, amount: i64) -> Result<Show> {
        add_show(&self.org, &self.event, hour, amount).await
    }

    /// Buys one seat for three new shows.
    async fn buy_season<'a>(
        &self,
        app: &'a TestApp,
        single: i64,
        price: i64,
    ) -> Result<Purchase<'a>> {
        let mut shows = Vec::new();
        for hour in [5, 7, 9] {
            shows.push(self.show(hour, single).await?.id);
        }
        let prices = ["Standard", "Floor"].map(|zone| json!({"zone": zone, "amount": price}));
        let season = json!({"title": "Three", "show_ids": shows, "prices": prices});
        let id = self.org.staff.post("catalog/seasons", season).await?.text("id")?;
        Purchase::through(app, &format!("season-tickets/{id}/reserve"), json!({"seats": ["1A"]}))
            .await
    }

    /// The kinds of the open payment issues.
    async fn issues(&self) -> Result<Vec<Value>> {
        let issues: Vec<Value> = self.org.staff.get("operator/payment-issues").await?.parse()?;
        Ok(issues.into_iter().map(|mut issue| issue["kind"].take()).collect())
    }

    async fn complete(&self, exchange: &str, settlement: &str) -> Result<Reply> {
        let path = format!("operator/exchanges/{exchange}/complete");
        self.org.staff.post(&path, json!({"settlement": settlement})).await
    }

    async fn act(&self, booking: &str, route: &str, body: Value) -> Result<Reply> {
        self.org.staff.keyed().post(&format!("operator/bookings/{booking}/{route}"), body).await
    }
}

async fn add_show(org: &Org, event: &str, hour: u8, amount: i64) -> Result<Show> {
    let [start, end] = [hour, hour + 2].map(|it| at(1, &format!("{it:02}:00")).to_string());
    let body = json!({"starts_at": start, "ends_at": end, "layout": layout(1..=3, 3),
        "currency": "EUR", "prices": [{"amount": amount}]});
    org.staff.post(&format!("{event}/shows"), body).await?.parse()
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

    /// Exchanges tickets of any of the order's bookings, and pays the difference online.
    async fn replace(&self, booking: &str, numbers: &[u32], show: &Show) -> Result<Booking> {
        let request = with(tickets(booking, numbers), "show_id", &*show.id);
        let path = format!("bookings/{booking}/exchanges");
        let new: Booking = self.buyer.http.post(&path, request).await?.parse()?;
        match new.exchange.as_ref().context("no exchange")?.amount_due {
            0 => self.buyer.confirm(&new.id).await,
            _ => self.buyer.pay(&new.id).await,
        }
    }

    async fn charge_back(&self, booking: &Booking) -> Result<()> {
        let payment = booking.payment_id.as_ref().context("no payment")?;
        self.buyer.finish_payment(payment, "dispute").await?;
        self.buyer.finish_payment(payment, "lose_dispute").await
    }

    /// The total and the tax of each receipt.
    async fn receipts(&self) -> Result<Vec<(i64, Option<i64>)>> {
        self.app.settle().await?;
        let path = format!("orders/{}/receipts", self.booking.id);
        let all: Vec<Value> = self.buyer.http.get(&path).await?.parse()?;
        Ok(all.iter().map(|it| (it["total"].as_i64().unwrap_or(-1), it["tax"].as_i64())).collect())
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
