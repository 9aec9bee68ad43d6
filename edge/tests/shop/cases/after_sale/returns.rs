//! Returns, goodwill and seat changes.

use anyhow::{Context as _, Result};
use serde_json::json;

use super::{Purchase, Theatre, fees, taken, tickets, with};
use crate::app::clock::at;
use crate::app::{self, TestApp};

#[test]
fn returns_follow_the_policy_of_the_order() -> Result<()> {
    app::run(async |app| {
        Box::pin(one_ticket_is_returned_once(app)).await?;
        Box::pin(standing_places_are_freed_exactly(app)).await?;
        Box::pin(goodwill_is_limited_to_what_was_paid(app)).await?;
        Box::pin(a_seat_changes_for_one_buyer(app)).await?;
        Box::pin(a_ticket_is_used_or_refunded(app)).await?;
        only_staff_return_after_the_deadline(app).await
    })
}

async fn one_ticket_is_returned_once(app: &TestApp) -> Result<()> {
    let Theatre { org, event, usual, .. } = Theatre::open(app, fees()).await?;
    let order = Purchase::new(app, usual.seats(&["1A", "1B", "2A"])).await?;
    let policy = format!("{event}/refund-policy");
    assert_eq!(org.staff.put(&policy, json!({"fee_percent": 101})).await?.status, 400);
    org.staff.put(&policy, json!({"refundable": false})).await?.ok()?;
    for bad in [&[][..], &[1, 1], &[1, 4]] {
        assert_eq!(order.give_back(bad).await?.error["details"]["field"], "tickets");
    }
    let (first, second) = tokio::try_join!(order.give_back(&[2]), order.give_back(&[2]))?;
    assert_eq!([first.code(), second.code()], ["OK"; 2]);
    assert_eq!(order.money().await?, [(6000, 1700)]);
    assert_eq!(taken(app, &usual).await?, ["1A", "2A"]);
    assert_eq!(org.scan(&usual, &order.tickets[1].code).await?.code(), "TICKET_CANCELLED");
    assert!(order.new_mail()?.contains("Tickets returned"));

    let later = Purchase::new(app, usual.seats(&["1B"])).await?;
    assert_eq!(later.give_back(&[1]).await?.code(), "FORBIDDEN");
    assert_eq!(later.buyer.cancel(&later.booking.id).await?.code(), "FORBIDDEN");
    order.buyer.cancel(&order.booking.id).await?.ok()?;
    assert_eq!(order.money().await?, [(6000, 5100)]);
    org.staff.post(&usual.console("/cancel"), json!({})).await?.ok()?;
    assert_eq!(later.money().await?, [(2000, 2000)]);
    Ok(())
}

async fn standing_places_are_freed_exactly(app: &TestApp) -> Result<()> {
    let Theatre { org, usual, .. } = Theatre::open(app, json!({})).await?;
    let order =
        Purchase::new(app, json!({"show_id": usual.id, "zone": "Floor", "quantity": 3})).await?;
    tokio::try_join!(order.give_back(&[1]), order.give_back(&[3]), order.give_back(&[1]))?;
    assert_eq!(order.money().await?, [(6000, 4000)]);
    assert_eq!(app.holds(&usual).await?[0].quantity, 1);
    assert_eq!(order.scan(&org, &usual).await?, ["TICKET_CANCELLED", "OK", "TICKET_CANCELLED"]);
    Ok(())
}

