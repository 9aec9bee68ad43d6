//! An order under its row lock. Its changes and their effects commit together.

use std::collections::BTreeMap;

use base::error::Result;
use base::jobs::Payload as _;
use base::store::Transaction;
use base::time::Time;
use identity::orgs::usage::{self, Meter};

use super::bookings::Booking;
use super::change::{Change, Effect};
use super::jobs::{ConfirmBooking, FollowBooking, RefundPayment, ReleaseSeats, RenderTicket};
use super::refunds::Refund;
use super::{Order, events, holders, rows};
use crate::app::App;
use crate::ids::OrderId;
use crate::payments::{SyncPayment, WatchPayment};

/// Dropping it rolls back.
pub struct Locked<'a> {
    pub(super) app: &'a App,
    pub tx: Transaction,
    pub change: Change,
    stored: Order,
}

impl<'a> Locked<'a> {
    pub async fn begin(app: &'a App, order: OrderId) -> Result<Self> {
        let mut tx = app.store.begin().await?;
        let stored = rows::lock(&mut tx, order).await?;
        Ok(Self { app, tx, change: Change::new(stored.clone(), Time::now()), stored })
    }

    /// Locks a reservation that is about to join this order.
    pub(crate) async fn take_reservation(&mut self, id: OrderId) -> Result<Booking> {
        rows::take_reservation(&mut self.tx, id).await
    }

    pub async fn commit(mut self) -> Result<()> {
        self.change.balance();
        let Self { app, mut tx, change: Change { order, effects, events, .. }, stored } = self;
        rows::save(&mut tx, &stored, &order).await?;
        for effect in effects {
            record(app, &mut tx, &order, &order.refunds[stored.refunds.len()..], effect).await?;
        }
        events::append(&mut tx, events).await?;
        app.store.commit_jobs(tx).await
    }
}

/// Makes one change in a transaction of its own.
pub(super) async fn update(
    app: &App,
    order: OrderId,
    apply: impl FnOnce(&mut Change),
) -> Result<()> {
    let mut locked = Locked::begin(app, order).await?;
    apply(&mut locked.change);
    locked.commit().await
}

#[base::boxed]
async fn record(
    app: &App,
    tx: &mut Transaction,
    order: &Order,
    new_refunds: &[Refund],
    effect: Effect,
) -> Result<()> {
    let tenant = &order.first().tenant_id;
    let job = match effect {
        Effect::ConfirmSeats => ConfirmBooking(order.id()).job(tenant),
        Effect::ReleaseSeats(booking) => ReleaseSeats(booking).job(tenant),
        Effect::ReleaseSurplus(booking) => {
            FollowBooking { booking, ended_at_ms: None }.job(tenant).unique()
        }
        Effect::CopyHolders(booking) => return copy_holders(tx, order.booking(booking)?).await,
        Effect::RenderTickets(booking) => RenderTicket(booking).job(tenant).unique(),
        Effect::SyncPayment(payment, at) => SyncPayment(payment).job(tenant).at(at),
        Effect::WatchPayment(payment, at) => WatchPayment(payment).job(tenant).unique().at(at),
        // Two refunds of one payment must not reach the provider at the same time.
        Effect::Refund(payment) => RefundPayment(payment).job(tenant).unique(),
        Effect::Announce(booking, notice) => {
            return notice
                .message(order, order.booking(booking)?, new_refunds)
                .enqueue(app, tx)
                .await;
        }
        Effect::MeterSale => return meter(tx, order).await,
        Effect::WithdrawReviews(it) => return app.hooks()?.withdrawn(tx, order.id_of(it)).await,
        Effect::EndExchanges(at) => ConfirmBooking(order.id()).job(tenant).at(at),
    };
    job.enqueue(tx).await
}

async fn copy_holders(tx: &mut Transaction, new: &Booking) -> Result<()> {
    let old = Vec::from_iter(new.exchange.iter().flat_map(|exchange| exchange.old_tickets()));
    for (ticket, number) in old.into_iter().zip(1..) {
        holders::copy(tx, ticket, new, number).await?;
    }
    Ok(())
}

async fn meter(tx: &mut Transaction, order: &Order) -> Result<()> {
    // Sorted, so that two orders lock the counters in the same order.
    let mut sold = BTreeMap::<&str, u32>::new();
    for booking in &order.bookings {
        *sold.entry(&booking.tenant_id).or_default() += booking.quantity;
    }
    for (tenant, quantity) in sold {
        usage::add(tx, tenant, Meter::TicketsSold, quantity).await?;
    }
    Ok(())
}
