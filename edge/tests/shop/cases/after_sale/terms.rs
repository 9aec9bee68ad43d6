//! An exchange or a partial return is no way around a fee, a deadline or a rule.

use anyhow::{Context as _, Result};
use serde_json::{Value, json};

use super::{Purchase, Theatre, taken, tickets, with};
use crate::app::buyer::Booking;
use crate::app::clock::at;
use crate::app::org::{Org, Show};
use crate::app::{self, TestApp};

#[test]
fn tickets_keep_their_terms() -> Result<()> {
    app::run(async |app| {
        Box::pin(a_cheaper_ticket_keeps_the_return_fee(app)).await?;
        Box::pin(added_money_follows_the_new_policy(app)).await?;
        Box::pin(a_fixed_fee_counts_once(app)).await?;
        Box::pin(giving_up_a_date_ends_the_open_exchange_of_another(app)).await?;
        Box::pin(risk_rules_see_an_exchange(app)).await?;
        Box::pin(no_cash_is_taken_for_a_used_ticket(app)).await?;
        Box::pin(a_ticket_and_its_replacement_count_once(app)).await?;
        Box::pin(what_stays_must_be_sellable(app)).await?;
        an_open_exchange_ends_at_the_deadline(app).await
    })
}

async fn a_cheaper_ticket_keeps_the_return_fee(app: &TestApp) -> Result<()> {
    let theatre = Theatre::open(app, json!({"fee": 3000})).await?;
    let order = Purchase::new(app, theatre.show(5, 10_000).await?.seats(&["1A"])).await?;
    let new = order.replace(&order.booking.id, &[1], &theatre.show(6, 500).await?).await?;
    order.buyer.cancel(&new.id).await?.ok()?;
    assert_eq!(order.money().await?, [(10_000, 7000)]);
    Ok(())
}

async fn added_money_follows_the_new_policy(app: &TestApp) -> Result<()> {
    let theatre = Theatre::open(app, json!({})).await?;
    let order = Purchase::new(app, theatre.show(5, 500).await?.seats(&["1A"])).await?;
    let policy = json!({"refundable": false, "deadline_minutes": 60});
    theatre.org.staff.put(&format!("{}/refund-policy", theatre.event), policy).await?.ok()?;
    let dear = order.replace(&order.booking.id, &[1], &theatre.show(6, 9000).await?).await?;
    assert_eq!(dear.refund_policy.context("no policy")?["deadline_minutes"], 60);
    let same = order.replace(&dear.id, &[1], &theatre.show(7, 9000).await?).await?;
    let options = order.buyer.http.get(&format!("bookings/{}/options", same.id)).await?.ok()?;
    assert_eq!(options["tickets"][0]["return_fee"], 8500);
    order.buyer.cancel(&same.id).await?.ok()?;
    let refunded: i64 = order.money().await?.iter().map(|(_, refunded)| refunded).sum();
    assert_eq!(refunded, 500);
    Ok(())
}

async fn a_fixed_fee_counts_once(app: &TestApp) -> Result<()> {
    let theatre = Theatre::open(app, json!({"fee": 400})).await?;
    let order = Purchase::new(app, theatre.cheap.seats(&["1A"])).await?;
    let policy = json!({"fee": 500, "deadline_minutes": 1});
    theatre.org.staff.put(&format!("{}/refund-policy", theatre.event), policy).await?.ok()?;
    let usual = order.replace(&order.booking.id, &[1], &theatre.usual).await?;
    let dear = order.replace(&usual.id, &[1], &theatre.dear).await?;
    let options = order.buyer.http.get(&format!("bookings/{}/options", dear.id)).await?.ok()?;
    assert_eq!(options["tickets"][0]["return_fee"], 500);
    Ok(())
}

