//! A trip that is late, never comes, breaks down or ends early.

use anyhow::Result;
use client_sdk::ids::TripId;
use client_sdk::{CancelTrip, DeleteTrip};
use serde_json::{Value, json};

use super::{Purchase, morning_trip};
use crate::app::clock::{at, date};
use crate::app::org::{FARE, Org, Show, layout};
use crate::app::trip_backup::TripBackup;
use crate::app::{TestApp, run, until};

const LEG_FARE: i64 = 1250;

fn leg(show: &Show, seats: &[&str], from_stop: u8) -> Value {
    json!({"show_id": show.id, "seats": seats, "from_stop": from_stop, "to_stop": from_stop + 1})
}

/// The kind, amount and booking of each open issue.
async fn issues(org: &Org) -> Result<Vec<Value>> {
    let all: Vec<Value> = org.staff.get("operator/payment-issues").await?.parse()?;
    Ok(all.iter().map(|it| json!([it["kind"], it["amount"], it["bookings"][0]["id"]])).collect())
}

async fn stops(app: &TestApp, show: &Show) -> Result<Vec<Value>> {
    let mut trip = app.gateway.get(&show.inventory("/seats")).await?.ok()?;
    Ok(serde_json::from_value(trip["stops"].take())?)
}

/// Posts to the console's API, and waits for what follows.
async fn staff(app: &TestApp, org: &Org, path: String, body: Value) -> Result<Value> {
    let reply = org.staff.post(&path, body).await?.ok()?;
    app.settle().await.map(|()| reply)
}

#[test]
fn a_trip_that_never_came_is_refunded_once() -> Result<()> {
    run(async |app| {
        let (org, show) = morning_trip(app).await?;
        let sold = Purchase::new(app, show.seats(&["1A"])).await?;
        app.advance_to(at(1, "10:30")).await?;
        for _ in 0..2 {
            let body = json!({"reason": "The coach never came", "not_departed": true});
            let trip = staff(app, &org, show.console("/cancel"), body).await?;
            assert_eq!((&trip["unrefunded"], &trip["warning"]), (&Value::Null, &Value::Null));
            assert_eq!(sold.refunded().await?, FARE);
        }
        assert_eq!(sold.scan(&org, &show).await?, ["TICKET_CANCELLED"]);
        assert!(sold.new_mail()?.contains("The coach never came"));
        Ok(())
    })
}

#[test]
fn a_cancellation_after_the_arrival_must_say_whether_the_trip_ran() -> Result<()> {
    run(async |app| {
        let (org, show) = morning_trip(app).await?;
        let sold = Purchase::new(app, show.seats(&["1A"])).await?;
        app.advance_to(at(1, "10:30")).await?;
        for body in [json!({"reason": "Storm"}), json!({"ran": true, "not_departed": true})] {
            let refused = org.staff.post(&show.console("/cancel"), body).await?;
            assert_eq!(refused.error["details"]["field"], "ran");
        }
        let trip = org.staff.get(&show.console("")).await?.ok()?;
        assert_eq!((&trip["state"], &trip["cancel_reason"]), (&json!("departed"), &Value::Null));

        let trip = staff(app, &org, show.console("/cancel"), json!({"ran": true})).await?;
        assert_eq!((&trip["unrefunded"]["count"], sold.refunded().await?), (&json!(1), 0));
        Ok(())
    })
}

#[test]
fn changing_a_platform_keeps_a_delay() -> Result<()> {
    run(async |app| {
        let (org, show) = morning_trip(app).await?;
        let sold = Purchase::new(app, show.seats(&["1A"])).await?;
        let shown = async || -> Result<Value> {
            Ok(org.staff.get(&show.console("")).await?.ok()?["stops"].take())
        };
        let before = shown().await?;
        staff(app, &org, show.console("/delay"), json!({"minutes": 30})).await?;
        let after = shown().await?;
        let edited = |mut stops: Value, platform: &str| {
            stops[1]["platform"] = json!(platform);
            json!({"stops": stops})
        };
        let patch = json!({"stop_patches": [{"stop": "Riverside", "platform": "4"}]});
        for (edit, platform) in
            [(edited(before, "2"), "2"), (edited(after, "3"), "3"), (patch, "4")]
        {
            org.staff.put(&show.console(""), edit).await?.ok()?;
            app.settle().await?;
            let stop = stops(app, &show).await?.remove(1);
            assert_eq!(stop["platform"], platform);
            assert_ne!(stop["departure"], stop["expected_departure"]);
            assert_eq!(sold.current().await?.arrives_at, at(1, "10:30").as_millisecond());
        }
        assert_eq!(sold.new_mail()?.matches("Subject: ").count(), 1);
        Ok(())
    })
}

