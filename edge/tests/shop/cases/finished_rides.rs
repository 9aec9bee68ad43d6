//! Changes and payments after a ride is over.

use anyhow::Result;
use serde_json::json;

use super::{Purchase, morning_trip};
use crate::app::clock::at;
use crate::app::database::Ledger;
use crate::app::org::{FARE, Show};
use crate::app::run;

#[test]
fn a_past_booking_does_not_move_to_a_trip_that_reuses_its_id() -> Result<()> {
    run(async |app| {
        let (org, show) = morning_trip(app).await?;
        let past = Purchase::new(app, show.seats(&["1A"])).await?;
        app.advance_to(at(1, "11:00")).await?;
        app.gateway.post(&show.inventory("/archive"), json!({"force": true})).await?.ok()?;
        let later = Show::open(app, &show.trip_id, at(1, "18:00")).await?;
        let new = Purchase::new(app, later.seats(&["1A"])).await?;

        assert_eq!(past.buyer.cancel(&past.booking.id).await?.code(), "FORBIDDEN");
        assert_ne!(past.scan(&org, &later).await?, ["OK"]);
        assert_eq!(new.scan(&org, &later).await?, ["OK"]);
        app.settle().await?;
        assert_eq!(past.current().await?, past.booking);
        assert_eq!(past.refunded().await?, 0);
        assert_eq!(past.new_mail()?, "");
        Ok(())
    })
}

#[test]
fn cancelling_a_trip_halfway_refunds_only_the_unfinished_rides() -> Result<()> {
    run(async |app| {
        let (org, show) = morning_trip(app).await?;
        let first_leg = json!({"show_id": show.id, "seats": ["1A"], "from_stop": 0, "to_stop": 1});
        let arrived = Purchase::new(app, first_leg).await?;
        let aboard = Purchase::new(app, show.seats(&["1B"])).await?;
        app.advance_to(at(1, "09:30")).await?;
        let cancel = async |body| org.staff.post(&show.console("/cancel"), body).await;
        assert_eq!(cancel(json!({})).await?.error["details"]["field"], "ran");
        cancel(json!({"reason": "Breakdown", "ran": true})).await?.ok()?;
        app.settle().await?;
        assert_eq!(org.issues().await?.len(), 0);

        assert_eq!((arrived.refunded().await?, aboard.refunded().await?), (0, FARE));
        assert_eq!(arrived.current().await?, arrived.booking);
        assert_eq!(arrived.new_mail()?, "");
        assert!(aboard.new_mail()?.contains("Breakdown"));
        Ok(())
    })
}

#[test]
fn cancelling_a_trip_after_its_arrival_refunds_nothing() -> Result<()> {
    run(async |app| {
        let (_, show) = morning_trip(app).await?;
        let sold = Purchase::new(app, show.seats(&["1A"])).await?;
        app.advance_to(at(1, "10:30")).await?;
        app.gateway.post(&show.inventory("/cancel"), json!({"ran": true})).await?.ok()?;
        app.settle().await?;

        assert_eq!(sold.refunded().await?, 0);
        assert_eq!(sold.current().await?, sold.booking);
        Ok(())
    })
}

#[test]
fn a_payment_that_finishes_after_the_arrival_is_refunded() -> Result<()> {
    run(async |app| {
        let (_, show) = morning_trip(app).await?;
        // The ride is shorter than the payment window, so the hold outlasts it.
        let stops = json!([
            {"name": "Central", "departure": at(1, "08:00").to_string()},
            {"name": "Coast", "arrival": at(1, "08:02").to_string()},
        ]);
        app.gateway.post(&show.inventory("/update"), json!({"stops": stops})).await?.ok()?;
        app.advance_to(at(1, "07:55")).await?;
        let buyer = app.buyer().await?;
        let booking = buyer.reserve(show.seats(&["1A"])).await?;
        let payment = buyer.start_payment(&booking.id).await?;
        app.advance_to(at(1, "08:03")).await?;
        assert_eq!(app.holds(&show).await?.len(), 1);
        buyer.finish_payment(&payment, "succeed").await?;
        app.settle().await?;

        let all =
            Ledger { captured: booking.amount, refunded: booking.amount, ..Ledger::default() };
        assert_eq!(app.database.ledger([&payment]).await?, all);
        assert!(!buyer.booking(&booking.id).await?.is_confirmed());
        assert_eq!(app.holds(&show).await?, []);
        Ok(())
    })
}

#[test]
fn a_trip_that_was_opened_over_http_holds_no_seat_after_its_arrival() -> Result<()> {
    run(async |app| {
        let (_, show) = morning_trip(app).await?;
        app.advance_to(at(1, "10:30")).await?;
        let hold = app.gateway.post(&show.inventory("/holds"), json!({"seats": ["1A"]})).await?;
        assert_eq!(hold.code(), "SALE_CLOSED");
        Ok(())
    })
}
