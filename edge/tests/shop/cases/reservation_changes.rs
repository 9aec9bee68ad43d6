//! A buyer changes the places of an unpaid reservation.

use anyhow::{Context as _, Result};
use serde_json::{Value, json};

use super::morning_trip;
use crate::app::buyer::{Booking, Buyer};
use crate::app::clock::at;
use crate::app::org::{FARE, Org, Show, layout};
use crate::app::{TestApp, run};

fn seats(names: &[&str]) -> Value {
    json!({"seats": names})
}

fn standing(quantity: u32) -> Value {
    json!({"zone": "Floor", "quantity": quantity})
}

async fn reserved(app: &TestApp, show: &Show, names: &[&str]) -> Result<(Buyer, Booking)> {
    let buyer = app.buyer().await?;
    let booking = buyer.reserve(show.seats(names)).await?;
    Ok((buyer, booking))
}

/// The buyer's seats in the cluster, sorted.
async fn held(app: &TestApp, show: &Show, buyer: &Buyer) -> Result<Vec<String>> {
    let own = app.holds(show).await?.into_iter().filter(|hold| hold.buyer_id == buyer.id);
    let mut seats = Vec::from_iter(own.flat_map(|hold| hold.seats));
    seats.sort();
    Ok(seats)
}

async fn deadline_ms(app: &TestApp, show: &Show) -> Result<i64> {
    Ok(app.holds(show).await?.first().context("no hold")?.expires_at_ms.cast_signed())
}

#[test]
fn only_the_places_that_a_page_showed_are_changed_or_paid() -> Result<()> {
    run(async |app| {
        let (_, show) = morning_trip(app).await?;
        let (buyer, first) = reserved(app, &show, &["1A", "1B", "2A"]).await?;
        let (rival, _) = reserved(app, &show, &["3A"]).await?;

        let refused = buyer.change(&first, seats(&["1A", "1B", "3A"])).await?;
        assert_eq!(refused.code(), "SEAT_TAKEN");
        assert!(!refused.error.to_string().contains("batch"), "{refused:?}");
        assert_eq!(rival.change(&first, seats(&["1A"])).await?.status, 404);
        assert_eq!(buyer.booking(&first.id).await?, first);
        assert_eq!(held(app, &show, &buyer).await?, ["1A", "1B", "2A"]);

        let second: Booking = buyer.change(&first, seats(&["1A", "2B"])).await?.parse()?;
        assert_eq!((&second.id, second.amount), (&first.id, 2 * FARE));
        assert_eq!(buyer.change(&first, seats(&["1B"])).await?.code(), "RESERVATION_CHANGED");
        assert_eq!(buyer.check_out(&first).await?.code(), "RESERVATION_CHANGED");
        assert_eq!(held(app, &show, &buyer).await?, ["1A", "2B"]);
        rival.reserve(show.seats(&["1B", "2A"])).await?;

        assert_eq!(buyer.check_out(&second).await?.ok()?["amount"], 2 * FARE);
        assert_eq!(buyer.change(&second, seats(&["1A"])).await?.code(), "CONFLICT");
        buyer.pay(&first.id).await?;
        let tickets = buyer.tickets(&first.id).await?.into_iter().flat_map(|it| it.seat);
        assert_eq!(Vec::from_iter(tickets), ["1A", "2B"]);
        buyer.cancel(&first.id).await?.ok()?;
        app.settle().await?;
        assert_eq!(held(app, &show, &buyer).await?, [""; 0]);
        Ok(())
    })
}

#[test]
fn a_page_from_before_a_reseating_is_outdated() -> Result<()> {
    run(async |app| {
        let (_, show) = morning_trip(app).await?;
        let (buyer, first) = reserved(app, &show, &["1A"]).await?;
        let seen: Booking = buyer.change(&first, seats(&["1A", "1B"])).await?.parse()?;
        let update = json!({"layout": layout(4..=6, 3)});
        app.gateway.post(&show.inventory("/update"), update).await?.ok()?;
        app.settle().await?;

        assert_eq!(buyer.check_out(&seen).await?.code(), "RESERVATION_CHANGED");
        assert_eq!(buyer.change(&seen, seats(&["6A"])).await?.code(), "RESERVATION_CHANGED");
        assert_eq!(buyer.pay(&seen.id).await?.seats, held(app, &show, &buyer).await?);
        Ok(())
    })
}