#[test]
fn a_cancellation_names_the_bookings_without_a_refund_and_can_be_corrected() -> Result<()> {
    run(async |app| {
        let (org, show) = morning_trip(app).await?;
        let arrived = Purchase::new(app, leg(&show, &["1A"], 0)).await?;
        let aboard = Purchase::new(app, show.seats(&["1B"])).await?;
        app.advance_to(at(1, "09:30")).await?;
        let body = json!({"reason": "Storm", "ran": true});
        let trip = staff(app, &org, show.console("/cancel"), body).await?;
        let listed = &trip["unrefunded"]["bookings"][0];
        assert_eq!(trip["unrefunded"]["count"], 1);
        assert_eq!(
            (&listed["id"], &listed["amount"]),
            (&json!(arrived.booking.id), &json!(LEG_FARE))
        );
        let reference = listed["order_reference"].as_str().unwrap_or("missing");
        let repeated = app.admin.post(&format!("shows/{}/cancel", show.id), json!({})).await?;
        for warning in [trip["warning"].to_string(), repeated.text("warning")?] {
            assert!(warning.contains(reference) && warning.contains("not_departed"), "{warning}");
        }
        assert_eq!((arrived.refunded().await?, aboard.refunded().await?), (0, FARE));

        let trip = staff(app, &org, show.console("/cancel"), json!({"not_departed": true})).await?;
        assert_eq!((&trip["unrefunded"], &trip["cancel_reason"]), (&Value::Null, &json!("Storm")));
        assert_eq!((arrived.refunded().await?, aboard.refunded().await?), (LEG_FARE, FARE));
        Ok(())
    })
}

#[test]
fn a_trip_that_never_came_is_refunded_although_it_is_gone_before_the_edge_runs() -> Result<()> {
    run(async |app| {
        let (_, show) = morning_trip(app).await?;
        let sold = Purchase::new(app, show.seats(&["1A"])).await?;
        app.advance_to(at(1, "10:30")).await?;
        app.edge.stop().await?;
        let trip: TripId = show.trip_id.parse()?;
        app.cluster.cancel_trip(CancelTrip::new(&trip).not_departed(true)).await?;
        app.cluster.delete_trip(DeleteTrip::new(&trip).archive(true)).await?;
        app.edge.start().await?;
        app.settle().await?;
        assert_eq!(sold.refunded().await?, FARE);
        Ok(())
    })
}

#[test]
fn a_restore_after_a_cancellation_refunds_nobody_again() -> Result<()> {
    run(async |app| {
        let (org, show) = morning_trip(app).await?;
        let sold = Purchase::new(app, show.seats(&["1A"])).await?;
        let backup = TripBackup::take(app, &show.trip_id).await?;
        app.advance_to(at(1, "10:30")).await?;
        staff(app, &org, show.console("/cancel"), json!({"not_departed": true})).await?;
        backup.delete_trip().await?;
        backup.restore().await?;
        app.settle().await?;
        staff(app, &org, show.console("/cancel"), json!({"not_departed": true})).await?;
        assert_eq!(sold.refunded().await?, FARE);
        assert_eq!(sold.scan(&org, &show).await?, ["TICKET_CANCELLED"]);
        Ok(())
    })
}

