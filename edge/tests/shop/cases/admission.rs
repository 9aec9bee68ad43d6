//! Limits and idempotency when seats are obtained.

use anyhow::Result;
use futures::future::try_join_all;
use serde_json::json;

use super::morning_trip;
use crate::app::clock::at;
use crate::app::org::Org;
use crate::app::{run, until};

#[test]
fn dropped_connections_leave_no_hold_without_a_booking() -> Result<()> {
    run(async |app| {
        let (org, show) = morning_trip(app).await?;
        org.set_limits(json!({"unpaid_tickets": 2})).await?;
        let buyer = app.buyer().await?;
        let request = json!({"show_id": show.id, "zone": "Standard", "quantity": 1});
        for attempt in 0..20 {
            buyer.reserve_and_disconnect(app, &request, 1 + attempt / 5).await?;
        }
        app.settle().await?;

        let counts = async || Ok((app.holds(&show).await?.len(), buyer.bookings().await?.len()));
        until("two holds with their bookings", counts, |counts| *counts == (2, 2)).await.map(drop)
    })
}

#[test]
fn joining_many_waitlists_at_once_keeps_the_daily_limit() -> Result<()> {
    run(async |app| {
        let org = Org::create(app).await?;
        let buyer = app.buyer().await?;
        org.set_limits(json!({"tickets_per_day": 2})).await?;
        let shows = try_join_all((1..=6).map(|day| org.show(app, at(day, "08:00")))).await?;
        let joins = shows.iter().map(|show| {
            let party =
                json!({"show_id": show.id, "zone": "Standard", "passengers": ["adult", "adult"]});
            buyer.http.post("waitlist", party)
        });
        try_join_all(joins).await?;
        app.settle().await?;

        let mut tickets = 0;
        let mut held = 0;
        for offer in buyer.bookings().await?.iter().filter(|offer| offer.awaits_payment()) {
            tickets += buyer.pay(&offer.id).await?.quantity;
        }
        for show in &shows {
            held += app.holds(show).await?.iter().map(|hold| hold.seats.len()).sum::<usize>();
        }
        assert_eq!((tickets, held), (2, 2));
        Ok(())
    })
}

#[test]
fn a_key_repeated_with_exchanged_passengers_is_a_mismatch() -> Result<()> {
    run(async |app| {
        let (_, show) = morning_trip(app).await?;
        let keyed = app.buyer().await?.http.header("idempotency-key", "family");
        let reserve = |seats: [&str; 2], passengers: [&str; 2]| {
            let request = json!({"show_id": show.id, "seats": seats, "passengers": passengers});
            keyed.post("bookings/reserve", request)
        };
        let id = reserve(["1A", "1B"], ["adult", "child"]).await?.text("id")?;

        assert_eq!(reserve(["1A", "1B"], ["child", "adult"]).await?.status, 422);
        assert_eq!(reserve(["1B", "1A"], ["adult", "child"]).await?.status, 422);
        assert_eq!(reserve(["1A", "1B"], ["adult", "child"]).await?.text("id")?, id);
        Ok(())
    })
}
