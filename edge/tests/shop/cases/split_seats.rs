//! Rides on which the party changes seats.

use anyhow::Result;
use serde_json::{Value, json};

use super::{Purchase, morning_trip};
use crate::app::clock::at;
use crate::app::org::{FARE, Org, Show, layout};
use crate::app::{TestApp, run};

/// Row 1 is free up to Riverside, and row 2 from there on.
async fn fragmented_trip(app: &TestApp) -> Result<(Org, Show)> {
    let (org, show) = morning_trip(app).await?;
    for (seats, from, to) in [(["1A", "1B"], 1, 2), (["2A", "2B"], 0, 1), (["3A", "3B"], 0, 2)] {
        let block = json!({"seats": seats, "from_stop": from, "to_stop": to});
        app.gateway.post(&show.inventory("/blocks"), block).await?.ok()?;
    }
    Ok((org, show))
}

fn pair(show: &Show) -> Value {
    json!({"show_id": show.id, "zone": "Standard", "quantity": 2, "split_seats": true})
}

fn change_to(seat: &str) -> Value {
    json!([{"stop": 1, "stop_name": "Riverside", "seat": seat}])
}

/// The first seat, the last stop and the changes of each passenger.
async fn passengers(org: &Org, show: &Show) -> Result<Value> {
    let list = org.staff.get(&format!("operator/boarding/{}", show.id)).await?.ok()?;
    let all = list["passengers"].as_array().into_iter().flatten();
    Ok(all.map(|it| json!([it["seat"], it["to_stop"], it["seat_changes"]])).collect())
}

#[test]
fn a_split_ride_is_offered_and_has_one_ticket_per_passenger() -> Result<()> {
    run(async |app| {
        let (org, show) = fragmented_trip(app).await?;
        let other = app.buyer().await?;
        let fares = other.http.get(&format!("shows/{}/fares", show.id)).await?.ok()?;
        assert_eq!([&fares[0]["available"], &fares[0]["available_with_changes"]], [0, 2]);
        let whole = json!({"show_id": show.id, "zone": "Standard", "quantity": 2});
        assert_eq!(other.http.post("bookings/reserve", whole).await?.status, 409);
        let trips = [pair(&show), org.show(app, at(1, "11:00")).await?.seats(&["1A"])];
        let journey = other.http.post("journeys", json!({"trips": trips})).await?;
        assert_eq!(journey.code(), "NOT_SUPPORTED");

        let sold = Purchase::new(app, pair(&show)).await?;
        let booking = &sold.booking;
        assert_eq!((booking.amount, &*booking.destination), (2 * FARE, "Coast"));
        assert_eq!(booking.seats, ["1A", "1B"]);
        assert!(app.mail(&sold.buyer)?.concat().contains("At Riverside, change to 2A, 2B"));
        let tickets = sold.buyer.http.get(&format!("bookings/{}/tickets", booking.id)).await?;
        assert_eq!(tickets.ok()?["tickets"][1]["seat_changes"], change_to("2B"));
        let listed = json!([["1A", 2, change_to("2A")], ["1B", 2, change_to("2B")]]);
        assert_eq!(passengers(&org, &show).await?, listed);
        assert_eq!(org.staff.get(&show.console("")).await?.ok()?["tickets"], 2);
        let admitted = org.scan(&show, &sold.tickets[0].code).await?.ok()?;
        assert_eq!(admitted["seat_changes"], change_to("2A"));
        let options =
            sold.buyer.http.get(&format!("bookings/{}/options", booking.id)).await?.ok()?;
        for (field, done) in [("return_refusal", "returned"), ("exchange_refusal", "exchanged")] {
            let refusal = format!("tickets with seat changes can only be {done} all together");
            assert_eq!(options["tickets"][1][field], refusal);
        }

        // The booking of another seller is listed in the same way.
        app.gateway.post(&show.hold(&booking.id, "transfer"), json!({"buyer_id": "ann"})).await?;
        assert_eq!(sold.scan(&org, &show).await?, ["TICKET_CANCELLED"; 2]);
        assert_eq!(passengers(&org, &show).await?, listed);
        Ok(())
    })
}

#[test]
fn split_tickets_are_returned_and_exchanged_only_together() -> Result<()> {
    run(async |app| {
        let (org, show) = fragmented_trip(app).await?;
        let later = org.show(app, at(1, "11:00")).await?;
        for action in ["returns", "exchanges"] {
            let sold = Purchase::new(app, pair(&show)).await?;
            let post = async |action: &str, body: Value| {
                sold.buyer.http.post(&format!("bookings/{}/{action}", sold.booking.id), body).await
            };
            let request = |count: usize| {
                let ids = Vec::from_iter(sold.tickets[..count].iter().map(|ticket| &ticket.id));
                match action {
                    "returns" => json!({"tickets": ids}),
                    _ => json!({"tickets": ids, "show_id": later.id}),
                }
            };
            let moved = json!({"ticket": sold.tickets[0].id, "seat": "3A"});
            assert_eq!(post("seat-changes", moved).await?.code(), "NOT_SUPPORTED");
            assert_eq!(post(action, request(1)).await?.code(), "NOT_SUPPORTED");
            let done = post(action, request(2)).await?.ok()?;
            if let Some(id) = done["id"].as_str().filter(|_| action == "exchanges") {
                sold.buyer.confirm(id).await?;
            }
            app.settle().await?;
            assert_eq!(app.holds(&show).await?, []);
            assert_eq!(sold.refunded().await?, if action == "returns" { 2 * FARE } else { 0 });
        }
        Ok(())
    })
}

