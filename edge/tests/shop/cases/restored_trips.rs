//! An operator undoes a deletion or a vehicle swap with a restore of that one trip.

use anyhow::{Context as _, Result};
use serde_json::{Value, json};

use super::{Purchase, morning_trip};
use crate::app::clock::at;
use crate::app::org::{FARE, Org, Show, layout};
use crate::app::picker::Picker;
use crate::app::trip_backup::TripBackup;
use crate::app::{TestApp, run, run_with, until};

/// The kind, amount and booking of each open issue.
async fn issues(org: &Org) -> Result<Vec<Value>> {
    let all: Vec<Value> = org.staff.get("operator/payment-issues").await?.parse()?;
    Ok(all.iter().map(|it| json!([it["kind"], it["amount"], it["bookings"][0]["id"]])).collect())
}

async fn taken_seats(app: &TestApp, show: &Show) -> Result<Vec<String>> {
    let mut seats = Vec::from_iter(app.holds(show).await?.into_iter().flat_map(|it| it.seats));
    seats.sort();
    Ok(seats)
}

async fn update(app: &TestApp, show: &Show, body: Value) -> Result<()> {
    app.gateway.post(&show.inventory("/update"), body).await?.ok()?;
    app.settle().await
}

async fn set_prices(org: &Org, show: &Show, prices: Value) -> Result<()> {
    org.staff.put(&show.console(""), json!({"prices": prices})).await?.ok().map(drop)
}

async fn is_on_sale(app: &TestApp, show: &Show) -> Result<bool> {
    Ok(app.public.get(&format!("shows/{}", show.id)).await?.is_ok())
}

#[test]
fn a_refunded_booking_gets_no_ticket_frees_its_seat_and_is_listed_once() -> Result<()> {
    run(async |app| {
        let (org, show) = morning_trip(app).await?;
        let sold = Purchase::new(app, show.seats(&["1A", "1B"])).await?;
        let other = app.gateway.post(&show.inventory("/holds"), json!({"seats": ["3A"]})).await?;
        app.gateway.post(&show.hold(&other.text("hold_id")?, "confirm"), json!({})).await?.ok()?;
        let backup = TripBackup::take(app, &show.trip_id).await?;
        for _ in 0..2 {
            backup.delete_trip().await?;
            app.settle().await?;
            assert!(!is_on_sale(app, &show).await?);
            backup.restore().await?;
            app.settle().await?;

            assert_eq!(taken_seats(app, &show).await?, ["3A"]);
            let listed = json!(["refunded_booking", 2 * FARE, sold.booking.id]);
            assert_eq!((issues(&org).await?, sold.refunded().await?), (vec![listed], 2 * FARE));
        }
        let next = Purchase::new(app, show.seats(&["1A"])).await?;
        assert_eq!(next.booking.amount, FARE);
        assert_eq!(sold.scan(&org, &show).await?, ["TICKET_CANCELLED"; 2]);
        assert_eq!(next.scan(&org, &show).await?, ["OK"]);
        Ok(())
    })
}

#[test]
fn tickets_stay_valid_if_no_edge_ran_between_the_deletion_and_the_restore() -> Result<()> {
    run(async |app| {
        let (org, show) = morning_trip(app).await?;
        let backup = TripBackup::take(app, &show.trip_id).await?;
        let single = Purchase::new(app, show.seats(&["1A", "1B"])).await?;
        let trips = [show.seats(&["2A"]), org.show(app, at(1, "11:00")).await?.seats(&["1A"])];
        let journey = Purchase::through(app, "journeys", json!({"trips": trips})).await?;
        let sale = json!({"places": show.seats(&["2B"]), "method": "cash"});
        org.staff.keyed().post("operator/counter/sales", sale).await?.ok()?;
        app.settle().await?;
        app.edge.stop().await?;
        for _ in 0..2 {
            backup.delete_trip().await?;
            backup.restore().await?;
        }
        app.edge.start().await?;
        app.settle().await?;

        // A part of a bundle that was sold after the backup cannot return.
        assert_eq!(journey.scan(&org, &show).await?, ["TICKET_CANCELLED"]);
        assert_eq!((journey.refunded().await?, single.refunded().await?), (FARE, 0));
        assert_eq!(taken_seats(app, &show).await?, ["1A", "1B", "2B"]);
        let list = org.staff.get(&format!("operator/boarding/{}", show.id)).await?.ok()?;
        assert_eq!(list["passengers"].as_array().map(Vec::len), Some(3));
        assert_eq!((issues(&org).await?, single.new_mail()?), (Vec::new(), String::new()));

        let returned = json!({"tickets": [single.tickets[1].id]});
        let path = format!("bookings/{}/returns", single.booking.id);
        single.buyer.http.post(&path, returned).await?.ok()?;
        app.settle().await?;
        assert_eq!(taken_seats(app, &show).await?, ["1A", "2B"]);
        assert_eq!(single.scan(&org, &show).await?, ["OK", "TICKET_CANCELLED"]);
        Ok(())
    })
}

