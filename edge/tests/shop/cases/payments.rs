//! Payments whose result takes days.

use anyhow::Result;
use serde_json::json;

use super::Purchase;
use crate::app::clock::at;
use crate::app::org::{FARE, Org};
use crate::app::run;

#[test]
fn a_bank_debit_that_outlasts_the_record_of_its_bundle_gets_all_seats_or_none() -> Result<()> {
    run(async |app| {
        let org = Org::create(app).await?;
        let shows = [org.show(app, at(4, "08:00")).await?, org.show(app, at(4, "11:00")).await?];
        let buyer = app.buyer().await?;
        let mut debits = Vec::new();
        for seat in ["1A", "1B"] {
            let trips = json!({"trips": shows.each_ref().map(|show| show.seats(&[seat]))});
            let order = buyer.http.post("journeys", trips).await?.text("id")?;
            let payment = buyer.start_payment(&order).await?;
            buyer.finish_payment(&payment, "delay").await?;
            debits.push((order, payment));
        }
        for (day, seats) in [(0, ["3A", "1B"]), (2, ["2A", "2A"])] {
            app.advance_to(at(day, "12:00")).await?;
            app.run_past_outage().await?;
            for (show, seat) in shows.iter().zip(seats) {
                Purchase::new(app, show.seats(&[seat])).await?;
            }
        }
        let expected = [("confirmed", 0), ("expired", 2 * FARE)];
        for ((order, payment), (status, refunded)) in debits.iter().zip(expected) {
            buyer.finish_payment(payment, "succeed").await?;
            app.settle().await?;
            assert_eq!(buyer.booking(order).await?.status, status);
            assert_eq!(app.database.ledger([payment]).await?.refunded, refunded);
        }
        for show in &shows {
            let own = app.holds(show).await?.into_iter().filter(|hold| hold.buyer_id == buyer.id);
            assert_eq!(Vec::from_iter(own.flat_map(|hold| hold.seats)), ["1A"]);
        }
        Ok(())
    })
}

#[test]
fn a_bank_debit_that_outlasts_the_record_of_its_hold_gets_its_seat_if_that_is_free() -> Result<()> {
    run(async |app| {
        let show = Org::create(app).await?.show(app, at(4, "08:00")).await?;
        let buyer = app.buyer().await?;
        let mut debits = Vec::new();
        for seat in ["1A", "1B"] {
            let booking = buyer.reserve(show.seats(&[seat])).await?.id;
            let payment = buyer.start_payment(&booking).await?;
            buyer.finish_payment(&payment, "delay").await?;
            debits.push((booking, payment));
        }
        // A command on the trip makes the cluster expire the holds, and the next one forget them.
        for (day, seat) in [(0, "1B"), (2, "2A")] {
            app.advance_to(at(day, "12:00")).await?;
            app.run_past_outage().await?;
            Purchase::new(app, show.seats(&[seat])).await?;
        }
        let expected = [("confirmed", 0), ("expired", FARE)];
        for ((booking, payment), (status, refunded)) in debits.iter().zip(expected) {
            let hold = app.gateway.get(&show.inventory(&format!("/holds/{booking}"))).await?;
            assert_eq!(hold.code(), "UNKNOWN_HOLD");
            buyer.finish_payment(payment, "succeed").await?;
            app.settle().await?;
            assert_eq!(buyer.booking(booking).await?.status, status);
            assert_eq!(app.database.ledger([payment]).await?.refunded, refunded);
        }
        Ok(())
    })
}
