//! Passengers travel in another zone than they have booked.

use anyhow::Result;
use client_sdk::{UpdateTrip, pb};
use serde_json::{Value, json};

use super::{Coach, vehicle};
use crate::app::clock::{at, date};
use crate::app::{run, until};

impl Coach<'_> {
    async fn swap_without_first(&self, layout: Value) -> Result<()> {
        let bus = self.bus(layout).await?;
        let swap = json!({"bus_id": bus, "zone_mapping": {"First": "Standard"}});
        self.staff("/vehicle", swap).await.map(drop)
    }
}

#[test]
fn a_downgrade_is_named_and_its_difference_is_refunded_once_after_the_ride() -> Result<()> {
    run(async |app| {
        let coach = Coach::open(app, vehicle(1, 1, 0)).await?;
        let first = coach.sell(&["1A"]).await?;
        let standard = coach.sell(&["2A"]).await?;
        coach.swap_without_first(vehicle(0, 2, 0)).await?;
        let mail = first.new_mail()?;
        assert!(mail.contains("Class: Standard (was First)"), "{mail}");
        assert!(mail.contains("we refund 15.00 EUR once the ride is over"), "{mail}");
        assert_eq!(standard.current().await?.disruption, None);

        // Later prices do not count.
        let prices = json!({"prices": [{"zone": "Standard", "amount": 500}]});
        coach.org.staff.put(&coach.show.console(""), prices).await?.ok()?;
        coach.staff("/delay", json!({"minutes": 1})).await?;
        app.advance_to(at(1, "10:55")).await?;
        assert_eq!(first.refunded().await?, 0);
        coach.arrive().await?;
        coach.staff("/progress", json!({"departed_stops": 3})).await?;
        coach.staff("/progress", json!({"departed_stops": 4})).await?;
        assert_eq!(first.refunds().await?, [json!(["compensation", 1500])]);
        assert_eq!((first.refunded().await?, first.current().await?.amount), (1500, 2000));
        assert!(first.new_mail()?.contains("We refunded 15.00 EUR"));

        let path = format!("operator/reports/sales?from={}&to={}", date(0), date(1));
        let read = async || coach.org.staff.get(&path).await?.ok();
        let report = until("the sales report", read, |it| it["up_to_date"] == true).await?;
        let total = &report["currencies"][0]["total"];
        assert_eq!(
            json!([total["revenue"], total["cancelled_sales"], total["cancelled_tickets"]]),
            json!([4000, 1500, 0])
        );
        Ok(())
    })
}

#[test]
fn a_plan_is_refused_once_other_prices_would_change_its_refund() -> Result<()> {
    run(async |app| {
        let coach = Coach::open(app, vehicle(1, 1, 0)).await?;
        let sold = coach.sell(&["1A"]).await?;
        let zones = json!([{"zone": "First", "to": "Standard"}]);
        let bus = coach.bus(vehicle(0, 2, 0)).await?;
        let swap = |amount: u32| {
            let prices = json!([{"amount": amount}]);
            json!({"bus_id": bus, "other_zones": zones, "prices": prices})
        };
        let reseat = json!({"block": {"seats": ["1A", "1B"]}, "other_zones": zones});
        let preview =
            async |route: &str, body: Value| coach.staff(&format!("{route}/preview"), body).await;
        let apply = async |route: &str, mut body: Value, plan: &Value| {
            body["force"] = json!(true);
            body["plan_id"] = plan["plan_id"].clone();
            coach.org.staff.post(&coach.show.console(route), body).await
        };
        let swap_plan = preview("/vehicle", swap(3000)).await?;
        let reseat_plan = preview("/reseat", reseat.clone()).await?;
        assert_eq!(swap_plan["moves"][0]["refund"]["amount"], 500);
        assert_eq!(apply("/vehicle", swap(500), &swap_plan).await?.code(), "VERSION_MISMATCH");

        let prices = json!({"prices": [{"amount": 2000}, {"zone": "First", "amount": 7000}]});
        coach.org.staff.put(&coach.show.console(""), prices).await?.ok()?;
        assert_eq!(apply("/vehicle", swap(3000), &swap_plan).await?.code(), "VERSION_MISMATCH");
        assert_eq!(
            apply("/reseat", reseat.clone(), &reseat_plan).await?.code(),
            "VERSION_MISMATCH"
        );

        let plan = preview("/reseat", reseat.clone()).await?;
        apply("/reseat", reseat, &plan).await?.ok()?;
        app.settle().await?;
        let plan = preview("/vehicle", swap(3000)).await?;
        apply("/vehicle", swap(3000), &plan).await?.ok()?;
        coach.arrive().await?;
        // Standard cost two sevenths of First when the passenger was moved.
        assert_eq!(sold.refunded().await?, 2500);
        Ok(())
    })
}

