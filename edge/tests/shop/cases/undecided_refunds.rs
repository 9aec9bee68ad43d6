//! The shop cannot know whether money should go back, so it keeps it and asks staff.

use anyhow::{Result, bail};
use client_sdk::DeleteTrip;
use serde_json::{Value, json};

use super::{Purchase, morning_trip};
use crate::app::clock::at;
use crate::app::org::{FARE, Org, Show, layout, prices};
use crate::app::{TestApp, run};

/// The only open issue once the jobs have run. Its detail must have this `text`.
async fn question(app: &TestApp, org: &Org, amount: i64, text: &str) -> Result<Value> {
    app.settle().await?;
    let issues = org.issues().await?;
    let [issue] = &issues[..] else { bail!("expected one issue in {issues:?}") };
    assert_eq!(issue["amount"], amount);
    assert_eq!(issue["resolutions"], json!(["refund", "dismiss"]));
    assert!(issue["detail"].to_string().contains(text), "{issue}");
    Ok(issue.clone())
}

async fn transfer(app: &TestApp, show: &Show, hold: &str) -> Result<()> {
    app.gateway.post(&show.hold(hold, "transfer"), json!({"buyer_id": "ann"})).await?.ok().map(drop)
}

#[test]
fn a_transferred_booking_is_refunded_only_if_staff_say_so() -> Result<()> {
    run(async |app| {
        let (org, show) = morning_trip(app).await?;
        let sold = Purchase::new(app, show.seats(&["1A"])).await?;
        transfer(app, &show, &sold.booking.id).await?;
        let issue = question(app, &org, FARE, "transferred").await?;
        assert_eq!(sold.refunded().await?, 0);
        let mail = sold.new_mail()?;
        assert!(mail.contains("transferred") && !mail.contains("You will get"), "{mail}");

        for _ in 0..2 {
            org.resolve(&issue, "refund").await?.ok()?;
        }
        // The money has gone back, so the end of the places raises no further question.
        org.staff.post(&show.console("/cancel"), json!({})).await?.ok()?;
        app.settle().await?;
        assert_eq!((sold.refunded().await?, org.issues().await?), (FARE, vec![]));
        Ok(())
    })
}

#[test]
fn staff_are_asked_again_when_a_transferred_booking_loses_its_places() -> Result<()> {
    run(async |app| {
        let (org, first) = morning_trip(app).await?;
        let second = org.show(app, at(1, "11:00")).await?;
        let trips = json!({"trips": [first.seats(&["1A"]), second.seats(&["1A"])]});
        let sold = Purchase::through(app, "journeys", trips).await?;
        transfer(app, &first, sold.booking.hold_id()).await?;
        // An open question does not hold up the order's other refunds.
        org.staff.post(&second.console("/cancel"), json!({})).await?.ok()?;
        let issue = question(app, &org, FARE, "transferred").await?;
        assert_eq!(sold.refunded().await?, FARE);
        org.resolve(&issue, "dismiss").await?.ok()?;

        org.staff.post(&first.console("/cancel"), json!({})).await?.ok()?;
        let issue = question(app, &org, FARE, "lost its places").await?;
        assert_eq!(sold.refunded().await?, FARE);
        org.resolve(&issue, "refund").await?.ok()?;
        app.settle().await?;
        assert_eq!(sold.refunded().await?, 2 * FARE);
        Ok(())
    })
}

