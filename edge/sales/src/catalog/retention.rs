//! Purges past shows whose trips have left the cluster, unless they have orders.

use base::error::Result;
use base::store::{Store, Transaction, sql};
use base::time::Time;

use super::shows::Show;

/// Bounds how long a transaction keeps reservations waiting on SQLite.
const BATCH_SHOWS: u32 = 50;

/// Pages through the shows that may be due, oldest first.
pub struct PastShows {
    after: (i64, String),
    before: Time,
}

impl PastShows {
    pub fn new(before: Time) -> Self {
        Self { after: (0, String::new()), before }
    }

    /// The ids of the next batch.
    pub async fn next(&mut self, store: &Store) -> Result<Option<Vec<String>>> {
        let select = "SELECT listed_until, id FROM shows WHERE trip_state = 'removed' AND kept = 0
            AND (listed_until, id) > ($1, $2) AND listed_until < $3
            ORDER BY listed_until, id LIMIT $4";
        let select = sql!(select, self.after.0, self.after.1, self.before, BATCH_SHOWS);
        let batch: Vec<(i64, String)> = select.all(&store.reader).await?;
        let Some(last) = batch.last() else { return Ok(None) };
        self.after = last.clone();
        Ok(Some(batch.into_iter().map(|(_, id)| id).collect()))
    }

    /// Locks the show and returns it if it can be deleted. A show with a paid order is marked as
    /// kept; one with only unpaid orders is visited again.
    pub async fn lock_if_unsold(&self, tx: &mut Transaction, id: &str) -> Result<Option<Show>> {
        let mark = "UPDATE shows SET kept = CASE WHEN EXISTS (SELECT 1 FROM bookings b
                JOIN payments p ON p.booking_id = COALESCE(b.journey_id, b.id)
                WHERE b.show_id = $1 AND p.status NOT IN ('pending', 'failed')) THEN 1 ELSE 0 END
            WHERE id = $1";
        sql!(mark, id).execute(&mut **tx).await?;
        let select = "SELECT * FROM shows WHERE id = $1 AND trip_state = 'removed'
            AND listed_until < $2 AND NOT EXISTS (SELECT 1 FROM bookings WHERE show_id = $1)";
        sql!(select, id, self.before).optional(&mut **tx).await
    }
}

/// The rows that refer to the show must have been deleted.
pub async fn delete(tx: &mut Transaction, show: &Show) -> Result<()> {
    super::definitions::delete(tx, &show.id).await?;
    sql!("DELETE FROM shows WHERE id = $1", show.id).execute(&mut **tx).await.map(drop)
}
