//! Changes to fares, selection rules and tax rates, and the figures of receipts and reports.

use anyhow::{Result, ensure};
use proptest::prelude::*;
use proptest::sample::select;
use serde_json::{Value, json};
use shop_invariants::money;

use super::prices::{FLEX, SAVER, THROUGH_FARES};
use super::steps::trip;
use super::world::World;
use crate::app::clock::date;

#[derive(Clone, Copy, Debug)]
pub(super) enum SellerAction {
    SetThroughFare { amount: i64 },
    SetTaxRate { percent: u8 },
    SetSaverLimit { trip: usize, limit: u32 },
    SetFlexLimit { trip: usize, limit: u32 },
    RemoveSaver { trip: usize },
    PreventGaps { trip: usize },
}

pub(super) fn actions() -> impl Strategy<Value = SellerAction> {
    use SellerAction::*;
    prop_oneof![
        2 => select(THROUGH_FARES.to_vec()).prop_map(|amount| SetThroughFare { amount }),
        1 => select(vec![7, 19]).prop_map(|percent| SetTaxRate { percent }),
        2 => (trip(), 0..5_u32).prop_map(|(trip, limit)| SetSaverLimit { trip, limit }),
        1 => (trip(), 0..5_u32).prop_map(|(trip, limit)| SetFlexLimit { trip, limit }),
        1 => trip().prop_map(|trip| RemoveSaver { trip }),
        1 => trip().prop_map(|trip| PreventGaps { trip }),
    ]
}

impl SellerAction {
    pub(super) async fn apply(self, world: &mut World<'_>) -> Result<()> {
        let staff = &world.org.staff;
        let route = &world.timetable.route_path;
        let seat_map =
            |trip: usize, end| format!("operator/seat-maps/{}/{end}", world.shows[trip].id);
        let reply = match self {
            Self::SetSaverLimit { trip, limit } => {
                let class = json!({"amount": SAVER, "limit": limit});
                staff.put(&seat_map(trip, "classes/saver"), class).await?
            }
            Self::SetFlexLimit { trip, limit } => {
                let class = json!({"amount": FLEX, "limit": limit});
                staff.put(&seat_map(trip, "classes/flex"), class).await?
            }
            Self::RemoveSaver { trip } => staff.delete(&seat_map(trip, "classes/saver")).await?,
            Self::PreventGaps { trip } => {
                let rules = json!({"no_single_gaps": true});
                staff.put(&seat_map(trip, "selection-rules"), rules).await?
            }
            Self::SetThroughFare { amount } => {
                let stops = staff.get(route).await?.ok()?["stops"].take();
                let fare = json!({"from": stops[0]["id"], "to": stops[2]["id"], "amount": amount});
                staff.put(&format!("{route}/fares"), json!({"fares": [fare]})).await?
            }
            Self::SetTaxRate { percent } => {
                staff.put("orgs/current", json!({"seller": {"tax_percent": percent}})).await?
            }
        };
        reply.ok().map(drop)
    }
}

/// The sales report must be up to date.
pub(super) async fn breakdowns_balance(world: &World<'_>) -> Result<()> {
    let read = async |report: &str| {
        let path = format!("operator/reports/{report}?from={}&to={}", date(0), date(1));
        world.org.staff.get(&path).await?.ok()
    };
    let total = read("sales").await?["currencies"][0]["total"].clone();
    for rows in [read("shows").await?, read("routes").await?] {
        for figure in ["tickets", "sales", "cancelled_sales", "paid", "refunded", "revenue"] {
            let expected = total[figure].as_i64().unwrap_or(0);
            ensure!(sum(&rows, figure) == expected, "{figure} of {rows} is not {expected}");
        }
    }
    Ok(())
}

pub(super) async fn receipts_balance(world: &World<'_>) -> Result<()> {
    for (id, ledger) in &world.before.ledgers {
        let order = world.app.admin.get(&format!("orders/{id}")).await?.ok()?;
        let receipts = world.app.admin.get(&format!("orders/{id}/receipts")).await?.ok()?;
        money::receipts_balance(*ledger, &order, &receipts)?;
    }
    Ok(())
}

fn sum(rows: &Value, figure: &str) -> i64 {
    rows.as_array().into_iter().flatten().filter_map(|row| row[figure].as_i64()).sum()
}
