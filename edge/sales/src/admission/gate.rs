//! The checks between a buyer and the seats.

use std::sync::Arc;

use base::error::{Error, Result};
use base::store::Transaction;
use identity::accounts::guests::{self, BuyerLock};

use super::items::Item;
use super::limits::{self, Demand};
use super::pass::QueueHeaders;
use super::writer::{NewOrder, Slot, Written};
use crate::app::App;
use crate::orders::Order;

/// How a buyer gets through a show's waiting room.
#[derive(Clone, Copy)]
pub enum Access<'a> {
    Pass(&'a QueueHeaders),
    /// The pass was checked when the request was queued.
    Queued,
    /// The places go to the waitlist before they reach the waiting room.
    Waitlist,
    /// The buyer holds the places already.
    Holder,
    /// Staff serve the buyer, at the counter or on the phone.
    Staff,
}

/// A buyer's request that may go on to the cluster.
pub struct Admitted<'a> {
    pub(super) user: &'a str,
    pub(super) items: &'a [Item],
    demands: Vec<Demand>,
}

/// Reads only caches, so that a refusal touches no SQL.
pub async fn admit<'a>(
    app: &App,
    user: &'a str,
    items: &'a [Item],
    access: Access<'_>,
) -> Result<Admitted<'a>> {
    if let Access::Pass(headers) = access {
        let mut has_passed = false;
        for Item { show, replaces, .. } in items {
            if let Some(seller) = guests::seller(user).filter(|_| !replaces) {
                app.guest_checkout.admit(&app.store, seller, show).await?;
            }
            if !show.needs_pass() {
                app.load.count(&app.config, show);
            } else if !has_passed {
                Box::pin(headers.check_passes(app, user, items)).await?;
                has_passed = true;
            }
        }
    }
    let by_staff = matches!(access, Access::Staff);
    Ok(Admitted { user, items, demands: limits::demands(app, user, items, by_staff).await? })
}

impl Admitted<'_> {
    /// The limit that the request exceeds now. The check that decides is made with the row.
    pub async fn refusal(&self, app: &App) -> Result<Option<Error>> {
        for demand in &self.demands {
            if let Some(refusal) = demand.refusal(&app.store.reader, self.user).await? {
                return Ok(Some(refusal));
            }
        }
        Ok(None)
    }

    /// Fails if the request exceeds a limit. The buyer stays locked until `tx` ends.
    pub(crate) async fn enforce(&self, tx: &mut Transaction) -> Result<()> {
        if !self.demands.is_empty() {
            BuyerLock::of(tx, self.user).await?.acquire(tx).await?;
        }
        for demand in &self.demands {
            demand.refusal(&mut **tx, self.user).await?.map_or(Ok(()), Err)?;
        }
        Ok(())
    }

    pub(super) fn was_over_limit(&self, app: &App) -> bool {
        !self.demands.is_empty() && app.over_limit.0.contains_key(self.user)
    }

    pub(super) fn slot<'a>(&self, app: &'a App) -> Result<Slot<'a>> {
        app.booking_writer.slot(&self.demands)
    }

    /// Writes the order of the granted holds, unless it exceeds a limit.
    pub(super) async fn record(
        self,
        app: &App,
        slot: Slot<'_>,
        order: Arc<Order>,
    ) -> Result<Written> {
        let written =
            app.booking_writer.write(slot, NewOrder { order, demands: self.demands }).await?;
        if matches!(written, Written::OverLimit(_)) {
            app.over_limit.0.insert(self.user.to_owned(), ()).await;
        }
        Ok(written)
    }
}
