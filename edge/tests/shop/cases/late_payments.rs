//! Payments that are still open or processing when their reservation expires.

use anyhow::Result;
use serde_json::{Value, json};

use super::morning_trip;
use crate::app::buyer::Buyer;
use crate::app::clock::at;
use crate::app::http::Reply;
use crate::app::org::{FARE, Org, Show};
use crate::app::{TestApp, run};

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
