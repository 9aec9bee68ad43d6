//! What happens to a payment at its provider, and what staff decide about it.

use anyhow::{Context as _, Result};
use proptest::prelude::*;
use proptest::sample::select;
use serde_json::json;

use super::observation::Sale;
use super::steps::pick;
use super::world::{Skipped, World};
use crate::app::database::Ledger;
use crate::app::http::Refusal;

#[derive(Clone, Copy, Debug)]
pub(super) enum BankAction {
    DelayPayment {
        nth: usize,
    },
    Goodwill {
        nth: usize,
    },
    FailRefund {
        nth: usize,
    },
    /// Opens a dispute unless one is open, and optionally ends it.
    Dispute {
        nth: usize,
        end: Option<&'static str>,
    },
    Resolve {
        resolution: &'static str,
    },
}

pub(super) fn actions() -> impl Strategy<Value = BankAction> {
    let end = select(vec![None, Some("win_dispute"), Some("lose_dispute")]);
    let resolution = select(vec!["refund", "paid", "withhold"]);
    prop_oneof![
        1 => pick().prop_map(|nth| BankAction::DelayPayment { nth }),
        2 => pick().prop_map(|nth| BankAction::Goodwill { nth }),
        3 => pick().prop_map(|nth| BankAction::FailRefund { nth }),
        3 => (pick(), end).prop_map(|(nth, end)| BankAction::Dispute { nth, end }),
        3 => resolution.prop_map(|resolution| BankAction::Resolve { resolution }),
    ]
}

impl BankAction {
    pub(super) async fn apply(self, world: &mut World<'_>) -> Result<()> {
        let keeps_money = |it: &Ledger| it.captured > it.refunded;
        let (sale, outcome) = match self {
            Self::Resolve { resolution } => return resolve(world, resolution).await,
            Self::DelayPayment { nth } => (order(world, nth, |it| it.captured == 0)?, "delay"),
            Self::Goodwill { nth } => (order(world, nth, keeps_money)?, "goodwill"),
            Self::FailRefund { nth } => (order(world, nth, |it| it.refunded > 0)?, "fail_refund"),
            Self::Dispute { nth, end: None } => (order(world, nth, keeps_money)?, "dispute"),
            Self::Dispute { nth, end: Some(end) } => {
                let sale = order(world, nth, keeps_money)?;
                match simulate(world, &sale, "dispute").await {
                    Err(error) if !error.is::<Refusal>() => return Err(error),
                    _ => (sale, end),
                }
            }
        };
        simulate(world, &sale, outcome).await
    }
}

fn order(world: &World<'_>, nth: usize, suits: fn(&Ledger) -> bool) -> Result<Sale> {
    world.pick(nth, |booking| world.before.ledgers.get(booking.order_id()).is_some_and(suits))
}

async fn simulate(world: &mut World<'_>, sale: &Sale, outcome: &str) -> Result<()> {
    let order = sale.booking.order_id();
    let payment = sale.booking.payment_id.as_ref();
    world.buyers[sale.buyer].finish_payment(payment.context(Skipped)?, outcome).await?;
    world.bank_orders.insert(order.to_owned());
    if outcome == "lose_dispute" {
        for part in world.sales.iter().filter(|it| it.booking.order_id() == order) {
            world.announced.lose(&part.booking.id, part.booking.quantity);
            world.announced.charged_back.insert(part.booking.id.clone());
        }
    }
    Ok(())
}

async fn resolve(world: &World<'_>, resolution: &str) -> Result<()> {
    let issues = world.org.staff.get("operator/payment-issues").await?.ok()?;
    let failed = issues.as_array().into_iter().flatten().find(|it| it["kind"] == "refund_failed");
    let (issue, resolution) = failed.map_or((&issues[0], "dismiss"), |it| (it, resolution));
    let path =
        format!("operator/payment-issues/{}/resolve", issue["id"].as_str().context(Skipped)?);
    world.org.staff.post(&path, json!({"resolution": resolution})).await?.ok().map(drop)
}
