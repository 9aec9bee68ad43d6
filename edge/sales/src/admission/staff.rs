//! Reservations that staff make for a buyer, also after the departure.
//!
//! The cluster has no hold that ignores `close_at_departure`, so that rule is switched off for the
//! duration of a latecomer's hold. A job switches it on again if the process crashes.

use std::sync::Arc;

use base::cache::Cache;
use base::crash;
use base::error::{Error, Result};
use base::jobs::Payload as _;
use base::time::Time;
use client_sdk::ids::HoldId;
use client_sdk::{UpdateTrip, pb};
use tokio::sync::Semaphore;

use super::gate::{self, Access};
use super::items::Item;
use super::reserve;
use crate::app::App;
use crate::catalog::edit;
use crate::catalog::shows::{self, Show};
use crate::orders::Order;

/// The hold reaches the cluster a little later, and by another clock.
const MARGIN_S: u32 = 5;
const MAX_SHOWS: u64 = 10_000;

base::job!(pub(super) CloseLateSale(String));

/// One permit per show, so that one sale does not restore the rule during another's hold.
pub struct StaffSales(Cache<Arc<Semaphore>>);

impl Default for StaffSales {
    fn default() -> Self {
        Self(Cache::new(MAX_SHOWS, None))
    }
}

impl StaffSales {
    async fn of(&self, show: &str) -> Result<Arc<Semaphore>> {
        self.0.get_or_load(show, async { Ok(Arc::new(Semaphore::new(1))) }).await
    }
}

/// Safe to repeat with the same `id`.
#[base::boxed]
pub(crate) async fn place(app: &App, user: &str, item: &Item, id: HoldId) -> Result<Arc<Order>> {
    let admitted = gate::admit(app, user, std::slice::from_ref(item), Access::Staff).await?;
    Ok(allowing_late(app, item, Box::pin(reserve::place(app, admitted, Some(id)))).await?.order)
}

/// Runs `hold` while the cluster accepts holds from the item's boarding stop.
pub(crate) async fn allowing_late<T>(
    app: &App,
    item: &Item,
    hold: impl Future<Output = Result<T>>,
) -> Result<T> {
    let show = &*item.show;
    let sales = app.staff_sales.of(&show.id).await?;
    let _permit = sales.acquire().await.map_err(Error::internal)?;
    let rules = edit::live_trip(app, show).await?.rules.unwrap_or_default();
    let is_late = show.terms.boarding_ends(item.legs.from()).is_some_and(|departure| {
        departure.0.saturating_add(rules.close_offset_ms) <= Time::now().plus_s(MARGIN_S).0
    });
    if !(is_late && rules.close_at_departure) {
        return hold.await;
    }
    let deadline = Time::now().plus_ms(app.config.saga.step_timeout_ms.get().into());
    CloseLateSale(show.id.clone()).job(&show.tenant_id).at(deadline).submit(&app.store).await?;
    set_rule(app, show, false).await?;
    crash::point("late_sale_opened");
    let held = hold.await;
    if let Err(error) = set_rule(app, show, true).await {
        tracing::warn!(trip = %show.trip_id, %error, "close_at_departure will be restored later");
    }
    held
}

pub(super) async fn close(app: App, CloseLateSale(id): CloseLateSale) -> Result<()> {
    let Some(show) = shows::find(&app.store, &id).await? else { return Ok(()) };
    let sales = app.staff_sales.of(&id).await?;
    let _permit = sales.acquire().await.map_err(Error::internal)?;
    match set_rule(&app, &show, true).await {
        // The trip was cancelled or removed.
        Err(error) if matches!(error.status(), 404 | 409 | 410) => Ok(()),
        result => result,
    }
}

#[base::boxed]
async fn set_rule(app: &App, show: &Show, close_at_departure: bool) -> Result<()> {
    let present = edit::live_trip(app, show).await?.rules.unwrap_or_default();
    let rules = Some(pb::SaleRules { close_at_departure, ..present }).filter(|it| *it != present);
    let update = pb::TripUpdate { rules, ..Default::default() };
    edit::send(app, UpdateTrip::new(&show.trip_id, update)).await
}
