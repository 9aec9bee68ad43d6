//! Changes of a ticket's ride on its own trip, seat changes by staff, and broken connections.

use anyhow::{Context as _, Result};
use serde_json::{Value, json};

use super::{Purchase, taken, tickets, with};
use crate::app::buyer::Booking;
use crate::app::clock::at;
use crate::app::http::Reply;
use crate::app::org::{FARE, Org, Show};
use crate::app::{self, TestApp};
use crate::cases::morning_trip;

/// The price of one leg.
const SHORT_FARE: i64 = 1250;

#[test]
fn a_ticket_changes_on_its_own_trip() -> Result<()> {
    app::run(async |app| {
        Box::pin(a_longer_ride_and_another_passenger_type_keep_the_seat(app)).await?;
        Box::pin(a_pair_moves_over_by_one_seat(app)).await?;
        Box::pin(staff_give_a_ticket_a_withheld_seat(app)).await?;
        Box::pin(staff_let_two_parties_trade(app)).await?;
        Box::pin(staff_change_tickets_on_board(app)).await
    })
}

#[test]
fn a_broken_connection_lifts_the_terms() -> Result<()> {
    app::run(async |app| {
        Box::pin(a_connection_that_the_buyer_breaks_keeps_the_terms(app)).await?;
        Box::pin(a_delay_lifts_them(app)).await
    })
}

async fn as_staff(org: &Org, booking: &str, route: &str, body: Value) -> Result<Reply> {
    org.staff.post(&format!("operator/bookings/{booking}/{route}"), body).await
}

/// Starts an exchange as staff, and takes any difference in cash.
async fn exchange_as_staff(org: &Org, booking: &str, request: Value) -> Result<Booking> {
    let new = as_staff(org, booking, "exchanges", request).await?.text("id")?;
    let path = format!("operator/exchanges/{new}/complete");
    org.staff.post(&path, json!({"settlement": "cash"})).await?.parse()
}

async fn buy_journey<'a>(app: &'a TestApp, trips: [&Show; 2]) -> Result<(Purchase<'a>, String)> {
    let request = json!({"trips": trips.map(|show| show.seats(&["1A"]))});
    let order = Purchase::through(app, "journeys", request).await?;
    let mut bookings = order.buyer.bookings().await?.into_iter();
    let onward = bookings.find(|it| it.id != order.booking.id).context("no second booking")?;
    Ok((order, onward.id))
}

async fn a_longer_ride_and_another_passenger_type_keep_the_seat(app: &TestApp) -> Result<()> {
    let (org, show) = morning_trip(app).await?;
    org.halve_child_fares().await?;
    let order = Purchase::new(
        app,
        json!({"show_id": show.id, "seats": ["2B"], "from_stop": 0, "to_stop": 1}),
    )
    .await?;
    let further = with(order.exchange_request(&[1], &show), "to_stop", 2);
    let new: Booking = order.act("exchanges", further).await?.parse()?;
    assert_eq!((&*new.destination, &new.seats), ("Coast", &order.booking.seats));
    let rival = json!({"show_id": show.id, "seats": ["2B"], "from_stop": 1, "to_stop": 2});
    assert_eq!(app.buyer().await?.http.post("bookings/reserve", rival).await?.code(), "SEAT_TAKEN");
    app.settle().await?;
    assert_eq!(order.current().await?, order.booking);
    assert!(order.buyer.pay(&new.id).await?.is_confirmed());

    let request = json!({"tickets": [format!("{}.1", new.id)], "show_id": show.id,
        "passengers": ["child"]});
    let path = format!("bookings/{}/exchanges", new.id);
    let id = order.buyer.http.post(&path, request).await?.text("id")?;
    let child = order.buyer.confirm(&id).await?;
    assert_eq!((child.amount, &child.seats), (FARE / 2, &order.booking.seats));
    let money = order.money().await?;
    assert_eq!(money.iter().map(|(paid, refunded)| paid - refunded).sum::<i64>(), FARE / 2);
    assert_eq!(taken(app, &show).await?, ["2B"]);

    let path = format!("bookings/{id}/exchanges");
    let two = json!({"tickets": [format!("{id}.1")], "show_id": show.id,
        "passengers": ["child", "adult"]});
    assert_eq!(order.buyer.http.post(&path, two).await?.error["details"]["field"], "passengers");
    Ok(())
}

