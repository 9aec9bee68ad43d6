//! The table `ledger_entries`. Its rows are never changed or deleted.

use base::error::Result;
use base::store::lists::{List, Lists};
use base::store::{Step, Write, Writes, fields, row};

use super::{Entry, Ledger};
use crate::orders::Order;

row!(Entry: payment_id, source, target, amount, created_at);

/// The entries of an outdated version collide, which must count as its conflict.
static INSERT: Write =
    Write::new(Step::Required, "ledger_entries", "{insert} ON CONFLICT DO NOTHING");

pub(in crate::orders) fn list() -> List {
    List::of::<Entry>("ledger_entries WHERE order_id = order_key").by("number")
}

pub(in crate::orders) fn take(lists: &mut Lists) -> Result<Ledger> {
    let mut ledger = Ledger::default();
    lists.take()?.into_iter().for_each(|entry| ledger.push(entry));
    Ok(ledger)
}

/// Appends the entries that `order` has beyond the `stored` ones.
pub(in crate::orders) fn append(writes: &mut Writes, stored: &Ledger, order: &Order) -> Result<()> {
    for (entry, number) in order.ledger.entries.iter().zip(1_u32..).skip(stored.entries.len()) {
        let seller = &order.booking(entry.target.booking)?.tenant_id;
        writes.add(
            &INSERT,
            fields!(entry: payment_id, source, target, amount, created_at;
                order_id = order.id(), number = number, tenant_id = seller),
        );
    }
    Ok(())
}
