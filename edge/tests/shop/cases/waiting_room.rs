//! No route overtakes the buyers in a waiting room, and the room strands none.

use anyhow::Result;
use serde_json::{Value, json};

use super::buyer_limits::Festival;
use super::{Purchase, morning_trip};
use crate::app::buyer::Buyer;
use crate::app::clock::at;
use crate::app::http::Reply;
use crate::app::org::{Org, Show, prices};
use crate::app::{TestApp, run, until};

const QUEUE_REQUIRED: &str = "QUEUE_REQUIRED";

async fn switch(org: &Org, show: &Show, is_on: bool) -> Result<()> {
    org.staff.put(&show.console(""), json!({"waiting_room": is_on})).await?.ok().map(drop)
}

async fn keep_wheelchair_places(org: &Org, show: &Show, kept: bool) -> Result<()> {
    let path = format!("operator/seat-maps/{}/wheelchair-places", show.id);
    org.staff.put(&path, json!({"kept": kept})).await?.ok().map(drop)
}

async fn join(buyer: &Buyer, show: &Show, quantity: u32) -> Result<Reply> {
    buyer.http.post("queue/join", json!({"show_id": show.id, "quantity": quantity})).await
}

async fn line_up(app: &TestApp, show: &Show) -> Result<Buyer> {
    let buyer = app.buyer().await?;
    join(&buyer, show, 1).await?.ok().map(|_| buyer)
}

/// Returns the buyer's place once it has this status.
async fn await_status(buyer: &Buyer, show: &Show, status: &str) -> Result<Value> {
    let path = format!("queue/status?show_id={}", show.id);
    until(status, async || buyer.http.get(&path).await?.ok(), |it| it["status"] == status).await
}

/// A trip of an organisation with the seats 1A and 1B, a wheelchair place and its companion seat.
async fn taxi(app: &TestApp) -> Result<(Org, Show)> {
    let org = Org::create(app).await?;
    let seats = json!(["1A", "1B", {"name": "W", "attributes": ["accessible"]},
        {"name": "C", "attributes": ["companion"]}]);
    let layout = json!({"name": "Taxi", "zones": [{"name": "Standard"}], "rows": [seats]});
    let trip_id = org.trip_id(app);
    let stops = json!([
        {"name": "Central", "departure": at(1, "08:00").to_string()},
        {"name": "Coast", "arrival": at(1, "09:00").to_string()},
    ]);
    let trip = json!({"trip_id": trip_id, "layout": layout, "stops": stops});
    app.gateway.post("trips", trip).await?.ok()?;
    let offer = json!({"trip_id": trip_id, "currency": "EUR", "prices": prices()});
    let show: Show = app.admin.post("shows", offer).await?.parse()?;
    keep_wheelchair_places(&org, &show, true).await?;
    Ok((org, show))
}

#[test]
fn the_waitlist_needs_a_pass_until_the_room_says_sold_out() -> Result<()> {
    run(async |app| {
        let (org, show) = taxi(app).await?;
        let holder = app.buyer().await?;
        let held = holder.reserve(show.seats(&["1A", "1B"])).await?;
        switch(&org, &show, true).await?;
        let first = line_up(app, &show).await?;
        let newcomer = app.buyer().await?;
        let party = json!({"show_id": show.id, "passengers": ["adult", "adult"]});
        assert_eq!(newcomer.http.post("waitlist", party.clone()).await?.code(), QUEUE_REQUIRED);

        holder.cancel(&held.id).await?.ok()?;
        let place = await_status(&first, &show, "admitted").await?;
        let pass = first.http.header("queue-token", place["queue_token"].as_str().unwrap_or(""));
        let booking = pass.post("bookings/reserve", show.seats(&["1A", "1B"])).await?.text("id")?;
        first.pay(&booking).await?;
        await_status(&line_up(app, &show).await?, &show, "sold_out").await?;
        assert_eq!(newcomer.http.post("waitlist", party).await?.status, 201);
        Ok(())
    })
}

