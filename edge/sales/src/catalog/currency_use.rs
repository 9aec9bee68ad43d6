//! Counts what has prices in an organisation's present currency, which keeps that from changing.

use base::error::Result;
use base::store::{Store, sql};
use base::time::Time;

/// The trips and shows that can still be sold.
pub(super) async fn trips(store: &Store, org: &str) -> Result<i64> {
    // PostgreSQL refuses JSON with an escaped NUL.
    let select = "SELECT COUNT(*) FROM shows s JOIN organisations o ON o.id = s.tenant_id
        WHERE o.id = $1 AND trip_state IN ('open', 'unpriced')
            AND (listed_until IS NULL OR listed_until > $2)
            AND json(REPLACE(terms, 'u0000', 'u0020')) ->> 'currency' = o.currency";
    sql!(select, org, Time::now()).count(&store.reader).await
}

pub(super) async fn fare_tables(store: &Store, org: &str) -> Result<i64> {
    let select = "SELECT COUNT(*) FROM fare_tables t JOIN organisations o ON o.id = t.tenant_id
        WHERE o.id = $1 AND t.currency = o.currency AND fares <> '[]'";
    sql!(select, org).count(&store.reader).await
}
