//! Staff change the time or place of something that is sold.

use anyhow::Result;
use serde_json::json;

use super::{Purchase, morning_trip};
use crate::app::clock::at;
use crate::app::org::{Org, Show, layout, prices};
use crate::app::{TestApp, run};

async fn concert(app: &TestApp) -> Result<(Org, Show)> {
    let org = Org::create(app).await?;
    let event = json!({"slug": "concert", "name": "Concert", "venue": "Town hall"});
    org.staff.post("catalog/events", event).await?.ok()?;
    let show = json!({
        "starts_at": at(1, "19:00").to_string(), "ends_at": at(1, "21:00").to_string(),
        "layout": layout(1..=3, 3), "currency": "EUR", "prices": prices(),
    });
    let show = org.staff.post("catalog/events/concert/shows", show).await?.parse()?;
    Ok((org, show))
}

#[test]
fn ticket_holders_are_told_of_a_new_venue() -> Result<()> {
    run(async |app| {
        let (org, show) = concert(app).await?;
        let sold = Purchase::new(app, show.seats(&["1A"])).await?;
        org.staff.put("catalog/events/concert", json!({"description": "Strings"})).await?.ok()?;
        app.settle().await?;
        assert_eq!(sold.new_mail()?, "");

        org.staff.put("catalog/events/concert", json!({"venue": "Harbour stage"})).await?.ok()?;
        app.settle().await?;
        assert!(sold.new_mail()?.contains("Harbour stage"));
        Ok(())
    })
}

#[test]
fn a_used_ticket_is_valid_again_after_a_postponement_but_not_after_a_delay() -> Result<()> {
    run(async |app| {
        let (org, show) = concert(app).await?;
        let returning = Purchase::new(app, show.seats(&["1A"])).await?;
        let cancelling = Purchase::new(app, show.seats(&["1B"])).await?;
        app.advance_to(at(1, "18:30")).await?;
        assert_eq!(returning.scan(&org, &show).await?, ["OK"]);
        assert_eq!(cancelling.scan(&org, &show).await?, ["OK"]);

        for (day, result) in [(1, "TICKET_USED"), (8, "OK")] {
            let [start, end] = ["20:00", "22:00"].map(|time| at(day, time).to_string());
            org.staff
                .put(&show.console(""), json!({"starts_at": start, "ends_at": end}))
                .await?
                .ok()?;
            app.settle().await?;
            assert_eq!(returning.scan(&org, &show).await?, [result]);
            assert_eq!(cancelling.buyer.cancel(&cancelling.booking.id).await?.code(), result);
        }
        app.settle().await?;
        assert_eq!(returning.scan(&org, &show).await?, ["TICKET_USED"]);
        assert_eq!(cancelling.refunded().await?, cancelling.booking.amount);
        Ok(())
    })
}

#[test]
fn a_delay_warns_only_the_buyer_whose_connection_breaks() -> Result<()> {
    run(async |app| {
        let (org, first) = morning_trip(app).await?;
        let journey = async |seat: &str, departure: &str| {
            let second = org.show(app, at(1, departure)).await?;
            let trips = [first.seats(&[seat]), second.seats(&[seat])];
            Purchase::through(app, "journeys", json!({"trips": trips})).await
        };
        let broken = journey("1A", "10:30").await?;
        let kept = journey("1B", "14:00").await?;
        org.staff.post(&first.console("/delay"), json!({"minutes": 60})).await?.ok()?;
        app.settle().await?;

        let warning = broken.new_mail()?;
        let notice = kept.new_mail()?;
        assert!(warning.contains("connection") && !warning.contains("stays valid"), "{warning}");
        assert!(notice.contains("stays valid") && !notice.contains("connection"), "{notice}");
        Ok(())
    })
}
