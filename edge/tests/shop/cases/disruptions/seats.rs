//! A smaller vehicle, a broken seat and a cancelled trip take places from bookings.

use anyhow::Result;
use serde_json::{Value, json};

use super::{Coach, vehicle};
use crate::app::clock::{at, date};
use crate::app::{run, until};

#[test]
fn a_passenger_without_a_seat_keeps_the_ticket_and_gets_the_next_free_seat() -> Result<()> {
    run(async |app| {
        let coach = Coach::open(app, vehicle(0, 2, 0)).await?;
        let pair = coach.sell(&["1A", "1B"]).await?;
        let single = coach.sell(&["2A"]).await?;
        let swap = json!({"bus_id": coach.bus(vehicle(0, 1, 0)).await?});
        let plan = coach.staff("/vehicle/preview", swap.clone()).await?;
        assert_eq!((&plan["unfit_bookings"], &plan["displaced"]), (&json!(1), &json!(1)));
        assert_eq!(
            (&plan["moves"][0]["is_kept"], &plan["moves"][0]["missing"]),
            (&json!(true), &json!(1))
        );
        let refused = coach.org.staff.post(&coach.show.console("/vehicle"), swap).await?;
        assert_eq!(refused.code(), "BOOKINGS_AFFECTED");
        let message = refused.error["message"].to_string();
        assert!(
            message.contains("force, it consents") && !message.contains("displace"),
            "{message}"
        );

        assert_eq!(coach.swap(vehicle(0, 1, 0)).await?["displaced"], 1);
        coach.check(&[&pair, &single]).await?;
        assert!(single.disruption().await?.displaced && single.current().await?.seats.is_empty());
        let mail = single.new_mail()?;
        assert!(mail.contains("Subject: No seat yet") && mail.contains("full refund"), "{mail}");
        let listed = coach.displaced_passengers().await?;
        assert_eq!(
            Vec::from_iter(listed.iter().map(|it| &it["ticket_id"])),
            [&json!(single.tickets[0].id)]
        );
        let report = app.edge.operator().await?.reconcile().await?;
        assert_eq!((report.repaired, report.unresolved), (vec![], vec![]));

        pair.buyer.cancel(&pair.booking.id).await?.ok()?;
        app.settle().await?;
        coach.check(&[&single]).await?;
        assert_eq!(single.current().await?.disruption, None);
        assert_eq!(single.new_mail()?.matches("Subject: You have a seat again").count(), 1);
        assert_eq!(coach.displaced_passengers().await?.len(), 0);
        let path = format!("operator/reports/load?from={0}&to={0}", date(1));
        let read = async || coach.org.staff.get(&path).await?.ok();
        until("the load report", read, |it| it["total"]["sold"] == 3).await?;
        assert_eq!(single.scan(&coach.org, &coach.show).await?, ["OK"]);
        coach.arrive().await?;
        assert_eq!(single.refunded().await?, 0);
        Ok(())
    })
}

#[test]
fn a_displaced_buyer_gets_a_full_refund_whatever_the_policy_until_boarding() -> Result<()> {
    run(async |app| {
        let coach = Coach::open(app, vehicle(0, 3, 0)).await?;
        coach.forbid_refunds().await?;
        let seated = coach.sell(&["1A", "1B"]).await?;
        let early = coach.sell(&["2A"]).await?;
        let late = coach.sell(&["2B"]).await?;
        let boarded = coach.sell(&["3A"]).await?;
        coach.swap(vehicle(0, 1, 0)).await?;
        assert_eq!(seated.buyer.cancel(&seated.booking.id).await?.code(), "FORBIDDEN");
        early.buyer.cancel(&early.booking.id).await?.ok()?;
        let admitted = coach.org.scan(&coach.show, &boarded.tickets[0].code).await?.ok()?;
        assert_eq!(
            (&admitted["displaced"], &admitted["ticket"]["seat"]),
            (&json!(true), &Value::Null)
        );

        app.advance_to(at(1, "08:10")).await?;
        late.buyer.cancel(&late.booking.id).await?.ok()?;
        assert_eq!(boarded.buyer.cancel(&boarded.booking.id).await?.code(), "TICKET_USED");
        app.settle().await?;
        coach.check(&[&seated, &boarded]).await?;
        coach.arrive().await?;
        for sold in [&early, &late] {
            assert_eq!(sold.refunds().await?, [json!(["places", 2000])]);
        }
        // This passenger has travelled, so staff decide.
        let issues = coach.org.issues().await?;
        assert_eq!((issues.len(), &issues[0]["amount"]), (1, &json!(2000)));
        assert_eq!(boarded.refunded().await?, 0);
        coach.org.resolve(&issues[0], "refund").await?.ok()?;
        app.settle().await?;
        assert_eq!(boarded.refunded().await?, 2000);
        assert_eq!(seated.refunded().await?, 0);
        Ok(())
    })
}

