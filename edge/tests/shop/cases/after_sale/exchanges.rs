//! Exchanges, and how their difference is settled.

use anyhow::{Context as _, Result};
use serde_json::json;

use super::{Purchase, Theatre, fees, taken, tickets, with};
use crate::app::buyer::Booking;
use crate::app::clock::at;
use crate::app::{self, TestApp, until};

#[test]
fn an_exchange_replaces_its_tickets_or_changes_nothing() -> Result<()> {
    app::run(async |app| {
        Box::pin(a_surcharge_is_paid_and_refunded_separately(app)).await?;
        Box::pin(a_saving_is_refunded_under_the_policy(app)).await?;
        Box::pin(refusals_and_retries_hold_no_further_seat(app)).await?;
        Box::pin(a_used_ticket_is_not_replaced(app)).await?;
        Box::pin(a_check_in_that_races_admits_one_ticket(app)).await?;
        Box::pin(the_other_tickets_can_change_before_the_payment(app)).await?;
        Box::pin(chargebacks_void_the_new_tickets_once_nothing_is_left(app)).await?;
        Box::pin(staff_settle_in_cash_or_waive(app)).await?;
        Box::pin(messages_name_each_part_of_a_refund(app)).await?;
        Box::pin(an_approval_takes_the_places_again_after_their_hold(app)).await?;
        a_late_surcharge_is_refunded(app).await
    })
}

/// The fee, the amount due and the refund.
fn terms(new: &Booking) -> Result<[i64; 3]> {
    new.exchange.as_ref().map(|it| [it.fee, it.amount_due, it.refund]).context("no exchange")
}

async fn a_surcharge_is_paid_and_refunded_separately(app: &TestApp) -> Result<()> {
    let Theatre { org, usual, dear, .. } = Theatre::open(app, fees()).await?;
    org.set_limits(json!({"tickets_per_day": 2})).await?;
    let order = Purchase::new(app, usual.seats(&["1A", "1B"])).await?;
    let names = json!({"names": [{"ticket_id": order.tickets[1].id, "name": "Second Guest"}]});
    order.buyer.http.put(&format!("bookings/{}/names", order.booking.id), names).await?.ok()?;
    let new = order.exchange(&[2], &dear).await?;
    assert_eq!(terms(&new)?, [50, 1050, 0]);
    order.buyer.finish_payment(&order.buyer.start_payment(&new.id).await?, "decline").await?;
    assert!(order.buyer.confirm(&new.id).await.is_err());
    assert_eq!(order.current().await?, order.booking);

    assert!(order.buyer.pay(&new.id).await?.is_confirmed());
    assert_eq!(taken(app, &usual).await?, ["1A"]);
    assert_eq!(order.scan(&org, &usual).await?, ["OK", "TICKET_CANCELLED"]);
    assert_eq!(order.give_back(&[2]).await?.code(), "CONFLICT");
    let codes = order.buyer.http.get(&format!("bookings/{}/qr-codes", new.id)).await?.ok()?;
    assert_eq!(codes[0]["holder"], "Second Guest");
    org.staff.post(&dear.console("/cancel"), json!({})).await?.ok()?;
    assert_eq!(order.money().await?, [(4000, 1950), (0, 0), (1050, 1050)]);
    Ok(())
}

async fn a_saving_is_refunded_under_the_policy(app: &TestApp) -> Result<()> {
    for (policy, fee) in [(json!({}), 0), (fees(), 50 + 95), (json!({"refundable": false}), 1000)] {
        let Theatre { org, event, cheap, usual, .. } = Theatre::open(app, policy).await?;
        let order = Purchase::new(app, usual.seats(&["1A"])).await?;
        org.staff.put(&format!("{event}/refund-policy"), json!({"fee": 1})).await?.ok()?;
        let new = order.exchange(&[1], &cheap).await?;
        assert_eq!(terms(&new)?, [fee, 0, 1000 - fee]);
        assert_eq!(new.refund_policy, order.booking.refund_policy);
        tokio::try_join!(order.buyer.confirm(&new.id), order.buyer.confirm(&new.id))?;
        assert_eq!(order.money().await?, [(2000, 1000 - fee)]);
        assert!(app.holds(&usual).await?.is_empty());
    }
    Ok(())
}