async fn goodwill_is_limited_to_what_was_paid(app: &TestApp) -> Result<()> {
    let theatre = Theatre::open(app, json!({})).await?;
    let other = Theatre::open(app, json!({})).await?;
    let trips = [theatre.usual.seats(&["1A", "1B"]), other.dear.seats(&["1A"])];
    let order = Purchase::through(app, "journeys", json!({"trips": trips})).await?;
    let refund = |amount: i64| theatre.act(&order.booking.id, "refunds", json!({"amount": amount}));
    for bad in [0, -1, 4001, i64::MAX] {
        assert_eq!(refund(bad).await?.error["details"]["field"], "amount");
    }
    let (first, second) = tokio::try_join!(refund(2500), refund(2500))?;
    assert_ne!(first.is_ok(), second.is_ok());
    assert_eq!(order.money().await?, [(7000, 2500)]);
    assert_eq!(order.current().await?, order.booking);
    // The other seller's share stays.
    order.buyer.cancel(&order.booking.id).await?.ok()?;
    assert_eq!(order.money().await?, [(7000, 4000)]);
    let audit = theatre.org.staff.get("orgs/audit?action=order.refund").await?.ok()?;
    assert_eq!(audit.as_array().context("no entries")?.len(), 1);
    Ok(())
}

async fn a_seat_changes_for_one_buyer(app: &TestApp) -> Result<()> {
    let Theatre { org, usual, .. } = Theatre::open(app, json!({"refundable": false})).await?;
    let first = Purchase::new(app, usual.seats(&["1A", "1B"])).await?;
    let second = Purchase::new(app, usual.seats(&["2A", "2B"])).await?;
    let change = async |order: &Purchase<'_>, seat: &str| {
        order.act("seat-changes", json!({"ticket": order.tickets[0].id, "seat": seat})).await
    };
    assert_eq!(change(&first, "9Z").await?.code(), "UNKNOWN_SEAT");
    let (one, other) = tokio::try_join!(change(&first, "3B"), change(&second, "3B"))?;
    let (winner, loser, refusal) =
        if one.is_ok() { (first, second, other) } else { (second, first, one) };
    assert_eq!((refusal.code(), &loser.current().await?), ("SEAT_TAKEN", &loser.booking));
    assert_eq!(winner.current().await?.seats, ["3B", &winner.booking.seats[1]]);
    assert_eq!(org.scan(&usual, &winner.tickets[0].code).await?.ok()?["ticket"]["seat"], "3B");
    assert_eq!(change(&winner, "3A").await?.code(), "TICKET_USED");
    assert_eq!(winner.money().await?, [(4000, 0)]);
    Ok(())
}

async fn a_ticket_is_used_or_refunded(app: &TestApp) -> Result<()> {
    let Theatre { org, usual, .. } = Theatre::open(app, json!({})).await?;
    let order = Purchase::new(app, usual.seats(&["1A", "1B"])).await?;
    let (returned, scanned) =
        tokio::try_join!(order.give_back(&[1]), org.scan(&usual, &order.tickets[0].code))?;
    assert_ne!(returned.is_ok(), scanned.is_ok());
    assert_eq!(order.money().await?, [(4000, if returned.is_ok() { 2000 } else { 0 })]);
    Ok(())
}

async fn only_staff_return_after_the_deadline(app: &TestApp) -> Result<()> {
    let theatre = Theatre::open(app, fees()).await?;
    let order = Purchase::new(app, theatre.usual.seats(&["1A", "1B", "2A"])).await?;
    app.advance_to(at(1, "13:55")).await?;
    order.give_back(&[1]).await?.ok()?;
    app.advance_to(at(1, "14:01")).await?;
    let id = &order.booking.id;
    let request = tickets(&order.booking.id, &[2]);
    let overriding = with(request.clone(), "override_policy", true);
    for refusal in [
        order.give_back(&[2]).await?,
        order.buyer.cancel(id).await?,
        order.act("exchanges", order.exchange_request(&[2], &theatre.dear)).await?,
        theatre.act(id, "returns", request).await?,
    ] {
        assert!(refusal.error["details"]["deadline"].is_string(), "{refusal:?}");
    }
    assert_eq!(order.act("returns", overriding.clone()).await?.code(), "FORBIDDEN");
    theatre.act(id, "returns", overriding).await?.ok()?;
    assert_eq!(order.money().await?, [(6000, 1700 + 2000)]);
    Ok(())
}