#[test]
fn a_booking_that_never_gets_a_place_is_refunded_after_the_ride() -> Result<()> {
    run(async |app| {
        let coach = Coach::open(app, vehicle(0, 2, 0)).await?;
        let seated = coach.sell(&["1A", "1B"]).await?;
        let left = coach.sell(&["2A", "2B"]).await?;
        coach.outside("/update", json!({"layout": vehicle(0, 1, 0), "displace": true})).await?;
        coach.staff("/delay", json!({"minutes": 60})).await?;
        coach.arrive().await?;
        assert_eq!((left.refunded().await?, left.disruption().await?.refund_due), (0, 4000));
        app.advance_to(at(1, "12:05")).await?;
        assert_eq!((left.refunded().await?, &*left.current().await?.status), (4000, "cancelled"));
        assert!(left.new_mail()?.contains("because we had no place for you"));
        coach.check(&[&seated]).await
    })
}

#[test]
fn a_party_with_too_few_seats_is_not_partly_cancelled() -> Result<()> {
    run(async |app| {
        for consent in ["displace", "force"] {
            let coach = Coach::open(app, vehicle(0, 2, 0)).await?;
            coach.forbid_refunds().await?;
            let party = coach.sell(&["1A", "1B", "2A", "2B"]).await?;
            coach.outside("/update", json!({"layout": vehicle(0, 1, 0), consent: true})).await?;
            coach.check(&[&party]).await?;
            let booking = party.current().await?;
            assert_eq!((booking.quantity, booking.refund_due()), (4, 4000));
            assert_eq!(
                (booking.seats, party.refunded().await?),
                (vec!["1A".to_owned(), "1B".into()], 0)
            );
            assert!(party.new_mail()?.contains("Tickets 3, 4: no seat yet from Ash to Dale"));

            // The seat of a returned ticket goes to one who has none.
            let path = format!("bookings/{}/returns", booking.id);
            party.buyer.http.post(&path, json!({"tickets": [party.tickets[0].id]})).await?.ok()?;
            app.settle().await?;
            coach.check(&[&party]).await?;
            let booking = party.current().await?;
            assert_eq!((booking.quantity, booking.seats.len(), booking.refund_due()), (3, 2, 2000));

            let gateway = app.gateway.header("idempotency-key", &app.unique("key"));
            let cancel = coach.show.hold(booking.hold_id(), "cancel");
            gateway.post(&cancel, json!({"quantity": 1})).await?.ok()?;
            app.settle().await?;
            coach.check(&[&party]).await?;
            let scans = party.scan(&coach.org, &coach.show).await?;
            assert_eq!(scans, ["TICKET_CANCELLED", "OK", "OK", "TICKET_CANCELLED"]);
            assert_eq!((party.current().await?.disruption, party.refunded().await?), (None, 4000));
        }
        Ok(())
    })
}

#[test]
fn force_ends_only_the_booking_that_gets_no_place() -> Result<()> {
    run(async |app| {
        let coach = Coach::open(app, vehicle(0, 2, 0)).await?;
        let kept = coach.sell(&["1A", "1B"]).await?;
        let ended = coach.sell(&["2A"]).await?;
        coach.outside("/update", json!({"layout": vehicle(0, 1, 0), "force": true})).await?;
        assert_eq!(ended.scan(&coach.org, &coach.show).await?, ["TICKET_CANCELLED"]);
        assert_eq!((kept.refunded().await?, ended.refunded().await?), (0, 2000));
        coach.check(&[&kept]).await
    })
}

#[test]
fn a_broken_seat_moves_its_passenger_before_anybody_can_buy_the_spare_one() -> Result<()> {
    run(async |app| {
        let coach = Coach::open(app, vehicle(0, 1, 0)).await?;
        let sold = coach.sell(&["1A"]).await?;
        let body = json!({"block": {"seats": ["1A"], "reason": "Broken"}});
        let plan = coach.staff("/reseat/preview", body.clone()).await?;
        assert_eq!((&plan["unfit"], &plan["moves"][0]["new_seats"]), (&json!(0), &json!(["1B"])));
        coach.staff("/reseat", body).await?;
        coach.check(&[&sold]).await?;
        assert!(sold.new_mail()?.contains("Seats: 1B (were 1A)"));
        for seat in ["1A", "1B"] {
            let sale = sold.buyer.http.post("bookings/reserve", coach.show.seats(&[seat])).await?;
            assert_eq!(sale.status, 409);
        }
        coach.arrive().await?;
        assert_eq!(sold.refunded().await?, 0);
        Ok(())
    })
}