#[test]
fn a_downgrade_under_way_is_refunded_for_the_remaining_legs() -> Result<()> {
    run(async |app| {
        let coach = Coach::open(app, vehicle(1, 1, 0)).await?;
        let arrived = coach.sell_between(&["1A"], 0, 1).await?;
        let aboard = coach.sell(&["1B"]).await?;
        app.advance_to(at(1, "09:30")).await?;
        coach.swap_without_first(vehicle(0, 2, 0)).await?;
        coach.arrive().await?;
        assert_eq!((arrived.refunded().await?, aboard.refunded().await?), (0, 1000));
        Ok(())
    })
}

#[test]
fn a_downgrade_counts_from_the_move_although_the_shop_learns_of_it_later() -> Result<()> {
    run(async |app| {
        let coach = Coach::open(app, vehicle(1, 1, 0)).await?;
        let sold = coach.sell(&["1A"]).await?;
        app.edge.stop().await?;
        let update = pb::TripUpdate::default()
            .with_block(pb::NewBlock::of_seats(["1A", "1B"]))
            .with_other_zone("First", "Standard");
        let update = UpdateTrip::new(&coach.show.trip_id.parse()?, update).displace(true);
        app.cluster.update_trip(update).await?;
        // The first of three legs is past by then.
        app.start_edge_at(at(1, "09:30")).await?;
        coach.arrive().await?;
        assert_eq!(sold.refunded().await?, 1500);
        Ok(())
    })
}

#[test]
fn so_does_a_downgrade_to_standing_room_or_to_a_seat_of_the_same_name() -> Result<()> {
    run(async |app| {
        let to_standing = pb::TripUpdate::default()
            .with_block(pb::NewBlock::of_seats(["1A", "1B"]))
            .with_other_zone("First", "Standing");
        let swap = |name: &str, general_admission_capacity, seat: Option<&str>| {
            let zone = pb::Zone { name: name.into(), general_admission_capacity };
            let place = |seat: &str| pb::Place { seat: seat.into(), ..Default::default() };
            let row = |seat| pb::Row { places: vec![place(seat)], ..Default::default() };
            let rows = Vec::from_iter(seat.map(row));
            let layout =
                pb::Layout { name: "Van".into(), zones: vec![zone], rows, ..Default::default() };
            pb::TripUpdate { layout: Some(layout), ..Default::default() }
                .with_other_zone("First", name)
        };
        let updates = [
            (to_standing, 2300),
            (swap("Standard", None, Some("1A")), 1500),
            (swap("Standing", Some(2), None), 2300),
        ];
        let mut cases = Vec::new();
        for (update, refund) in updates {
            let coach = Coach::open(app, vehicle(1, 1, 2)).await?;
            let update = UpdateTrip::new(&coach.show.trip_id.parse()?, update).displace(true);
            cases.push((coach.sell(&["1A"]).await?, update, refund));
        }
        app.edge.stop().await?;
        for (_, update, _) in &cases {
            app.cluster.update_trip(update.clone()).await?;
        }
        app.start_edge_at(at(1, "09:30")).await?;
        app.advance_to(at(1, "11:05")).await?;
        for (sold, _, refund) in cases {
            assert_eq!(sold.refunded().await?, refund, "{:?}", sold.current().await?.seats);
        }
        Ok(())
    })
}

