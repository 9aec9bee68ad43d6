//! Which payment and seller each amount belongs to, and where that shows.

use anyhow::{Context as _, Result};
use serde_json::{Value, json};

use super::{Purchase, Theatre, tickets};
use crate::app::clock::date;
use crate::app::{self, TestApp, until};

#[test]
fn each_amount_keeps_its_payment_and_seller() -> Result<()> {
    app::run(async |app| {
        Box::pin(a_seller_refunds_and_sees_only_its_share(app)).await?;
        Box::pin(a_chargeback_of_one_payment_sends_no_other(app)).await?;
        Box::pin(a_refund_falls_on_the_money_that_was_charged_back(app)).await?;
        Box::pin(goodwill_reverses_the_tax_of_its_money(app)).await?;
        Box::pin(a_receipt_follows_a_chargeback(app)).await?;
        Box::pin(the_tax_of_each_date_adds_up_to_the_receipt(app)).await?;
        Box::pin(the_export_and_the_totals_agree_by_method(app)).await?;
        Box::pin(the_export_has_money_without_tickets(app)).await?;
        Box::pin(reports_show_exchanges_apart(app)).await?;
        erasure_waits_for_a_failed_refund(app).await
    })
}

async fn a_seller_refunds_and_sees_only_its_share(app: &TestApp) -> Result<()> {
    let a = Theatre::open(app, json!({})).await?;
    let b = Theatre::open(app, json!({})).await?;
    let first = a.show(5, 2000).await?;
    let second = a.show(6, 2000).await?;
    let trips = [first.seats(&["1A", "1B"]), b.usual.seats(&["1A", "1B"])];
    let order = Purchase::through(app, "journeys", json!({"trips": trips})).await?;
    let id = &order.booking.id;
    let dearer = order.replace(id, &[1], &a.show(7, 5000).await?).await?;
    let other = order.replace(id, &[2], &second).await?;
    let dearest = order.replace(&dearer.id, &[1], &a.show(8, 5500).await?).await?;
    for (seller, payments) in [(&a, 3), (&b, 1)] {
        let seen = seller.org.staff.get(&format!("operator/orders/{id}")).await?.ok()?;
        assert_eq!(seen["payments"].as_array().map(Vec::len), Some(payments), "{seen}");
    }
    for booking in [dearest, other] {
        order.buyer.cancel(&booking.id).await?.ok()?;
    }
    assert_eq!(order.money().await?, [(8000, 4000), (3000, 3000), (500, 500)]);
    order.buyer.http.post(&format!("journeys/{id}/cancel"), json!({})).await?.ok()?;
    assert_eq!(order.money().await?, [(8000, 8000), (3000, 3000), (500, 500)]);
    Ok(())
}

async fn a_chargeback_of_one_payment_sends_no_other(app: &TestApp) -> Result<()> {
    for (first_price, expected) in
        [(10_000, [(10_000, 0), (100, 100)]), (100, [(100, 100), (10_000, 0)])]
    {
        let theatre = Theatre::open(app, json!({"refundable": false})).await?;
        let old = theatre.show(5, first_price).await?;
        let new = theatre.show(6, 10_100).await?;
        let order = Purchase::new(app, old.seats(&["1A"])).await?;
        let booking = order.replace(&order.booking.id, &[1], &new).await?;
        theatre.org.scan(&new, &order.buyer.tickets(&booking.id).await?[0].code).await?.ok()?;
        order.charge_back(if first_price == 100 { &order.booking } else { &booking }).await?;
        assert_eq!(order.money().await?, expected);
        assert_eq!(theatre.issues().await?, ["partial_chargeback"]);
        assert!(order.buyer.booking(&booking.id).await?.is_confirmed());
    }
    Ok(())
}

async fn a_refund_falls_on_the_money_that_was_charged_back(app: &TestApp) -> Result<()> {
    let theatre = Theatre::open(app, json!({"fee": 500})).await?;
    let order = Purchase::new(app, theatre.usual.seats(&["1A"])).await?;
    let dear = order.replace(&order.booking.id, &[1], &theatre.dear).await?;
    order.charge_back(&order.booking).await?;
    app.settle().await?;
    let usual = order.replace(&dear.id, &[1], &theatre.usual).await?;
    assert_eq!(order.money().await?, [(2000, 2000), (1000, 0)]);
    order.buyer.cancel(&usual.id).await?.ok()?;
    assert_eq!(order.money().await?, [(2000, 2000), (1000, 500)]);
    Ok(())
}