#[test]
fn staff_decide_on_a_booking_that_is_removed_during_or_after_its_ride() -> Result<()> {
    run(async |app| {
        let (org, show) = morning_trip(app).await?;
        let first_leg = json!({"show_id": show.id, "seats": ["1A"], "from_stop": 0, "to_stop": 1});
        let arrived = Purchase::new(app, first_leg).await?;
        let aboard = Purchase::new(app, show.seats(&["1B"])).await?;
        app.advance_to(at(1, "09:30")).await?;
        app.gateway.post(&show.hold(&arrived.booking.id, "cancel"), json!({})).await?.ok()?;
        let issue = question(app, &org, arrived.booking.amount, "after its ride").await?;
        org.resolve(&issue, "dismiss").await?.ok()?;

        app.cluster.delete_trip(DeleteTrip::new(&show.trip_id.parse()?).force(true)).await?;
        let issue = question(app, &org, FARE, "deleted").await?;
        assert_eq!(aboard.refunded().await?, 0);
        org.resolve(&issue, "refund").await?.ok()?;
        app.settle().await?;
        assert_eq!((arrived.refunded().await?, aboard.refunded().await?), (0, FARE));
        Ok(())
    })
}

#[test]
fn staff_say_whether_a_trip_ran_that_another_client_has_cancelled_halfway() -> Result<()> {
    run(async |app| {
        let (org, show) = morning_trip(app).await?;
        let first_leg = json!({"show_id": show.id, "seats": ["1A"], "from_stop": 0, "to_stop": 1});
        let waiting = Purchase::new(app, first_leg).await?;
        app.advance_to(at(1, "09:30")).await?;
        app.gateway.post(&show.inventory("/cancel"), json!({})).await?.ok()?;
        let issue = question(app, &org, waiting.booking.amount, "never took place").await?;
        assert_eq!((&issue["kind"], waiting.refunded().await?), (&json!("unconfirmed_trip"), 0));

        org.resolve(&issue, "refund").await?.ok()?;
        app.settle().await?;
        assert_eq!(waiting.refunded().await?, waiting.booking.amount);
        assert!(waiting.new_mail()?.contains("cancelled"));
        assert_eq!(org.issues().await?.len(), 0);
        Ok(())
    })
}

#[test]
fn a_show_is_cancelled_after_its_end_only_if_staff_say_whether_it_took_place() -> Result<()> {
    run(async |app| {
        let org = Org::create(app).await?;
        let event = json!({"slug": "band", "name": "The band"});
        org.staff.post("catalog/events", event).await?.ok()?;
        let time = |clock| at(1, clock).to_string();
        let mut sales = Vec::new();
        // A show without an end is taken to last six hours.
        for (start, end) in [("08:00", json!(time("10:00"))), ("12:00", Value::Null)] {
            let show = json!({"starts_at": time(start), "ends_at": end, "currency": "EUR",
                "layout": layout(1..=3, 3), "prices": prices()});
            let show: Show = org.staff.post("catalog/events/band/shows", show).await?.parse()?;
            sales.push((Purchase::new(app, show.seats(&["1A"])).await?, show));
        }
        app.advance_to(at(1, "18:30")).await?;
        for (sold, show) in sales {
            let cancel = async |body| org.staff.post(&show.console("/cancel"), body).await;
            assert_eq!(cancel(json!({})).await?.error["details"]["field"], "ran");
            cancel(json!({"not_departed": true})).await?.ok()?;
            app.settle().await?;
            assert_eq!(sold.refunded().await?, sold.booking.amount);
            assert!(sold.new_mail()?.contains("cancelled"));
        }
        Ok(())
    })
}

#[test]
fn staff_cannot_sell_or_refund_without_an_idempotency_key() -> Result<()> {
    run(async |app| {
        let (org, show) = morning_trip(app).await?;
        let sold = Purchase::new(app, show.seats(&["1A"])).await?;
        let sale = json!({"places": show.seats(&["1B"]), "method": "cash"});
        let refund = format!("operator/bookings/{}/refunds", sold.booking.id);
        for (path, body) in [("operator/counter/sales", sale), (&refund, json!({"amount": 500}))] {
            let refused = org.staff.post(path, body).await?;
            assert_eq!(refused.error["details"]["field"], "Idempotency-Key");
        }
        app.settle().await?;
        assert_eq!((app.holds(&show).await?.len(), sold.refunded().await?), (1, 0));
        Ok(())
    })
}