async fn giving_up_a_date_ends_the_open_exchange_of_another(app: &TestApp) -> Result<()> {
    let theatre = Theatre::open(app, json!({})).await?;
    let order = theatre.buy_season(app, 2000, 5000).await?;
    let new = order.exchange(&[1], &theatre.dear).await?;
    let dates = order.buyer.bookings().await?;
    let other = dates.iter().find(|it| it.is_confirmed() && it.id != order.booking.id);
    order.buyer.cancel(&other.context("no other date")?.id).await?.ok()?;
    assert_eq!(theatre.complete(&new.id, "cash").await?.code(), "BOOKING_CANCELLED");
    assert_eq!(theatre.org.staff.get("operator/counter/totals").await?.ok()?, json!([]));
    assert!(taken(app, &theatre.dear).await?.is_empty());
    Ok(())
}

async fn risk_rules_see_an_exchange(app: &TestApp) -> Result<()> {
    for (action, decision, refunded) in
        [("deny", "", 50_000), ("review", "reject", 50_000), ("review", "approve", 0)]
    {
        let theatre = Theatre::open(app, json!({})).await?;
        let staff = &theatre.org.staff;
        let buyer = app.buyer().await?;
        let rule = json!({"name": "Large", "when": "amount > 5000", "decision": action});
        staff.put("operator/fraud", json!({"rules": [rule]})).await?.ok()?;
        let free = buyer.reserve(theatre.show(5, 0).await?.seats(&["1A"])).await?.id;
        buyer.start_payment(&free).await?;
        buyer.confirm(&free).await?;
        let request = with(tickets(&free, &[1]), "show_id", theatre.show(6, 50_000).await?.id);
        let new =
            buyer.http.post(&format!("bookings/{free}/exchanges"), request).await?.text("id")?;
        let payment = buyer.start_payment(&new).await?;
        buyer.finish_payment(&payment, "succeed").await?;
        app.settle().await?;
        if action == "review" {
            assert_eq!(buyer.booking(&new).await?.status, "review");
            let reviews: Vec<Value> =
                staff.get("operator/reviews?status=pending").await?.parse()?;
            assert_eq!(
                (&reviews[0]["order_id"], &reviews[0]["bookings"][0]["id"]),
                (&json!(free), &json!(new))
            );
            let path = format!(
                "operator/reviews/{}/{decision}",
                reviews[0]["id"].as_str().context("no id")?
            );
            staff.post(&path, json!({})).await?.ok()?;
            app.settle().await?;
        }
        assert_eq!(app.database.ledger([&payment]).await?.refunded, refunded);
        assert_eq!(buyer.booking(&free).await?.is_confirmed(), refunded > 0);
        assert_eq!(buyer.booking(&new).await?.is_confirmed(), refunded == 0);
    }
    Ok(())
}

async fn no_cash_is_taken_for_a_used_ticket(app: &TestApp) -> Result<()> {
    let theatre = Theatre::open(app, json!({})).await?;
    let order = Purchase::new(app, theatre.usual.seats(&["1A"])).await?;
    let new = order.exchange(&[1], &theatre.dear).await?;
    assert_eq!(order.scan(&theatre.org, &theatre.usual).await?, ["OK"]);
    assert_eq!(theatre.complete(&new.id, "cash").await?.code(), "TICKET_USED");
    for list in ["operator/counter/totals", "operator/counter/payouts"] {
        assert_eq!(theatre.org.staff.get(list).await?.ok()?, json!([]));
    }
    Ok(())
}

async fn a_ticket_and_its_replacement_count_once(app: &TestApp) -> Result<()> {
    let Theatre { org, event, usual, dear, .. } = Theatre::open(app, json!({})).await?;
    org.staff.put(&event, json!({"max_per_user": 4})).await?.ok()?;
    let order = Purchase::new(app, usual.seats(&["1A", "1B", "2A", "2B"])).await?;
    for seats in [["1A", "1B", "2A"], ["2B", "3A", "3B"], ["3B", "1A", "1B"]] {
        let request = with(order.exchange_request(&[1, 2, 3], &dear), "seats", &seats[..]);
        order.act("exchanges", request).await?.ok()?;
        assert!(taken(app, &dear).await?.iter().all(|seat| seats.contains(&seat.as_str())));
    }

    let keyed = order.buyer.http.header("idempotency-key", "within a show");
    let path = format!("bookings/{}/exchanges", order.booking.id);
    let request = with(order.exchange_request(&[4], &usual), "zone", "Floor");
    let new: Booking = keyed.post(&path, request.clone()).await?.parse()?;
    assert_eq!(keyed.post(&path, request).await?.text("id")?, new.id);
    assert!(order.buyer.confirm(&new.id).await?.is_confirmed());
    assert_eq!(taken(app, &usual).await?, ["1A", "1B", "2A"]);
    let fifth = order.buyer.http.post("bookings/reserve", usual.seats(&["3A"])).await?;
    assert_eq!(fifth.code(), "MAX_PER_USER_EXCEEDED");
    Ok(())
}