async fn refusals_and_retries_hold_no_further_seat(app: &TestApp) -> Result<()> {
    let Theatre { org, usual, dear, .. } = Theatre::open(app, json!({})).await?;
    let order = Purchase::new(app, usual.seats(&["1A", "1B"])).await?;
    app.buyer().await?.reserve(dear.seats(&["3A"])).await?;
    let to = |seats: &[&str]| with(order.exchange_request(&[1], &dear), "seats", seats);
    assert_eq!(order.act("exchanges", to(&["3A"])).await?.code(), "SEAT_TAKEN");
    assert_eq!(order.act("exchanges", to(&["1A", "1B"])).await?.error["details"]["field"], "seats");
    let unrelated = order.exchange_request(&[1], &org.show(app, at(1, "08:00")).await?);
    assert_eq!(order.act("exchanges", unrelated).await?.error["details"]["field"], "show_id");

    let keyed = order.buyer.http.header("idempotency-key", "exchange");
    let path = format!("bookings/{}/exchanges", order.booking.id);
    let (first, second) =
        tokio::try_join!(keyed.post(&path, to(&["1A"])), keyed.post(&path, to(&["1A"])))?;
    assert_eq!(first.text("id")?, second.text("id")?);
    assert_eq!(keyed.post(&path, to(&["2B"])).await?.code(), "IDEMPOTENCY_MISMATCH");
    order.act("exchanges", to(&["2A"])).await?.ok()?;
    assert_eq!(keyed.post(&path, to(&["1A"])).await?.code(), "BOOKING_CANCELLED");
    assert_eq!(taken(app, &dear).await?, ["2A", "3A"]);
    assert_eq!(order.current().await?, order.booking);
    app.gateway
        .post(&usual.hold(&order.booking.id, "cancel"), json!({"seats": ["1A"]}))
        .await?
        .ok()?;
    assert_eq!(taken(app, &dear).await?, ["3A"]);
    Ok(())
}

async fn a_used_ticket_is_not_replaced(app: &TestApp) -> Result<()> {
    let Theatre { org, usual, dear, .. } = Theatre::open(app, fees()).await?;
    let order = Purchase::new(app, usual.seats(&["1A"])).await?;
    let new = order.exchange(&[1], &dear).await?;
    assert_eq!(order.scan(&org, &usual).await?, ["OK"]);
    assert!(order.buyer.pay(&new.id).await.is_err());
    assert_eq!(order.money().await?, [(2000, 0), (1050, 1050)]);
    assert!(app.holds(&dear).await?.is_empty());
    assert_eq!(order.current().await?, order.booking);
    Ok(())
}

async fn a_check_in_that_races_admits_one_ticket(app: &TestApp) -> Result<()> {
    let Theatre { org, cheap, usual, .. } = Theatre::open(app, json!({})).await?;
    for (seat, round_trips) in [("1A", 0), ("2A", 4), ("3A", 12)] {
        let order = Purchase::new(app, usual.seats(&[seat])).await?;
        let new = order.exchange(&[1], &cheap).await?.id;
        let scan = async {
            for _ in 0..round_trips {
                app.holds(&usual).await?;
            }
            order.scan(&org, &usual).await
        };
        let (confirmed, scanned) = tokio::join!(order.buyer.confirm(&new), scan);
        let is_admitted = scanned? == ["OK"];
        assert_eq!(confirmed.is_ok(), !is_admitted, "{confirmed:?}");
        assert_eq!(order.money().await?, [(2000, if is_admitted { 0 } else { 1000 })]);
        assert_eq!(taken(app, &usual).await?.contains(&seat.to_owned()), is_admitted);
    }
    assert_eq!(app.holds(&usual).await?.len() + app.holds(&cheap).await?.len(), 3);
    Ok(())
}

async fn the_other_tickets_can_change_before_the_payment(app: &TestApp) -> Result<()> {
    let Theatre { usual, dear, .. } = Theatre::open(app, json!({})).await?;
    let seats = usual.seats(&["1A", "1B", "2A"]);
    for places in [seats, json!({"show_id": usual.id, "zone": "Floor", "quantity": 3})] {
        let order = Purchase::new(app, places).await?;
        let new = order.exchange(&[1], &dear).await?;
        order.give_back(&[2]).await?.ok()?;
        app.settle().await?;
        assert_eq!(order.buyer.pay(&new.id).await?.seats, new.seats);
        assert_eq!(order.money().await?, [(6000, 2000), (1000, 0)]);
        assert_eq!(order.buyer.tickets(&order.booking.id).await?[0].id, order.tickets[2].id);
    }
    for show in [usual, dear] {
        let holds = app.holds(&show).await?;
        assert_eq!(Vec::from_iter(holds.iter().map(|hold| hold.party_size())), [1, 1]);
    }
    Ok(())
}

async fn an_approval_takes_the_places_again_after_their_hold(app: &TestApp) -> Result<()> {
    let Theatre { org, usual, dear, .. } = Theatre::open(app, json!({})).await?;
    let order = Purchase::new(app, usual.seats(&["1A"])).await?;
    let rule = json!({"name": "All", "when": "true", "decision": "review"});
    org.staff.put("operator/fraud", json!({"rules": [rule]})).await?.ok()?;
    let new = order.exchange(&[1], &dear).await?;
    assert_eq!(order.buyer.pay(&new.id).await?.status, "review");
    app.advance_to(at(0, "07:00")).await?;
    until("the hold's expiry", async || app.holds(&dear).await, Vec::is_empty).await?;
    assert_eq!(taken(app, &usual).await?, ["1A"]);

    let review = &org.staff.get("operator/reviews?status=pending").await?.ok()?[0]["id"];
    let path = format!("operator/reviews/{}/approve", review.as_str().context("no review")?);
    org.staff.post(&path, json!({})).await?.ok()?;
    assert_eq!(order.money().await?, [(2000, 0), (1000, 0)]);
    assert_eq!(taken(app, &dear).await?, new.seats);
    assert!(app.holds(&usual).await?.is_empty());
    Ok(())
}

