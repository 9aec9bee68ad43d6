//! The limit of unpaid places that applies to a seller who has set none.

use anyhow::Result;
use futures::future::try_join_all;
use serde_json::{Value, json};

use crate::app::org::{Org, Show, prices};
use crate::app::{TestApp, run};

/// A trip with 48 seats.
async fn coach(app: &TestApp, org: &Org) -> Result<Show> {
    let trip_id = org.trip_id(app);
    let layout = json!({"name": "Coach", "zones": [{"name": "Standard"}],
        "rows": [{"from": 1, "to": 12, "pattern": "AB_CD"}]});
    app.gateway.post("trips", json!({"trip_id": trip_id, "layout": layout})).await?.ok()?;
    let offer = json!({"trip_id": trip_id, "currency": "EUR", "prices": prices()});
    app.admin.post("shows", offer).await?.parse()
}

fn places(show: &Show, quantity: u32) -> Value {
    json!({"show_id": show.id, "quantity": quantity})
}

#[test]
fn one_buyer_cannot_keep_a_whole_trip_unpaid() -> Result<()> {
    run(async |app| {
        let org = Org::create(app).await?;
        let show = coach(app, &org).await?;
        let buyer = app.buyer().await?;
        let reserve = async |body| buyer.http.post("bookings/reserve", body).await;
        let refused = reserve(places(&show, 48)).await?;
        assert_eq!(refused.code(), "BUYER_LIMIT_EXCEEDED");
        assert_eq!(
            refused.error["details"],
            json!({"limit": "unpaid_places_per_trip", "allowed": 20})
        );

        let replies = try_join_all((0..8).map(|_| reserve(places(&show, 5)))).await?;
        let mut codes = Vec::from_iter(replies.iter().map(|reply| reply.code()));
        codes.sort_unstable();
        assert_eq!(codes, [["BUYER_LIMIT_EXCEEDED"; 4], ["OK"; 4]].concat());
        app.settle().await?;
        assert_eq!(app.holds(&show).await?.len(), 4);

        let first = buyer.bookings().await?.remove(0);
        let larger = buyer.change(&first, json!({"quantity": 6})).await?;
        assert_eq!(larger.code(), "BUYER_LIMIT_EXCEEDED");
        // Other trips, other buyers and paid places do not count.
        buyer.reserve(places(&coach(app, &org).await?, 20)).await?;
        app.buyer().await?.reserve(places(&show, 1)).await?;
        buyer.pay(&first.id).await?;
        buyer.reserve(places(&show, 5)).await.map(drop)
    })
}

#[test]
fn a_retry_at_the_limit_gets_its_reservation() -> Result<()> {
    run(async |app| {
        let show = coach(app, &Org::create(app).await?).await?;
        let keyed = app.buyer().await?.http.keyed();
        let reserve = async || keyed.post("bookings/reserve", places(&show, 20)).await?.text("id");
        assert_eq!(reserve().await?, reserve().await?);
        assert_eq!(app.holds(&show).await?.len(), 1);
        Ok(())
    })
}

#[test]
fn staff_and_a_sellers_own_limit_allow_larger_groups() -> Result<()> {
    run(async |app| {
        let org = Org::create(app).await?;
        let show = coach(app, &org).await?;
        let sale = json!({"places": places(&show, 24), "method": "cash"});
        org.staff.keyed().post("operator/counter/sales", sale).await?.ok()?;
        org.set_limits(json!({"unpaid_tickets": 24})).await?;
        app.buyer().await?.reserve(places(&show, 24)).await.map(drop)
    })
}