#[test]
fn a_delay_from_outside_the_shop_lets_no_passenger_on_board_cancel() -> Result<()> {
    run(async |app| {
        let (_, show) = morning_trip(app).await?;
        let aboard = Purchase::new(app, show.seats(&["1A"])).await?;
        app.advance_to(at(1, "08:10")).await?;
        let mut late = stops(app, &show).await?;
        late[0]["expected_departure"] = json!(at(1, "09:30").to_string());
        late[1]["expected_arrival"] = json!(at(1, "10:30").to_string());
        late[1]["expected_departure"] = json!(at(1, "10:30").to_string());
        late[2]["expected_arrival"] = json!(at(1, "11:30").to_string());
        let update = json!({"stops": late});
        let plan = app.gateway.post(&show.inventory("/update/preview"), update.clone()).await?;
        assert_eq!(plan.data["kept_departures"], 1);
        assert_eq!(plan.data["progress"]["last_stop_left"], 0);
        app.gateway.post(&show.inventory("/update"), update).await?.ok()?;
        app.settle().await?;

        assert_eq!(aboard.current().await?.arrives_at, at(1, "11:30").as_millisecond());
        let mail = aboard.new_mail()?;
        assert!(mail.contains("11:30") && !mail.contains("full refund"), "{mail}");
        assert_eq!(aboard.buyer.cancel(&aboard.booking.id).await?.code(), "FORBIDDEN");
        let late_sale = aboard.buyer.http.post("bookings/reserve", show.seats(&["2A"])).await?;
        assert_eq!(late_sale.code(), "SALE_CLOSED");
        Ok(())
    })
}

#[test]
fn a_late_departure_holds_back_the_rides_from_later_stops() -> Result<()> {
    run(async |app| {
        let (org, show) = morning_trip(app).await?;
        let first = Purchase::new(app, leg(&show, &["1A"], 0)).await?;
        let second = Purchase::new(app, leg(&show, &["1A"], 1)).await?;
        let mut late = stops(app, &show).await?;
        late[0]["expected_departure"] = json!(at(1, "11:00").to_string());
        app.gateway.post(&show.inventory("/update"), json!({"stops": late})).await?.ok()?;
        app.settle().await?;
        app.advance_to(at(1, "10:30")).await?;
        assert_eq!(second.buyer.cancel(&second.booking.id).await?.code(), "OK");
        let trip = staff(app, &org, show.console("/cancel"), json!({})).await?;
        assert_eq!((&trip["departed_stops"], first.refunded().await?), (&json!(0), LEG_FARE));
        Ok(())
    })
}

#[test]
fn a_delay_that_stays_in_the_past_reopens_nothing() -> Result<()> {
    run(async |app| {
        let (org, show) = morning_trip(app).await?;
        let aboard = Purchase::new(app, show.seats(&["1A"])).await?;
        app.advance_to(at(1, "08:20")).await?;
        for (minutes, departed_stops, cancel) in [(5, 1, "FORBIDDEN"), (30, 0, "OK")] {
            let delay = json!({"minutes": minutes, "not_departed": true});
            let trip = staff(app, &org, show.console("/delay"), delay).await?;
            assert_eq!(trip["departed_stops"], departed_stops);
            assert_eq!(aboard.buyer.cancel(&aboard.booking.id).await?.code(), cancel);
        }
        Ok(())
    })
}

#[test]
fn sales_and_returns_follow_a_correction_in_both_directions() -> Result<()> {
    run(async |app| {
        let (org, show) = morning_trip(app).await?;
        let sold = Purchase::new(app, show.seats(&["1A"])).await?;
        let path = show.console("/progress");
        let too_many = org.staff.post(&path, json!({"departed_stops": 4})).await?;
        assert_eq!(too_many.error["details"]["field"], "departed_stops");
        for (time, departed_stops, sale, cancel) in
            [("07:55", 1, "SALE_CLOSED", "FORBIDDEN"), ("08:10", 0, "OK", "OK")]
        {
            app.advance_to(at(1, time)).await?;
            let body = json!({"departed_stops": departed_stops});
            let trip = staff(app, &org, show.console("/progress"), body).await?;
            assert_eq!(trip["departed_stops"], departed_stops);
            assert_eq!(sold.new_mail()?, "");
            let reserved = sold.buyer.http.post("bookings/reserve", show.seats(&["2A"])).await?;
            assert_eq!(reserved.code(), sale);
            assert_eq!(sold.buyer.cancel(&sold.booking.id).await?.code(), cancel);
        }
        Ok(())
    })
}

