//! Tickets follow a rebooking or an exchange in the cluster, whichever interface has made it.

use anyhow::{Context as _, Result};
use client_sdk::ids::HoldId;
use client_sdk::{Cancel, Exchange, Hold, ReplacedBooking, pb};
use serde_json::{Value, json};

use super::{Purchase, taken, tickets};
use crate::app::buyer::Booking;
use crate::app::clock::at;
use crate::app::org::{FARE, Org, Show, layout};
use crate::app::{self, TestApp};
use crate::cases::morning_trip;

#[test]
fn staff_rebook_the_passengers_of_a_cancelled_trip() -> Result<()> {
    app::run(async |app| {
        Box::pin(the_buyer_keeps_the_price_and_can_take_a_refund(app)).await?;
        Box::pin(a_cheaper_zone_is_compensated_and_those_left_are_refunded(app)).await
    })
}

#[test]
fn tickets_follow_an_exchange_by_another_client() -> Result<()> {
    app::run(async |app| {
        Box::pin(changes_made_while_the_edge_is_stopped_are_followed(app)).await?;
        Box::pin(one_ticket_of_a_party_becomes_a_connection(app)).await?;
        Box::pin(staff_decide_if_the_new_booking_can_have_no_tickets(app)).await
    })
}

#[test]
fn several_exchanges_of_one_booking_refund_only_its_cancelled_seat() -> Result<()> {
    app::run(async |app| {
        let (org, first) = morning_trip(app).await?;
        org.halve_child_fares().await?;
        let mut request = first.seats(&["1A", "1B", "2A", "2B"]);
        request["passengers"] = json!(["adult", "child", "adult", "child"]);
        let order = Purchase::new(app, request).await?;
        let mut later = Vec::new();
        for departure in ["11:00", "14:00", "17:00"] {
            later.push(org.show(app, at(1, departure)).await?.trip_id);
        }

        // The edge then finds all four changes at once, and a lookup has only the last exchange.
        app.edge.stop().await?;
        let trip = first.trip_id.parse()?;
        let id: HoldId = order.booking.hold_id().parse()?;
        app.cluster.cancel(Cancel { seats: vec!["1B".into()], ..Cancel::all(&trip, id) }).await?;
        for (seat, to) in ["2B", "2A", "1A"].into_iter().zip(&later) {
            let replaced = ReplacedBooking::new(&trip, id).seats([seat]);
            let hold = Hold::seats(&to.parse()?, ["3A"]).buyer(order.buyer.id.parse()?);
            app.cluster.exchange(Exchange::new([replaced], [hold])).await?;
        }
        app.edge.start().await?;

        let mut bookings = order.confirmed().await?;
        bookings.sort_by_key(|booking| booking.departs_at);
        let prices = Vec::from_iter(bookings.iter().map(|it| (&it.trip_id, it.amount)));
        assert_eq!(prices, [(&later[0], FARE / 2), (&later[1], FARE), (&later[2], FARE)]);
        assert_eq!(order.refunded().await?, FARE / 2);
        Ok(())
    })
}

/// A trip on day 1 that has only two seats, at twice the usual fare.
async fn bus(app: &TestApp, org: &Org) -> Result<Show> {
    let trip_id = org.trip_id(app);
    let time = |clock| at(1, clock).to_string();
    let stops = json!([{"name": "Central", "departure": time("09:00")},
        {"name": "Coast", "arrival": time("12:00")}]);
    let layout = json!({"name": "Bus", "zones": [{"name": "Standard"}],
        "rows": [{"from": 7, "to": 7, "pattern": "AB", "zone": "Standard"}]});
    let trip = json!({"trip_id": trip_id, "layout": layout, "stops": stops});
    app.gateway.post("trips", trip).await?.ok()?;
    let offer = json!({"trip_id": trip_id, "currency": "EUR", "prices": [{"amount": 2 * FARE}]});
    app.admin.post("shows", offer).await?.parse()
}

async fn rebook_outside(app: &TestApp, from: &Show, to: &Show) -> Result<()> {
    let request = pb::RebookRequest {
        trip_id: from.trip_id.clone(),
        to_trip_ids: vec![to.trip_id.clone()],
        all: true,
        ..Default::default()
    };
    app.cluster.rebook(request).await?;
    Ok(())
}