async fn a_pair_moves_over_by_one_seat(app: &TestApp) -> Result<()> {
    let (_, show) = morning_trip(app).await?;
    let order = Purchase::new(app, show.seats(&["1A", "1B"])).await?;
    let request = with(order.exchange_request(&[1, 2], &show), "seats", ["1B", "2A"]);
    let abandoned = order.act("exchanges", request.clone()).await?.text("id")?;
    order.buyer.http.post(&format!("exchanges/{abandoned}/cancel"), json!({})).await?.ok()?;
    assert_eq!(taken(app, &show).await?, ["1A", "1B"]);

    let new = order.act("exchanges", request).await?.text("id")?;
    assert_eq!(order.buyer.confirm(&new).await?.seats, ["1B", "2A"]);
    assert_eq!(taken(app, &show).await?, ["1B", "2A"]);
    assert_eq!(order.money().await?, [(2 * FARE, 0)]);
    Ok(())
}

async fn staff_give_a_ticket_a_withheld_seat(app: &TestApp) -> Result<()> {
    let (org, show) = morning_trip(app).await?;
    let map = format!("operator/seat-maps/{}", show.id);
    org.staff.post(&format!("{map}/blocks"), json!({"seats": ["3A"]})).await?.ok()?;
    org.staff.put(&format!("{map}/channels/counter"), json!({"seats": ["3B"]})).await?.ok()?;
    let order = Purchase::new(app, show.seats(&["1A", "1B"])).await?;
    Purchase::new(app, show.seats(&["2A"])).await?;
    let id = &order.booking.id;
    let to = |number: usize, seat: &str| json!({"ticket": order.tickets[number].id, "seat": seat});
    let withheld = |number, seat| with(to(number, seat), "take_withheld", true);
    assert_eq!(org.scan(&show, &order.tickets[1].code).await?.code(), "OK");
    assert_eq!(order.act("seat-changes", withheld(0, "3A")).await?.code(), "FORBIDDEN");
    assert_eq!(as_staff(&org, id, "seat-changes", withheld(0, "2A")).await?.code(), "SEAT_TAKEN");

    for (number, seat, scanned) in [(0, "3A", "OK"), (1, "3B", "TICKET_USED")] {
        assert_eq!(as_staff(&org, id, "seat-changes", to(number, seat)).await?.status, 409);
        let new: Booking =
            as_staff(&org, id, "seat-changes", withheld(number, seat)).await?.parse()?;
        assert_eq!((new.amount, &*new.seats[0]), (FARE, seat));
        let code = &order.buyer.tickets(&new.id).await?[0].code;
        assert_eq!(org.scan(&show, code).await?.code(), scanned);
    }
    assert_eq!(order.scan(&org, &show).await?, ["TICKET_CANCELLED"; 2]);
    assert_eq!(taken(app, &show).await?, ["2A", "3A", "3B"]);
    assert_eq!(order.money().await?, [(2 * FARE, 0)]);
    Ok(())
}

async fn staff_let_two_parties_trade(app: &TestApp) -> Result<()> {
    let (org, show) = morning_trip(app).await?;
    let ann = Purchase::new(app, show.seats(&["1A", "2A", "3A"])).await?;
    let bob = Purchase::new(app, show.seats(&["1B", "2B", "3B"])).await?;
    let request = json!({"ticket": ann.tickets[1].id, "seat": "1B", "trade": true});
    assert_eq!(ann.act("seat-changes", request.clone()).await?.code(), "FORBIDDEN");
    for _ in 0..2 {
        let moved: Booking =
            as_staff(&org, &ann.booking.id, "seat-changes", request.clone()).await?.parse()?;
        assert_eq!(moved.seats, ["1A", "1B", "3A"]);
        assert_eq!(bob.current().await?.seats, ["2A", "2B", "3B"]);
    }
    app.settle().await?;
    assert!(bob.new_mail()?.contains("2A"), "{}", bob.new_mail()?);
    Ok(())
}