#[test]
fn a_ride_is_not_over_while_the_trip_has_yet_to_reach_its_destination() -> Result<()> {
    run(async |app| {
        let (org, show) = morning_trip(app).await?;
        let stranded = Purchase::new(app, leg(&show, &["1A"], 0)).await?;
        app.advance_to(at(1, "10:30")).await?;
        staff(app, &org, show.console("/progress"), json!({"departed_stops": 1})).await?;
        assert_eq!(stranded.buyer.cancel(&stranded.booking.id).await?.code(), "FORBIDDEN");
        staff(app, &org, show.console("/cancel"), json!({})).await?;
        assert_eq!(stranded.refunded().await?, LEG_FARE);
        Ok(())
    })
}

#[test]
fn a_replacement_vehicle_leaves_finished_rides_as_they_were() -> Result<()> {
    run(async |app| {
        let (org, show) = morning_trip(app).await?;
        let arrived = Purchase::new(app, leg(&show, &["1A", "1B"], 0)).await?;
        let aboard = Purchase::new(app, show.seats(&["2A"])).await?;
        app.advance_to(at(1, "09:30")).await?;
        let swap = json!({"layout": layout(1..=1, 1)});
        let receipt = app.gateway.post(&show.inventory("/update"), swap).await?.ok()?;
        assert_eq!((&receipt["ended"], &receipt["rides_over"]), (&json!(0), &json!(1)));
        app.settle().await?;

        assert_eq!(arrived.current().await?, arrived.booking);
        assert_eq!((arrived.refunded().await?, arrived.new_mail()?), (0, String::new()));
        assert!(aboard.current().await?.seats[0].starts_with('1'));
        assert_eq!(
            (aboard.refunded().await?, aboard.scan(&org, &show).await?),
            (0, vec!["OK".into()])
        );
        let path = format!("operator/reports/load?from={0}&to={0}", date(1));
        let read = async || org.staff.get(&path).await?.ok();
        let report = until("the load report", read, |it| it["total"]["capacity"] == 6).await?;
        assert_eq!(report["total"]["sold"], 4, "{report}");
        Ok(())
    })
}

#[test]
fn a_ticket_of_a_finished_ride_without_a_place_can_be_returned() -> Result<()> {
    run(async |app| {
        let (org, show) = morning_trip(app).await?;
        let arrived = Purchase::new(app, leg(&show, &["3A", "3B"], 0)).await?;
        app.advance_to(at(1, "09:30")).await?;
        let swap = async |rows| -> Result<()> {
            let update = json!({"layout": layout(1..=rows, 1)});
            app.gateway.post(&show.inventory("/update"), update).await?.ok()?;
            app.settle().await
        };
        swap(1).await?;
        let path = format!("operator/bookings/{}/returns", arrived.booking.id);
        let body = json!({"tickets": [arrived.tickets[0].id], "override_policy": true});
        staff(app, &org, path, body).await?;
        assert_eq!(arrived.refunded().await?, LEG_FARE);

        // The ride is not over after all, and only its remaining ticket gets a seat.
        swap(3).await?;
        staff(app, &org, show.console("/progress"), json!({"departed_stops": 1})).await?;
        let trip = org.staff.get(&show.console("")).await?.ok()?;
        assert_eq!((&trip["tickets"], arrived.refunded().await?), (&json!(1), LEG_FARE));
        Ok(())
    })
}