#[test]
fn retries_of_the_change_and_of_the_reservation_change_nothing() -> Result<()> {
    run(async |app| {
        let (_, show) = morning_trip(app).await?;
        let plain = app.buyer().await?;
        let [reserving, changing] = ["reserve", "change"].map(|key| {
            let mut buyer = plain.clone();
            buyer.http = buyer.http.header("idempotency-key", key);
            buyer
        });
        let first = reserving.reserve(show.seats(&["1A"])).await?;
        let change = async || changing.change(&first, standing(2)).await?.parse::<Booking>();
        let (one, other) = tokio::try_join!(change(), change())?;

        assert_eq!((one.quantity, &other, &change().await?), (2, &one, &one));
        assert_eq!(changing.change(&one, standing(3)).await?.code(), "IDEMPOTENCY_MISMATCH");
        assert_eq!(reserving.reserve(show.seats(&["1A"])).await?, one);
        assert_eq!(app.holds(&show).await?.len(), 1);
        Ok(())
    })
}

#[test]
fn limits_count_a_replaced_place_once() -> Result<()> {
    run(async |app| {
        let (org, show) = morning_trip(app).await?;
        org.set_limits(json!({"unpaid_tickets": 3, "tickets_per_day": 3, "orders_per_hour": 1}))
            .await?;
        let (buyer, first) = reserved(app, &show, &["1A", "1B"]).await?;
        let full: Booking = buyer.change(&first, seats(&["2A", "2B", "3A"])).await?.parse()?;
        let moved: Booking = buyer.change(&full, seats(&["2A", "2B", "3B"])).await?.parse()?;

        let over = buyer.change(&moved, seats(&["2A", "2B", "3A", "3B"])).await?;
        assert_eq!(over.code(), "BUYER_LIMIT_EXCEEDED");
        assert_eq!(held(app, &show, &buyer).await?, ["2A", "2B", "3B"]);

        // Three seats were held for five minutes, although only one is left.
        org.set_limits(json!({"unpaid_seat_minutes_per_day": 12})).await?;
        app.advance_to(at(0, "00:06")).await?;
        buyer.change(&moved, seats(&["2A"])).await?.ok()?;
        let next = buyer.http.post("bookings/reserve", show.seats(&["1A"])).await?;
        assert_eq!(next.error["details"]["limit"], "unpaid_seat_minutes_per_day");
        Ok(())
    })
}

#[test]
fn a_change_and_a_reservation_at_once_keep_the_limit() -> Result<()> {
    run(async |app| {
        let (org, show) = morning_trip(app).await?;
        org.set_limits(json!({"unpaid_tickets": 2})).await?;
        let (buyer, first) = reserved(app, &show, &["1A"]).await?;
        let (change, other) = tokio::try_join!(
            buyer.change(&first, seats(&["1A", "1B"])),
            buyer.http.post("bookings/reserve", show.seats(&["2A"]))
        )?;
        assert_ne!(change.is_ok(), other.is_ok());
        assert_eq!(held(app, &show, &buyer).await?.len(), 2);
        Ok(())
    })
}

#[test]
fn changes_do_not_keep_a_reservation_alive() -> Result<()> {
    run(async |app| {
        let (_, show) = morning_trip(app).await?;
        let (buyer, mut booking) = reserved(app, &show, &["1A"]).await?;
        let first_deadline = deadline_ms(app, &show).await?;
        for (time, seat) in [("00:03", "1B"), ("00:06", "2A"), ("00:09", "2B")] {
            app.advance_to(at(0, time)).await?;
            booking = buyer.change(&booking, seats(&[seat])).await?.parse()?;
        }
        // A new hold would have gained nine minutes.
        assert!(deadline_ms(app, &show).await? < first_deadline + 120_000);

        app.advance_to(at(0, "00:15")).await?;
        assert_eq!(buyer.change(&booking, seats(&["3A"])).await?.code(), "RESERVATION_EXPIRED");
        Ok(())
    })
}

