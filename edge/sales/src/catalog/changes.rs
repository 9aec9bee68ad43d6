//! Numbers the changes to shows, so that every process can follow them.

use base::error::Result;
use base::store::{Store, Transaction, sql};
use base::time::Time;

use super::shows::Show;

const PAGE_SHOWS: u32 = 500;

/// Takes the next number for `shows.sequence`. This blocks other changes until the commit, so it
/// belongs at the end of a transaction.
async fn advance(tx: &mut Transaction) -> Result<i64> {
    let update = "UPDATE catalog_clock SET sequence = sequence + 1 RETURNING sequence";
    sql!(update).count(&mut **tx).await
}

pub(super) async fn record(tx: &mut Transaction, shows: &[&str]) -> Result<()> {
    let sequence = advance(tx).await?;
    for id in shows {
        let update = sql!("UPDATE shows SET sequence = $2 WHERE id = $1", id, sequence);
        update.execute(&mut **tx).await?;
    }
    Ok(())
}

/// Every change up to this number is committed.
pub async fn latest(store: &Store) -> Result<i64> {
    sql!("SELECT sequence FROM catalog_clock").count(&store.reader).await
}

/// Pages through the journeys that changed after a number, in any state.
pub struct Reader {
    after: (i64, String),
    listed_after: Option<Time>,
}

impl Reader {
    /// Without a number, reads the journeys that can still be boarded.
    pub fn new(after: Option<i64>) -> Self {
        Self {
            after: (after.map_or(0, |sequence| sequence + 1), String::new()),
            listed_after: after.is_none().then(Time::now),
        }
    }

    pub async fn next(&mut self, store: &Store) -> Result<Option<Vec<Show>>> {
        let select = "SELECT * FROM shows WHERE (sequence, id) > ($1, $2) AND event_id IS NULL
            AND ($3 IS NULL OR listed_until > $3) ORDER BY sequence, id LIMIT $4";
        let select = sql!(select, self.after.0, self.after.1, self.listed_after, PAGE_SHOWS);
        let shows: Vec<Show> = select.all(&store.reader).await?;
        let Some(last) = shows.last() else { return Ok(None) };
        self.after = (last.sequence, last.id.clone());
        Ok(Some(shows))
    }
}
