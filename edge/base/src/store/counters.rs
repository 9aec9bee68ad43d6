//! Sequence numbers without gaps that become visible in order, unlike a PostgreSQL sequence's.

use crate::error::Result;
use crate::store::{Transaction, sql};

/// Draws `count` numbers and returns the first. Other transactions wait here until `tx` ends, so
/// this must be the last lock that it takes.
pub async fn draw(tx: &mut Transaction, name: &str, count: usize) -> Result<i64> {
    let update =
        "UPDATE counters SET last_number = last_number + $2 WHERE name = $1 RETURNING last_number";
    let count = count as i64;
    Ok(sql!(update, name, count).count(&mut **tx).await? - count + 1)
}