#[test]
fn a_gap_in_the_middle_is_shown_and_refunded_in_proportion() -> Result<()> {
    run(async |app| {
        let coach = Coach::open(app, vehicle(0, 1, 0)).await?;
        let through = coach.sell(&["1A"]).await?;
        let other = coach.sell_between(&["1B"], 1, 2).await?;
        coach.break_seats(&["1A"], 1, 2).await?;
        coach.check(&[&through, &other]).await?;
        let places = through.disruption().await?.tickets.remove(0).places;
        let seated = Vec::from_iter(places.iter().map(|it| (it.from_stop, it.seat.is_some())));
        assert_eq!(seated, [(0, true), (1, false), (2, true)]);
        assert!(through.new_mail()?.contains("then no seat yet from Birch to Cedar"));

        app.advance_to(at(1, "10:30")).await?;
        assert_eq!((coach.displaced_passengers().await?.len(), through.refunded().await?), (0, 0));
        coach.arrive().await?;
        assert_eq!(through.refunds().await?, [json!(["compensation", 667])]);
        assert_eq!((through.current().await?.amount, other.refunded().await?), (1333, 0));
        Ok(())
    })
}

#[test]
fn a_payment_in_progress_is_displaced_and_then_confirmed() -> Result<()> {
    run(async |app| {
        let coach = Coach::open(app, vehicle(0, 2, 0)).await?;
        let seated = coach.sell(&["1A"]).await?;
        let buyer = app.buyer().await?;
        let id = buyer.reserve(coach.show.seats(&["2A", "2B"])).await?.id;
        let payment = buyer.start_payment(&id).await?;
        coach.swap(vehicle(0, 1, 0)).await?;
        buyer.finish_payment(&payment, "succeed").await?;
        let booking = buyer.confirm(&id).await?;
        app.settle().await?;
        assert_eq!((&*booking.status, booking.quantity, booking.amount), ("confirmed", 2, 4000));
        let seats = Vec::from_iter(buyer.tickets(&id).await?.into_iter().map(|it| it.seat));
        assert_eq!(seats, [Some("1B".into()), None]);
        let mail = app.mail(&buyer)?;
        assert!(mail.len() == 1 && mail[0].contains("Ticket 2: no seat yet"), "{mail:?}");
        coach.arrive().await?;
        assert_eq!(
            (app.database.ledger(&[payment]).await?.refunded, seated.refunded().await?),
            (2000, 0)
        );
        Ok(())
    })
}

#[test]
fn the_bookings_of_a_cancelled_trip_can_stand() -> Result<()> {
    run(async |app| {
        let coach = Coach::open(app, vehicle(0, 2, 0)).await?;
        let arrived = coach.sell_between(&["1A"], 0, 1).await?;
        let aboard = coach.sell(&["1B"]).await?;
        let waiting = coach.sell_between(&["2A"], 2, 3).await?;
        app.advance_to(at(1, "09:30")).await?;
        coach.outside("/cancel", json!({"displace": true})).await?;
        for sold in [&aboard, &waiting] {
            assert!(!sold.disruption().await?.served && sold.refunded().await? == 0);
            let mail = sold.new_mail()?;
            assert!(mail.contains("The trip is cancelled.") && !mail.contains("Seats:"), "{mail}");
        }
        assert_eq!(coach.displaced_passengers().await?.len(), 2);
        assert_eq!(aboard.scan(&coach.org, &coach.show).await?, ["OK"]);

        coach.arrive().await?;
        assert_eq!((arrived.refunded().await?, arrived.new_mail()?), (0, String::new()));
        assert_eq!((aboard.refunded().await?, waiting.refunded().await?), (1333, 2000));
        Ok(())
    })
}

#[test]
fn staff_can_refund_the_bookings_that_have_outlived_a_cancellation() -> Result<()> {
    run(async |app| {
        let coach = Coach::open(app, vehicle(0, 1, 0)).await?;
        let sold = coach.sell(&["1A"]).await?;
        coach.outside("/cancel", json!({"displace": true})).await?;
        coach.staff("/cancel", json!({"reason": "No replacement"})).await?;
        assert_eq!(sold.scan(&coach.org, &coach.show).await?, ["TICKET_CANCELLED"]);
        coach.arrive().await?;
        assert_eq!(sold.refunds().await?, [json!(["places", 2000])]);
        coach.check(&[]).await
    })
}

#[test]
fn a_swap_lists_blocks_as_blocks_and_lifts_those_of_the_old_vehicle() -> Result<()> {
    run(async |app| {
        let coach = Coach::open(app, vehicle(0, 2, 0)).await?;
        let sold = coach.sell(&["1A", "1B"]).await?;
        coach.break_seats(&["2A"], 0, 3).await?;
        let smaller = json!({"bus_id": coach.bus(vehicle(0, 1, 0)).await?});
        let plan = coach.staff("/vehicle/preview", smaller).await?;
        assert_eq!((&plan["unfit_bookings"], &plan["unfit_holds"]), (&json!(0), &json!(0)));
        let block = &plan["blocks"][0];
        assert_eq!((&block["seats"], &block["reason"]), (&json!(["2A"]), &json!("Broken")));

        let bus = coach.bus(vehicle(0, 3, 0)).await?;
        coach.staff("/vehicle", json!({"bus_id": bus, "unblock": [block["block_id"]]})).await?;
        let next = coach.sell(&["2A"]).await?;
        assert_eq!(sold.refunded().await?, 0);
        coach.check(&[&sold, &next]).await
    })
}