impl Purchase<'_> {
    /// The order's confirmed bookings once the jobs have run, the newest first.
    async fn confirmed(&self) -> Result<Vec<Booking>> {
        self.app.settle().await?;
        let mut bookings = self.buyer.bookings().await?;
        bookings.retain(Booking::is_confirmed);
        Ok(bookings)
    }

    /// Exchanges places through the inventory API, for one seat on each of these trips.
    async fn exchange_outside(&self, seats: &[&str], trips: &[&str]) -> Result<()> {
        let hold = json!({"seats": ["3A"], "buyer_id": self.buyer.id});
        let parts = Vec::from_iter(trips.iter().map(|id| json!({"trip_id": id, "hold": hold})));
        let old = &self.booking;
        let replaces = [json!({"trip_id": old.trip_id, "hold_id": old.hold_id(), "seats": seats})];
        let request = json!({"parts": parts, "replaces": replaces, "confirm": true});
        self.app.gateway.post("bundles/exchange", request).await?.ok().map(drop)
    }
}

async fn the_buyer_keeps_the_price_and_can_take_a_refund(app: &TestApp) -> Result<()> {
    let (org, train) = morning_trip(app).await?;
    let bus = bus(app, &org).await?;
    let foreign = morning_trip(app).await?.1;
    org.staff.put("operator/refund-policy", json!({"refundable": false})).await?.ok()?;
    let order = Purchase::new(app, train.seats(&["1A", "1B"])).await?;
    let names = json!({"names": [{"ticket_id": order.tickets[1].id, "name": "Second Guest"}]});
    order.buyer.http.put(&format!("bookings/{}/names", order.booking.id), names).await?.ok()?;
    let post = async |suffix: &str, body: Value| org.staff.post(&train.console(suffix), body).await;
    assert_eq!(post("/cancel", json!({"keep_bookings": true})).await?.ok()?["displaced"], 2);
    assert_eq!(order.money().await?, [(2 * FARE, 0)]);

    let suggested = post("/rebook/preview", json!({})).await?.ok()?;
    let suggestions = suggested["suggestions"].as_array().context("no suggestions")?;
    assert_eq!(Vec::from_iter(suggestions.iter().map(|it| &it["id"])), [&json!(bus.id)]);
    for to in [json!([]), json!([train.id]), json!([foreign.id])] {
        assert_eq!(post("/rebook", json!({"to": to})).await?.error["details"]["field"], "to");
    }
    let plan = post("/rebook/preview", json!({"to": [bus.id]})).await?.ok()?;
    let party = &plan["bookings"][0];
    assert_eq!((&party["to"], &party["later_by_minutes"]), (&json!(bus.id), &json!(120)));
    assert!(party["order_reference"].is_string() && app.holds(&bus).await?.is_empty());

    for moved in [1, 0] {
        let done = post("/rebook", json!({"to": [bus.id]})).await?.ok()?;
        assert_eq!(done["bookings"].as_array().map(Vec::len), Some(moved));
    }
    let [new] = &order.confirmed().await?[..] else { panic!("no single booking") };
    assert_eq!((&new.trip_id, new.amount), (&bus.trip_id, 2 * FARE));
    assert_eq!(new.seats, ["7A", "7B"]);
    assert_eq!(order.money().await?, [(2 * FARE, 0)]);
    assert!(order.new_mail()?.contains("We have moved you to this trip at no charge"));
    assert_eq!(order.scan(&org, &train).await?, ["TICKET_CANCELLED"; 2]);
    let codes = order.buyer.http.get(&format!("bookings/{}/qr-codes", new.id)).await?.ok()?;
    assert_eq!(codes[1]["holder"], "Second Guest");

    assert_eq!(org.scan(&bus, &order.buyer.tickets(&new.id).await?[0].code).await?.code(), "OK");
    let path = format!("bookings/{}/returns", new.id);
    order.buyer.http.post(&path, tickets(&new.id, &[2])).await?.ok()?;
    assert_eq!(order.money().await?, [(2 * FARE, FARE)]);
    assert_eq!(taken(app, &bus).await?, ["7A"]);
    Ok(())
}

