//! An order under its row lock, for a change that also reads or writes other tables.

use base::error::Result;
use base::store::{Statement, Transaction, sql};
use base::time::Time;
use client_sdk::ids::HoldId;
use gateway::history::counter;

use super::bookings::Booking;
use super::change::Change;
use super::{Order, effects, rows};
use crate::app::App;
use crate::ids::OrderId;

/// Dropping it rolls back.
pub struct Locked<'a> {
    pub(super) app: &'a App,
    pub tx: Transaction,
    pub change: Change,
    stored: Order,
}

impl<'a> Locked<'a> {
    /// Fails while the shop may move no money.
    pub async fn begin(app: &'a App, order: OrderId) -> Result<Self> {
        counter::raise(app).await?;
        Self::for_check_in(app, order).await
    }

    /// Passengers can board while the shop is halted, and do not wait for the cluster.
    pub(crate) async fn for_check_in(app: &'a App, order: OrderId) -> Result<Self> {
        let mut tx = app.store.begin().await?;
        let stored = rows::lock(&mut tx, order).await?;
        Ok(Self { app, tx, change: Change::new(stored.clone(), Time::now()), stored })
    }

    /// Always makes a new version, so that a driver notices what else the transaction has written.
    pub async fn commit(self) -> Result<()> {
        let Self { app, mut tx, mut change, stored } = self;
        change.balance();
        effects::writes(app, &stored, change)?.1.run(&mut tx).await?;
        app.store.commit_jobs(tx).await?;
        app.history.counter.raise_soon();
        Ok(())
    }
}

pub(super) async fn set_hold(app: &App, booking: &Booking, hold: HoldId) -> Result<()> {
    let update = sql!("UPDATE bookings SET hold_id = $2 WHERE id = $1", booking.id, hold);
    update_row(app, booking, update).await
}

/// Updates columns of a booking that no change writes.
pub(super) async fn update_row(app: &App, booking: &Booking, update: Statement) -> Result<()> {
    let mut locked = Locked::begin(app, booking.order_id()).await?;
    update.execute(&mut *locked.tx).await?;
    locked.commit().await
}
