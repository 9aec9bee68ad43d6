//! Passengers are moved to a zone whose fare is missing. That fare never counts as 0.

use anyhow::{Result, bail};
use serde_json::{Value, json};

use super::{Coach, stops, vehicle};
use crate::app::clock::at;
use crate::app::org::Show;
use crate::app::run;

/// A row of two seats for each zone.
fn van(names: &[&str]) -> Value {
    let zones = Vec::from_iter(names.iter().map(|name| json!({"name": name})));
    let row =
        |(name, row): (&&str, u8)| json!({"from": row, "to": row, "pattern": "AB", "zone": name});
    let rows = Vec::from_iter(names.iter().zip(1..).map(row));
    json!({"name": "Van", "zones": zones, "rows": rows})
}

fn refund(amount: Option<i64>, zones_without_fare: &[&str]) -> Value {
    json!({"amount": amount, "currency": "EUR", "zones_without_fare": zones_without_fare})
}

/// The refunds that a preview lists under `rows`.
fn refunds(rows: &Value) -> Vec<Value> {
    rows.as_array().into_iter().flatten().filter_map(|row| row.get("refund").cloned()).collect()
}

fn prices(lounge: Option<u32>) -> Value {
    let amount = lounge.unwrap_or(0);
    let lounge = json!({"zone": "Lounge", "amount": amount, "for_sale": lounge.is_some()});
    json!([{"zone": "Economy", "amount": 2000}, lounge])
}

impl Coach<'_> {
    /// Renames Standard to Economy, and moves First to Lounge.
    async fn lounge_swap(&self, lounge: Option<u32>) -> Result<Value> {
        Ok(json!({
            "bus_id": self.bus(van(&["Lounge", "Economy"])).await?,
            "zone_mapping": {"Standard": "Economy"},
            "other_zones": [{"zone": "First", "to": "Lounge"}],
            "prices": prices(lounge),
            "force": true,
        }))
    }

    async fn price_lounge(&self, amount: u32) -> Result<()> {
        let edit = json!({"prices": prices(Some(amount))});
        self.org.staff.put(&self.show.console(""), edit).await?.ok()?;
        self.app.settle().await
    }
}

#[test]
fn a_move_counts_once_its_zone_has_a_price() -> Result<()> {
    run(async |app| {
        let coach = Coach::open(app, vehicle(2, 1, 0)).await?;
        let first = coach.sell(&["1A"]).await?;
        let standard = coach.sell(&["3A"]).await?;
        let priced = coach.staff("/vehicle/preview", coach.lounge_swap(Some(3000)).await?).await?;
        assert_eq!(refunds(&priced["moves"]), [refund(Some(500), &[])]);
        let swap = coach.lounge_swap(None).await?;
        let plan = coach.staff("/vehicle/preview", swap.clone()).await?;
        assert_eq!(refunds(&plan["moves"]), [refund(None, &["Lounge"])]);
        assert_eq!(plan["renamed_zones"], json!({"Standard": "Economy"}));

        coach.staff("/vehicle", swap).await?;
        assert_eq!(first.disruption().await?.refund_due, 0);
        let mail = first.new_mail()?;
        assert!(mail.contains("not known yet") && !mail.contains("we refund"), "{mail}");
        let mail = standard.new_mail()?;
        assert!(mail.contains("Subject: New vehicle") && !mail.contains("Class:"), "{mail}");

        // The first price also counts for the leg that is past. A second one does not count.
        app.advance_to(at(1, "09:30")).await?;
        coach.price_lounge(3000).await?;
        assert_eq!(first.disruption().await?.refund_due, 500);
        coach.price_lounge(1000).await?;
        let early = coach.staff("/progress/preview", json!({"departed_stops": 4})).await?;
        assert_eq!(early, json!({"rides_over": 2, "refund": 500}));
        coach.arrive().await?;
        assert_eq!((first.refunded().await?, standard.refunded().await?), (500, 0));
        assert!(coach.org.issues().await?.is_empty());
        Ok(())
    })
}