#[test]
fn an_early_end_keeps_a_checked_in_ticket_tells_the_buyer_and_refunds_the_rest() -> Result<()> {
    run(async |app| {
        let (org, show) = morning_trip(app).await?;
        let scanned = Purchase::new(app, show.seats(&["1A"])).await?;
        let unscanned = Purchase::new(app, show.seats(&["1B"])).await?;
        let waiting = Purchase::new(app, leg(&show, &["2A"], 1)).await?;
        app.advance_to(at(1, "08:10")).await?;
        assert_eq!(scanned.scan(&org, &show).await?, ["OK"]);
        let path = show.console("/end");
        let end = json!({"last_stop": 1});
        let plan = org.staff.post(&format!("{path}/preview"), end.clone()).await?.ok()?;
        assert_eq!((&plan["shortened"], &plan["unfit_bookings"]), (&json!(2), &json!(1)));
        assert_eq!(org.staff.post(&path, end).await?.code(), "BOOKINGS_AFFECTED");
        staff(app, &org, path, json!({"last_stop": 1, "force": true, "plan_id": plan["plan_id"]}))
            .await?;

        assert!(waiting.current().await?.is_confirmed());
        assert!(waiting.new_mail()?.contains("no longer runs between Riverside and Coast"));
        for (sold, scan) in [(&scanned, "TICKET_USED"), (&unscanned, "OK")] {
            let booking = sold.current().await?;
            assert_eq!(booking.destination, "Riverside");
            assert_eq!(booking.booked_to_stop.as_deref(), Some("Coast"));
            assert_eq!((booking.seats, sold.refunded().await?), (sold.booking.seats.clone(), 0));
            assert_eq!(sold.scan(&org, &show).await?, [scan]);
            let mail = sold.new_mail()?;
            assert_eq!(mail.matches("Subject: Trip ends early").count(), 1, "{mail}");
            assert!(mail.contains("ends at Riverside, and does not go on to Coast"), "{mail}");
            assert!(mail.contains("we refund 7.50 EUR once the ride is over"), "{mail}");
        }

        // The line could still reopen until the arrival that was booked.
        app.advance_to(at(1, "09:30")).await?;
        assert_eq!((scanned.refunded().await?, waiting.refunded().await?), (0, 0));
        app.advance_to(at(1, "10:05")).await?;
        assert_eq!((scanned.refunded().await?, unscanned.refunded().await?), (FARE / 2, FARE / 2));
        assert_eq!((waiting.refunded().await?, issues(&org).await?), (LEG_FARE, vec![]));
        Ok(())
    })
}

#[test]
fn an_end_that_is_reported_after_the_planned_arrival_still_shortens_the_ride() -> Result<()> {
    run(async |app| {
        let (org, show) = morning_trip(app).await?;
        let sold = Purchase::new(app, show.seats(&["1A"])).await?;
        let waiting = Purchase::new(app, leg(&show, &["2A"], 1)).await?;
        app.advance_to(at(1, "10:30")).await?;
        staff(app, &org, show.console("/end"), json!({"last_stop": 1, "force": true})).await?;
        assert_eq!((sold.refunded().await?, waiting.refunded().await?), (FARE / 2, LEG_FARE));
        assert!(sold.new_mail()?.contains("Subject: Trip ends early"));
        Ok(())
    })
}

#[test]
fn a_trip_that_is_stuck_at_a_stop_past_its_departure_can_end_there() -> Result<()> {
    run(async |app| {
        let (org, show) = morning_trip(app).await?;
        let sold = Purchase::new(app, show.seats(&["1A"])).await?;
        app.advance_to(at(1, "09:10")).await?;
        staff(app, &org, show.console("/end"), json!({"last_stop": 1})).await?;
        let booking = sold.current().await?;
        assert_eq!((&*booking.destination, booking.refund_due()), ("Riverside", FARE / 2));
        Ok(())
    })
}

#[test]
fn an_early_end_cannot_move_to_a_later_stop() -> Result<()> {
    run(async |app| {
        let (org, show) = morning_trip(app).await?;
        let mut longer = stops(app, &show).await?;
        longer.push(json!({"name": "Harbour", "arrival": at(1, "11:00").to_string()}));
        org.staff.put(&show.console(""), json!({"stops": longer})).await?.ok()?;
        staff(app, &org, show.console("/end"), json!({"last_stop": 1})).await?;
        let later = org.staff.post(&show.console("/end"), json!({"last_stop": 2})).await?;
        assert_eq!(later.error["details"]["field"], "last_stop");
        assert_eq!(stops(app, &show).await?[2]["no_alighting"], true);
        Ok(())
    })
}

