//! Sequence numbers without gaps that become visible in order, unlike a PostgreSQL sequence's.

use std::sync::LazyLock;

use crate::error::Result;
use crate::ids;
use crate::store::{Step, Transaction, Write, sql};

/// Part of the key of a sum that many requests add to, so that processes lock different rows.
pub static PROCESS: LazyLock<u16> = LazyLock::new(rand::random);

/// Counts the `events` that were numbered when they were inserted.
pub static ORDER_EVENTS: Write = Write::new(
    Step::Counter,
    "counters",
    "UPDATE counters SET last_number = last_number + (SELECT COALESCE(SUM(events), 0) FROM {rows})
    WHERE name = 'order_event_numbers'",
);

/// Makes a write that shares no row with another process and leaves nothing behind.
pub(super) async fn touch(tx: &mut Transaction) -> Result<()> {
    let name = ids::new();
    sql!("INSERT INTO counters (name) VALUES ($1)", name).execute(&mut **tx).await?;
    sql!("DELETE FROM counters WHERE name = $1", name).execute(&mut **tx).await.map(drop)
}

/// Draws `count` numbers and returns the first. Other transactions wait here until `tx` ends, so
/// this must be the last lock that it takes.
#[crate::boxed]
pub async fn draw(tx: &mut Transaction, name: &str, count: usize) -> Result<i64> {
    let update =
        "UPDATE counters SET last_number = last_number + $2 WHERE name = $1 RETURNING last_number";
    let count = count as i64;
    Ok(sql!(update, name, count).count(&mut **tx).await? - count + 1)
}