#[test]
fn staff_decide_if_the_zone_has_no_price_by_the_end_of_the_ride() -> Result<()> {
    run(async |app| {
        let coach = Coach::open(app, vehicle(2, 1, 0)).await?;
        let first = coach.sell(&["1A"]).await?;
        coach.staff("/vehicle", coach.lounge_swap(None).await?).await?;
        coach.arrive().await?;
        // It would refund the move a second time if staff do so too.
        coach.price_lounge(3000).await?;
        assert_eq!(first.refunded().await?, 0);
        let issues = coach.org.issues().await?;
        let [issue] = &issues[..] else { bail!("expected one issue in {issues:?}") };
        assert_eq!(json!([issue["kind"], issue["amount"]]), json!(["undecided_refund", 3500]));
        Ok(())
    })
}

#[test]
fn a_swap_that_the_shop_follows_before_its_prices_sends_one_message() -> Result<()> {
    run(async |app| {
        let coach = Coach::open(app, vehicle(2, 1, 0)).await?;
        let first = coach.sell(&["1A"]).await?;
        let update = json!({
            "layout": van(&["Lounge", "Economy"]),
            "zone_mapping": {"Standard": "Economy"},
            "other_zones": [{"sold": "First", "allowed": "Lounge"}],
        });
        coach.outside("/update", update).await?;
        coach.price_lounge(3000).await?;
        let mail = first.new_mail()?;
        assert_eq!(mail.matches("Subject: New ").count(), 1, "{mail}");
        assert!(mail.contains("Class: Lounge (was First)"), "{mail}");
        assert_eq!(first.disruption().await?.refund_due, 500);
        Ok(())
    })
}

#[test]
fn a_merge_into_a_new_zone_renames_only_the_cheapest() -> Result<()> {
    run(async |app| {
        let coach = Coach::open(app, vehicle(3, 1, 0)).await?;
        let kept = coach.sell(&["1A"]).await?;
        let moved = coach.sell(&["3A"]).await?;
        let standard = coach.sell(&["4A"]).await?;
        let mut layout = van(&["Economy"]);
        layout["rows"][0]["to"] = json!(2);
        let swap = json!({
            "bus_id": coach.bus(layout).await?,
            "zone_mapping": {"First": "Economy", "Standard": "Economy"},
            "prices": [{"amount": 1800}],
        });
        let plan = coach.staff("/vehicle/preview", swap.clone()).await?;
        // The plan lists no booking that keeps its seats.
        assert_eq!(refunds(&plan["moves"]), [refund(Some(1700), &[])]);
        assert_eq!(plan["renamed_zones"], json!({"Standard": "Economy"}));
        coach.staff("/vehicle", swap).await?;
        assert!(kept.new_mail()?.contains("in Economy instead of First"));
        coach.arrive().await?;
        assert_eq!((kept.refunded().await?, moved.refunded().await?), (1700, 1700));
        assert_eq!(standard.refunded().await?, 0);
        Ok(())
    })
}

#[test]
fn staff_decide_on_a_rebooking_to_a_trip_without_the_booked_zone() -> Result<()> {
    run(async |app| {
        let coach = Coach::open(app, vehicle(1, 1, 0)).await?;
        let first = coach.sell(&["1A"]).await?;
        let trip_id = coach.org.trip_id(app);
        let stops = stops(&["Ash", "Dale"]);
        let trip = json!({"trip_id": trip_id, "layout": van(&["Standard"]), "stops": stops});
        app.gateway.post("trips", trip).await?.ok()?;
        let offer = json!({"trip_id": trip_id, "currency": "EUR", "prices": [{"amount": 1250}]});
        let relief: Show = app.admin.post("shows", offer).await?.parse()?;
        let rebooking = json!({"to": [relief.id], "all": true});
        let plan = coach.staff("/rebook/preview", rebooking.clone()).await?;
        assert_eq!(refunds(&plan["bookings"]), [refund(None, &["First"])]);

        coach.staff("/rebook", rebooking).await?;
        let mail = first.new_mail()?;
        assert!(mail.contains("Standard instead of First") && mail.contains("not known"), "{mail}");
        coach.arrive().await?;
        assert_eq!(first.refunded().await?, 0);
        let issues = coach.org.issues().await?;
        let [issue] = &issues[..] else { bail!("expected one issue in {issues:?}") };
        assert_eq!(json!([issue["kind"], issue["amount"]]), json!(["undecided_refund", 3500]));
        Ok(())
    })
}
