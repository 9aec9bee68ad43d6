//! Payments that are still open or processing when their reservation expires.

use anyhow::Result;
use serde_json::{Value, json};

use super::{Purchase, morning_trip};
use crate::app::buyer::Buyer;
use crate::app::clock::at;
use crate::app::http::Reply;
use crate::app::org::{FARE, Org, Show, layout};
use crate::app::{TestApp, run, run_with, until};

/// A new buyer's reservation of one seat, whose payment has been started.
struct Checkout {
    buyer: Buyer,
    order: String,
    payment: String,
}

impl Checkout {
    async fn open(app: &TestApp, show: &Show) -> Result<Self> {
        let buyer = app.buyer().await?;
        let order = buyer.reserve(show.seats(&["1A"])).await?.id;
        Ok(Self { payment: buyer.start_payment(&order).await?, buyer, order })
    }

    async fn simulate(&self, app: &TestApp, outcome: &str) -> Result<()> {
        self.buyer.finish_payment(&self.payment, outcome).await?;
        app.settle().await
    }

    async fn payment(&self) -> Result<Value> {
        self.buyer.http.get(&format!("payments/{}", self.payment)).await?.ok()
    }

    /// The booking's status, and the money that was captured and refunded.
    async fn result(&self, app: &TestApp) -> Result<(String, i64, i64)> {
        let ledger = app.database.ledger([&self.payment]).await?;
        Ok((self.buyer.booking(&self.order).await?.status, ledger.captured, ledger.refunded))
    }

    async fn erase(&self, app: &TestApp) -> Result<Reply> {
        app.admin.post(&format!("admin/users/{}/erase", self.buyer.id), json!({})).await
    }
}

#[derive(Clone, Copy, Debug, PartialEq)]
enum Obstacle {
    None,
    WaitingRoom,
    HigherPrice,
    Paused,
    Closed,
    HourlyLimit,
}

const OBSTACLES: [Obstacle; 6] = {
    use Obstacle::*;
    [None, WaitingRoom, HigherPrice, Paused, Closed, HourlyLimit]
};

impl Obstacle {
    async fn arise(self, app: &TestApp, org: &Org, show: &Show) -> Result<()> {
        let settings = show.console("");
        let sale = show.inventory("/sale");
        let reply = match self {
            Self::None => return Ok(()),
            Self::HourlyLimit => return org.set_limits(json!({"orders_per_hour": 1})).await,
            Self::WaitingRoom => org.staff.put(&settings, json!({"waiting_room": true})).await,
            Self::HigherPrice => {
                org.staff.put(&settings, json!({"prices": [{"amount": FARE + 1}]})).await
            }
            Self::Paused => app.gateway.post(&sale, json!({"action": "freeze"})).await,
            Self::Closed => app.gateway.post(&sale, json!({"action": "close"})).await,
        };
        reply?.ok().map(drop)
    }
}

/// One checkout for each obstacle, which arises after the reservation has expired.
async fn expire_all(
    app: &TestApp,
    in_time: Option<&str>,
) -> Result<Vec<(Obstacle, Show, Checkout)>> {
    let mut all = Vec::new();
    for obstacle in OBSTACLES {
        let (org, show) = morning_trip(app).await?;
        let checkout = Checkout::open(app, &show).await?;
        if let Some(outcome) = in_time {
            checkout.simulate(app, outcome).await?;
        }
        all.push((obstacle, org, show, checkout));
    }
    app.advance_to(at(0, "00:50")).await?;
    for (obstacle, org, show, _) in &all {
        obstacle.arise(app, org, show).await?;
    }
    Ok(all.into_iter().map(|(obstacle, _, show, checkout)| (obstacle, show, checkout)).collect())
}

#[test]
fn an_open_or_declined_payment_ends_with_its_hold() -> Result<()> {
    run(async |app| {
        let open = Checkout::open(app, &morning_trip(app).await?.1).await?;
        let declined = Checkout::open(app, &morning_trip(app).await?.1).await?;
        declined.simulate(app, "decline").await?;
        app.advance_to(at(0, "00:50")).await?;

        for checkout in [open, declined] {
            checkout.simulate(app, "succeed").await?;
            assert_eq!(checkout.result(app).await?, ("expired".into(), 0, 0));
            let payment = checkout.payment().await?;
            assert_eq!(payment["status"], "failed");
            assert_eq!(payment["failed_reason"], "The reservation expired before it was paid.");
        }
        Ok(())
    })
}

#[test]
fn a_payment_that_is_made_late_passes_as_a_new_reservation_or_is_refunded() -> Result<()> {
    run(async |app| {
        for (obstacle, show, checkout) in expire_all(app, None).await? {
            app.database.undo_cancellation(&checkout.payment).await?;
            // A transfer that starts late stays late.
            checkout.simulate(app, "delay").await?;
            checkout.simulate(app, "succeed").await?;

            let (status, refunded, holds) = match obstacle {
                Obstacle::None => ("confirmed", 0, 1),
                _ => ("expired", FARE, 0),
            };
            let expected = (status.into(), FARE, refunded);
            assert_eq!(checkout.result(app).await?, expected, "{obstacle:?}");
            assert_eq!(app.holds(&show).await?.len(), holds, "{obstacle:?}");
            let mail = app.mail(&checkout.buyer)?.concat();
            assert_eq!(mail.contains("refunded"), refunded > 0, "{mail}");
        }
        Ok(())
    })
}