async fn chargebacks_void_the_new_tickets_once_nothing_is_left(app: &TestApp) -> Result<()> {
    let Theatre { usual, dear, .. } = Theatre::open(app, json!({})).await?;
    let order = Purchase::new(app, usual.seats(&["1A"])).await?;
    let new = order.buyer.pay(&order.exchange(&[1], &dear).await?.id).await?;
    order.charge_back(&order.booking).await?;
    assert_eq!(order.money().await?, [(2000, 2000), (1000, 0)]);
    assert_eq!(app.holds(&dear).await?.len(), 1);
    order.charge_back(&new).await?;
    assert_eq!(order.money().await?, [(2000, 2000), (1000, 1000)]);
    assert!(app.holds(&dear).await?.is_empty());
    Ok(())
}

async fn messages_name_each_part_of_a_refund(app: &TestApp) -> Result<()> {
    let theatre = Theatre::open(app, json!({})).await?;
    let order = Purchase::new(app, theatre.usual.seats(&["1A"])).await?;
    theatre.act(&order.booking.id, "refunds", json!({"amount": 300})).await?.ok()?;
    let new = order.exchange(&[1], &theatre.dear).await?.id;
    let path = format!("operator/exchanges/{new}/complete");
    theatre.org.staff.post(&path, json!({"settlement": "cash"})).await?.ok()?;
    app.gateway.post(&theatre.dear.hold(&new, "cancel"), json!({})).await?.ok()?;
    app.settle().await?;
    let mail = app.mail(&order.buyer)?.concat();
    let parts = "10.00 EUR back in cash from the operator's staff, and 17.00 EUR through";
    assert!(mail.contains(parts) && !mail.contains("paid back in cash"), "{mail}");
    Ok(())
}

async fn staff_settle_in_cash_or_waive(app: &TestApp) -> Result<()> {
    for (method, settlement, price, payout) in [
        ("cash", "cash", 3000, 2600),
        ("cash", "waive", 1950, 1655),
        ("complimentary", "waive", 0, 0),
    ] {
        let theatre = Theatre::open(app, fees()).await?;
        let staff = &theatre.org.staff;
        let sale = json!({"places": theatre.usual.seats(&["1A"]), "method": method});
        let sold = staff.keyed().post("operator/counter/sales", sale).await?.ok()?;
        let id = sold["booking"]["id"].as_str().context("no booking")?;
        let request = with(tickets(id, &[1]), "show_id", &*theatre.dear.id);
        let new = theatre.act(id, "exchanges", request).await?.text("id")?;
        let path = format!("operator/exchanges/{new}/complete");
        assert_eq!(staff.post(&path, json!({})).await?.error["details"]["field"], "settlement");
        let stale = staff.post(&path, json!({"settlement": "cash", "if_amount_due": 1})).await?;
        assert_eq!(stale.code(), "AMOUNT_CHANGED");
        let due = &stale.error["details"]["amount"];
        let request = json!({"settlement": settlement, "if_amount_due": due});
        for _ in 0..2 {
            let done: Booking = staff.post(&path, request.clone()).await?.parse()?;
            assert_eq!((done.is_confirmed(), done.amount), (true, price));
        }
        theatre.act(&new, "returns", tickets(&new, &[1])).await?.ok()?;
        let paid = staff
            .post("operator/counter/payouts", json!({"order_id": id, "amount": payout}))
            .await?;
        assert_eq!(paid.is_ok(), payout > 0, "{paid:?}");
        let order = app.admin.get(&format!("orders/{id}")).await?.ok()?;
        shop_invariants::after_sale::check(&order)?;
        assert!(
            order["refunds"]
                .as_array()
                .context("no refunds")?
                .iter()
                .all(|it| it["state"] == "refunded")
        );
        assert!(
            taken(app, &theatre.usual).await?.is_empty()
                && app.holds(&theatre.dear).await?.is_empty()
        );
    }
    Ok(())
}

async fn a_late_surcharge_is_refunded(app: &TestApp) -> Result<()> {
    let Theatre { usual, dear, .. } = Theatre::open(app, json!({})).await?;
    let order = Purchase::new(app, usual.seats(&["1A"])).await?;
    let payment = order.buyer.start_payment(&order.exchange(&[1], &dear).await?.id).await?;
    order.buyer.finish_payment(&payment, "delay").await?;
    app.advance_to(at(0, "08:00")).await?;
    order.buyer.finish_payment(&payment, "succeed").await?;
    assert_eq!(order.money().await?, [(2000, 0), (1000, 1000)]);
    assert_eq!(order.current().await?, order.booking);
    Ok(())
}