#[test]
fn the_refund_for_a_shortened_ride_leaves_out_a_returned_ticket() -> Result<()> {
    run(async |app| {
        let (org, show) = morning_trip(app).await?;
        let sold = Purchase::new(app, show.seats(&["1A", "1B"])).await?;
        staff(app, &org, show.console("/end"), json!({"last_stop": 1})).await?;
        let path = format!("operator/bookings/{}/returns", sold.booking.id);
        staff(app, &org, path, json!({"tickets": [sold.tickets[0].id]})).await?;
        app.advance_to(at(1, "10:05")).await?;
        assert_eq!(sold.refunded().await?, FARE + FARE / 2);
        Ok(())
    })
}

#[test]
fn a_partial_refund_for_a_shortened_ride_counts_towards_a_later_cancellation() -> Result<()> {
    run(async |app| {
        let (org, show) = morning_trip(app).await?;
        let sold = Purchase::new(app, show.seats(&["1A"])).await?;
        staff(app, &org, show.console("/end"), json!({"last_stop": 1})).await?;
        let path = format!("operator/bookings/{}/refunds", sold.booking.id);
        org.staff.keyed().post(&path, json!({"amount": 250})).await?.ok()?;
        app.settle().await?;
        assert_eq!(sold.refunded().await?, 250);
        staff(app, &org, show.console("/cancel"), json!({})).await?;
        app.advance_to(at(1, "10:05")).await?;
        assert_eq!((sold.refunded().await?, issues(&org).await?), (FARE, vec![]));
        Ok(())
    })
}

#[test]
fn a_reservation_that_is_paid_after_its_ride_was_shortened_is_refunded_in_part() -> Result<()> {
    run(async |app| {
        let (org, show) = morning_trip(app).await?;
        let buyer = app.buyer().await?;
        let booking = buyer.reserve(show.seats(&["1A"])).await?;
        let payment = buyer.start_payment(&booking.id).await?;
        let mut stops = stops(app, &show).await?;
        stops.pop();
        let edit = json!({"stops": stops, "shorten_rides": true});
        org.staff.put(&show.console(""), edit).await?.ok()?;
        app.settle().await?;
        buyer.finish_payment(&payment, "succeed").await?;
        app.settle().await?;
        assert!(buyer.booking(&booking.id).await?.is_confirmed());
        let mail = app.mail(&buyer)?.concat();
        assert!(mail.contains("ends at Riverside, and does not go on to Coast"), "{mail}");
        app.advance_to(at(1, "10:05")).await?;
        assert_eq!(app.database.ledger(&[payment]).await?.refunded, FARE / 2);
        Ok(())
    })
}

#[test]
fn an_early_end_breaks_the_connection_of_a_journey_and_only_that_ride_is_refunded() -> Result<()> {
    run(async |app| {
        let (org, first) = morning_trip(app).await?;
        let other = Org::create(app).await?;
        let trips = [first.seats(&["1A"]), other.show(app, at(1, "14:00")).await?.seats(&["1A"])];
        let journey = Purchase::through(app, "journeys", json!({"trips": trips})).await?;
        staff(app, &org, first.console("/end"), json!({"last_stop": 1})).await?;
        assert!(journey.new_mail()?.contains("You will miss your connection"));
        app.advance_to(at(1, "17:00")).await?;
        assert_eq!(
            (journey.refunded().await?, journey.current().await?.amount),
            (FARE / 2, FARE / 2)
        );
        Ok(())
    })
}

#[test]
fn a_restore_undoes_an_early_end_and_its_refund() -> Result<()> {
    run(async |app| {
        let (org, show) = morning_trip(app).await?;
        let sold = Purchase::new(app, show.seats(&["1A"])).await?;
        let backup = TripBackup::take(app, &show.trip_id).await?;
        for round in 1..=2 {
            staff(app, &org, show.console("/end"), json!({"last_stop": 1})).await?;
            assert_eq!(sold.current().await?.refund_due(), FARE / 2);
            backup.restore().await?;
            app.settle().await?;
            assert_eq!(sold.current().await?, sold.booking);
            assert_eq!((sold.refunded().await?, issues(&org).await?), (0, vec![]));
            assert_eq!(sold.new_mail()?.matches("Subject: Full route again").count(), round);
        }
        app.advance_to(at(1, "10:05")).await?;
        assert_eq!(sold.refunded().await?, 0);
        Ok(())
    })
}