async fn goodwill_reverses_the_tax_of_its_money(app: &TestApp) -> Result<()> {
    for is_granted_first in [false, true] {
        let theatre = Theatre::open(app, json!({"exchange_fee": 100})).await?;
        let set_rate = |rate: u8| {
            theatre.org.staff.put("orgs/current", json!({"seller": {"tax_percent": rate}}))
        };
        set_rate(19).await?.ok()?;
        let order = Purchase::new(app, theatre.usual.seats(&["1A"])).await?;
        let grant = || theatre.act(&order.booking.id, "refunds", json!({"amount": 1000}));
        if is_granted_first {
            grant().await?.ok()?;
        }
        set_rate(7).await?.ok()?;
        order.replace(&order.booking.id, &[1], &theatre.dear).await?;
        if !is_granted_first {
            grant().await?.ok()?;
        }
        assert_eq!(order.receipts().await?, [(0, Some(0)), (2100, Some(137))]);
    }
    Ok(())
}

async fn a_receipt_follows_a_chargeback(app: &TestApp) -> Result<()> {
    let theatre = Theatre::open(app, json!({"fee": 300})).await?;
    let order = Purchase::new(app, theatre.usual.seats(&["1A", "1B"])).await?;
    order.give_back(&[1]).await?.ok()?;
    assert_eq!(order.receipts().await?, [(2300, None)]);
    order.charge_back(&order.booking).await?;
    assert_eq!(order.receipts().await?, [(0, None)]);
    Ok(())
}

async fn the_tax_of_each_date_adds_up_to_the_receipt(app: &TestApp) -> Result<()> {
    let theatre = Theatre::open(app, json!({})).await?;
    let staff = &theatre.org.staff;
    staff.put("orgs/current", json!({"seller": {"tax_percent": 19}})).await?.ok()?;
    let order = theatre.buy_season(app, 4000, 10_000).await?;
    assert_eq!(order.receipts().await?, [(10_000, Some(1597))]);
    let mail = app.mail(&order.buyer)?;
    let stated = mail.iter().filter_map(|text| text.split_once("Includes 19% tax: ")?.1.get(..4));
    let mut stated = Vec::from_iter(stated);
    stated.sort_unstable();
    assert_eq!(stated, ["5.32", "5.32", "5.33"]);
    Ok(())
}

async fn the_export_and_the_totals_agree_by_method(app: &TestApp) -> Result<()> {
    let theatre = Theatre::open(app, json!({"exchange_fee": 100})).await?;
    let staff = &theatre.org.staff;
    let order = Purchase::new(app, theatre.usual.seats(&["1A", "1B"])).await?;
    let mut new = Vec::new();
    for (number, method) in [(1, "cash"), (2, "terminal")] {
        new.push(order.exchange(&[number], &theatre.dear).await?.id);
        theatre.complete(new.last().context("no exchange")?, method).await?.ok()?;
    }
    let net = async || -> Result<[i64; 3]> {
        let mut sums = [0; 3];
        for line in staff.download("operator/orders.csv").await?.lines().skip(1) {
            for (sum, cell) in sums.iter_mut().rev().zip(line.rsplit(',')) {
                *sum += cell.replace('.', "").parse::<i64>()?;
            }
        }
        Ok(sums)
    };
    assert_eq!(net().await?, [4000, 1100, 1100]);

    theatre.act(&new[1], "returns", tickets(&new[1], &[1])).await?.ok()?;
    app.settle().await?;
    assert_eq!(net().await?, [2100, 1100, 1100]);
    let owed = staff.get("operator/counter/payouts").await?.ok()?;
    assert_eq!((&owed[0]["method"], &owed[0]["amount"]), (&json!("terminal"), &json!(1100)));
    let mut payout = json!({"order_id": order.booking.id, "amount": 1100});
    assert_eq!(staff.post("operator/counter/payouts", payout.clone()).await?.code(), "CONFLICT");
    payout["method"] = json!("terminal");
    staff.post("operator/counter/payouts", payout).await?.ok()?;
    let sale = json!({"places": theatre.cheap.seats(&["1A"]), "method": "terminal"});
    staff.keyed().post("operator/counter/sales", sale).await?.ok()?;
    assert_eq!(net().await?, [2100, 1100, 1000]);
    let totals = staff.get("operator/counter/totals").await?.ok()?;
    let names = [
        "tickets",
        "taken",
        "paid_back",
        "terminal_tickets",
        "terminal_taken",
        "terminal_paid_back",
    ];
    assert_eq!(names.map(|name| totals[0][name].clone()), [0, 1100, 0, 1, 2100, 1100]);
    Ok(())
}

