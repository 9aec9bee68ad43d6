//! Writes new orders in batches. An order's bookings and events share one transaction.

use std::collections::HashSet;
use std::sync::Arc;
use std::time::Duration;

use base::error::{Error, Result};
use base::store::group_commit::{BatchWrite, GroupCommit, Slot};
use base::store::{Fault, Store, Transaction, sql};
use identity::accounts::guests::BuyerLock;

use crate::admission::limits::Demand;
use crate::orders::Order;
use crate::orders::bookings::{self, Booking};
use crate::orders::events;

pub struct BookingWriter(GroupCommit<Orders>);

pub struct Orders(Store);

pub struct NewOrder {
    pub order: Arc<Order>,
    /// Empty unless a limit is enforced in SQL.
    pub demands: Vec<Demand>,
}

#[derive(Clone)]
pub enum Written {
    New,
    /// An order with this id was there already.
    Existed,
    OverLimit(Error),
}

impl BookingWriter {
    pub fn spawn(store: Store) -> Self {
        Self(GroupCommit::spawn(Orders(store)))
    }

    /// Taken before the holds, so that overload holds no seats.
    pub fn slot(&self) -> Result<Slot<'_, Orders>> {
        self.0.slot()
    }

    /// Fails if a batch has been running for `limit`, or the last write failed within that time.
    pub fn check(&self, limit: Duration) -> Result<()> {
        self.0.progress.check(limit)
    }
}

impl BatchWrite for Orders {
    type Item = NewOrder;
    type Outcome = Written;

    async fn write(&self, batch: &[NewOrder]) -> Result<Vec<Written>> {
        commit(self.0.begin_priority().await?, batch).await
    }

    /// A frozen process can hold the lock on a buyer, or on an order that is now retried here. Each
    /// order of the batch is then written alone, so that only those concerned wait.
    async fn recover(&self, order: NewOrder, error: Error) -> Result<Written> {
        let is_locked = |error: &Error| Fault::of(error) == Some(Fault::Locked);
        if self.0.is_sqlite || !is_locked(&error) {
            return Err(error);
        }
        let alone = [order];
        let mut written = self.write(&alone).await;
        if written.as_ref().is_err_and(is_locked) {
            written = commit(self.0.begin().await?, &alone).await;
        }
        Ok(written?.remove(0))
    }
}

async fn commit(mut tx: Transaction, batch: &[NewOrder]) -> Result<Vec<Written>> {
    let (mut plain, limited): (Vec<usize>, Vec<usize>) =
        (0..batch.len()).partition(|&index| batch[index].demands.is_empty());
    let mut locks = Vec::with_capacity(limited.len());
    for index in limited {
        locks.push((BuyerLock::of(&mut tx, batch[index].order.user_id()).await?, index));
    }
    // A common order of locks keeps two processes from deadlocking.
    plain.sort_by_key(|&index| batch[index].order.id());
    locks.sort();
    let mut outcomes = vec![Written::Existed; batch.len()];
    for (lock, index) in locks {
        lock.acquire(&mut tx).await?;
        outcomes[index] = insert_limited(&mut tx, &batch[index]).await?;
    }
    let orders = Vec::from_iter(plain.iter().map(|&index| &*batch[index].order));
    for (index, outcome) in plain.into_iter().zip(insert(&mut tx, &orders).await?) {
        outcomes[index] = outcome;
    }
    events::append_reserved(&mut tx, &new_bookings(batch, &outcomes)).await?;
    tx.commit().await?;
    Ok(outcomes)
}

/// The caller's lock on the buyer makes the limits exact across processes.
async fn insert_limited(tx: &mut Transaction, new: &NewOrder) -> Result<Written> {
    let (id, user) = (new.order.id(), new.order.user_id());
    if sql!("SELECT COUNT(*) FROM bookings WHERE id = $1", id).count(&mut **tx).await? > 0 {
        return Ok(Written::Existed);
    }
    for demand in &new.demands {
        if let Some(refusal) = demand.refusal(&mut **tx, user).await? {
            return Ok(Written::OverLimit(refusal));
        }
    }
    Ok(insert(tx, &[&new.order]).await?.remove(0))
}

/// An order's other bookings follow only if its first is new, so a reused key cannot extend it.
async fn insert(tx: &mut Transaction, orders: &[&Order]) -> Result<Vec<Written>> {
    let firsts = Vec::from_iter(orders.iter().map(|order| order.first()));
    let mut inserted = HashSet::<_>::from_iter(bookings::insert(tx, &firsts).await?);
    let (mut outcomes, mut others) = (Vec::with_capacity(orders.len()), Vec::<&Booking>::new());
    for order in orders {
        if inserted.remove(&order.first().id) {
            others.extend(&order.bookings[1..]);
            outcomes.push(Written::New);
        } else {
            outcomes.push(Written::Existed);
        }
    }
    bookings::insert(tx, &others).await?;
    Ok(outcomes)
}

fn new_bookings<'a>(batch: &'a [NewOrder], outcomes: &[Written]) -> Vec<&'a Booking> {
    let written = batch.iter().zip(outcomes).filter(|(_, outcome)| matches!(outcome, Written::New));
    written.flat_map(|(new, _)| &new.order.bookings).collect()
}