async fn what_stays_must_be_sellable(app: &TestApp) -> Result<()> {
    let org = Org::create(app).await?;
    let trip_id = org.trip_id(app);
    let layout = json!({"name": "Club", "zones": [{"name": "Standard"}],
        "rows": [{"from": 1, "to": 3, "pattern": "AB", "zone": "Standard"}],
        "units": [["1A", "1B", "2A", "2B"]],
        "marks": {"accessible": ["3A"], "companion": ["3B"]}});
    let stops = json!([{"name": "Doors", "departure": at(1, "20:00").to_string()},
        {"name": "End", "arrival": at(1, "22:00").to_string()}]);
    let rules = json!({"whole_units": true, "companion_needs_accessible": true});
    let trip = json!({"trip_id": trip_id, "layout": layout, "stops": stops, "rules": rules});
    app.gateway.post("trips", trip).await?.ok()?;
    let offer = json!({"trip_id": trip_id, "currency": "EUR", "prices": [{"amount": 2000}]});
    let show: Show = app.admin.post("shows", offer).await?.parse()?;

    let table = Purchase::new(app, show.seats(&["1A", "1B", "2A", "2B"])).await?;
    assert_eq!(table.give_back(&[1, 2, 3]).await?.code(), "SELECTION_RULE");
    let exchange = table.act("exchanges", table.exchange_request(&[1], &show)).await?;
    assert_eq!(exchange.code(), "SELECTION_RULE");
    table.give_back(&[1, 2, 3, 4]).await?.ok()?;

    let pair = Purchase::new(app, show.seats(&["3A", "3B"])).await?;
    assert_eq!(pair.give_back(&[1]).await?.code(), "NOT_ENTITLED");
    pair.give_back(&[2]).await?.ok()?;
    app.settle().await?;
    let companion = pair.buyer.reserve(show.seats(&["3B"])).await?.id;
    pair.buyer.pay(&companion).await?;
    assert_eq!(pair.buyer.cancel(&pair.booking.id).await?.code(), "NOT_ENTITLED");
    let by_staff = format!("operator/bookings/{}/returns", pair.booking.id);
    org.staff.post(&by_staff, tickets(&pair.booking.id, &[1])).await?.ok().map(drop)
}

async fn an_open_exchange_ends_at_the_deadline(app: &TestApp) -> Result<()> {
    let theatre = Theatre::open(app, json!({})).await?;
    let order = Purchase::new(app, theatre.usual.seats(&["1A", "1B"])).await?;
    app.advance_to(at(1, "15:58")).await?;
    let paying = order.exchange(&[1], &theatre.dear).await?.id;
    let payment = order.buyer.start_payment(&paying).await?;
    let covered = order.exchange(&[2], &theatre.show(19, 2000).await?).await?.id;
    app.advance_to(at(1, "16:01")).await?;
    assert!(taken(app, &theatre.dear).await?.is_empty());
    order.buyer.finish_payment(&payment, "succeed").await?;
    for id in [paying, covered] {
        assert!(order.buyer.confirm(&id).await.is_err());
    }
    assert!(order.money().await?.iter().skip(1).all(|(captured, refunded)| captured == refunded));
    assert_eq!(order.current().await?, order.booking);
    Ok(())
}