#[test]
fn an_exchange_offers_and_takes_a_ride_with_a_seat_change() -> Result<()> {
    run(async |app| {
        let (org, show) = fragmented_trip(app).await?;
        let later = org.show(app, at(1, "11:00")).await?;
        let old = Purchase::new(app, later.seats(&["1A", "1B"])).await?;
        let path = format!("bookings/{}/exchanges", old.booking.id);
        let tickets = Vec::from_iter(old.tickets.iter().map(|ticket| &ticket.id));
        let mut request = json!({"tickets": tickets, "show_id": show.id});
        let refusal = old.buyer.http.post(&path, request.clone()).await?;
        assert_eq!(refusal.code(), "INSUFFICIENT_STOCK");
        assert_eq!(refusal.error["details"]["available_with_changes"], 2);
        assert!(refusal.error["message"].to_string().contains("with split_seats"));

        request["split_seats"] = json!(true);
        let id = old.buyer.http.post(&path, request).await?.text("id")?;
        assert_eq!(old.buyer.confirm(&id).await?.amount, 2 * FARE);
        app.settle().await?;
        let listed = json!([["1A", 2, change_to("2A")], ["1B", 2, change_to("2B")]]);
        assert_eq!(passengers(&org, &show).await?, listed);
        assert!(old.new_mail()?.contains("At Riverside, change to 2A, 2B"));
        assert_eq!(old.scan(&org, &later).await?, ["TICKET_CANCELLED"; 2]);
        assert_eq!(app.holds(&later).await?, []);
        Ok(())
    })
}

#[test]
fn split_tickets_follow_a_vehicle_swap_and_outlast_the_stop_of_their_change() -> Result<()> {
    run(async |app| {
        let (org, show) = fragmented_trip(app).await?;
        let sold = Purchase::new(app, pair(&show)).await?;
        let update = async |body: Value| app.gateway.post(&show.inventory("/update"), body).await;
        let mut without_row_2 = layout(3..=4, 3);
        let first = json!({"from": 1, "to": 1, "pattern": "AB", "zone": "Standard"});
        without_row_2["rows"] = json!([first, without_row_2["rows"][0]]);
        update(json!({"layout": without_row_2, "force": true})).await?.ok()?;
        app.settle().await?;
        let moved = sold.current().await?;
        assert_eq!(moved.seats, ["1A", "1B"]);
        assert_eq!(moved.seat_changes[0].seats, ["4A", "4B"]);
        assert!(sold.new_mail()?.contains("At Riverside, change to 4A, 4B"));

        let mut stops = app.gateway.get(&show.inventory("/snapshot")).await?.ok()?["stops"].take();
        update(json!({"stops": [stops[0].take(), stops[2].take()], "force": true})).await?.ok()?;
        app.settle().await?;
        assert_eq!(passengers(&org, &show).await?, json!([["1A", 1, []], ["1B", 1, []]]));
        assert_eq!(sold.scan(&org, &show).await?, ["OK"; 2]);
        assert_eq!(sold.refunded().await?, 0);
        Ok(())
    })
}

#[test]
fn the_refund_of_a_transfer_for_a_retimed_split_ride_names_the_seat_changes() -> Result<()> {
    run(async |app| {
        let (org, show) = fragmented_trip(app).await?;
        let buyer = app.buyer().await?;
        let order = buyer.reserve(pair(&show)).await?.id;
        let payment = buyer.start_payment(&order).await?;
        buyer.finish_payment(&payment, "delay").await?;
        app.advance_to(at(0, "00:50")).await?;
        let stops = json!([
            {"name": "Central", "departure": at(1, "08:10").to_string()},
            {"name": "Riverside", "arrival": at(1, "09:10").to_string(), "departure": at(1, "09:10").to_string()},
            {"name": "Coast", "arrival": at(1, "10:10").to_string()},
        ]);
        org.staff.put(&show.console(""), json!({"stops": stops})).await?.ok()?;
        buyer.finish_payment(&payment, "succeed").await?;
        app.settle().await?;

        assert_eq!(app.database.ledger([&payment]).await?.refunded, 2 * FARE);
        let mail = app.mail(&buyer)?.concat();
        assert!(mail.contains("because a reservation with seat changes could not"), "{mail}");
        Ok(())
    })
}