async fn staff_change_tickets_on_board(app: &TestApp) -> Result<()> {
    let (org, show) = morning_trip(app).await?;
    let later = org.show(app, at(1, "11:00")).await?;
    org.halve_child_fares().await?;
    let standing = json!({"show_id": show.id, "zone": "Floor", "quantity": 1, "from_stop": 0,
        "to_stop": 1});
    let order = Purchase::new(app, standing).await?;
    let id = &order.booking.id;
    assert_eq!(order.scan(&org, &show).await?, ["OK"]);
    app.advance_to(at(1, "08:30")).await?;

    let seated = with(with(order.exchange_request(&[1], &show), "seats", ["1A"]), "to_stop", 2);
    assert_eq!(order.act("exchanges", seated.clone()).await?.code(), "FORBIDDEN");
    let elsewhere = with(order.exchange_request(&[1], &later), "override_policy", true);
    assert_eq!(as_staff(&org, id, "exchanges", elsewhere).await?.code(), "TICKET_USED");
    let new = exchange_as_staff(&org, id, seated).await?;
    assert_eq!(new.exchange.as_ref().map(|it| it.amount_due), Some(FARE - SHORT_FARE));
    let code = &order.buyer.tickets(&new.id).await?[0].code;
    assert_eq!(org.scan(&show, code).await?.code(), "TICKET_USED");

    let child = with(with(tickets(&new.id, &[1]), "show_id", &*show.id), "passengers", ["child"]);
    assert_eq!(as_staff(&org, &new.id, "exchanges", child.clone()).await?.code(), "FORBIDDEN");
    let child = exchange_as_staff(&org, &new.id, with(child, "override_policy", true)).await?;
    assert_eq!((child.amount, child.seats), (FARE / 2, new.seats));
    assert_eq!(taken(app, &show).await?, ["1A"]);
    assert_eq!(app.holds(&show).await?.len(), 1);
    Ok(())
}

async fn a_connection_that_the_buyer_breaks_keeps_the_terms(app: &TestApp) -> Result<()> {
    let (org, first) = morning_trip(app).await?;
    let second = org.show(app, at(1, "11:00")).await?;
    let late = org.show(app, at(1, "14:00")).await?;
    org.staff.put("operator/refund-policy", json!({"refundable": false})).await?.ok()?;
    let (order, onward) = buy_journey(app, [&first, &second]).await?;
    order.replace(&order.booking.id, &[1], &late).await?;
    let path = format!("bookings/{onward}/returns");
    assert_eq!(order.buyer.http.post(&path, tickets(&onward, &[1])).await?.code(), "FORBIDDEN");
    Ok(())
}

async fn a_delay_lifts_them(app: &TestApp) -> Result<()> {
    let (org, first) = morning_trip(app).await?;
    let second = org.show(app, at(1, "10:30")).await?;
    let late = org.show(app, at(1, "14:00")).await?;
    let policy = json!({"refundable": false, "exchangeable": false, "exchange_fee": 300});
    org.staff.put("operator/refund-policy", policy).await?.ok()?;
    let (order, onward) = buy_journey(app, [&first, &second]).await?;
    let request = json!({"trips": [first.seats(&["2A"]), second.seats(&["2A"])]});
    let given_up = Purchase::through(app, "journeys", request).await?;
    assert!(order.replace(&onward, &[1], &late).await.is_err());

    org.staff.post(&first.console("/delay"), json!({"minutes": 60})).await?.ok()?;
    app.settle().await?;
    assert!(order.new_mail()?.contains("exchange or return these tickets without a fee"));
    let cancel = format!("journeys/{}/cancel", given_up.booking.id);
    given_up.buyer.http.post(&cancel, json!({})).await?.ok()?;
    assert_eq!(given_up.money().await?, [(2 * FARE, 2 * FARE)]);

    // The second trip has left, and the first is still under way.
    app.advance_to(at(1, "10:45")).await?;
    let new = order.replace(&onward, &[1], &late).await?;
    assert!(new.is_confirmed());
    assert_eq!(order.money().await?, [(2 * FARE, 0)]);
    let path = format!("bookings/{}/returns", new.id);
    assert_eq!(order.buyer.http.post(&path, tickets(&new.id, &[1])).await?.code(), "FORBIDDEN");
    Ok(())
}
