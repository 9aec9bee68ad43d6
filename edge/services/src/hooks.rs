//! Connects the services to the hooks of a sale.

use std::collections::HashMap;
use std::sync::Arc;

use base::store::{Transaction, Writes};
use base::time::Time;
use client_sdk::ids::HoldId;
use client_sdk::pb;
use sales::admission::limits::BuyerLimits;
use sales::catalog::facilities::Need;
use sales::catalog::shows::Show;
use sales::hooks::{Hook, Hooks, Screening};
use sales::ids::OrderId;
use sales::orders::issues::unconfirmed_trip;
use sales::orders::unrefunded::Unrefunded;
use sales::orders::{Order, Purchase, reads};

use crate::app::Services;
use crate::fraud::{self, checks};
use crate::{reports, waitlist};

impl Hooks for Services {
    fn buyer_limits(self: Arc<Self>, tenant: &str) -> Hook<'_, BuyerLimits> {
        Box::pin(async move { self.fraud.limits(tenant).await })
    }

    fn screen(self: Arc<Self>, order: &Order, purchase: Purchase) -> Hook<'_, Screening> {
        Box::pin(async move { fraud::screen(&self, order, purchase).await })
    }

    fn withdrawn(&self, writes: &mut Writes, purchase: OrderId) {
        checks::withdraw(writes, purchase);
    }

    fn show_replaced<'a>(&'a self, tx: &'a mut Transaction, show: &'a Show) -> Hook<'a, ()> {
        Box::pin(reports::keep_load(&self.config, tx, show))
    }

    fn ensure_free<'a>(&'a self, tx: &'a mut Transaction, need: &'a Need<'a>) -> Hook<'a, ()> {
        Box::pin(crate::fleet::ensure_free(tx, need))
    }

    fn trip_restored(self: Arc<Self>, show: &Show, former: Option<u64>) -> Hook<'_, ()> {
        Box::pin(async move { waitlist::restore(&self, show, former).await })
    }

    fn lost_order_refunded(self: Arc<Self>, hold: HoldId) -> Hook<'static, ()> {
        Box::pin(async move { waitlist::close_refunded(&self, hold).await })
    }

    fn refund_warning(self: Arc<Self>, show: &Show) -> Hook<'_, Option<String>> {
        Box::pin(async move { Ok(Unrefunded::of(&self, show).await?.map(|it| it.warning())) })
    }

    fn order_references(self: Arc<Self>, show: &Show) -> Hook<'_, HashMap<String, String>> {
        Box::pin(async move { reads::references_by_hold(&self.store, &show.id).await })
    }

    fn must_ask_if_run(self: Arc<Self>, show: &Show) -> Hook<'_, bool> {
        Box::pin(async move {
            Ok(unconfirmed_trip::question(&self, show, Time::now()).await?.is_some())
        })
    }

    fn record_as_run(self: Arc<Self>, show: &Show) -> Hook<'_, ()> {
        Box::pin(async move { unconfirmed_trip::answer_as_run(&self, show).await })
    }

    fn changed(self: Arc<Self>, changes: &[pb::FeedChange]) -> Hook<'_, ()> {
        Box::pin(async move { waitlist::notice(&self, changes).await })
    }
}
