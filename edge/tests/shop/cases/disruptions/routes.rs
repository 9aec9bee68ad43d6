//! A diversion or a closed line shortens rides.

use anyhow::Result;
use serde_json::{Value, json};

use super::{Coach, stops, vehicle};
use crate::app::clock::at;
use crate::app::run;

impl Coach<'_> {
    async fn edit(&self, body: Value) -> Result<()> {
        self.org.staff.put(&self.show.console(""), body).await?.ok()?;
        self.app.settle().await
    }
}

#[test]
fn a_diversion_shortens_rides_at_either_end() -> Result<()> {
    run(async |app| {
        let coach = Coach::open(app, vehicle(0, 2, 0)).await?;
        coach.forbid_refunds().await?;
        let through = coach.sell(&["1A"]).await?;
        let to_birch = coach.sell_between(&["1B"], 0, 1).await?;
        let from_birch = coach.sell_between(&["1B"], 1, 3).await?;
        let leaving = coach.sell_between(&["2A"], 1, 3).await?;
        coach.edit(json!({"stops": stops(&["Ash", "Cedar", "Dale"]), "force": true})).await?;
        coach.check(&[&through, &to_birch, &from_birch, &leaving]).await?;
        assert_eq!(from_birch.current().await?.origin, "Cedar");
        assert!(from_birch.new_mail()?.contains("Your ride starts at Cedar instead of Birch"));
        assert!(!to_birch.disruption().await?.served);
        leaving.buyer.cancel(&leaving.booking.id).await?.ok()?;

        coach.arrive().await?;
        let mut refunds = Vec::new();
        for sold in [&through, &to_birch, &from_birch, &leaving] {
            refunds.push(sold.refunded().await?);
        }
        assert_eq!(refunds, [0, 2000, 1000, 2000]);
        Ok(())
    })
}

#[test]
fn a_line_that_reopens_gives_the_rides_back() -> Result<()> {
    run(async |app| {
        let coach = Coach::open(app, vehicle(0, 1, 0)).await?;
        let aboard = coach.sell(&["1A"]).await?;
        let waiting = coach.sell_between(&["1B"], 2, 3).await?;
        app.advance_to(at(1, "08:10")).await?;
        coach.staff("/end", json!({"last_stop": 1, "force": true})).await?;
        assert_eq!(aboard.current().await?.refund_due(), 1333);

        let open = |stop| json!({"stop": stop, "no_boarding": false, "no_alighting": false});
        coach.edit(json!({"stop_patches": [open("Birch"), open("Cedar"), open("Dale")]})).await?;
        coach.check(&[&aboard, &waiting]).await?;
        assert_eq!(aboard.current().await?, aboard.booking);
        assert!(aboard.new_mail()?.contains("takes you to Dale after all"));
        assert!(waiting.new_mail()?.contains("Subject: You have a seat again"));
        let mut request = coach.show.seats(&["1A"]);
        request["from_stop"] = json!(1);
        request["to_stop"] = json!(3);
        assert_eq!(aboard.buyer.http.post("bookings/reserve", request).await?.status, 409);
        coach.arrive().await?;
        assert_eq!((aboard.refunded().await?, waiting.refunded().await?), (0, 0));
        Ok(())
    })
}

#[test]
fn a_ride_that_was_shortened_before_the_upgrade_moves_no_money() -> Result<()> {
    run(async |app| {
        let coach = Coach::open(app, vehicle(0, 2, 0)).await?;
        coach.forbid_refunds().await?;
        let sold = coach.sell(&["1A"]).await?;
        coach.staff("/end", json!({"last_stop": 2})).await?;
        app.database.drop_from_ride(&sold.booking.id, "disruption").await?;
        coach.swap(vehicle(0, 1, 0)).await?;
        let booking = sold.current().await?;
        assert_eq!((booking.booked_to_stop.as_deref(), booking.disruption), (Some("Dale"), None));
        assert_eq!(sold.buyer.cancel(&booking.id).await?.code(), "FORBIDDEN");

        // Staff decide on such a ride, also if it gets shorter still.
        coach.staff("/end", json!({"last_stop": 1})).await?;
        coach.arrive().await?;
        let issues: Vec<Value> = coach.org.staff.get("operator/payment-issues").await?.parse()?;
        let issues = Vec::from_iter(issues.iter().map(|it| json!([it["kind"], it["amount"]])));
        assert_eq!((issues, sold.refunded().await?), (vec![json!(["shortened_ride", 2000])], 0));
        Ok(())
    })
}

#[test]
fn a_ride_that_ends_early_refunds_only_the_legs_that_were_not_run() -> Result<()> {
    run(async |app| {
        let coach = Coach::open(app, vehicle(0, 1, 0)).await?;
        let seated = coach.sell(&["1A"]).await?;
        let standing = coach.sell(&["1B"]).await?;
        coach.break_seats(&["1B"], 0, 3).await?;
        for sold in [&seated, &standing] {
            assert_eq!(sold.scan(&coach.org, &coach.show).await?, ["OK"]);
        }
        app.advance_to(at(1, "08:10")).await?;
        coach.staff("/end", json!({"last_stop": 1, "force": true})).await?;
        coach.arrive().await?;

        assert_eq!((seated.refunded().await?, standing.refunded().await?), (1333, 1333));
        let issues = coach.org.issues().await?;
        let issues = Vec::from_iter(issues.iter().map(|it| json!([it["kind"], it["amount"]])));
        assert_eq!(issues, [json!(["undecided_refund", 667])]);
        Ok(())
    })
}

#[test]
fn staff_decide_on_a_shortened_ride_without_times() -> Result<()> {
    run(async |app| {
        let coach = Coach::open(app, vehicle(0, 1, 0)).await?;
        let untimed = json!(["Ash", "Birch", "Cedar", "Dale"].map(|name| json!({"name": name})));
        coach.outside("/update", json!({"stops": untimed})).await?;
        coach.sell(&["1A"]).await?;
        coach.staff("/end", json!({"last_stop": 1})).await?;
        assert_eq!(coach.org.issues().await?[0]["kind"], "shortened_ride");
        Ok(())
    })
}