#[test]
fn journeys_split_rides_seasons_and_the_waitlist_return_with_the_trip() -> Result<()> {
    run(async |app| {
        let (org, show) = morning_trip(app).await?;
        let later = org.show(app, at(1, "11:00")).await?;
        let prices = ["Standard", "Floor"].map(|zone| json!({"zone": zone, "amount": 2000}));
        let season = json!({"title": "Day", "show_ids": [show.id, later.id], "prices": prices});
        let season = org.staff.post("catalog/seasons", season).await?.text("id")?;
        let trips = [show.seats(&["3A", "3B"]), later.seats(&["3A", "3B"])];
        let journey = Purchase::through(app, "journeys", json!({"trips": trips})).await?;
        for (seats, from) in [(["1A", "1B"], 1), (["2A", "2B"], 0)] {
            let block = json!({"seats": seats, "from_stop": from, "to_stop": from + 1});
            app.gateway.post(&show.inventory("/blocks"), block).await?.ok()?;
        }
        let pair =
            json!({"show_id": show.id, "zone": "Standard", "quantity": 2, "split_seats": true});
        let split = Purchase::new(app, pair).await?;
        let party = json!({"show_id": show.id, "passengers": ["adult"]});
        let entry = split.buyer.http.post("waitlist", party).await?.text("id")?;
        let backup = TripBackup::take(app, &show.trip_id).await?;
        app.edge.stop().await?;
        backup.delete_trip().await?;
        backup.restore().await?;
        app.edge.start().await?;
        app.settle().await?;

        for sold in [&journey, &split] {
            assert_eq!((sold.refunded().await?, sold.new_mail()?.contains("cancel")), (0, false));
        }
        assert_eq!(split.scan(&org, &show).await?, ["OK"; 2]);
        let standing = json!({"zone": "Floor", "quantity": 1});
        let buyer = app.buyer().await?.http.header("idempotency-key", "season");
        let order =
            buyer.post(&format!("season-tickets/{season}/reserve"), standing).await?.ok()?;
        assert_eq!(order["bookings"].as_array().map(Vec::len), Some(2));
        journey.buyer.cancel(&journey.booking.id).await?.ok()?;
        app.settle().await?;
        let entry = split.buyer.http.get(&format!("waitlist/{entry}")).await?;
        assert_eq!(entry.text("status")?, "offered");
        Ok(())
    })
}

#[test]
fn nothing_is_refunded_while_a_restore_is_unfinished() -> Result<()> {
    // The jobs must not use up their attempts meanwhile.
    let settings = [("SEATGRID_EDGE__SAGA__RETRY_DELAY_MS".to_owned(), "1000".to_owned())];
    run_with(&settings, async |app| {
        let (org, show) = morning_trip(app).await?;
        let sold = Purchase::new(app, show.seats(&["1A", "1B"])).await?;
        let leaving = Purchase::new(app, show.seats(&["2A"])).await?;
        let backup = TripBackup::take(app, &show.trip_id).await?;
        app.edge.stop().await?;
        backup.delete_trip().await?;
        backup.send(&backup.steps().await?[..2]).await?;
        app.edge.start().await?;
        let errors = async || app.database.job_errors().await;
        let is_waiting = |it: &Vec<String>| it.iter().any(|it| it.contains("is being restored"));
        until("a postponed job", errors, is_waiting).await?;

        assert_eq!(org.scan(&show, &sold.tickets[0].code).await?.code(), "OK");
        leaving.buyer.cancel(&leaving.booking.id).await?.ok()?;
        backup.restore().await?;
        app.settle().await?;
        assert_eq!(sold.scan(&org, &show).await?, ["TICKET_USED", "OK"]);
        assert_eq!((sold.refunded().await?, leaving.refunded().await?), (0, FARE));
        assert_eq!(taken_seats(app, &show).await?, ["1A", "1B"]);
        assert!(issues(&org).await?.is_empty());
        Ok(())
    })
}