#[test]
fn a_late_payment_for_a_journey_gets_all_trips() -> Result<()> {
    run(async |app| {
        let (org, first) = morning_trip(app).await?;
        let second = org.show(app, at(1, "11:00")).await?;
        let buyer = app.buyer().await?;
        let standing = json!({"show_id": second.id, "zone": "Floor", "quantity": 2});
        let trips = json!({"trips": [first.seats(&["1A", "1B"]), standing]});
        let order = buyer.http.post("journeys", trips).await?.text("id")?;
        let checkout = Checkout { payment: buyer.start_payment(&order).await?, buyer, order };
        app.advance_to(at(0, "00:50")).await?;
        app.database.undo_cancellation(&checkout.payment).await?;
        checkout.simulate(app, "succeed").await?;

        assert_eq!(checkout.result(app).await?, ("confirmed".into(), 4 * FARE, 0));
        assert_eq!([app.holds(&first).await?.len(), app.holds(&second).await?.len()], [1, 1]);
        Ok(())
    })
}

#[test]
fn a_transfer_that_was_started_in_time_keeps_its_terms() -> Result<()> {
    run(async |app| {
        for (obstacle, _, checkout) in expire_all(app, Some("delay")).await? {
            checkout.simulate(app, "succeed").await?;
            assert_eq!(checkout.result(app).await?, ("confirmed".into(), FARE, 0), "{obstacle:?}");
        }
        Ok(())
    })
}

#[test]
fn an_account_cannot_be_erased_while_its_transfer_is_processing() -> Result<()> {
    run(async |app| {
        let expired = Checkout::open(app, &morning_trip(app).await?.1).await?;
        let cancelled = Checkout::open(app, &morning_trip(app).await?.1).await?;
        for checkout in [&expired, &cancelled] {
            checkout.simulate(app, "delay").await?;
        }
        cancelled.buyer.cancel(&cancelled.order).await?.ok()?;
        app.advance_to(at(0, "00:50")).await?;

        for checkout in [expired, cancelled] {
            let refusal = checkout.erase(app).await?;
            assert_eq!((refusal.status, &refusal.error["details"]["payments"]), (409, &json!(1)));
            // The failed transfer cannot be tried again.
            checkout.simulate(app, "decline").await?;
            checkout.simulate(app, "succeed").await?;
            assert_eq!(app.database.ledger([&checkout.payment]).await?.captured, 0);
            assert_eq!(checkout.erase(app).await?.status, 202);
        }
        Ok(())
    })
}

async fn delay(org: &Org, show: &Show) -> Result<()> {
    org.staff.post(&show.console("/delay"), json!({"minutes": 10})).await?.ok().map(drop)
}

/// Moves the planned times of the stops by these minutes.
async fn retime(app: &TestApp, show: &Show, minutes: [i64; 3]) -> Result<()> {
    let time = |hours: i64, minutes| {
        (at(1, "08:00") + jiff::SignedDuration::from_mins(60 * hours + minutes)).to_string()
    };
    let stops = json!([
        {"name": "Central", "departure": time(0, minutes[0])},
        {"name": "Riverside", "arrival": time(1, minutes[1]), "departure": time(1, minutes[1])},
        {"name": "Coast", "arrival": time(2, minutes[2])},
    ]);
    app.gateway.post(&show.inventory("/update"), json!({"stops": stops})).await?.ok()?;
    app.settle().await
}

/// A transfer for 1A on each of some trips, whose reservations have expired.
async fn transfers<const N: usize>(app: &TestApp) -> Result<[(Org, Show, Checkout); N]> {
    let mut all = Vec::new();
    for _ in 0..N {
        let (org, show) = morning_trip(app).await?;
        let checkout = Checkout::open(app, &show).await?;
        checkout.simulate(app, "delay").await?;
        all.push((org, show, checkout));
    }
    app.advance_to(at(0, "00:50")).await?;
    Ok(all.try_into().ok().expect("there are N"))
}

#[test]
fn a_transfer_that_was_started_in_time_gets_its_seat_at_the_new_times() -> Result<()> {
    run(async |app| {
        let all = transfers::<4>(app).await?;
        let [delayed, moved, longer, closed] = &all;
        delay(&delayed.0, &delayed.1).await?;
        retime(app, &moved.1, [30; 3]).await?;
        retime(app, &longer.1, [0, 0, 30]).await?;
        retime(app, &closed.1, [30; 3]).await?;
        Obstacle::Closed.arise(app, &closed.0, &closed.1).await?;

        for ((_, show, checkout), arrival) in all.iter().zip(["10:10", "10:30", "10:30", "10:30"]) {
            checkout.simulate(app, "succeed").await?;
            assert_eq!(checkout.result(app).await?, ("confirmed".into(), FARE, 0));
            let booking = checkout.buyer.booking(&checkout.order).await?;
            assert_eq!(booking.arrives_at, at(1, arrival).as_millisecond());
            assert_eq!(app.holds(show).await?[0].seats, ["1A"]);

            checkout.buyer.cancel(&checkout.order).await?.ok()?;
            app.settle().await?;
            assert!(app.holds(show).await?.is_empty());
        }
        Ok(())
    })
}

