//! How a season's price is shared among its dates, and what a return of single dates brings.

use anyhow::{Context as _, Result};
use serde_json::{Value, json};

use crate::app::buyer::Buyer;
use crate::app::clock::at;
use crate::app::org::{Org, Show};
use crate::app::{TestApp, run};

/// A season of three trips on days 1 to 3.
struct Season {
    org: Org,
    id: String,
    shows: Vec<Show>,
}

impl Season {
    async fn open(app: &TestApp, singles: [i64; 3], price: i64) -> Result<Self> {
        let org = Org::create(app).await?;
        let mut shows = Vec::new();
        for (day, amount) in (1..).zip(singles) {
            let show = org.show(app, at(day, "08:00")).await?;
            set_price(&org, &show, amount).await?;
            shows.push(show);
        }
        let ids = Vec::from_iter(shows.iter().map(|show| &show.id));
        let prices = ["Standard", "Floor"].map(|zone| json!({"zone": zone, "amount": price}));
        let season = json!({"title": "Winter", "show_ids": ids, "prices": prices});
        let id = org.staff.post("catalog/seasons", season).await?.text("id")?;
        Ok(Self { org, id, shows })
    }

    /// Returns the order.
    async fn reserve(&self, buyer: &Buyer, seat: &str) -> Result<Value> {
        let path = format!("season-tickets/{}/reserve", self.id);
        buyer.http.header("idempotency-key", seat).post(&path, json!({"seats": [seat]})).await?.ok()
    }

    async fn buy<'a>(&self, app: &'a TestApp) -> Result<SeasonTicket<'a>> {
        let buyer = app.buyer().await?;
        let order = self.reserve(&buyer, "1A").await?;
        let payment = buyer.pay(order["id"].as_str().context("no id")?).await?.payment_id;
        app.settle().await?;
        Ok(SeasonTicket { app, buyer, order, payment })
    }
}

async fn set_price(org: &Org, show: &Show, amount: i64) -> Result<()> {
    org.staff.put(&show.console(""), json!({"prices": [{"amount": amount}]})).await?.ok().map(drop)
}

/// A field of the first fare of each date.
fn fares(order: &Value, field: &str) -> Value {
    let dates = order["bookings"].as_array().into_iter().flatten();
    dates.map(|date| date["fares"][0][field].clone()).collect()
}

struct SeasonTicket<'a> {
    app: &'a TestApp,
    buyer: Buyer,
    order: Value,
    payment: Option<String>,
}

impl SeasonTicket<'_> {
    /// Returns the total that has been refunded afterwards.
    async fn give_back(&self, date: usize) -> Result<i64> {
        let id = self.order["bookings"][date]["id"].as_str().context("no such date")?;
        let request = json!({"tickets": [format!("{id}.1")]});
        self.buyer.http.post(&format!("bookings/{id}/returns"), request).await?.ok()?;
        self.refunded().await
    }

    async fn refunded(&self) -> Result<i64> {
        self.app.settle().await?;
        Ok(self.app.database.ledger(&self.payment).await?.refunded)
    }
}

#[test]
fn shares_follow_the_single_prices_and_a_retry_keeps_them() -> Result<()> {
    run(async |app| {
        let season = Season::open(app, [1000, 1000, 10_000], 9000).await?;
        let buyer = app.buyer().await?;
        let first = season.reserve(&buyer, "1A").await?;
        assert_eq!(fares(&first, "price"), json!([750, 750, 7500]));
        assert_eq!(fares(&first, "single_price"), json!([1000, 1000, 10_000]));

        set_price(&season.org, &season.shows[0], 7000).await?;
        assert_eq!(season.reserve(&buyer, "1A").await?, first);
        let second = season.reserve(&app.buyer().await?, "1B").await?;
        assert_eq!(fares(&second, "price"), json!([3500, 500, 5000]));

        // The first date had a share of 750 when the season was added.
        app.advance_to(at(1, "09:00")).await?;
        let shown = buyer.http.get(&format!("season-tickets/{}", season.id)).await?.ok()?;
        assert_eq!(shown["prices"][0]["amount"], 8250);
        let late = season.reserve(&app.buyer().await?, "2A").await?;
        assert_eq!(fares(&late, "price"), json!([750, 7500]));
        Ok(())
    })
}

#[test]
fn the_dates_that_a_buyer_keeps_cost_their_single_prices() -> Result<()> {
    run(async |app| {
        let ticket = Season::open(app, [2000; 3], 5000).await?.buy(app).await?;
        assert_eq!(ticket.give_back(0).await?, 1000);
        assert_eq!(ticket.give_back(1).await?, 3000);
        assert_eq!(ticket.give_back(2).await?, 5000);

        let ticket = Season::open(app, [1000, 1000, 10_000], 9000).await?.buy(app).await?;
        assert_eq!(ticket.give_back(0).await?, 0);
        assert_eq!(ticket.give_back(1).await?, 0);
        assert_eq!(ticket.give_back(2).await?, 9000);
        Ok(())
    })
}

#[test]
fn a_date_is_refunded_at_its_share_if_the_seller_cancels_it_or_allows_that() -> Result<()> {
    run(async |app| {
        let season = Season::open(app, [1000, 1000, 10_000], 9000).await?;
        let ticket = season.buy(app).await?;
        season.org.staff.post(&season.shows[0].console("/cancel"), json!({})).await?.ok()?;
        assert_eq!(ticket.refunded().await?, 750);

        let season = Season::open(app, [0; 3], 5000).await?;
        let path = format!("catalog/seasons/{}", season.id);
        let terms = json!({"prorated_returns": true});
        assert_eq!(season.org.staff.put(&path, terms).await?.ok()?["prorated_returns"], true);
        let ticket = season.buy(app).await?;
        assert_eq!(fares(&ticket.order, "price"), json!([1667, 1667, 1666]));
        assert_eq!(fares(&ticket.order, "single_price"), json!([null, null, null]));
        assert_eq!(ticket.give_back(0).await?, 1667);
        Ok(())
    })
}