#[test]
fn an_undone_swap_moves_tickets_back_and_lists_those_that_it_refunded() -> Result<()> {
    run(async |app| {
        let (org, show) = morning_trip(app).await?;
        let moved = Purchase::new(app, show.seats(&["2A"])).await?;
        let standing = json!({"show_id": show.id, "zone": "Floor", "quantity": 3});
        let unfit = Purchase::new(app, standing).await?;
        let backup = TripBackup::take(app, &show.trip_id).await?;
        let mut seats_only = layout(7..=7, 3);
        seats_only["zones"] = json!([{"name": "Standard"}]);
        update(app, &show, json!({"layout": seats_only, "force": true})).await?;
        assert!(moved.current().await?.seats[0].starts_with('7'));
        backup.restore().await?;
        app.settle().await?;

        assert_eq!(moved.current().await?.seats, ["2A"]);
        assert_eq!(taken_seats(app, &show).await?, ["2A"]);
        assert_eq!(moved.scan(&org, &show).await?, ["OK"]);
        assert_eq!(unfit.scan(&org, &show).await?, ["TICKET_CANCELLED"; 3]);
        assert_eq!((moved.refunded().await?, unfit.refunded().await?), (0, 3 * FARE));
        assert_eq!(issues(&org).await?, [json!(["refunded_booking", 3 * FARE, unfit.booking.id])]);
        Ok(())
    })
}

#[test]
fn a_returning_zone_has_its_price_unless_that_would_now_be_lower() -> Result<()> {
    run(async |app| {
        let (org, show) = morning_trip(app).await?;
        let prices = json!([{"amount": 2000}, {"zone": "Floor", "amount": 5000}]);
        set_prices(&org, &show, prices).await?;
        let backup = TripBackup::take(app, &show.trip_id).await?;
        let mut seated = layout(1..=3, 3);
        seated["zones"] = json!([{"name": "Standard"}]);
        update(app, &show, json!({"layout": seated})).await?;
        backup.restore().await?;
        app.settle().await?;
        let standing = json!({"show_id": show.id, "zone": "Floor", "quantity": 1});
        assert_eq!(app.buyer().await?.reserve(standing).await?.amount, 5000);

        update(app, &show, json!({"layout": seated, "force": true})).await?;
        set_prices(&org, &show, json!([{"amount": 2000}])).await?;
        backup.restore().await?;
        app.settle().await?;
        assert!(!is_on_sale(app, &show).await?);
        set_prices(&org, &show, json!([{"amount": 2000}])).await?;
        app.settle().await?;
        assert!(is_on_sale(app, &show).await?);
        Ok(())
    })
}

#[test]
fn a_trip_that_was_published_again_keeps_its_later_sale_but_not_a_lower_price() -> Result<()> {
    run(async |app| {
        let (org, show) = morning_trip(app).await?;
        set_prices(&org, &show, json!([{"amount": 4000}])).await?;
        let earlier = Purchase::new(app, show.seats(&["1A"])).await?;
        let backup = TripBackup::take(app, &show.trip_id).await?;
        backup.delete_trip().await?;
        app.settle().await?;
        let show = Show::open(app, &show.trip_id, at(1, "08:00")).await?;
        let later = Purchase::new(app, show.seats(&["1A"])).await?;
        backup.restore().await?;
        app.settle().await?;

        let seats = later.current().await?.seats;
        assert_ne!(seats, ["1A"]);
        assert_eq!(taken_seats(app, &show).await?, seats);
        assert_eq!(later.scan(&org, &show).await?, ["OK"]);
        assert_eq!(earlier.scan(&org, &show).await?, ["TICKET_CANCELLED"]);
        assert_eq!(issues(&org).await?, [json!(["refunded_booking", 4000, earlier.booking.id])]);
        assert!(!is_on_sale(app, &show).await?);
        Ok(())
    })
}

#[test]
fn a_picker_cart_loses_its_hold_and_cannot_take_a_returned_seat() -> Result<()> {
    run(async |app| {
        let show = Show::open(app, &app.unique("trip"), at(1, "08:00")).await?;
        let hold = app.gateway.post(&show.inventory("/holds"), json!({"seats": ["1A"]})).await?;
        app.gateway.post(&show.hold(&hold.text("hold_id")?, "confirm"), json!({})).await?.ok()?;
        let terms = json!({"trip_id": show.trip_id, "prices": [{"amount": 2000}]});
        let picker = Picker::create(app, terms).await?;
        let add = async |seat| picker.change(json!({"add": [{"seat": seat}]})).await;
        add("2A").await?.ok()?;
        let backup = TripBackup::take(app, &show.trip_id).await?;
        backup.delete_trip().await?;
        backup.restore().await?;
        app.settle().await?;

        assert!(picker.cart().await?["places"].as_array().context("no places")?.is_empty());
        assert_eq!(add("1A").await?.code(), "SEAT_TAKEN");
        add("2A").await?.ok()?;
        assert_eq!(taken_seats(app, &show).await?, ["1A", "2A"]);
        Ok(())
    })
}

