//! A projection's place in its source. It moves in the transaction that applies the input, and
//! only if no other process has moved it, so every input is applied exactly once.

use base::error::Result;
use base::store::{Store, Transaction, row, sql};
use base::time::Time;

pub(super) const ORDERS: &str = "orders";

/// The organisation of each order event that the sales projection has yet to count. The upper
/// bound makes PostgreSQL use the index.
pub(super) const UNCOUNTED_EVENTS: &str = "(SELECT tenant_id FROM order_events WHERE seq IS NULL
    UNION ALL SELECT tenant_id FROM order_events
    WHERE seq > COALESCE((SELECT position FROM report_cursors WHERE source = 'orders'), 0)
        AND seq <= (SELECT MAX(seq) FROM order_events)) AS uncounted";

pub(super) fn of_shard(shard: u32) -> String {
    format!("shard {shard}")
}

pub(super) struct Cursor {
    source: String,
    revision: i64,
    /// `None` if the projection must start from the beginning.
    pub(super) position: Option<i64>,
    pub(super) last_change_at: Option<Time>,
    /// The cluster history that a feed offset belongs to.
    pub(super) history: i64,
}
row!(Cursor: source, revision, position, last_change_at, history);

impl Cursor {
    pub(super) async fn read(store: &Store, source: &str) -> Result<Self> {
        let select = sql!("SELECT * FROM report_cursors WHERE source = $1", source);
        let new = || Self {
            source: source.into(),
            revision: 0,
            position: None,
            last_change_at: None,
            history: 0,
        };
        Ok(select.optional(&store.reader).await?.unwrap_or_else(new))
    }

    /// Begins a transaction that stores this cursor. `None` if it has moved since it was read.
    pub(super) async fn begin(self, store: &Store) -> Result<Option<Transaction>> {
        let upsert = "INSERT INTO report_cursors
                (source, revision, position, last_change_at, history)
            VALUES ($1, $2 + 1, $3, $4, $5) ON CONFLICT (source)
            DO UPDATE SET revision = $2 + 1, position = $3, last_change_at = $4, history = $5
            WHERE report_cursors.revision = $2";
        let upsert = sql!(upsert, self.source, self.revision, self.position, self.last_change_at);
        let mut tx = store.begin().await?;
        Ok((upsert.bind(&self.history).execute(&mut *tx).await? == 1).then_some(tx))
    }
}

/// Makes every projection start from the beginning.
pub(super) async fn reset_all(tx: &mut Transaction) -> Result<()> {
    let update =
        "UPDATE report_cursors SET revision = revision + 1, position = NULL, last_change_at = NULL";
    sql!(update).execute(&mut **tx).await.map(drop)
}
