//! Disputes that change in ways that the sandbox cannot simulate.

use anyhow::Result;
use serde_json::{Value, json};

use super::site;
use super::world::text;
use crate::app::clock::at;
use crate::app::org::{FARE, Org};

#[test]
fn a_dispute_has_an_open_issue_each_time_that_it_opens() -> Result<()> {
    site::run(async |site| {
        let app = site.app;
        let org = Org::create(app).await?;
        let show = org.show(app, at(2, "08:00")).await?;
        let buyer = app.buyer().await?;
        let order = buyer.reserve(show.seats(&["1A", "1B"])).await?.id;
        site.pay(&buyer, &order).await?;
        let order = buyer.http.get(&format!("orders/{order}")).await?.ok()?;
        let intent = text(&order["payments"][0]["transaction_id"]);
        let issues_in = async |state: &str| {
            let dispute = json!([{"id": "a", "amount": FARE, "state": state,
                "reason": "fraudulent", "created_at": at(0, "06:00").to_string()}]);
            site.provider.set(intent, "disputes", dispute)?;
            app.edge.operator().await?.reconcile().await?;
            app.settle().await?;
            org.staff.get("operator/payment-issues").await?.parse::<Vec<Value>>()
        };
        for _ in 0..2 {
            for (state, expected) in [
                ("open", &["dispute"][..]),
                ("won", &[]),
                ("open", &["dispute"]),
                ("lost", &["partial_chargeback"]),
            ] {
                let issues = issues_in(state).await?;
                assert_eq!(Vec::from_iter(issues.iter().map(|it| text(&it["kind"]))), expected);
            }
        }

        // A dismissal lasts until the dispute opens again.
        let open = issues_in("open").await?;
        let path = format!("operator/payment-issues/{}/resolve", text(&open[0]["id"]));
        org.staff.post(&path, json!({"resolution": "dismiss"})).await?.ok()?;
        for (state, count) in [("open", 0), ("won", 0), ("open", 1)] {
            assert_eq!(issues_in(state).await?.len(), count, "{state}");
        }
        Ok(())
    })
}
