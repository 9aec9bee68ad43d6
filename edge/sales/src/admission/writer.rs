//! Writes new orders in batches. An order's bookings and events share one transaction.
//!
//! The default limit of unpaid places applies to nearly every order, so it is a condition of the
//! insert and costs no further statement. Other limits are checked under a lock on the buyer.

use std::sync::Arc;
use std::time::Duration;

use base::error::{Error, Result};
use base::store::group_commit::{self, BatchWrite, GroupCommit};
use base::store::{CommitSlot, Fault, Store, Transaction, Writes};
use identity::accounts::guests::BuyerLock;

use crate::admission::limits::Demand;
use crate::orders::events::{self, EventKind, OrderEvent};
use crate::orders::{Order, bookings};

pub struct BookingWriter {
    store: Store,
    /// For the orders whose limits are checked in SQL, under a lock on the buyer.
    limited: GroupCommit<Orders>,
}

pub(super) struct Orders(Store);

pub(super) enum Slot<'a> {
    Plain(CommitSlot<'a>),
    Limited(group_commit::Slot<'a, Orders>),
}

pub(super) struct NewOrder {
    pub order: Arc<Order>,
    /// Empty unless a limit is enforced in SQL.
    pub demands: Vec<Demand>,
}

#[derive(Clone)]
pub(super) enum Written {
    New,
    /// An order with this id was there already.
    Existed,
    OverLimit(Error),
}

impl BookingWriter {
    pub fn spawn(store: Store) -> Self {
        Self { limited: GroupCommit::spawn(Orders(store.clone())), store }
    }

    /// Taken before the holds, so that overload holds no seats.
    pub(super) fn slot(&self, demands: &[Demand]) -> Result<Slot<'_>> {
        if demands.iter().all(Demand::is_condition_of_insert) {
            self.store.commits.slot().map(Slot::Plain)
        } else {
            self.limited.slot().map(Slot::Limited)
        }
    }

    pub(super) async fn write(&self, slot: Slot<'_>, new: NewOrder) -> Result<Written> {
        let slot = match slot {
            Slot::Limited(slot) => slot,
            Slot::Plain(slot) => {
                if slot.write(insert(&new.order, &new.demands, self.store.is_sqlite)).await? {
                    return Ok(Written::New);
                }
                if new.demands.is_empty() {
                    return Ok(Written::Existed);
                }
                // The insert does not tell whether the order exists or is over the limit.
                self.limited.slot()?
            }
        };
        self.limited.progress.record(slot.write(new).await)
    }

    /// Fails if a batch has been running for `limit`, or the last write failed within that time.
    pub fn check(&self, limit: Duration) -> Result<()> {
        self.store.commits.check(limit).and(self.limited.progress.check(limit))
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
    let mut locks = Vec::with_capacity(batch.len());
    for (index, new) in batch.iter().enumerate() {
        locks.push((BuyerLock::of(&mut tx, new.order.user_id()).await?, index));
    }
    // A common order of locks keeps two processes from deadlocking.
    locks.sort();
    let mut outcomes = vec![Written::Existed; batch.len()];
    for (lock, index) in locks {
        lock.acquire(&mut tx).await?;
        outcomes[index] = insert_limited(&mut tx, &batch[index]).await?;
    }
    tx.commit().await?;
    Ok(outcomes)
}

/// The caller's lock on the buyer makes the limits exact across processes.
async fn insert_limited(tx: &mut Transaction, new: &NewOrder) -> Result<Written> {
    let id = new.order.id();
    let user = new.order.user_id();
    if bookings::exists(&mut **tx, id.booking(0)).await? {
        return Ok(Written::Existed);
    }
    for demand in &new.demands {
        if let Some(refusal) = demand.refusal(&mut **tx, user).await? {
            return Ok(Written::OverLimit(refusal));
        }
    }
    insert(&new.order, &[], tx.is_sqlite()).run(tx).await.map(|()| Written::New)
}

/// Its condition is that all bookings are new, so a reused key cannot extend an order. They must
/// also meet the `demands`.
fn insert(order: &Order, demands: &[Demand], is_sqlite: bool) -> Writes {
    let mut writes = Writes::default();
    for booking in &order.bookings {
        let most_unpaid = demands.iter().find_map(|it| it.most_other_unpaid(&booking.show_id));
        bookings::insert(&mut writes, booking, most_unpaid);
        let reserved = OrderEvent::new(EventKind::Reserved, booking, booking.created_at);
        events::append(&mut writes, is_sqlite, &[reserved]);
    }
    writes
}
