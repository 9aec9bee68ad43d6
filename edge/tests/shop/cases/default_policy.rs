//! An organisation's default refund policy.

use anyhow::Result;
use serde_json::{Value, json};

use super::{Purchase, morning_trip};
use crate::app::clock::at;
use crate::app::org::{Org, Show, layout, prices};
use crate::app::run;

const DEFAULT: &str = "operator/refund-policy";

/// Null for a full refund.
async fn fee(org: &Org, show: &Show) -> Result<Value> {
    Ok(org.staff.get(&format!("shows/{}", show.id)).await?.ok()?["refund_policy"]["fee"].clone())
}

async fn set_fee(org: &Org, path: &str, fee: i64) -> Result<()> {
    org.staff.put(path, json!({"fee": fee})).await?.ok().map(drop)
}

#[test]
fn single_trips_have_the_default_for_reservations_from_then_on() -> Result<()> {
    run(async |app| {
        let (org, show) = morning_trip(app).await?;
        let (_, foreign) = morning_trip(app).await?;
        let before = Purchase::new(app, show.seats(&["1A"])).await?;
        assert_eq!(org.staff.put(DEFAULT, json!({"fee_percent": 101})).await?.status, 400);
        org.staff.put(DEFAULT, json!({"refundable": false, "fee": 100})).await?.ok()?;
        assert_eq!(org.staff.get(DEFAULT).await?.ok()?["refundable"], false);
        let later = org.show(app, at(1, "11:00")).await?;
        assert_eq!(fee(&org, &later).await?, 100);
        assert!(fee(&org, &foreign).await?.is_null());

        let after = Purchase::new(app, show.seats(&["1B"])).await?;
        assert_eq!(after.buyer.cancel(&after.booking.id).await?.code(), "FORBIDDEN");
        before.buyer.cancel(&before.booking.id).await?.ok().map(drop)
    })
}

#[test]
fn an_event_can_refund_in_full_despite_the_default_and_follow_it_again() -> Result<()> {
    run(async |app| {
        let org = Org::create(app).await?;
        org.staff.post("catalog/events", json!({"slug": "play", "name": "Play"})).await?.ok()?;
        let own = "catalog/events/play/refund-policy";
        let add_show = async |time: &str| -> Result<Show> {
            let body = json!({"starts_at": at(1, time).to_string(), "layout": layout(1..=3, 3),
                "currency": "EUR", "prices": prices()});
            org.staff.post("catalog/events/play/shows", body).await?.parse()
        };
        set_fee(&org, DEFAULT, 100).await?;
        let first = add_show("12:00").await?;
        assert_eq!(fee(&org, &first).await?, 100);
        assert_eq!(org.staff.get(own).await?.ok()?["fee"], 100);

        set_fee(&org, own, 0).await?;
        let second = add_show("16:00").await?;
        set_fee(&org, DEFAULT, 200).await?;
        for show in [&first, &second] {
            assert!(fee(&org, show).await?.is_null());
        }

        assert_eq!(org.staff.delete(own).await?.ok()?["fee"], 200);
        assert_eq!(fee(&org, &first).await?, 200);
        set_fee(&org, DEFAULT, 0).await?;
        assert!(fee(&org, &second).await?.is_null());
        Ok(())
    })
}