async fn the_export_has_money_without_tickets(app: &TestApp) -> Result<()> {
    let theatre = Theatre::open(app, json!({})).await?;
    let buyer = app.buyer().await?;
    let booking = buyer.reserve(theatre.usual.seats(&["1A"])).await?;
    let payment = buyer.start_payment(&booking.id).await?;
    buyer.finish_payment(&payment, "delay").await?;
    buyer.cancel(&booking.id).await?.ok()?;
    let rows = async |query: &str| -> Result<Vec<String>> {
        app.settle().await?;
        let file = theatre.org.staff.download(&format!("operator/orders.csv{query}")).await?;
        Ok(file.lines().skip(1).map(String::from).collect())
    };
    buyer.finish_payment(&payment, "succeed").await?;
    assert!(rows("?unticketed=true").await?.is_empty(), "it was refunded");
    buyer.finish_payment(&payment, "fail_refund").await?;
    assert!(rows("").await?.is_empty());
    let [row] = &rows("?unticketed=true").await?[..] else { panic!("one booking has money") };
    assert!(row.contains("no_ticket") && row.ends_with(",20.00,0.00,0.00"), "{row}");
    Ok(())
}

async fn reports_show_exchanges_apart(app: &TestApp) -> Result<()> {
    let theatre = Theatre::open(app, json!({})).await?;
    let order = Purchase::new(app, theatre.usual.seats(&["1A"])).await?;
    order.exchange(&[1], &theatre.dear).await?;
    order.replace(&order.booking.id, &[1], &theatre.show(5, 2000).await?).await?;
    let path = format!("operator/reports/sales?from={}&to={}", date(0), date(1));
    let read = async || theatre.org.staff.get(&path).await?.ok();
    let report = until("the sales report", read, |report| report["up_to_date"] == true).await?;
    let expected = json!({"reservations": 1, "converted": 1, "conversion": 1.0, "bookings": 2,
        "tickets": 2, "sales": 4000, "cancelled_tickets": 1, "cancelled_sales": 2000, "paid": 2000,
        "refunded": 0, "revenue": 2000, "exchanges_started": 2, "exchanges": 1,
        "tickets_exchanged_in": 1, "sales_exchanged_in": 2000, "tickets_exchanged_out": 1,
        "sales_exchanged_out": 2000});
    assert_eq!(report["currencies"][0]["total"], expected);
    Ok(())
}

async fn erasure_waits_for_a_failed_refund(app: &TestApp) -> Result<()> {
    let theatre = Theatre::open(app, json!({})).await?;
    let order = Purchase::new(app, theatre.usual.seats(&["1A"])).await?;
    order.give_back(&[1]).await?.ok()?;
    app.settle().await?;
    let payment = order.booking.payment_id.as_ref().context("no payment")?;
    order.buyer.finish_payment(payment, "fail_refund").await?;
    app.settle().await?;
    let erase =
        async || app.admin.post(&format!("admin/users/{}/erase", order.buyer.id), json!({})).await;
    assert_eq!(erase().await?.error["details"]["refunds"], 1);
    let issues: Vec<Value> = theatre.org.staff.get("operator/payment-issues").await?.parse()?;
    let path =
        format!("operator/payment-issues/{}/resolve", issues[0]["id"].as_str().context("no id")?);
    theatre.org.staff.post(&path, json!({"resolution": "paid"})).await?.ok()?;
    erase().await?.ok().map(drop)
}
