//! The table `ledger_entries`. Its rows are never changed or deleted.

use std::sync::LazyLock;

use base::error::Result;
use base::store::bulk_insert::BulkInsert;
use base::store::{Connection, Statement, Transaction, row, sql};

use super::{Entry, Ledger};
use crate::ids::OrderId;
use crate::orders::Order;

row!(Entry: payment_id, source, target, amount, created_at);

static INSERT: LazyLock<BulkInsert> = LazyLock::new(|| {
    let columns = "order_id, number, tenant_id, payment_id, source, target, amount, created_at";
    BulkInsert::new("ledger_entries", columns, "")
});

pub(in crate::orders) async fn read(db: &mut Connection, order: OrderId) -> Result<Ledger> {
    let select = sql!("SELECT * FROM ledger_entries WHERE order_id = $1 ORDER BY number", order);
    let mut ledger = Ledger::default();
    select.all(db).await?.into_iter().for_each(|entry| ledger.push(entry));
    Ok(ledger)
}

/// Appends the entries that `order` has beyond the `stored` ones.
pub(in crate::orders) async fn append(
    tx: &mut Transaction,
    stored: &Ledger,
    order: &Order,
) -> Result<()> {
    let mut rows = Vec::new();
    for (entry, number) in order.ledger.entries.iter().zip(1_u32..).skip(stored.entries.len()) {
        rows.push((order.id(), number, &order.booking(entry.target.booking)?.tenant_id, entry));
    }
    INSERT.run(tx, &rows, bind).await.map(drop)
}

fn bind(
    row: Statement,
    (order, number, seller, entry): &(OrderId, u32, &String, &Entry),
) -> Statement {
    let Entry { payment_id, source, target, amount, created_at } = entry;
    let row = row.bind(order).bind(number).bind(seller).bind(payment_id);
    row.bind(source).bind(target).bind(amount).bind(created_at)
}