#[test]
fn switching_the_room_off_admits_all_that_wait() -> Result<()> {
    run(async |app| {
        let (org, show) = taxi(app).await?;
        switch(&org, &show, true).await?;
        let settings = format!("shows/{}/waiting-room", show.id);
        org.staff.put(&settings, json!({"admit_per_minute": 1})).await?.ok()?;
        let mut buyers = Vec::new();
        for _ in 0..4 {
            buyers.push(line_up(app, &show).await?);
        }
        await_status(&buyers[0], &show, "admitted").await?;
        await_status(&buyers[3], &show, "waiting").await?;

        switch(&org, &show, false).await?;
        for buyer in &buyers {
            await_status(buyer, &show, "admitted").await?;
        }
        assert_eq!(org.staff.get(&settings).await?.ok()?["waiting"], 0);
        buyers[3].reserve(show.seats(&["1A"])).await.map(drop)
    })
}

#[test]
fn only_kept_wheelchair_places_need_no_pass() -> Result<()> {
    run(async |app| {
        let (org, show) = taxi(app).await?;
        Purchase::new(app, show.seats(&["1A"])).await?;
        switch(&org, &show, true).await?;
        let buyer = app.buyer().await?;
        let reserve = async |mut request: Value| {
            request["wheelchair"] = json!(true);
            buyer.http.post("bookings/reserve", request).await
        };
        let any = json!({"show_id": show.id, "quantity": 1});
        for seats in [&["1B"][..], &["W", "1B"]] {
            assert_eq!(reserve(show.seats(seats)).await?.code(), QUEUE_REQUIRED);
        }

        let sold = json!({"seats": ["1B"]});
        let hold = app.gateway.post(&show.inventory("/holds"), sold).await?.text("hold_id")?;
        app.gateway.post(&show.hold(&hold, "confirm"), json!({})).await?.ok()?;
        await_status(&line_up(app, &show).await?, &show, "sold_out").await?;
        for request in [any.clone(), show.seats(&["W", "C"])] {
            buyer.cancel(&reserve(request).await?.text("id")?).await?.ok()?;
        }

        keep_wheelchair_places(&org, &show, false).await?;
        app.settle().await?;
        for request in [any, show.seats(&["W"])] {
            assert_eq!(reserve(request).await?.code(), QUEUE_REQUIRED);
        }
        Ok(())
    })
}

#[test]
fn a_buyer_cannot_queue_for_more_than_the_limit() -> Result<()> {
    run(async |app| {
        let mut sales = Vec::new();
        for limit in ["max_per_user", "max_total_per_user"] {
            let mut festival = Festival::open(app, json!({limit: 4})).await?;
            sales.push((festival.org, festival.shows.remove(0)));
        }
        for limit in ["tickets_per_day", "unpaid_tickets"] {
            let (org, show) = morning_trip(app).await?;
            org.set_limits(json!({limit: 4})).await?;
            sales.push((org, show));
        }
        let (org, show) = morning_trip(app).await?;
        let rules = json!({"rules": {"max_seats_per_hold": 4}});
        app.gateway.post(&show.inventory("/update"), rules).await?.ok()?;
        sales.push((org, show));

        let buyer = app.buyer().await?;
        for (org, show) in &sales {
            switch(org, show, true).await?;
            let refusal = join(&buyer, show, 5).await?;
            assert_eq!((refusal.status, &refusal.error["details"]["allowed"]), (400, &json!(4)));
            join(&buyer, show, 4).await?.ok()?;
        }

        let trip = &sales[0].1;
        app.gateway.put(&trip.inventory("/waiting-room"), json!({})).await?.ok()?;
        for (quantity, status) in [(5, 400), (4, 200)] {
            let arrival = json!({"buyer_id": "ann", "quantity": quantity});
            let reply = app.gateway.post(&trip.inventory("/waiting-room/join"), arrival).await?;
            assert_eq!(reply.status, status);
        }
        Ok(())
    })
}
