//! The reminder before departure.

use anyhow::Result;
use serde_json::json;

use super::Purchase;
use crate::app::clock::at;
use crate::app::org::Org;
use crate::app::{run, until};

#[test]
fn a_booking_is_reminded_once_and_again_after_a_postponement() -> Result<()> {
    run(async |app| {
        let show = Org::create(app).await?.show(app, at(2, "08:00")).await?;
        let early = Purchase::new(app, show.seats(&["1A"])).await?;
        let cancelled = Purchase::new(app, show.seats(&["1B"])).await?;
        cancelled.buyer.cancel(&cancelled.booking.id).await?.ok()?;
        app.advance_to(at(1, "07:30")).await?;
        let late = Purchase::new(app, show.seats(&["2A"])).await?;
        let counts = async || -> Result<Vec<usize>> {
            [&early, &cancelled, &late]
                .iter()
                .map(|it| Ok(app.reminders(&it.buyer)?.len()))
                .collect()
        };
        assert_eq!(counts().await?, [0, 0, 0]);

        app.advance_to(at(1, "08:01")).await?;
        until("the reminder", &counts, |counts| *counts == [1, 0, 0]).await?;

        let time = |text| at(5, text).to_string();
        let stops = json!([
            {"name": "Central", "departure": time("08:00")},
            {"name": "Riverside", "arrival": time("09:00"), "departure": time("09:00")},
            {"name": "Coast", "arrival": time("10:00")},
        ]);
        app.gateway.post(&show.inventory("/update"), json!({"stops": stops})).await?.ok()?;
        app.settle().await?;
        app.advance_to(at(4, "08:01")).await?;
        until("the next reminders", &counts, |counts| *counts == [2, 0, 1]).await?;
        let text = &app.reminders(&early.buyer)?[1];
        assert!(text.contains("6 Mar 2020, 08:00") && text.contains("Seats: 1A"), "{text}");
        Ok(())
    })
}