async fn a_cheaper_zone_is_compensated_and_those_left_are_refunded(app: &TestApp) -> Result<()> {
    let (org, train) = morning_trip(app).await?;
    let small = org.show(app, at(1, "09:00")).await?;
    let prices = json!([{"amount": 1000}, {"zone": "Floor", "amount": 500}]);
    org.staff.put(&small.console(""), json!({"prices": prices})).await?.ok()?;
    Purchase::new(app, small.seats(&["1A", "1B", "2A", "2B", "3A", "3B"])).await?;
    let moved = Purchase::new(app, train.seats(&["1A", "1B"])).await?;
    let left = Purchase::new(app, train.seats(&["2A", "2B"])).await?;
    org.staff.post(&train.console("/cancel"), json!({"keep_bookings": true})).await?.ok()?;
    let done = org.staff.post(&train.console("/rebook"), json!({"to": [small.id]})).await?.ok()?;
    assert_eq!(done["bookings"][0]["other_zones"], json!(["Floor"]));
    assert_eq!(done["bookings"][1]["left"], "no_room");
    app.settle().await?;
    assert!(left.current().await?.disruption.is_some_and(|it| it.full_refund));

    app.advance_to(at(1, "11:05")).await?;
    assert_eq!(moved.money().await?, [(2 * FARE, FARE)]);
    assert_eq!(left.money().await?, [(2 * FARE, 2 * FARE)]);
    Ok(())
}

async fn changes_made_while_the_edge_is_stopped_are_followed(app: &TestApp) -> Result<()> {
    let (org, first) = morning_trip(app).await?;
    let second = org.show(app, at(1, "11:00")).await?;
    let third = org.show(app, at(1, "14:00")).await?;
    let order = Purchase::new(app, first.seats(&["1A", "1B"])).await?;
    app.edge.stop().await?;
    rebook_outside(app, &first, &second).await?;
    rebook_outside(app, &second, &third).await?;
    let hold = app.holds(&third).await?.remove(0);
    let cancel = Cancel::all(&third.trip_id.parse()?, HoldId::from_slice(&hold.hold_id)?);
    app.cluster.cancel(Cancel { seats: hold.seats[..1].to_vec(), ..cancel }).await?;
    app.edge.start().await?;

    let [new] = &order.confirmed().await?[..] else {
        panic!("no single booking among {:?}", order.buyer.bookings().await?)
    };
    assert_eq!((&new.trip_id, &new.seats[..]), (&third.trip_id, &hold.seats[1..]));
    assert_eq!(order.money().await?, [(2 * FARE, FARE)]);
    Ok(())
}

async fn one_ticket_of_a_party_becomes_a_connection(app: &TestApp) -> Result<()> {
    let (org, direct) = morning_trip(app).await?;
    let first = org.show(app, at(1, "11:00")).await?;
    let second = org.show(app, at(1, "14:00")).await?;
    let order = Purchase::new(app, direct.seats(&["1A", "1B"])).await?;
    order.exchange_outside(&["1A"], &[&first.trip_id, &second.trip_id]).await?;
    let mut bookings = order.confirmed().await?;
    bookings.sort_by_key(|booking| booking.departs_at);
    let places = Vec::from_iter(bookings.iter().map(|it| (&*it.seats[0], it.amount)));
    assert_eq!(places, [("1B", FARE), ("3A", FARE / 2), ("3A", FARE / 2)]);
    assert_eq!(order.scan(&org, &direct).await?, ["TICKET_CANCELLED", "OK"]);
    assert_eq!(order.refunded().await?, 0);

    org.staff.post(&second.console("/cancel"), json!({})).await?.ok()?;
    app.settle().await?;
    assert_eq!(order.refunded().await?, FARE / 2);
    Ok(())
}

async fn staff_decide_if_the_new_booking_can_have_no_tickets(app: &TestApp) -> Result<()> {
    let (org, show) = morning_trip(app).await?;
    let unpublished = org.trip_id(app);
    let trip = json!({"trip_id": unpublished, "layout": layout(1..=3, 3)});
    app.gateway.post("trips", trip).await?.ok()?;
    let order = Purchase::new(app, show.seats(&["1A"])).await?;
    order.exchange_outside(&["1A"], &[&unpublished]).await?;
    assert_eq!(order.confirmed().await?, []);
    assert_eq!(order.refunded().await?, 0);
    let issues = org.staff.get("operator/payment-issues").await?.ok()?;
    assert_eq!(issues[0]["amount"], FARE);
    assert!(issues[0]["detail"].to_string().contains("does not offer that trip"), "{issues}");
    assert_eq!(taken(app, &Show { trip_id: unpublished, ..Show::default() }).await?, ["3A"]);
    Ok(())
}
