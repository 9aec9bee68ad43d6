//! A gateway changes a booking that the shop has sold.

use anyhow::Result;
use serde_json::json;

use super::{Purchase, morning_trip};
use crate::app::org::FARE;
use crate::app::run;

#[test]
fn a_cancelled_seat_voids_and_refunds_only_its_ticket() -> Result<()> {
    run(async |app| {
        let (org, show) = morning_trip(app).await?;
        org.halve_child_fares().await?;
        let mut request = show.seats(&["1A", "1B"]);
        request["passengers"] = json!(["adult", "child"]);
        let first = Purchase::new(app, request).await?;
        app.gateway
            .post(&show.hold(&first.booking.id, "cancel"), json!({"seats": ["1B"]}))
            .await?
            .ok()?;
        let second = Purchase::new(app, show.seats(&["1B"])).await?;

        assert_eq!(first.scan(&org, &show).await?, ["OK", "TICKET_CANCELLED"]);
        assert_eq!(second.scan(&org, &show).await?, ["OK"]);
        let left = first.current().await?;
        assert_eq!(left.seats, ["1A"]);
        assert_eq!((left.amount, first.refunded().await?), (FARE, FARE / 2));
        assert!(first.new_mail()?.contains("1B"));
        Ok(())
    })
}

#[test]
fn a_swapped_seat_is_reissued_under_the_same_ticket() -> Result<()> {
    run(async |app| {
        let (org, show) = morning_trip(app).await?;
        let sold = Purchase::new(app, show.seats(&["1A", "1B"])).await?;
        let swap = json!({"give": ["1A"], "take": ["3A"]});
        app.gateway.post(&show.hold(&sold.booking.id, "swap"), swap).await?.ok()?;
        app.settle().await?;

        let admitted = org.scan(&show, &sold.tickets[0].code).await?.ok()?;
        assert_eq!(admitted["ticket"]["seat"], "3A");
        assert_eq!(admitted["outdated"], true);
        let reissued = sold.buyer.tickets(&sold.booking.id).await?;
        assert_eq!(reissued[0].id, sold.tickets[0].id);
        assert_eq!(org.scan(&show, &reissued[0].code).await?.code(), "TICKET_USED");
        assert_eq!(reissued[1].code, sold.tickets[1].code);
        assert_eq!(sold.refunded().await?, 0);
        assert!(sold.new_mail()?.contains("3A"));
        Ok(())
    })
}

#[test]
fn resold_standing_places_admit_no_more_than_the_capacity() -> Result<()> {
    run(async |app| {
        let (org, show) = morning_trip(app).await?;
        let standing =
            |quantity| json!({"show_id": show.id, "zone": "Floor", "quantity": quantity});
        let first = Purchase::new(app, standing(3)).await?;
        app.gateway
            .header("idempotency-key", "two places")
            .post(&show.hold(&first.booking.id, "cancel"), json!({"quantity": 2}))
            .await?
            .ok()?;
        let second = Purchase::new(app, standing(2)).await?;

        assert_eq!(first.scan(&org, &show).await?, ["OK", "TICKET_CANCELLED", "TICKET_CANCELLED"]);
        assert_eq!(second.scan(&org, &show).await?, ["OK", "OK"]);
        assert_eq!(first.refunded().await?, 2 * FARE);
        assert!(first.new_mail()?.contains(&first.booking.id));
        Ok(())
    })
}

#[test]
fn a_transfer_voids_the_ticket_and_the_former_buyer_cannot_free_the_seat() -> Result<()> {
    run(async |app| {
        let (org, show) = morning_trip(app).await?;
        let sold = Purchase::new(app, show.seats(&["1A"])).await?;
        let id = &sold.booking.id;
        app.gateway.post(&show.hold(id, "transfer"), json!({"buyer_id": "ann"})).await?.ok()?;
        // Check-in must not depend on the feed follower.
        assert_eq!(sold.scan(&org, &show).await?, ["TICKET_CANCELLED"]);
        sold.buyer.cancel(id).await?;
        app.settle().await?;

        let owners = Vec::from_iter(app.holds(&show).await?.into_iter().map(|hold| hold.buyer_id));
        assert_eq!(owners, ["ann"]);
        assert_eq!(sold.refunded().await?, 0);
        assert!(sold.new_mail()?.contains(id));
        Ok(())
    })
}
