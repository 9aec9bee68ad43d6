//! An order's payment goes back without the shop, while another attempt is still processing.

use anyhow::Result;
use serde_json::json;

use super::morning_trip;
use crate::app::buyer::Buyer;
use crate::app::org::{FARE, Org};
use crate::app::{TestApp, run};

/// A confirmed order, whose second payment has been reversed by a refund or a chargeback.
struct Reversed {
    org: Org,
    buyer: Buyer,
    order: String,
    transfer: String,
    card: String,
}

impl Reversed {
    async fn new(app: &TestApp, is_chargeback: bool) -> Result<Self> {
        let (org, show) = morning_trip(app).await?;
        let buyer = app.buyer().await?;
        let order = buyer.reserve(show.seats(&["1A", "1B"])).await?.id;
        let transfer = buyer.start_payment(&order).await?;
        buyer.finish_payment(&transfer, "decline").await?;
        app.settle().await?;
        let card = buyer.start_payment(&order).await?;
        buyer.finish_payment(&transfer, "delay").await?;
        buyer.finish_payment(&card, "succeed").await?;
        app.settle().await?;
        if is_chargeback {
            buyer.finish_payment(&card, "dispute").await?;
            buyer.finish_payment(&card, "lose_dispute").await?;
        }
        while app.database.ledger([&card]).await?.refunded < 2 * FARE {
            buyer.finish_payment(&card, "goodwill").await?;
        }
        app.settle().await?;
        assert!(buyer.booking(&order).await?.is_confirmed());
        Ok(Self { org, buyer, order, transfer, card })
    }

    async fn refunded(&self, app: &TestApp) -> Result<i64> {
        Ok(app.database.ledger([&self.transfer, &self.card]).await?.refunded)
    }
}

#[test]
fn the_other_payment_pays_for_the_tickets_once_it_arrives() -> Result<()> {
    run(async |app| {
        for is_chargeback in [false, true] {
            let it = Reversed::new(app, is_chargeback).await?;
            it.buyer.finish_payment(&it.transfer, "succeed").await?;
            app.settle().await?;

            let booking = it.buyer.booking(&it.order).await?;
            assert!(booking.is_confirmed());
            assert_eq!(booking.payment_id.as_ref(), Some(&it.transfer));
            assert_eq!(it.refunded(app).await?, 2 * FARE);
            let card = it.buyer.http.get(&format!("payments/{}", it.card)).await?.ok()?;
            let returned = json!([card["status"], card["refunded_amount"], card["other_returns"]]);
            assert_eq!(returned, json!(["refunded", 2 * FARE, 0]));
            assert_eq!(it.org.staff.get("operator/payment-issues").await?.ok()?, json!([]));

            it.buyer.cancel(&it.order).await?.ok()?;
            app.settle().await?;
            assert_eq!(it.refunded(app).await?, 4 * FARE);
        }
        Ok(())
    })
}

#[test]
fn the_tickets_end_once_the_other_payment_fails() -> Result<()> {
    run(async |app| {
        for is_chargeback in [false, true] {
            let it = Reversed::new(app, is_chargeback).await?;
            it.buyer.finish_payment(&it.transfer, "decline").await?;
            app.settle().await?;

            assert_eq!(it.buyer.booking(&it.order).await?.status, "cancelled");
            assert_eq!(it.refunded(app).await?, 2 * FARE);
        }
        Ok(())
    })
}