#[test]
fn tickets_keep_their_price_while_the_party_fits_its_class() -> Result<()> {
    run(async |app| {
        let (org, show) = morning_trip(app).await?;
        let saver = json!({"amount": 1300, "limit": 2});
        org.staff
            .put(&format!("operator/seat-maps/{}/classes/saver", show.id), saver)
            .await?
            .ok()?;
        let (buyer, mut booking) = reserved(app, &show, &["1A"]).await?;
        let rule = json!({"name": "Rise", "when": "true", "price": "price + 100"});
        org.staff.put("operator/pricing", json!({"rules": [rule]})).await?.ok()?;

        let steps: [(&[&str], i64); 4] = [
            (&["1A", "1B"], 1300 + 1400),
            (&["1A", "2B"], 1300 + 1400),
            (&["1A", "2B", "3A"], 3 * (FARE + 100)),
            (&["3A"], 1400),
        ];
        for (names, amount) in steps {
            booking = buyer.change(&booking, seats(names)).await?.parse()?;
            assert_eq!(booking.amount, amount, "{names:?}");
        }
        Ok(())
    })
}

#[test]
fn a_class_without_a_discount_is_left_to_others() -> Result<()> {
    run(async |app| {
        let (org, show) = morning_trip(app).await?;
        let class = |name| format!("operator/seat-maps/{}/classes/{name}", show.id);
        org.staff.put(&class("saver"), json!({"amount": 999, "limit": 1})).await?.ok()?;
        org.staff.put(&class("flex"), json!({"amount": 1400, "limit": 4})).await?.ok()?;
        let buyer = app.buyer().await?;
        let one_leg = json!({"show_id": show.id, "seats": ["1A"], "from_stop": 0, "to_stop": 1});
        let first = buyer.reserve(one_leg).await?;

        let pair: Booking = buyer.change(&first, seats(&["1A", "1B"])).await?.parse()?;
        assert_eq!((first.amount, pair.amount, &*pair.destination), (999, 2 * 1250, "Riverside"));
        let classes = Vec::from_iter(app.holds(&show).await?.into_iter().map(|it| it.fare_class));
        assert_eq!(classes, [""]);
        assert_eq!(buyer.pay(&first.id).await?.seats, ["1A", "1B"]);
        Ok(())
    })
}

#[test]
fn only_new_places_need_a_pass_of_the_waiting_room() -> Result<()> {
    run(async |app| {
        let (org, show) = morning_trip(app).await?;
        let (buyer, first) = reserved(app, &show, &["1A", "1B"]).await?;
        org.staff.put(&show.console(""), json!({"waiting_room": true})).await?.ok()?;

        assert_eq!(buyer.change(&first, seats(&["1A", "2A"])).await?.code(), "QUEUE_REQUIRED");
        assert_eq!(buyer.change(&first, standing(1)).await?.code(), "QUEUE_REQUIRED");
        let fewer: Booking = buyer.change(&first, seats(&["1A"])).await?.parse()?;
        let bypass = json!({"show_id": show.id, "user_id": buyer.id});
        let pass = org.staff.post("queue/bypass", bypass).await?.text("queue_token")?;
        let mut admitted = buyer.clone();
        admitted.http = admitted.http.header("queue-token", &pass);
        admitted.change(&fewer, seats(&["1A", "2A"])).await?.ok().map(drop)
    })
}

#[test]
fn a_journey_and_bad_requests_are_refused() -> Result<()> {
    run(async |app| {
        let org = Org::create(app).await?;
        let buyer = app.buyer().await?;
        let out = org.show(app, at(1, "08:00")).await?;
        let back = org.show(app, at(2, "08:00")).await?;
        let trips = json!({"trips": [out.seats(&["1A"]), back.seats(&["1A"])]});
        let journey = buyer.booking(&buyer.http.post("journeys", trips).await?.text("id")?).await?;
        assert_eq!(buyer.change(&journey, seats(&["1B"])).await?.code(), "NOT_SUPPORTED");

        let single = buyer.reserve(out.seats(&["2A"])).await?;
        for places in [seats(&[]), seats(&["9Z"]), seats(&["2B", "2B"]), standing(0), standing(4)] {
            assert!(!buyer.change(&single, places.clone()).await?.is_ok(), "{places}");
        }
        assert_eq!(buyer.booking(&single.id).await?, single);
        assert_eq!(held(app, &out, &buyer).await?, ["1A", "2A"]);
        Ok(())
    })
}