/// The cause of the only open issue.
async fn issue_detail(org: &Org) -> Result<String> {
    let all: Vec<Value> = org.staff.get("operator/payment-issues").await?.parse()?;
    assert_eq!(all.len(), 1, "{all:?}");
    Ok(all[0]["detail"].as_str().context("no detail")?.to_owned())
}

#[test]
fn a_season_date_that_is_lost_after_its_start_is_refunded() -> Result<()> {
    run(async |app| {
        let (org, show) = morning_trip(app).await?;
        let later = org.show(app, at(2, "08:00")).await?;
        let prices = ["Standard", "Floor"].map(|zone| json!({"zone": zone, "amount": 2000}));
        let season = json!({"title": "Both", "show_ids": [show.id, later.id], "prices": prices});
        let season = org.staff.post("catalog/seasons", season).await?.text("id")?;
        let backup = TripBackup::take(app, &show.trip_id).await?;
        let route = format!("season-tickets/{season}/reserve");
        let absent = Purchase::through(app, &route, json!({"seats": ["1A"]})).await?;
        let seated = Purchase::through(app, &route, json!({"seats": ["2A"]})).await?;
        app.advance_to(at(1, "08:10")).await?;
        assert_eq!(seated.scan(&org, &show).await?, ["OK"]);
        backup.delete_trip().await?;
        app.settle().await?;
        assert_eq!(absent.refunded().await?, 0);
        backup.restore().await?;
        app.settle().await?;

        for sold in [&absent, &seated] {
            assert_eq!(sold.current().await?.status, "cancelled");
            assert_eq!(sold.refunded().await?, 1000);
            assert!(sold.new_mail()?.contains("because the booking was lost"));
        }
        assert_eq!(taken_seats(app, &later).await?, ["1A", "2A"]);
        assert_eq!(issues(&org).await?, [json!(["refunded_booking", 1000, seated.booking.id])]);
        assert!(issue_detail(&org).await?.contains("had been checked in (2A)"));
        Ok(())
    })
}

#[test]
fn a_booking_to_an_added_stop_that_is_lost_on_the_way_is_refunded() -> Result<()> {
    run(async |app| {
        let (_, show) = morning_trip(app).await?;
        let kept = Purchase::new(app, show.seats(&["1A"])).await?;
        let backup = TripBackup::take(app, &show.trip_id).await?;
        let time = |time| at(1, time).to_string();
        let stops = json!([
            {"name": "Central", "departure": time("08:00")},
            {"name": "Riverside", "arrival": time("09:00"), "departure": time("09:00")},
            {"name": "Coast", "arrival": time("10:00")},
            {"name": "Harbour", "arrival": time("11:00")},
        ]);
        update(app, &show, json!({"stops": stops})).await?;
        let lost = Purchase::new(app, show.seats(&["2A"])).await?;
        app.advance_to(at(1, "08:10")).await?;
        backup.delete_trip().await?;
        app.settle().await?;
        backup.restore().await?;
        app.settle().await?;

        assert_eq!(taken_seats(app, &show).await?, ["1A"]);
        assert_eq!((kept.refunded().await?, lost.refunded().await?), (0, lost.booking.amount));
        assert!(lost.new_mail()?.contains("because the booking was lost"));
        Ok(())
    })
}

#[test]
fn the_issue_of_a_refunded_booking_names_its_check_in() -> Result<()> {
    run(async |app| {
        let (org, show) = morning_trip(app).await?;
        let sold = Purchase::new(app, show.seats(&["3A", "3B"])).await?;
        let backup = TripBackup::take(app, &show.trip_id).await?;
        app.advance_to(at(1, "07:45")).await?;
        org.scan(&show, &sold.tickets[0].code).await?.ok()?;
        backup.delete_trip().await?;
        app.settle().await?;
        backup.restore().await?;
        app.settle().await?;

        let detail = issue_detail(&org).await?;
        assert!(detail.contains("1 of them had been checked in (3A)"), "{detail}");
        Ok(())
    })
}