#[test]
fn a_transfer_for_a_journey_gets_all_trips_after_one_was_retimed() -> Result<()> {
    run(async |app| {
        let (org, first) = morning_trip(app).await?;
        let second = org.show(app, at(1, "11:00")).await?;
        let buyer = app.buyer().await?;
        let trips = json!({"trips": [first.seats(&["1A"]), second.seats(&["1A"])]});
        let order = buyer.http.post("journeys", trips).await?.text("id")?;
        let checkout = Checkout { payment: buyer.start_payment(&order).await?, buyer, order };
        checkout.simulate(app, "delay").await?;
        app.advance_to(at(0, "00:50")).await?;
        retime(app, &first, [10; 3]).await?;
        checkout.simulate(app, "succeed").await?;

        assert_eq!(checkout.result(app).await?, ("confirmed".into(), 2 * FARE, 0));
        assert_eq!([app.holds(&first).await?.len(), app.holds(&second).await?.len()], [1, 1]);
        Ok(())
    })
}

#[test]
fn a_transfer_for_a_retimed_trip_waits_while_the_sale_is_paused() -> Result<()> {
    // The job must not use up the attempts that a test allows.
    let settings = [("SEATGRID_EDGE__SAGA__RETRY_DELAY_MS".to_owned(), "1000".to_owned())];
    run_with(&settings, async |app| {
        let [(org, show, checkout)] = transfers(app).await?;
        retime(app, &show, [10; 3]).await?;
        Obstacle::Paused.arise(app, &org, &show).await?;
        checkout.buyer.finish_payment(&checkout.payment, "succeed").await?;
        let errors = async || app.database.job_errors().await;
        until("a postponed job", errors, |all| all.concat().contains("paused")).await?;
        app.gateway.post(&show.inventory("/sale"), json!({"action": "thaw"})).await?.ok()?;
        app.settle().await?;
        assert_eq!(checkout.result(app).await?, ("confirmed".into(), FARE, 0));
        Ok(())
    })
}

#[test]
fn the_refund_of_a_late_payment_gives_its_own_reason() -> Result<()> {
    run(async |app| {
        let [taken, cancelled, departed] = transfers(app).await?;
        retime(app, &taken.1, [10; 3]).await?;
        Purchase::new(app, taken.1.seats(&["1A"])).await?;
        cancelled.0.staff.post(&cancelled.1.console("/cancel"), json!({})).await?.ok()?;
        for (checkout, time, reason) in [
            (taken.2, at(0, "01:00"), "the seats were no longer available"),
            (cancelled.2, at(0, "01:00"), "cancelled"),
            (departed.2, at(1, "08:30"), "the trip or show had already begun"),
        ] {
            app.advance_to(time).await?;
            checkout.simulate(app, "succeed").await?;
            assert_eq!(checkout.result(app).await?.2, FARE);
            let mail = app.mail(&checkout.buyer)?.concat();
            let mut causes = mail.split("because ").skip(1).filter_map(|it| it.lines().next());
            assert!(causes.any(|cause| cause.contains(reason)), "{mail}");
        }
        Ok(())
    })
}

#[test]
fn a_transfer_for_a_retimed_trip_passes_a_cutoff_before_the_departure() -> Result<()> {
    run(async |app| {
        let [(_, show, checkout)] = transfers(app).await?;
        let rules = json!({"rules": {"close_at_departure": true, "close_offset_ms": -1_800_000}});
        app.gateway.post(&show.inventory("/update"), rules).await?.ok()?;
        retime(app, &show, [10; 3]).await?;
        app.advance_to(at(1, "07:50")).await?;
        checkout.simulate(app, "succeed").await?;
        assert_eq!(checkout.result(app).await?, ("confirmed".into(), FARE, 0));
        Ok(())
    })
}

#[test]
fn the_refund_for_a_retimed_trip_names_what_else_has_changed() -> Result<()> {
    run(async |app| {
        let [closed, swapped] = transfers(app).await?;
        let closing = json!({"rules": {"sale_closes_at": at(0, "02:00").to_string()}});
        let swap = json!({"layout": layout(2..=3, 3), "force": true});
        for ((_, show, _), update) in [(&closed, closing), (&swapped, swap)] {
            retime(app, show, [10; 3]).await?;
            app.gateway.post(&show.inventory("/update"), update).await?.ok()?;
        }
        app.advance_to(at(0, "03:00")).await?;
        for (checkout, reason) in [
            (closed.2, "because the sale had closed"),
            (swapped.2, "because the stops or seats had changed"),
        ] {
            checkout.simulate(app, "succeed").await?;
            assert_eq!(checkout.result(app).await?.2, FARE);
            let mail = app.mail(&checkout.buyer)?.concat();
            assert!(mail.contains(reason), "{mail}");
        }
        Ok(())
    })
}