#[test]
fn a_downgrade_on_a_later_leg_is_named_too() -> Result<()> {
    run(async |app| {
        let coach = Coach::open(app, vehicle(1, 1, 0)).await?;
        let sold = coach.sell(&["1A"]).await?;
        let block = json!({"seats": ["1A", "1B"], "from_stop": 1, "to_stop": 3});
        let body = json!({"block": block, "other_zones": [{"to": "Standard"}], "force": true});
        coach.staff("/reseat", body).await?;
        coach.check(&[&sold]).await?;
        let mail = sold.new_mail()?;
        assert!(mail.contains("part of the way in Standard instead of First"), "{mail}");
        coach.arrive().await?;
        assert_eq!(sold.refunded().await?, 1000);
        Ok(())
    })
}

#[test]
fn staff_seat_displaced_passengers_in_other_zones() -> Result<()> {
    run(async |app| {
        let coach = Coach::open(app, vehicle(2, 1, 2)).await?;
        let kept = coach.sell(&["1A", "1B"]).await?;
        let moved = coach.sell(&["2A", "2B"]).await?;
        let standard = coach.sell(&["3A"]).await?;
        coach.swap(vehicle(1, 1, 2)).await?;
        assert_eq!(coach.displaced_passengers().await?.len(), 2);

        let zones = json!([{"zone": "First", "to": "Standard"}, {"to": "Standing"}]);
        let body = json!({"other_zones": zones});
        assert_eq!(coach.staff("/reseat/preview", body.clone()).await?["seated"], 1);
        assert_eq!(coach.staff("/reseat", body).await?["displaced"], 0);
        coach.check(&[&kept, &moved, &standard]).await?;
        let disruption = moved.disruption().await?;
        assert_eq!((disruption.displaced, disruption.booked_zones), (false, vec!["First".into()]));
        let mail = moved.new_mail()?;
        assert!(
            mail.contains("Subject: You have a seat again") && mail.contains("(was First)"),
            "{mail}"
        );
        assert_eq!(moved.scan(&coach.org, &coach.show).await?, ["OK", "OK"]);

        // One has the last seat in Standard, and the other stands.
        coach.arrive().await?;
        assert_eq!(moved.refunded().await?, 1500 + 2300);
        assert_eq!((kept.refunded().await?, standard.refunded().await?), (0, 0));
        Ok(())
    })
}

#[test]
fn an_upgrade_is_free_and_its_end_is_no_downgrade() -> Result<()> {
    run(async |app| {
        let coach = Coach::open(app, vehicle(1, 1, 0)).await?;
        coach.forbid_refunds().await?;
        let sold = coach.sell(&["2A", "2B"]).await?;
        let body = json!({"block": {"seats": ["2A", "2B"]}, "other_zones": [{"to": "First"}]});
        let plan = coach.staff("/reseat/preview", body.clone()).await?;
        assert_eq!(plan["moves"][0]["other_zones"], json!(["First"]));
        let mut body = body;
        body["force"] = json!(true);
        coach.staff("/reseat", body).await?;
        assert!(sold.new_mail()?.contains("Class: First (was Standard)"));
        assert_eq!(sold.buyer.cancel(&sold.booking.id).await?.code(), "FORBIDDEN");

        coach.swap_without_first(vehicle(0, 3, 0)).await?;
        coach.check(&[&sold]).await?;
        coach.arrive().await?;
        assert_eq!((sold.current().await?.disruption, sold.refunded().await?), (None, 0));
        Ok(())
    })
}

#[test]
fn in_a_party_of_two_zones_the_ticket_whose_zone_is_full_waits() -> Result<()> {
    run(async |app| {
        let coach = Coach::open(app, vehicle(1, 1, 0)).await?;
        let party = coach.sell(&["1A", "2A"]).await?;
        coach.break_seats(&["1A", "1B"], 0, 3).await?;
        coach.check(&[&party]).await?;
        let seats = party.buyer.tickets(&party.booking.id).await?.into_iter().map(|it| it.seat);
        assert_eq!(Vec::from_iter(seats), [None, Some("2A".into())]);
        coach.arrive().await?;
        assert_eq!(party.refunds().await?, [json!(["compensation", 3500])]);
        Ok(())
    })
}
